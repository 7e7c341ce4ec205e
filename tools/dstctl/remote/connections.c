// SPDX-License-Identifier: GPL-2.0
/*
 * Connects to machines, locks the name of a volume on each, and runs commands there. Each machine
 * has one agent for the whole command (agent.c).
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "common/text.h"
#include "remote/remote.h"

#define SSH	"ssh -o BatchMode=yes -o ConnectTimeout=10"
#define RETRIES		5
#define RETRY_MS	100	/* the longest first pause. It doubles with each try */
#define HELLO_MS	100	/* after so long without a hello, the machine's pool is probed */

/* Returns the end of the array of machines. */
struct machine *cluster_end(struct cluster *cluster)
{
	return cluster->all + cluster->nr;
}

/* Returns the machine with this name, or NULL. */
struct machine *cluster_find(struct cluster *cluster, const char *name)
{
	if (!json_object_get(cluster->names, name))
		return NULL;
	return &cluster->all[json_number(cluster->names, name)];
}

static void disconnect(struct machine *machine)
{
	close(machine->lines.fd);
	program_end(&machine->agent, PROMPT_MS);
	machine->away = program_error(&machine->agent);
}

/* Sends a request to the agent of a machine, and takes its reference. */
void machine_request(struct machine *machine, json_t *request)
{
	machine->asked = true;
	machine->reply = NULL;
	machine->lines.heard_ms = now_ms();
	if (!machine->away)
		lines_send(machine->lines.fd, kept(request));
}

/* Begins a command of dstctl on a machine. cluster_wait() must come before its next one. */
void machine_ask(struct machine *machine, json_t *command)
{
	machine_request(machine, json_pack("{s:O}", "run", command));
}

/* Like machine_ask(), but merges @changes into a @part of the machine's CLUSTER_FILE, if new. */
void machine_store(struct machine *machine, const char *part, json_t *changes)
{
	json_t *all = kept(json_pack("{s:O}", part, changes)), *entry;
	const json_t *old = json_object_get(machine->file, part);
	bool differs = false;
	const char *id;

	json_object_foreach(changes, id, entry)
		differs |= !json_equal(entry, json_object_get(old, id) ?: json_null());
	if (machine->away || !machine->file || !differs)
		return;
	cluster_file_merge(machine->file, all);
	machine_request(machine, json_pack("{s:O}", "store", all));
}

/* Only the errors, and an output for people, have several lines. */
static json_t *clean_reply(json_t *reply)
{
	const char *key;
	json_t *value;

	json_object_foreach(reply, key, value) {
		bool has_lines = !strcmp(key, "errors") || !strcmp(key, "output");

		clean_json(value, has_lines && json_is_string(value) ? "\n" : "");
	}
	return reply;
}

/* Waits until each machine has replied or is away, but not beyond @end. */
static void await_replies_until(struct cluster *cluster, int64_t end)
{
	struct pollfd files[MAX_MACHINES];
	struct machine *m;
	size_t due, i;
	int64_t left;

	do {
		left = MAX(MIN(end - now_ms(), KEEPALIVE_MS), 0);
		for (due = 0, i = 0, m = cluster->all; i < cluster->nr; i++, m++) {
			files[i].fd = m->asked && !m->reply && !m->away ? m->lines.fd : -1;
			files[i].events = POLLIN;
			due += files[i].fd >= 0;
			if (!m->away && files[i].fd < 0)
				lines_send(m->lines.fd, NULL);
		}
		if (!due || poll(files, cluster->nr, (int)left) < 0)
			continue;
		for (i = 0, m = cluster->all; i < cluster->nr; i++, m++) {
			if (files[i].fd < 0)
				continue;
			if (files[i].revents ? lines_read(&m->lines) :
					       now_ms() < m->lines.heard_ms + SILENCE_MS)
				m->reply = clean_reply(lines_take(&m->lines));
			else
				disconnect(m);
		}
	} while (due && now_ms() < end);
}

static void await_replies(struct cluster *cluster)
{
	await_replies_until(cluster, INT64_MAX);
}

