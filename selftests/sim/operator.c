// SPDX-License-Identifier: GPL-2.0
/* sim: the commands of an operator, each in a process of its own: some take long. */
#include <errno.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sim.h"

#define COMMANDS 64

static struct command {
	pid_t pid;
	unsigned int m;
	double since;
	char what[64];
} commands[COMMANDS];

void operator_does(unsigned int m, const char *what, command_fn *fn, unsigned int a, unsigned int b)
{
	struct command *c = commands;
	struct dst_handle *dst;
	int err;

	while (c->pid)
		if (++c == commands + COMMANDS)
			finding("%d commands are under way", COMMANDS);
	c->m = m;
	c->since = now();
	snprintf(c->what, sizeof(c->what), "%s", what);
	c->pid = fork();
	if (c->pid)
		return;
	signal(SIGTERM, SIG_DFL);
	machine_enter(m);
	dst = dst_handle__new();
	err = fn(dst, a, b);
	say("    machine %u, %s: %s", m, what, err ? dst_handle__error(dst) : "done");
	_exit(err ? HISTORY_TROUBLE : 0);
}

/* Returns true if the command has ended. A finding of the command ends the simulation. */
static bool ended(struct command *c, int *status)
{
	if (waitpid(c->pid, status, WNOHANG) != c->pid)
		return false;
	if (WIFEXITED(*status) && WEXITSTATUS(*status) == HISTORY_VIOLATED)
		_exit(HISTORY_VIOLATED);
	c->pid = 0;
	return true;
}

int operator_did(unsigned int m, const char *what, command_fn *fn, unsigned int a, unsigned int b)
{
	double limit = now() + 200;
	struct command *c = commands;
	int status;

	while (c->pid)
		c++;
	operator_does(m, what, fn, a, b);
	while (!ended(c, &status)) {
		if (now() > limit)
			finding("machine %u, %s: does not end", m, what);
		sleep_until(now() + 0.05);
	}
	return status;
}

unsigned int operator_busy(void)
{
	unsigned int busy = 0, i;
	int status;

	for (i = 0; i < COMMANDS; i++) {
		struct command *c = commands + i;

		busy += c->pid && !ended(c, &status);
		if (c->pid && now() > c->since + 200)
			finding("machine %u, %s: does not end", c->m, c->what);
	}
	return busy;
}

void operator_dies(unsigned int m)
{
	unsigned int i;

	for (i = 0; i < COMMANDS; i++)
		if (commands[i].pid && commands[i].m == m)
			kill(commands[i].pid, SIGKILL);
}

void operator_is_patient(unsigned int m)
{
	unsigned int i;

	for (i = 0; i < COMMANDS; i++)
		if (commands[i].pid && commands[i].m == m)
			commands[i].since = now();
}

bool operator_runs_on(unsigned int m, const char *what)
{
	unsigned int i;

	for (i = 0; i < COMMANDS; i++)
		if (commands[i].pid && commands[i].m == m && !strcmp(commands[i].what, what))
			return true;
	return false;
}

bool operator_runs(const char *what)
{
	unsigned int i;

	for (i = 0; i < COMMANDS; i++)
		if (commands[i].pid && !strcmp(commands[i].what, what))
			return true;
	return false;
}

bool operator_is_dead(unsigned int m)
{
	unsigned int i;

	operator_busy();
	for (i = 0; i < COMMANDS; i++)
		if (commands[i].pid && commands[i].m == m)
			return false;
	return true;
}

void operator_gives_up(const char *what)
{
	unsigned int i;

	for (i = 0; i < COMMANDS; i++)
		if (commands[i].pid && !strcmp(commands[i].what, what))
			kill(commands[i].pid, SIGKILL);
}

/* ---- checks beside the scenario ---- */

bool side_check_fork(struct side_check *check)
{
	check->since = now();
	check->pid = fork();
	return !check->pid;
}

struct dst_handle *side_machine(void)
{
	if (unshare(CLONE_NEWNET))
		fail("no machine for a check: %s", strerror(errno));
	return dst_handle__new();
}

bool side_check_runs(struct side_check *check, const char *what)
{
	int status;

	if (check->pid && waitpid(check->pid, &status, WNOHANG) == check->pid) {
		if (WIFEXITED(status) && WEXITSTATUS(status) == HISTORY_VIOLATED)
			_exit(HISTORY_VIOLATED);
		if (status)
			finding("%s can't be read", what);
		check->pid = 0;
	}
	if (check->pid && now() > check->since + 200)
		finding("the check of %s does not end", what);
	return check->pid;
}
