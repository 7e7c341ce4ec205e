// SPDX-License-Identifier: GPL-2.0
/*
 * Runs in the kernel for virtual time, and gives libFuzzer the coverage of the module. An input
 * fails if the kernel warns, if it hangs, or if the script "fixture" finds something wrong.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fuzzer.h"

static uint8_t counters[1 << 17] __section("__libfuzzer_extra_counters");
static const struct subject *subject;
static int cover, kmsg, last;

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

/*
 * The host knows the real time. It creates a file when the run is to end. The kernel remembers that
 * a name is missing, so the pattern makes it list the folder.
 */
static void next_batch(void)
{
	glob_t found;

	MUST(!system("/x/kernel/fixture again"));
	if (!glob("/x/fuzz/enough*", 0, NULL, &found))
		raise(SIGUSR1);
}

int fuzz_init(int *argc, char ***argv)
{
	const struct subject *all[] = { &target, &initiator, &netlink, &disks };

	for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
		if (!strcmp(all[i]->name, getenv("SUBJECT")))
			subject = all[i];
	cover = open("/sys/kernel/debug/cover", O_RDONLY | O_CLOEXEC);
	kmsg = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	last = open("/x/fuzz/last", O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
	MUST(subject && cover >= 0 && kmsg >= 0 && !lseek(kmsg, 0, SEEK_END));
	signal(SIGPIPE, SIG_IGN);
	return 0;
}

size_t fuzz_mutate(uint8_t *data, size_t size, size_t room, unsigned int seed)
{
	srandom(seed);
	return (subject->mutate ?: fuzz_mutate_bytes)(data, size, room);
}

int fuzz_one(const uint8_t *data, size_t size)
{
	static unsigned int inputs;
	struct step step;

	if (++inputs % subject->batch == 0)
		next_batch();
	/* A panic leaves libFuzzer no time to save the input. */
	MUST(pwrite(last, data, size, 0) == size && !ftruncate(last, size));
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