/* Prints the errors and warnings of a reply, each with the name of its machine. */
static int report(const struct cluster *cluster, struct machine *machine)
{
	const json_t *lines = split(json_text(machine->reply, "errors"), "\n"), *error;
	const char *line;
	size_t i;

	machine->result = json_object_get(machine->reply, "output");
	if (!machine->reply)
		return refuse_with(EHOSTUNREACH, "lost the connection to %s: %s. %s", machine->name,
				   machine->away, "Repeat the command when it is back");
	machine->file = json_object_get(machine->reply, "file") ?: machine->file;
	for (i = 0; (line = word_at(lines, i)); i++) {
		line += strncmp(line, "dstctl: ", 8) ? 0 : 8;
		error = kept(json_loads(line, 0, NULL));
		if (cluster->hides_warnings && json_is(error, "code", "warning"))
			continue;
		print_error(error ? json_text(error, "code") : "refused",
			    textf("%s: %s", machine->name,
				  error ? json_text(error, "error") : line));
	}
	if (!json_number(machine->reply, "status"))
		return 0;
	if (i)
		return EXIT_REFUSED;
	return refuse("%s: a step was killed. Repeat the command", machine->name);
}

/* Waits for all commands that have begun, and sets the result of each. */
int cluster_wait(struct cluster *cluster)
{
	struct machine *m;
	int status = 0;

	await_replies(cluster);
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (m->asked)
			status |= report(cluster, m);
		m->asked = false;
	}
	return status;
}

/* Like cluster_wait(), but succeeds if one machine has. */
int cluster_wait_for_any(struct cluster *cluster)
{
	const struct machine *m;
	bool any = false;

	await_replies(cluster);
	for (m = cluster->all; m < cluster_end(cluster); m++)
		any |= m->asked && m->reply && !json_number(m->reply, "status");
	return cluster_wait(cluster) && !any ? EXIT_REFUSED : 0;
}

/* Ends all agents, which releases their locks, and leaves the cluster zeroed. */
void cluster_close(struct cluster *cluster)
{
	struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (!m->away)
			close(m->lines.fd);
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		if (!m->away)
			program_end(&m->agent, PROMPT_MS);
		free(m->lines.buf);
	}
	memset(cluster, 0, sizeof(*cluster));
}

/* Runs one command of dstctl on a machine, and waits for it. */
int machine_run(struct cluster *cluster, struct machine *machine, json_t *command)
{
	machine_ask(machine, command);
	return cluster_wait(cluster);
}

/* Lets cluster_find() know a machine by one more name, unless that is taken. */
void cluster_alias(struct cluster *cluster, const char *name, const struct machine *machine)
{
	if (*name && !cluster_find(cluster, name))
		json_object_set_new(cluster->names, name, json_integer(machine - cluster->all));
}

/* Appends a machine without an agent. Returns NULL after an error. */
struct machine *cluster_add(struct cluster *cluster, const char *name)
{
	if (cluster->nr == MAX_MACHINES) {
		refuse("a command can't work on more than %d machines", MAX_MACHINES);
		return NULL;
	}
	*cluster_end(cluster) = (struct machine){
		.name = name, .id = "", .pool = "", .listen = "",
	};
	return &cluster->all[cluster->nr++];
}

static int start_agent(struct cluster *cluster, const char *name, json_t *command)
{
	struct machine *new = cluster_add(cluster, name);
	int ends[2];

	if (!new)
		return EXIT_REFUSED;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends)) {
		cluster->nr--;
		return refuse("can't make a socket: %s", strerror(errno));
	}
	new->asked = true;
	new->lines = (struct lines){ .fd = ends[0], .heard_ms = now_ms() };
	if (cluster->all_keys)
		json_array_extend(command, WORDS("--all-keys"));
	program_start(&new->agent, command, ends[1]);
	close(ends[1]);
	return 0;
}

