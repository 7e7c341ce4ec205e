// SPDX-License-Identifier: GPL-2.0
/*
 * Finds the machines of a volume, locks its name on each, and runs commands there. Each machine has
 * one agent for the whole command (agent.c). The tag "machines" of each copy names the others.
 */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "pool/pool.h"

#define SSH	"ssh -o BatchMode=yes -o ConnectTimeout=10"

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

/* Returns the name that the tag "machines" of @lv has for a machine. All can use that for ssh. */
const char *name_in(struct cluster *cluster, const struct machine *machine, const json_t *lv)
{
	const json_t *names = split(json_text(lv, "machines"), "+");
	const char *name;
	size_t i;

	for (i = 0; (name = word_at(names, i)); i++)
		if (cluster_find(cluster, name) == machine)
			return name;
	return machine->name;
}

static void hang_up(struct machine *machine)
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

/* Waits until each machine has replied, or is away. */
static void await_replies(struct cluster *cluster)
{
	struct pollfd files[MAX_MACHINES];
	struct machine *m;
	size_t due, i;

	do {
		for (due = 0, i = 0, m = cluster->all; i < cluster->nr; i++, m++) {
			files[i].fd = m->asked && !m->reply && !m->away ? m->lines.fd : -1;
			files[i].events = POLLIN;
			due += files[i].fd >= 0;
			if (!m->away && files[i].fd < 0)
				lines_send(m->lines.fd, NULL);
		}
		if (!due || poll(files, cluster->nr, PULSE_MS) < 0)
			continue;
		for (i = 0, m = cluster->all; i < cluster->nr; i++, m++) {
			if (files[i].fd < 0)
				continue;
			if (files[i].revents ? lines_read(&m->lines) :
					       now_ms() < m->lines.heard_ms + SILENCE_MS)
				m->reply = lines_take(&m->lines);
			else
				hang_up(m);
		}
	} while (due);
}

/* Prints the errors and warnings of a reply, each with the name of its machine. */
static int report(struct machine *machine)
{
	const json_t *lines = split(json_text(machine->reply, "errors"), "\n"), *error;
	const char *line;
	size_t i;

	machine->result = json_object_get(machine->reply, "output");
	if (!machine->reply)
		return refuse_with(EHOSTUNREACH, "lost the connection to %s: %s. %s", machine->name,
				   machine->away, "Repeat the command when it is back");
	for (i = 0; (line = word_at(lines, i)); i++) {
		error = kept(json_loads(line, 0, NULL));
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
			status |= report(m);
		m->asked = false;
	}
	return status;
}

/* Runs one command of dstctl on a machine, and waits for it. */
int machine_run(struct cluster *cluster, struct machine *machine, json_t *command)
{
	machine_ask(machine, command);
	return cluster_wait(cluster);
}

static void set_name(struct cluster *cluster, const char *name, const struct machine *machine)
{
	json_object_set_new(cluster->names, name, json_integer(machine - cluster->all));
}

/* A machine that can't be reached is no error here. One that is known already gets another name. */
static int add_machine(struct cluster *cluster, const char *name, json_t *command)
{
	struct machine *new = cluster_end(cluster), *m;
	int ends[2];

	if (cluster->nr == MAX_MACHINES)
		return refuse("a volume can't have more than %d machines", MAX_MACHINES);
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
		return refuse("can't make a socket: %s", strerror(errno));
	*new = (struct machine){ .name = name, .asked = true };
	new->lines = (struct lines){ .fd = ends[0], .heard_ms = now_ms() };
	cluster->nr++;
	if (cluster->all_keys)
		json_array_extend(command, WORDS("--all-keys"));
	program_start(&new->agent, command, ends[1]);
	close(ends[1]);
	await_replies(cluster);
	new->asked = false;
	new->id = json_text(new->reply, "id");
	for (m = cluster->all; m < new && (new->away || strcmp(m->id, new->id)); m++)
		;
	set_name(cluster, name, m);
	if (m < new) {
		hang_up(new);
		cluster->nr--;
	}
	return 0;
}

