// SPDX-License-Identifier: GPL-2.0
/*
 * The size and the colours of the terminal, and text that fits into it.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "show/show.h"

/* Describes the standard output. All members are 0 if that is not a terminal. */
struct terminal standard_terminal(void)
{
	const char *no_colour = getenv("NO_COLOR");
	struct winsize size = { 0 };

	if (!isatty(STDOUT_FILENO))
		return (struct terminal){ 0 };
	ioctl(STDOUT_FILENO, TIOCGWINSZ, &size);
	return (struct terminal){ .columns = size.ws_col ? size.ws_col : 80,
				  .lines = size.ws_row ? size.ws_row : 24,
				  .colour = !no_colour || !*no_colour };
}

/*
 * Prints an indented paragraph in lines of at most @columns; 0: no limit. A line ends only between
 * words, so an address is never split.
 */
void print_wrapped(FILE *out, const char *text, int columns)
{
	int column = 0, len;

	while (*text) {
		len = (int)strcspn(text, " ");
		if (!column)
			column = fprintf(out, "  ");
		else if (columns && column + 1 + len > columns)
			column = fprintf(out, "\n    ") - 1;
		else
			column += fprintf(out, " ");
		column += fprintf(out, "%.*s", len, text);
		text += len;
		text += strspn(text, " ");
	}
	fputc('\n', out);
}

/* Replaces what the terminal shows by as much of @text as fits. */
void draw_screen(const struct terminal *terminal, const char *text)
{
	int lines = terminal->lines - 1, len;

	/* Overwrite line by line. To clear the screen first would make it flicker. */
	fputs("\033[H", stdout);
	while (*text) {
		len = (int)strcspn(text, "\n");
		lines -= len > terminal->columns ? (len - 1) / terminal->columns + 1 : 1;
		if (lines < 0)
			break;
		printf("\033[K%.*s\n", len, text);
		text += len + !!text[len];
	}
	printf("\033[J%s", *text ? "(more lines do not fit)" : "");
}