static void take_hello(struct cluster *cluster, struct machine *machine)
{
	const char *host = json_text(machine->reply, "host");

	machine->asked = false;
	machine->hello = machine->reply;
	machine->id = json_text(machine->hello, "id");
	machine->pool = json_text(machine->hello, "pool");
	machine->listen = json_text(machine->hello, "listen");
	machine->file = json_object_get(machine->hello, "file");
	if (is_ip_address(machine->name) && is_ssh_name(host) && !cluster_find(cluster, host))
		machine->name = host;
	cluster_alias(cluster, machine->name, machine);
	cluster_alias(cluster, machine->pool, machine);
}

/* Refuses the command if an agent has another protocol. That agent gets no request. */
static int check_protocol(struct machine *machine)
{
	uintmax_t protocol = json_number(machine->reply, "protocol");

	if (machine->away || protocol == POOL_PROTOCOL)
		return 0;
	disconnect(machine);
	machine->away = "it has another pool protocol";
	return refuse("%s has DST %s with pool protocol %ju, but this machine has DST %s with %s",
		      machine->name, json_text(machine->reply, "release"), protocol, dst_version(),
		      textf("pool protocol %d. %s", POOL_PROTOCOL,
			    "Install the same release on both, and repeat the command"));
}

/* Returns the address of the pool for a name that this machine has a hint for, or "". */
static const char *hinted_address(struct cluster *cluster, const char *name)
{
	const char *id, *listen;
	json_t *hint;

	json_object_foreach(json_object_get(cluster->all->file, "machines"), id, hint) {
		listen = json_text(hint, "listen");
		if (!strcasecmp(json_text(hint, "name"), name) ||
		    !strcasecmp(json_text(hint, "host"), name) || !strcmp(host_of(listen), name))
			return listen;
	}
	return "";
}

/* ssh may use another network than the pool. Any port tells whether a host is there. */
static const char *ssh_address(const struct machine *machine)
{
	const char *at = strrchr(machine->name, '@'), *host = at ? at + 1 : machine->name;

	return textf(strchr(host, ':') ? "dst://[%s]:22" : "dst://%s:22", host);
}

/* Only a machine with a pool is sure to be on the network of the pools. */
static void give_up_dead(struct cluster *cluster, size_t first)
{
	json_t *pools = kept(json_array()), *logins = kept(json_array());
	struct machine *m;

	await_replies_until(cluster, now_ms() + HELLO_MS);
	for (m = cluster->all + first; *cluster->all->pool && m < cluster_end(cluster); m++) {
		if (m->reply || m->away || !needs_probe(hinted_address(cluster, m->name)))
			continue;
		json_array_extend(pools, WORDS(hinted_address(cluster, m->name)));
		json_array_extend(logins, WORDS(ssh_address(m)));
	}
	probe_machines(pools, logins);
	await_replies_until(cluster, 0);
	for (m = cluster->all + first; m < cluster_end(cluster); m++) {
		if (m->reply || m->away || !is_silent(hinted_address(cluster, m->name)))
			continue;
		close(m->lines.fd);
		program_end(&m->agent, 0);
		m->away = "neither ssh nor its pool answers";
	}
}

/* Of the machines from @first on, keeps those that answer, and that the cluster does not have. */
static int admit_new(struct cluster *cluster, size_t first)
{
	struct machine *end = cluster_end(cluster), *new, *m;
	const char *name;
	int status = 0;

	give_up_dead(cluster, first);
	await_replies(cluster);
	cluster->nr = first;
	for (new = cluster_end(cluster); new < end; new++) {
		name = new->name;
		status |= check_protocol(new);
		if (new->away) {
			json_object_set_new(cluster->failures, name,
					    json_string_nocheck(new->away));
			continue;
		}
		for (m = cluster->all; m < cluster_end(cluster); m++)
			if (json_is(new->reply, "id", m->id))
				break;
		if (m == cluster_end(cluster)) {
			cluster->all[cluster->nr++] = *new;
			take_hello(cluster, m);
		} else {
			disconnect(new);
		}
		m->ssh = m->ssh ?: name;
		cluster_alias(cluster, name, m);
	}
	return status;
}

