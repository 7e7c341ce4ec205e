// SPDX-License-Identifier: GPL-2.0
/*
 * Runs dst-serve in the fuzzer's thread. This file replaces main.c, clock.c and workers.c. The
 * linker also sends some calls through the functions __wrap_NAME(): see selftests/fuzz/run.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "dst-serve/serve.h"
#include "handshake.h"

#define STORE_BYTES	(1024 * 1024)
#define MAX_TURNS	1000	/* a target that needs more without new input spins */

static struct export *export;
static struct spec spec;
static u64 random_state;
static u64 wake_at;		/* 0: the timer is off */
static bool cache_is_broken;	/* the next sync reports it */

/* The clock wraps around early in each run. */
unsigned long dstb_user_clock(void)
{
	return elapsed_ms - 8000;
}

void get_random_bytes(void *buf, size_t len)
{
	u64 value;

	for (size_t at = 0; at < len; at += sizeof(value)) {
		value = ++random_state * 0x9e3779b97f4a7c15ULL;
		memcpy((u8 *)buf + at, &value, min(len - at, sizeof(value)));
	}
}

/* ---- the threads ---- */

struct workers {
	struct list_head added;		/* jobs that wait for workers_start() */
};

static struct list_head started = { &started, &started };
static struct list_head finished = { &finished, &finished };

struct workers *workers_new(void)
{
	struct workers *workers = malloc(sizeof(*workers));

	INIT_LIST_HEAD(&workers->added);
	return workers;
}

void workers_add(struct workers *workers, enum group group, struct job *job)
{
	list_add_tail(&job->list, &workers->added);
}

/* Removes a job from a list. Returns NULL if the list is empty. */
static struct job *take(struct list_head *jobs, u32 which)
{
	struct list_head *entry = jobs->next;

	if (list_empty(jobs))
		return NULL;
	for (which = which ? which % list_count_nodes(jobs) : 0; which; which--)
		entry = entry->next;
	list_del(entry);
	return container_of(entry, struct job, list);
}

void workers_start(struct workers *workers)
{
	struct job *job;

	while ((job = take(&workers->added, 0)))
		list_add_tail(&job->list, &started);
}

/* Jobs of TLS handshakes may be left. ASan notices a job of the export that runs later. */
void workers_free(struct workers *workers)
{
	MUST(list_empty(&workers->added));
	free(workers);
}

/* Runs any of the jobs, because real threads keep no order. Returns false if there is none. */
bool target_run_job(u32 which)
{
	struct job *job = take(&started, which);
	u32 thread = which % NR_THREADS;

	if (!job)
		return false;
	if (!job->quick || !job->quick(job, thread))
		job->run(job, thread);
	list_add_tail(&job->list, &finished);
	return true;
}

/* Tells the main thread of a job that has run. Returns false if there is none. */
bool target_report_job(u32 which)
{
	struct job *job = take(&finished, which);

	if (job)
		job->done(job);
	return job;
}

/* ---- calls that the fuzzer watches or replaces ---- */

typeof(file_execute) __real_file_execute;
typeof(sendmsg) __real_sendmsg;

int __wrap_file_execute(struct store *store, const struct dstb_wire_msg *msg, void *data,
			u32 thread)
{
	oracle_executes(msg);
	return __real_file_execute(store, msg, data, thread);
}

/* Like the kernel, this reports a lost page only once. */
int __wrap_fdatasync(int fd)
{
	if (!cache_is_broken)
		return 0;
	cache_is_broken = false;
	oracle_loss();
	errno = EIO;
	return -1;
}

int __wrap_sync_file_range(int fd, off_t offset, off_t bytes, unsigned int flags)
{
	return __wrap_fdatasync(fd);
}

/* The peer reads at once, so the oracle knows the order of the messages of all connections. */
ssize_t __wrap_sendmsg(int fd, const struct msghdr *header, int flags)
{
	struct iovec part = header->msg_iov[0];
	struct msghdr cut = { .msg_iov = &part, .msg_iovlen = 1 };
	struct link *link = links;
	ssize_t sent;

	while (link->target_fd != fd)
		MUST(++link < links + nr_links);
	if (!link->room) {
		errno = EAGAIN;
		return -1;
	}
	part.iov_len = min(part.iov_len, link->room);
	sent = __real_sendmsg(fd, link->room == SIZE_MAX ? header : &cut, flags);
	if (sent > 0 && link->room != SIZE_MAX)
		link->room -= sent;
	oracle_receive(link);
	return sent;
}

ssize_t __wrap_send(int fd, const void *buf, size_t len, int flags)
{
	struct iovec all = { (void *)buf, len };

	return __wrap_sendmsg(fd, &(struct msghdr) { .msg_iov = &all, .msg_iovlen = 1 }, flags);
}

int __wrap_timerfd_settime(int fd, int flags, const struct itimerspec *in, struct itimerspec *old)
{
	u64 ms = in->it_value.tv_sec * 1000 + in->it_value.tv_nsec / 1000000;

	wake_at = ms ? elapsed_ms + ms : 0;
	return 0;
}

/* Formats each line, so that ASan checks its arguments. Prints it only with FUZZ_LOG. */
void __wrap_say(const char *format, ...)
{
	char line[2 * ERROR_SIZE];
	va_list args;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	if (getenv("FUZZ_LOG"))
		fprintf(stderr, "%ju ms: %s\n", (uintmax_t)elapsed_ms, line);
}

/* ---- the main loop ---- */

