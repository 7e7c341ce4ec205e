// SPDX-License-Identifier: GPL-2.0
/*
 * The steps for the writer of a guest's disk that need only this machine. guest.c combines them.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "cmd/volume/writer.h"

#define CLOSE_MS	3000	/* for udev, which opens a device after each write to it */
#define POLL_US		20000

const char *const naming_words[] = {
	[DST_NAMING_WRITER] = "writer", [DST_NAMING_NEXT] = "next", [DST_NAMING_NOBODY] = "nobody",
};

/* Returns the status of the first argument on this machine, or NULL. */
const json_t *guest_status(const struct context *ctx)
{
	return json_array_get(kept(running_status(ctx, ctx->args[0])), 0);
}

/* Returns true if the record in @volume names @ticket as the writer, or as the next writer. */
bool names_ticket(const json_t *volume, uint64_t ticket)
{
	return ticket && (json_number(volume, "writer_ticket") == ticket ||
			  json_number(volume, "next_ticket") == ticket);
}

/* It has 52 bits, so that each reader of JSON keeps it exact. */
uint64_t new_ticket(void)
{
	uint64_t ticket;

	arc4random_buf(&ticket, sizeof(ticket));
	return ticket >> 12 ?: 1;
}

const char *own_host(void)
{
	struct utsname host;

	uname(&host);
	return dstb_name_len(host.nodename, sizeof(host.nodename)) ? textf("%s", host.nodename) :
								      NULL;
}

/* The writes of a reader would fail anyway. But with this flag, mount(8) tries none. */
int set_read_only(const struct context *ctx, int on)
{
	const char *path = volume_device(guest_status(ctx));
	char now[4];
	int fd, err;

	device_attribute(path, "ro", now, sizeof(now));
	if ((*now == '1') == on)
		return 0;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	err = fd < 0 || ioctl(fd, BLKROSET, &on) ? errno : 0;
	if (fd >= 0)
		close(fd);
	return err ? refuse("can't change the read-only flag of %s: %s", path, strerror(err)) : 0;
}

/* The device is no longer read-only then. */
int set_ticket(const struct context *ctx, uint64_t ticket)
{
	int64_t end = now_ms() + CLOSE_MS;
	int err;

	while ((err = dst_volume__set_ticket(ctx->dst, ctx->args[0], ticket)) == -EBUSY &&
	       now_ms() < end)
		usleep(POLL_US);
	if (err == -EBUSY)
		return refuse_with(EBUSY, "%s. First end the guest or the program that has it open",
				   error_text(ctx));
	return err ? refused(ctx) : set_read_only(ctx, false);
}

/* This machine must be the primary. */
int name_writer_here(const struct context *ctx, enum dst_naming naming, uint64_t ticket,
		     const char *host)
{
	return dst_volume__name_writer(ctx->dst, ctx->args[0], naming, ticket, host) ?
	       refused(ctx) : 0;
}

/* For a command that writes to a volume on its primary. All other machines are shut out. */
int become_only_writer(const struct context *ctx)
{
	const json_t *volume = guest_status(ctx);
	uint64_t ticket = new_ticket();

	if (!json_flag(volume, "guest") ||
	    (names_ticket(volume, json_number(volume, "ticket")) &&
	     !json_number(volume, "next_ticket")))
		return 0;
	return set_ticket(ctx, ticket) ||
	       name_writer_here(ctx, DST_NAMING_WRITER, ticket, own_host());
}

int volume_writer(struct context *ctx)
{
	uint64_t ticket = 0;
	uint32_t naming = 0;

	while (naming <= DST_NAMING_NOBODY && strcmp(naming_words[naming], option(ctx, "as")))
		naming++;
	if (naming > DST_NAMING_NOBODY)
		return usage_error(ctx, "--as: '%s' is not writer, next or nobody",
				   option(ctx, "as"));
	if (!option_number(ctx, "ticket", 1, INT64_MAX, &ticket))
		return EXIT_USAGE;
	if (name_writer_here(ctx, naming, ticket, option(ctx, "host")))
		return EXIT_REFUSED;
	return ctx->json ? print_json(json_pack("{s:s}", "changed", ctx->args[0])) : 0;
}