/* This machine needs no ssh under its host name. */
static int add_this_machine(struct cluster *cluster)
{
	struct utsname host;

	if (check_system_uuid())
		return EXIT_REFUSED;
	/* sshd may have forced this command. That says nothing about the agent of this machine. */
	unsetenv("SSH_ORIGINAL_COMMAND");
	uname(&host);
	cluster->names = kept(json_object());
	cluster->failures = kept(json_object());
	if (start_agent(cluster, textf("%s", host.nodename),
			WORDS("/proc/self/exe", "pool", "serve")))
		return EXIT_REFUSED;
	await_replies(cluster);
	take_hello(cluster, cluster->all);
	cluster_alias(cluster, textf("%.*s", (int)strcspn(host.nodename, "."), host.nodename),
		      cluster->all);
	return 0;
}

/* A name may come from another machine. It must not become an option of ssh. */
bool is_ssh_name(const char *name)
{
	return is_ip_address(name) ||
	       (*name != '-' && dstb_name_len(name, 256) && strcmp(name, "localhost"));
}

/*
 * sshd closes new connections at random while many others are logging in (MaxStartups), as when all
 * timers begin to heal. Only the words of ssh tell that from a refusal that would come again.
 */
static bool was_dropped(const char *said)
{
	return strstr(said, "Connection closed by") || strstr(said, "Connection reset by");
}

static int connect_once(struct cluster *cluster, const json_t *names, json_t **dropped)
{
	const char *ssh = textf("exec %s \"$@\"", getenv("DST_SSH") ?: SSH), *name;
	json_t *tried = kept(json_array());
	size_t first = cluster->nr, i;
	int status = 0;

	for (i = 0; !status && (name = word_at(names, i)); i++) {
		if (cluster_find(cluster, name) || json_object_get(cluster->failures, name))
			continue;
		json_array_extend(tried, WORDS(name));
		json_object_set_new(cluster->failures, name,
				    json_string(is_ssh_name(name) ? "" : "not a host name"));
		if (is_ssh_name(name))
			status = start_agent(cluster, name, WORDS("sh", "-c", ssh, "sh", name,
								  "dstctl", "pool", "serve"));
	}
	if (first < cluster->nr)
		status |= admit_new(cluster, first);
	*dropped = kept(json_array());
	for (i = 0; (name = word_at(tried, i)); i++)
		if (was_dropped(json_text(cluster->failures, name)))
			json_array_extend(*dropped, WORDS(name));
	return status;
}

/**
 * cluster_connect() - start the agents of this machine and of others, all at the same time
 * @cluster:	zeroed, or used before. Gets the machines that answer
 * @names:	for ssh, or NULL. Each is tried only once in a command
 *
 * Return: an exit status. A machine that does not answer is no error: see @cluster->failures.
 */
int cluster_connect(struct cluster *cluster, const json_t *names)
{
	int status = cluster->nr ? 0 : add_this_machine(cluster), tries;
	json_t *dropped;
	size_t i;

	for (tries = 0; !status; tries++) {
		status = connect_once(cluster, names, &dropped);
		if (tries == RETRIES || !json_array_size(dropped))
			break;
		usleep(arc4random_uniform(RETRY_MS * 1000U << tries));
		for (names = dropped, i = 0; word_at(names, i); i++)
			json_object_del(cluster->failures, word_at(names, i));
	}
	return status;
}

/*
 * Locks @volume on each machine that answers; "" unlocks. All commands take the machines and the
 * names in the same order, so they can't deadlock.
 */
int cluster_lock(struct cluster *cluster, const char *volume)
{
	struct machine *m, *next;
	const char *last = "";
	int order = *volume && cluster->also ? strcmp(volume, cluster->also) : 0;

	if (order)
		volume = order < 0 ? textf("%s %s", volume, cluster->also) :
				     textf("%s %s", cluster->also, volume);
	do {
		for (next = NULL, m = cluster->all; m < cluster_end(cluster); m++)
			if (!m->away && strcmp(m->id, last) > 0 &&
			    (!next || strcmp(m->id, next->id) < 0))
				next = m;
		if (!next)
			return 0;
		machine_request(next, json_pack("{s:s}", "lock", volume));
		last = next->id;
	} while (!cluster_wait(cluster));
	return EXIT_REFUSED;
}
