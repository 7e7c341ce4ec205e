// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume adopt: makes a disk with data a volume. This file decides whether that is safe.
 */
#include <stdlib.h>
#include <unistd.h>

#include "cmd/cmd.h"
#include "disk/adopt.h"
#include "lib/name.h"

/**
 * struct request - the command line
 * @ctx:	has the flags
 * @name:	of the volume
 * @path:	of the disk
 * @size:	--size, or 0
 * @limit:	--max-size, or 0
 */
struct request {
	const struct context *ctx;
	const char *name;
	const char *path;
	uint64_t size;
	uint64_t limit;
};

static int check_contents(const char *path, const struct contents *found)
{
	if (!strcmp(found->member, "drbd"))
		return refuse("%s has metadata of DRBD, which could claim it again. %s", path,
			      "If this copy is current, remove that with 'drbdadm wipe-md'");
	if (*found->member)
		return refuse("%s is a part of an array (%s). Adopt the array itself", path,
			      found->member);
	if (found->unclean)
		return refuse("%s was not unmounted cleanly, so the size of its %s %s", path,
			      found->type, "is not certain. Mount and unmount it");
	return 0;
}

static int choose_size(const struct request *r, struct adoption *a, const struct contents *found)
{
	uint64_t size = r->size ?: (found->least + a->block - 1) / a->block * a->block;

	if (!r->size && !found->exact)
		return refuse("%s holds %s%s, so DST can't tell where its data ends. %s", a->path,
			      found->nr ? found->type : "no known format",
			      found->nr > 1 && found->least ? " and more" : "",
			      "Note its size with 'blockdev --getsize64', enlarge it, and give the old size as --size");
	if (size < found->least)
		return refuse("--size would cut data off: the %s on %s has %ju bytes", found->type,
			      a->path, (uintmax_t)found->least);
	if (size > a->bytes)
		return refuse("%s has only %ju bytes, so its data can't have %ju", a->path,
			      (uintmax_t)a->bytes, (uintmax_t)size);
	if (size % a->block)
		return refuse("--size must be a multiple of %u bytes", a->block);
	if (r->limit && r->limit < size)
		return refuse("--max-size is less than the %ju bytes of the data", (uintmax_t)size);
	return adoption_shape(a, size, r->limit);
}

/* The advice includes room for the checksums. Without only that, the status says what to add. */
static int check_room(const struct adoption *a, const struct contents *found)
{
	uint64_t extent = dstb_extent_sectors(&a->geo, 1) << 9;
	uint64_t needs = dstb_geometry_disk_sectors(&a->geo, dstb_address_end(&a->geo)) << 9;
	uint64_t overhead = needs - (dstb_address_end(&a->geo) << 9);
	uintmax_t missing = (needs - a->bytes + MIB - 1) / MIB;
	char shrink[MESSAGE_SIZE] = "";

	if (adoption_needs(a) <= a->bytes)
		return 0;
	if (found->exact && strcmp(found->type, "xfs") && a->bytes >= overhead + extent)
		snprintf(shrink, sizeof(shrink), ". Or shrink its file system: 'resize2fs %s %juM'",
			 a->path, (uintmax_t)((a->bytes - overhead) / extent * extent / MIB));
	return refuse_with(ENOSPC, "%s lacks %ju MiB behind its data. %s -L +%juM'%s", a->path,
			   missing, "Enlarge it, for example with 'lvextend", missing, shrink);
}

/* A signature that stays in its place would let other programs use the disk beside the volume. */
static int check_signatures(const struct adoption *a, const struct contents *found)
{
	struct contents inside;
	size_t i;

	for (i = 0; i < found->nr; i++)
		if (found->offsets[i] >= front_bytes(&a->geo))
			return refuse("%s has a signature at %#jx, but only its first %ju MiB %s",
				      a->path, (uintmax_t)found->offsets[i],
				      (uintmax_t)(front_bytes(&a->geo) / MIB),
				      "move. 'wipefs' lists the signatures. With --max-size 4T, 64 MiB move");
	/* Metadata at the old end of an enlarged disk would be found again at the volume's end. */
	if (contents_read(a->path, a->geo.capacity << 9, &inside))
		return EXIT_REFUSED;
	if (*inside.member)
		return refuse("with this size, the volume would end in old metadata (%s). %s",
			      inside.member, "Give the size of the md or DRBD device as --size");
	return 0;
}

