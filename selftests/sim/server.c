// SPDX-License-Identifier: GPL-2.0
/*
 * sim: servers. In some scenarios, one or two machines offer their disks with a process of
 * dst-serve. Such a machine runs no volume: it could use its own disks only with kernel exports.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../../tools/common/control.h"
#include "sim.h"

/* In shared memory, because the operator's commands start and stop the processes. */
static struct server {
	pid_t pid; /* 0 after all its threads have ended */
	int signal; /* the last one that it was sent, or 0 */
	bool crashed;
	int status; /* of waitpid() */
} *servers;

static unsigned int chosen; /* a bit for each machine that is a server */

void servers_draw(u64 seed)
{
	u64 random = random_start(seed, 1003);
	unsigned int home = (unsigned int)volume.home, m, i;

	if (stacked || random_next(&random) % 5 >= 2)
		return;
	/* The first has a member, unless the home has all. Two machines are left for volumes. */
	for (i = 0; i < 100 && !chosen; i++) {
		m = (unsigned int)(random_next(&random) % MACHINES);
		if (m != home && volume_members() & BIT(m))
			chosen = BIT(m);
	}
	chosen |= BIT(random_next(&random) % MACHINES) & ~BIT(home);
	for (m = 0; m < MACHINES; m++)
		if (is_server(m))
			say("machine %u runs dst-serve", m);
	servers = mmap(NULL, MACHINES * sizeof(*servers), PROT_READ | PROT_WRITE,
		       MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	/* Their logs go to that of the kernel, which must take each line. */
	if (servers == MAP_FAILED || put("/proc/sys/kernel/printk_devkmsg", "on\n"))
		fail("can't prepare for dst-serve");
}

bool is_server(unsigned int m)
{
	return chosen & BIT(m);
}

unsigned int served_disks(void)
{
	return (chosen | chosen << MACHINES | chosen << 2 * MACHINES) & (BIT(DISKS) - 1);
}

/* ---- the control socket ---- */

/* Returns a connection to the dst-serve of this machine, or -1. */
static int control_connect(void)
{
	struct sockaddr_un addr = { .sun_family = AF_UNIX };
	FILE *sockets = fopen("/proc/self/net/unix", "re");
	char line[256], *name = NULL;
	size_t len;
	int fd;

	if (!sockets)
		fail("can't list the sockets");
	while (!name && fgets(line, sizeof(line), sockets))
		name = strstr(line, "@" CONTROL_PREFIX);
	fclose(sockets);
	if (!name)
		return -1;
	len = strcspn(name, "\n");
	memcpy(addr.sun_path + 1, name + 1, len - 1);
	len += offsetof(struct sockaddr_un, sun_path);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (!connect(fd, (void *)&addr, (socklen_t)len))
		return fd;
	close(fd);
	return -1;
}

void server_request(const char *verb, unsigned int disk)
{
	char text[256];
	int fd = control_connect(), len = snprintf(text, sizeof(text), "%s d%u\n", verb, disk);
	ssize_t got = 0;

	if (fd >= 0 && send(fd, text, (size_t)len, MSG_NOSIGNAL) == len)
		got = recv(fd, text, sizeof(text), MSG_WAITALL);
	say("    dst-serve, %s d%u: %.*s", verb, disk, got > 0 ? (int)got : 9,
	    got > 0 ? text : "no answer");
	if (fd >= 0)
		close(fd);
}

/* ---- the process ---- */

static void write_config(const char *path, unsigned int m)
{
	FILE *file = fopen(path, "we");
	unsigned int disk;

	if (!file)
		fail("%s: %s", path, strerror(errno));
	for (disk = m; disk < DISKS; disk += MACHINES) {
		fprintf(file, "%s{\"name\": \"d%u\", \"device\": \"/dev/sim%u\", \"shared\": %s, ",
			disk == m ? "{\"exports\": [" : ", ", disk, disk_attached(disk),
			disk == SHARED ? "true" : "false");
		fprintf(file, "\"listen\": [\"dst://%s\"], \"allow\": [\"%s\"]}", address(m),
			allowed_peers());
	}
	fputs("]}\n", file);
	fclose(file);
}

/* Runs dst-serve, and records its end. This process outlives the command that has started it. */
static __noreturn void supervise(struct server *server, const char *config)
{
	pid_t pid = fork();
	int status;

	if (!pid) {
		if (!freopen("/dev/kmsg", "w", stderr))
			_exit(1);
		closefrom(STDERR_FILENO + 1);
		execlp("dst-serve", "dst-serve", "--config", config, NULL);
		_exit(127);
	}
	server->signal = 0;
	server->pid = pid;
	waitpid(pid, &status, 0);
	server->status = status;
	server->crashed |= !server->signal || (WIFSIGNALED(status) && WTERMSIG(status) != SIGKILL);
	server->pid = 0;
	_exit(0);
}

void server_start(unsigned int m)
{
	double limit = now() + 5;
	char config[32];
	int fd;

	snprintf(config, sizeof(config), "/tmp/serve%u.json", m);
	write_config(config, m);
	if (!servers[m].pid && !fork())
		supervise(&servers[m], config);
	/* It opens a good disk within this time. It must answer even if a disk hangs. */
	do {
		if (now() > limit)
			finding("dst-serve does not start on machine %u", m);
		sleep_until(now() + 0.05);
	} while ((fd = control_connect()) < 0);
	close(fd);
}

void server_stop(unsigned int m, int signal)
{
	struct server *server = &servers[m];

	if (server->pid) {
		server->signal = signal;
		kill(server->pid, signal);
	}
	while (server->pid)
		sleep_until(now() + 0.02);
}

void servers_watch(void)
{
	unsigned int m;

	for (m = 0; m < MACHINES; m++)
		if (is_server(m) && servers[m].crashed)
			finding("dst-serve on machine %u has ended by itself, with status %#x", m,
				servers[m].status);
}
