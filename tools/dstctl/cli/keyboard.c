// SPDX-License-Identifier: GPL-2.0
/*
 * Reads single keys from the terminal, and restores the terminal when a signal ends dstctl.
 */
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <termios.h>
#include <unistd.h>

#include "cli/cli.h"

static struct termios before;
static atomic_bool changed;

/* Makes the terminal echo keys and collect lines again. */
void keyboard_release(void)
{
	if (changed && tcgetpgrp(STDIN_FILENO) == getpgrp())
		tcsetattr(STDIN_FILENO, TCSANOW, &before);
	changed = false;
}

static void release_and_end(int number)
{
	keyboard_release();
	signal(number, SIG_DFL);
	raise(number);
}

/* Returns false if there is no terminal, or if dstctl runs in the background. */
static bool take_keyboard(void)
{
	struct termios keys;

	if (tcgetpgrp(STDIN_FILENO) != getpgrp() || (!changed && tcgetattr(STDIN_FILENO, &before)))
		return false;
	changed = true;
	signal(SIGINT, release_and_end);
	signal(SIGQUIT, release_and_end);
	signal(SIGTERM, release_and_end);
	keys = before;
	keys.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	keys.c_cc[VMIN] = 1;
	return !tcsetattr(STDIN_FILENO, TCSANOW, &keys);
}

/*
 * Waits up to @ms for a key. Returns it, or 0. The caller calls keyboard_release() at its end. Each
 * call sets the terminal again, because the shell resets it after Ctrl-Z.
 */
int keyboard_wait(int ms)
{
	struct pollfd keyboard = { .fd = take_keyboard() ? STDIN_FILENO : -1, .events = POLLIN };
	unsigned char key;

	if (poll(&keyboard, 1, ms) <= 0)
		return 0;
	return read(STDIN_FILENO, &key, 1) == 1 ? key : 'q';
}