/* If no known format confirms --size, data beyond that size is the only sign that it is wrong. */
static int check_behind(const struct request *r, const struct adoption *a,
			const struct contents *found)
{
	uint64_t offset = 0;

	if ((!found->least || *found->endless) && !option(r->ctx, "overwrite") &&
	    adoption_find_data(a, &offset))
		return EXIT_REFUSED;
	if (!offset)
		return 0;
	return refuse("%s is not blank behind --size (byte %ju). %s", a->path, (uintmax_t)offset,
		      "Check the size. If it is right, --overwrite destroys what lies behind it");
}

static int begin(const struct request *r, struct adoption *a)
{
	struct contents found;

	if (contents_read(a->path, a->bytes, &found) || check_contents(a->path, &found) ||
	    choose_size(r, a, &found) || check_room(a, &found) || check_signatures(a, &found) ||
	    check_behind(r, a, &found))
		return EXIT_REFUSED;
	if (option(r->ctx, "dry-run"))
		return 0;
	return adoption_begin(a, &found) ?: adoption_finish(a, r->name);
}

/*
 * Once the adoption is committed, the disk has no signature. If it has one again, it was formatted,
 * or fsck has repaired it from a backup superblock.
 */
static int check_not_reformatted(const struct adoption *a)
{
	struct contents found;

	if (!a->mark.committed)
		return 0;
	if (contents_read(a->path, a->bytes, &found))
		return EXIT_REFUSED;
	if (!found.nr)
		return 0;
	return refuse("%s was repaired or formatted since its adoption began, and holds %s. %s. %s",
		      a->path, found.type,
		      "To keep that, run 'dstctl node wipe --accept-data-loss', and adopt it anew",
		      "--force writes back the saved first part of the disk, which DESTROYS the changes since then");
}

static int resume(const struct request *r, struct adoption *a)
{
	if (r->size && r->size != a->geo.capacity << 9)
		return refuse("the adoption of %s has begun with --size %ju. Repeat it with that",
			      a->path, (uintmax_t)a->geo.capacity << 9);
	if (!option(r->ctx, "force") && (check_not_reformatted(a) || adoption_check_copy(a)))
		return EXIT_REFUSED;
	if (option(r->ctx, "dry-run"))
		return 0;
	if (a->mark.committed)
		return adoption_finish(a, r->name);
	return adoption_undo(a) ?: begin(r, a);
}

/*
 * Accepts a disk whose adoption ended just before the assembly. Refuses one that was formatted
 * since: mkfs can leave the DST superblock in place.
 */
static int check_adopted(const struct request *r, struct adoption *a,
			 const struct dstb_super *super)
{
	struct contents found;

	if (contents_read(a->path, a->bytes, &found))
		return EXIT_REFUSED;
	if (found.nr)
		return refuse("%s holds %s, and a DST superblock. %s", a->path, found.type,
			      "If it is no node any more, remove that with 'dstctl node wipe --accept-data-loss'");
	if (!super || strcmp(super->name, r->name) || super->label.record.nr != 1)
		return refuse("%s is a node already. 'dstctl node probe' shows its volume",
			      a->path);
	a->geo = super->geo;
	return 0;
}

static int print_plan(const struct request *r, const struct adoption *a)
{
	uint64_t size = a->geo.capacity << 9;
	char text[32];

	if (r->ctx->json)
		return print_json(json_pack("{s:s, s:o, s:b}", "volume", r->name, "size",
					    number_json(size), "dry_run", true));
	printf("%s would have the first %s (%ju bytes) of %s. What lies behind would be lost\n",
	       r->name, size_text(size, text), (uintmax_t)size, a->path);
	return 0;
}