static int add_machines(struct cluster *cluster, const json_t *names)
{
	const char *ssh = textf("exec %s \"$@\"", getenv("DST_SSH") ?: SSH), *name;
	size_t i;

	for (i = 0; (name = word_at(names, i)); i++) {
		if (*name == '-' || !dstb_name_len(name, 256) || !strcmp(name, "localhost"))
			return refuse("'%s' is not a host name that all machines can use for ssh",
				      name);
		if (!cluster_find(cluster, name) &&
		    add_machine(cluster, name,
				WORDS("sh", "-c", ssh, "sh", name, "dstctl", "pool", "serve")))
			return EXIT_REFUSED;
	}
	return 0;
}

/* This machine needs no ssh under its host name. */
static int add_this_machine(struct cluster *cluster)
{
	struct utsname host;

	uname(&host);
	cluster->names = kept(json_object());
	set_name(cluster, textf("%.*s", (int)strcspn(host.nodename, "."), host.nodename),
		 cluster->all);
	return add_machine(cluster, textf("%s", host.nodename),
			   WORDS("/proc/self/exe", "pool", "serve"));
}

/* Starts the agents of this machine and of @names, unless they run. */
int cluster_reach(struct cluster *cluster, const json_t *names)
{
	return (!cluster->nr && add_this_machine(cluster)) || add_machines(cluster, names);
}

/* Locks @volume on each machine that answers; "" unlocks. All commands keep the same order. */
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

/* A machine without a copy can be the primary, too. Only the superblocks have its name. */
static json_t *unseen_primary(struct cluster *cluster)
{
	const json_t *volume, *export, *copy;
	json_t *names = kept(json_array());
	const struct machine *m;
	size_t i;

	for (m = cluster->all; m < cluster_end(cluster); m++) {
		volume = json_object_get(m->view, "volume");
		if (volume && !json_is(volume, "state", "standby") &&
		    !json_is(volume, "state", "stopped"))
			return NULL;
		json_array_foreach(json_object_get(m->view, "copies"), i, copy) {
			export = json_object_get(copy, "export");
			if (json_flag(export, "primary_connected") && *json_text(export, "primary"))
				json_array_append(names, json_object_get(export, "primary"));
		}
	}
	return names;
}

/* Reads the view of each machine, and adds the machines that its copies name. */
int cluster_look(struct cluster *cluster, const char *volume)
{
	json_t *names = kept(json_array()), *copy;
	size_t known = cluster->nr, i;
	struct machine *m;

	for (m = cluster->all; m < cluster_end(cluster); m++)
		if (!m->away)
			machine_ask(m, WORDS("pool", "show", volume));
	if (cluster_wait(cluster))
		return EXIT_REFUSED;
	for (m = cluster->all; m < cluster_end(cluster); m++) {
		m->view = m->away ? NULL : m->result;
		json_array_foreach(json_object_get(m->view, "copies"), i, copy)
			json_array_extend(names, split(json_text(copy, "machines"), "+"));
	}
	return add_machines(cluster, names) ||
	       (known == cluster->nr && add_machines(cluster, unseen_primary(cluster)));
}

int check_volume_name(const char *volume)
{
	if (dstb_name_is_of_partition(volume))
		return refuse("volume name '%s' ends like that of a partition. Choose another one",
			      volume);
	if (strchr("-._", *volume) || !dstb_name_len(volume, DST_VOLUME_NAME_MAX + 1))
		return refuse("'%s' is not a name for a volume. Use up to %d %s", volume,
			      DST_VOLUME_NAME_MAX,
			      "letters and digits, with '_', '.' or '-' inside");
	return 0;
}

/**
 * cluster_open() - reach all machines of a volume, lock its name, and read their views
 * @cluster:	zeroed, or opened before. Its agents end with dstctl
 * @volume:	the name
 * @names:	machines to reach in any case, or NULL
 *
 * Return: an exit status. A machine that is away is no error, and has no view.
 */
int cluster_open(struct cluster *cluster, const char *volume, const json_t *names)
{
	size_t known;

	if (check_volume_name(volume) || cluster_reach(cluster, names))
		return EXIT_REFUSED;
	do {
		known = cluster->nr;
		if (cluster_lock(cluster, "") || cluster_lock(cluster, volume) ||
		    cluster_look(cluster, volume))
			return EXIT_REFUSED;
	} while (known < cluster->nr);
	return 0;
}