/* Handles one batch of events, and then does what run_steps() in main.c does. */
void target_turn(void)
{
	u32 passes = 0;

	loop_wait(false);
	conns_send();
	while (loop_take_change()) {
		MUST(++passes < MAX_TURNS);
		exports_step();
		conns_step();
		listeners_step();
		conns_send();
		loop_arm();
	}
}

void target_finish_jobs(void)
{
	u32 turns = 0;

	do {
		MUST(++turns < MAX_TURNS);
		while (target_run_job(0))
			;
		while (target_report_job(0))
			;
		target_turn();
	} while (!list_empty(&started));
	oracle_idle();
}

void target_pass_time(u32 ms)
{
	elapsed_ms += ms;
	if (wake_at && elapsed_ms >= wake_at)
		loop_changed();
}

/* ---- peers and the operator ---- */

/* Peer 1 has an IPv6 address, the others IPv4. */
static struct in6_addr address_of(u32 peer)
{
	if (peer == 1)
		return (struct in6_addr) { .s6_addr = { 0xfd, [15] = 1 } };
	return (struct in6_addr) { .s6_addr = { [10] = 0xff, 0xff, 10, 0, 0, peer + 1 } };
}

/* Connects the link, which is the last one. */
void target_accept(struct link *link)
{
	struct in6_addr address = address_of(link->peer);
	struct sockaddr_storage from = { .ss_family = link->peer == 1 ? AF_INET6 : AF_INET };
	struct link *other;
	int fds[2];

	if (from.ss_family == AF_INET6)
		((struct sockaddr_in6 *)&from)->sin6_addr = address;
	else
		((struct sockaddr_in *)&from)->sin_addr.s_addr = address.s6_addr32[3];
	MUST(!socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds));
	for (other = links; other < link; other++)
		if (other->target_fd == fds[1])
			other->target_fd = -1;
	memcpy(link->ends.initiator, &address, sizeof(address));
	link->fd = fds[0];
	link->target_fd = fds[1];
	conn_new(listener_find(&spec.config.listen[0]), fds[1], &from);
}

/* An empty list would allow everything. So it always has an address that is no peer's. */
static void fill_access(struct dstb_access *access)
{
	struct dstb_rule rule = { .prefix_len = 128 };
	u32 peer;

	*access = (struct dstb_access) { .tls = settings.tls, .clear = settings.clear };
	strscpy(rule.name, settings.keyed ? "key:" KEY : "", sizeof(rule.name));
	for (peer = 0; peer <= NR_PEERS; peer++) {
		rule.prefix = address_of(peer);
		rule.right = peer < NR_PEERS ? settings.rights[peer] : DST_RIGHT_TAKEOVER;
		if (rule.right)
			access->rules[access->nr_rules++] = rule;
	}
}

void target_apply_rights(void)
{
	fill_access(&spec.config.access);
	export_update(export, &spec);
	oracle_new_rights();
}

void target_apply_suspension(void)
{
	export->goal = settings.suspended ? GOAL_SUSPEND : GOAL_SERVE;
	loop_changed();
}

void target_break_cache(void)
{
	cache_is_broken = true;
}

static void write_key(int folder, const char *name)
{
	int fd = openat(folder, name, O_CREAT | O_WRONLY, 0600), i;

	for (i = 0; i < DST_WIRE_SECRET; i++)
		MUST(dprintf(fd, "%02x", *name) == 2);
	close(fd);
}

static void load_keys(void)
{
	char path[] = "/tmp/keys.XXXXXX", error[ERROR_SIZE];
	struct tls_files files = { .keys = mkdtemp(path) };
	int folder = open(path, O_DIRECTORY);

	write_key(folder, KEY);
	write_key(folder, OTHER_KEY);
	MUST(tls_load(&files, error));
	MUST(!unlinkat(folder, KEY, 0) && !unlinkat(folder, OTHER_KEY, 0) && !rmdir(path));
	close(folder);
}

/* The store is a file in memory. The listener gets any free port, and nothing connects to it. */
static void set_up(void)
{
	struct dstb_addr *addr = &spec.config.listen[0];
	int fd = memfd_create("store", 0);

	MUST(fd >= 0 && !ftruncate(fd, STORE_BYTES) && loop_init());
	load_keys();
	/* A stored writer would change the next input. So there is no place for it. */
	snprintf(spec.store.path, sizeof(spec.store.path), "/proc/self/fd/%d", fd);
	strscpy(spec.config.name, EXPORT, sizeof(spec.config.name));
	*addr = (struct dstb_addr) { .transport = DST_TRANSPORT_TCP };
	addr->len = sizeof(struct sockaddr_in);
	addr->ss.ss_family = AF_INET;
	((struct sockaddr_in *)&addr->ss)->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	spec.config.nr_listen = 1;
}

void target_start(void)
{
	if (!spec.config.nr_listen)
		set_up();
	random_state = 0;
	cache_is_broken = false;
	spec.config.read_only = settings.read_only;
	spec.store.read_only = settings.read_only;
	spec.config.shared = settings.shared;
	spec.config.max_sessions = settings.few_sessions ? 2 : 0;
	fill_access(&spec.config.access);
	MUST(export_new(&spec));
	export = export_find(EXPORT);
	target_finish_jobs();
	MUST(export->step == STEP_SERVING);
}

/* The peers have closed all connections. Nothing may be left, and LeakSanitizer checks the rest. */
void target_stop(void)
{
	export->goal = GOAL_DROP;
	loop_changed();
	target_finish_jobs();
	target_pass_time(DST_WIRE_HANDSHAKE_MS);
	target_finish_jobs();
	MUST(list_empty(&exports) && list_empty(&conns));
	export = NULL;
}
