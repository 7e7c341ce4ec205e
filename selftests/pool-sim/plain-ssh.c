// SPDX-License-Identifier: GPL-2.0
/*
 * Carries "dstctl pool serve" over plain TCP, like an ssh key that is restricted to that command.
 * It costs far less CPU time than OpenSSH, and fails with the same messages.
 *
 * usage: plain-ssh				the server
 *        plain-ssh [-o OPTION]... HOST ...	the client
 */
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define FAILED	255

static struct sockaddr_in address = { .sin_family = AF_INET };

static int serve(int listener)
{
	int peer;

	signal(SIGCHLD, SIG_IGN);
	if (bind(listener, (struct sockaddr *)&address, sizeof(address)) || listen(listener, 16))
		return FAILED;
	while ((peer = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0) {
		if (!fork()) {
			signal(SIGCHLD, SIG_DFL);
			dup2(peer, STDIN_FILENO);
			dup2(peer, STDOUT_FILENO);
			execl("/usr/sbin/dstctl", "dstctl", "pool", "serve", NULL);
			break;
		}
		close(peer);
	}
	return FAILED;
}

/* Returns 0 at the end of either file. */
static int forward(int from, int to)
{
	static char buf[65536];
	ssize_t len = read(from, buf, sizeof(buf));

	return len > 0 && write(to, buf, (size_t)len) == len;
}

static int call(int peer, const char *name)
{
	struct pollfd files[] = { { STDIN_FILENO, POLLIN, 0 }, { peer, POLLIN, 0 } };
	const struct hostent *host = gethostbyname(name);
	const struct timeval limit = { .tv_sec = 10 };

	if (!host) {
		fprintf(stderr, "ssh: Could not resolve hostname %s: Name or service not known\n",
			name);
		return FAILED;
	}
	memcpy(&address.sin_addr, host->h_addr, sizeof(address.sin_addr));
	setsockopt(peer, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
	if (connect(peer, (struct sockaddr *)&address, sizeof(address))) {
		fprintf(stderr, "ssh: connect to host %s port 22: %s\n", name,
			strerror(errno == EINPROGRESS ? ETIMEDOUT : errno));
		return FAILED;
	}
	while (poll(files, 2, -1) > 0) {
		if (files[0].revents && !forward(STDIN_FILENO, peer))
			return 0;
		if (files[1].revents && !forward(peer, STDOUT_FILENO))
			break;
	}
	fprintf(stderr, "Connection to %s closed by remote host.\n", name);
	return FAILED;
}

int main(int argc, char **argv)
{
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1, i = 1;

	if (fd < 0)
		return FAILED;
	address.sin_port = htons(22);
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	while (i < argc && !strcmp(argv[i], "-o"))
		i += 2;
	return i < argc ? call(fd, argv[i]) : serve(fd);
}
