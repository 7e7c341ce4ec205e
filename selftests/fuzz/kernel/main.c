// SPDX-License-Identifier: GPL-2.0
/*
 * Runs in the kernel for virtual time, and gives libFuzzer the coverage of the module. An input
 * fails if the kernel warns, if it hangs, or if the script "fixture" finds something wrong.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fuzzer.h"

#define MAX_STEPS	48

static uint8_t counters[1 << 17] __section("__libfuzzer_extra_counters");
static const struct subject *subject;
static int cover, kmsg;

void fail(const char *what)
{
	fprintf(stderr, "FINDING: %s\n", what);
	abort();
}

static void take_counters(void)
{
	MUST(pread(cover, counters, sizeof(counters), 0) == sizeof(counters));
}

/* Each complaint has a trace. */
static void check_kernel(void)
{
	char line[2048];
	ssize_t len;

	while ((len = read(kmsg, line, sizeof(line))) > 0 || errno == EPIPE)
		MUST(len < 0 || !memmem(line, (size_t)len, "Call Trace:", strlen("Call Trace:")));
}

/* The host knows the real time. It creates this file when the run is to end. */
static void next_batch(void)
{
	MUST(!system("/x/kernel/fixture again"));
	if (!access("/x/fuzz/enough", F_OK))
		raise(SIGUSR1);
}

int fuzz_init(int *argc, char ***argv)
{
	const struct subject *all[] = { &target, &initiator, &netlink };

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
		if (!strcmp(all[i]->name, getenv("SUBJECT")))
			subject = all[i];
	cover = open("/sys/kernel/debug/cover", O_RDONLY | O_CLOEXEC);
	kmsg = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	MUST(subject && cover >= 0 && kmsg >= 0 && !lseek(kmsg, 0, SEEK_END));
	signal(SIGPIPE, SIG_IGN);
	return 0;
}

int fuzz_one(const uint8_t *data, size_t size)
{
	static unsigned int inputs;
	struct step step;

	if (++inputs % subject->batch == 0)
		next_batch();
	take_counters();
	if (subject->begin)
		subject->begin();
	for (int n = 0; n < MAX_STEPS && size >= 4; n++) {
		step = (struct step) { data[0], data[1], data[2] | data[3] << 8, data + 4 };
		step.len = step.len < size - 4 ? step.len : size - 4;
		subject->step(&step);
		data += 4 + step.len;
		size -= 4 + step.len;
	}
	if (subject->end)
		subject->end();
	take_counters();
	check_kernel();
	return 0;
}