/* @super is room for a superblock. */
static int convert(const struct request *r, struct dstb_super *super)
{
	enum dstb_disk_state state;
	struct adoption a;
	int status = adoption_open(&a, r->path) ?: check_not_used_at_boot(r->path);

	if (!status) {
		state = disk_read_super(r->path, super);
		if (dstb_disk_is_adopting(&a.mark))
			status = resume(r, &a);
		else if (state == DSTB_DISK_NEWER)
			status = refuse_newer(r->path, super);
		else if (dstb_disk_has_magic(state))
			status = check_adopted(r, &a, state == DSTB_DISK_VALID ? super : NULL);
		else
			status = begin(r, &a);
	}
	if (a.fd >= 0)
		close(a.fd);
	return !status && option(r->ctx, "dry-run") ? print_plan(r, &a) : status;
}

/* A shared or read-only export does not have its disk exclusively. */
static int check_export(const struct dst_export_info *info, void *path)
{
	if (!same_device(info->device, path))
		return 0;
	return refuse_with(EBUSY, "%s is busy: remove export %s first", (char *)path, info->name);
}

static int get_uuid(const struct dst_volume_info *info, void *uuid)
{
	memcpy(uuid, info->uuid, sizeof(info->uuid));
	return 0;
}

/* A partition table, LVM or btrfs needs the scan. Other formats only need it for their links. */
static void advise_scan(const char *name)
{
	struct contents found;
	char path[64];

	snprintf(path, sizeof(path), LINK_FOLDER "%s", name);
	if (contents_read(path, 0, &found) || !found.nr)
		return;
	warn("note: %s holds %s. If this host %s, run 'dstctl volume set %s --scan-contents on'",
	     path, found.type,
	     found.exact ? "mounts it by UUID= or LABEL=" : "uses that, and not a guest", name);
}

static int adopt(const struct request *r, const struct dst_volume_spec *spec)
{
	const struct context *ctx = r->ctx;
	static struct dstb_super super;
	uint8_t uuid[16];
	int err;

	if (!dst_volume__for_each(ctx->dst, r->name, get_uuid, uuid)) {
		if (disk_read_super(r->path, &super) != DSTB_DISK_VALID ||
		    memcmp(uuid, super.volume, sizeof(uuid)))
			return refuse_with(EEXIST, "volume name '%s' is taken", r->name);
		return report_started(ctx, r->name);
	}
	/* This call also proves that the module works, before the disk is changed. */
	err = dst_export__for_each(ctx->dst, NULL, check_export, (void *)r->path);
	err = err < 0 ? refused(ctx) : err ?: convert(r, &super);
	if (err || option(ctx, "dry-run"))
		return err;
	if (dst_volume__assemble(ctx->dst, spec, NULL))
		return refuse("%s is adopted, but its volume did not start: %s. Repeat the command",
			      r->path, error_text(ctx));
	err = report_started(ctx, r->name);
	if (!err && !option(ctx, "scan-contents"))
		advise_scan(r->name);
	return err;
}

int volume_adopt(struct context *ctx)
{
	DST_OPTS(dst_volume_opts, opts, .scan_contents = option(ctx, "scan-contents"));
	struct request r = { .ctx = ctx, .name = ctx->args[0], .path = ctx->args[1] };
	struct dst_volume_spec *spec;
	char disk[PATH_MAX];
	int status;

	if (!option_bytes(ctx, "size", false, &r.size) || !option_size(ctx, "max-size", &r.limit))
		return EXIT_USAGE;
	if (!is_block(r.path))
		return refuse("%s is not a block device of this machine", r.path);
	if (check_answers(r.path))
		return EXIT_REFUSED;
	if (disk_is_inside_node(r.path, disk))
		return refuse("%s lies on %s, which is a node already", r.path, disk);
	if (dstb_name_is_of_partition(r.name))
		return refuse("volume name '%s' ends like the name of a partition: %s", r.name,
			      "choose another one");
	if (dst_volume_spec__new(ctx->dst, r.name, NULL, &opts, &spec))
		return refused(ctx);
	status = dst_volume_spec__add_node(spec, r.path, NULL) ? refused(ctx) : adopt(&r, spec);
	dst_volume_spec__free(spec);
	return status;
}
