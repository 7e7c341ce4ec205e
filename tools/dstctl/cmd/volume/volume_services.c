// SPDX-License-Identifier: GPL-2.0
/*
 * dstctl volume services: systemd units that run where the volume has its primary.
 *
 * A file in SERVICES_FOLDER lists the units of a volume. Drop-ins make systemd do the rest:
 * the device upholds dst-services@VOL.service, and each unit is bound to that one.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/config/config.h"
#include "cmd/pooled.h"

#define UNIT_FOLDER	"/etc/systemd/system"
#define DROP_IN		"dst-services.conf"
#define UNIT_SIZE	320

/**
 * struct services - the services of a volume
 * @volume:	its name
 * @instance:	that name, as a part of the name of a unit
 * @device:	the unit of its block device
 * @anchor:	the unit that all services are bound to
 * @before:	the names of the units that are listed now
 * @units:	the names that replace them
 * @active:	those of @units that run now
 */
struct services {
	const char *volume;
	char instance[UNIT_SIZE - 32];
	char device[UNIT_SIZE];
	char anchor[UNIT_SIZE];
	json_t *before;
	json_t *units;
	json_t *active;
};

static const char *unit_at(const json_t *units, size_t i)
{
	return json_string_value(json_array_get(units, i));
}

static bool has_unit(const json_t *units, const char *unit)
{
	size_t i;

	for (i = 0; unit_at(units, i); i++)
		if (!strcmp(unit_at(units, i), unit))
			return true;
	return false;
}

static const char *list_path(const char *volume, char path[static PATH_MAX])
{
	snprintf(path, PATH_MAX, SERVICES_FOLDER "/%s", volume);
	return path;
}

static const char *drop_in_path(const char *unit, char path[static PATH_MAX])
{
	snprintf(path, PATH_MAX, UNIT_FOLDER "/%s.d/" DROP_IN, unit);
	return path;
}

/* Escapes the name of the volume as systemd-escape does within a path. */
static void name_units(struct services *s)
{
	size_t len = 0;
	const char *c;

	for (c = s->volume; *c && len + 5 < sizeof(s->instance); c++)
		len += (size_t)sprintf(s->instance + len,
				       isalnum((unsigned char)*c) || strchr("_.:", *c) ? "%c" :
											 "\\x%02x",
				       (unsigned char)*c);
	snprintf(s->device, sizeof(s->device), "dev-dst-%s.device", s->instance);
	snprintf(s->anchor, sizeof(s->anchor), "dst-services@%s.service", s->instance);
}

/* ---- checks ---- */

/* Returns true if one of the names in @list ends with @end. Spaces separate the names. */
static bool has_ending(const char *list, const char *end)
{
	const char *at;

	for (at = list; (at = strstr(at, end)); at++)
		if (at[strlen(end)] == ' ' || !at[strlen(end)])
			return true;
	return false;
}

static int check_unit(struct services *s, const json_t *unit)
{
	const char *id = json_text(unit, "Id");
	char path[PATH_MAX];

	if (!json_is(unit, "LoadState", "loaded"))
		return refuse("systemd can't load the unit %s: its state is %s", id,
			      json_text(unit, "LoadState"));
	if (has_unit(s->units, id))
		return refuse("unit %s is given twice", id);
	if (!has_unit(s->before, id) && path_exists(drop_in_path(id, path)))
		return refuse("unit %s is a service of another volume. See %s", id, path);
	/* DST starts after the local file systems, so the order would be a cycle. */
	if (has_ending(json_text(unit, "Before"), "local-fs.target"))
		return refuse("unit %s starts with the local file systems. %s", id,
			      "Give it the mount options _netdev,noauto");
	if (has_ending(json_text(unit, "WantedBy"), ".target") ||
	    has_ending(json_text(unit, "RequiredBy"), ".target") ||
	    json_is(unit, "UnitFileState", "enabled-runtime"))
		warn("warning: %s also starts at boot, and then waits for the volume. %s", id,
		     has_ending(id, ".mount") ? "Give it the mount option noauto" : "Disable it");
	json_array_append_new(s->units, json_string(id));
	if (json_is(unit, "ActiveState", "active"))
		json_array_append_new(s->active, json_string(id));
	return 0;
}

static int check_units(const struct context *ctx, struct services *s)
{
	json_t *unit;
	int i, status = 0;

	/* The operator may just have written a unit, or a line in /etc/fstab. */
	if (!systemctl("daemon-reload", NULL))
		return refuse("systemd can't read its units");
	for (i = 1; i < ctx->nargs && !status; i++) {
		unit = unit_properties(ctx->args[i]);
		status = unit ? check_unit(s, unit) : refuse("'%s' is no unit", ctx->args[i]);
		json_decref(unit);
	}
	return status;
}

static int check_volume(const json_t *volume)
{
	const char *name = json_text(volume, "name");

	if (json_flag(volume, "raw") || json_flag(volume, "shared"))
		return refuse("volume %s is %s, so its device does not follow a primary. %s", name,
			      json_flag(volume, "raw") ? "raw" : "shared",
			      "Enable its services with systemctl");
	if (!json_number(volume, "failover_ms"))
		return refuse("volume %s has no failover. Run: dstctl volume set %s --failover 15",
			      name, name);
	return systemd_runs() ? 0 : refuse("services need systemd, which does not run here");
}

/* ---- files ---- */

/* Makes the file and its folder. A crash leaves the old or the new text. */
static int write_file(const char *path, const char *text)
{
	char other[PATH_MAX + 8];
	bool written;
	int fd;

	snprintf(other, sizeof(other), "%.*s", (int)(strrchr(path, '/') - path), path);
	mkdir(other, 0755);
	snprintf(other, sizeof(other), "%s.new~", path);
	fd = open(other, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
	written = fd >= 0 && dprintf(fd, "%s", text) >= 0 && !fsync(fd) && !rename(other, path);
	if (!written)
		refuse("can't write %s: %s", path, strerror(errno));
	if (fd >= 0)
		close(fd);
	return written ? 0 : EXIT_REFUSED;
}

/* Also removes the folder, if that is empty then. */
static int remove_file(const char *path)
{
	char folder[PATH_MAX];

	if (unlink(path) && errno != ENOENT)
		return refuse("can't remove %s: %s", path, strerror(errno));
	snprintf(folder, sizeof(folder), "%.*s", (int)(strrchr(path, '/') - path), path);
	rmdir(folder);
	return 0;
}

static __printf(3, 4) int write_drop_in(const struct services *s, const char *unit,
					const char *format, ...)
{
	char path[PATH_MAX], *text = NULL;
	va_list args;
	size_t len;
	FILE *out = open_memstream(&text, &len);
	int status;

	if (!out)
		return refuse("out of memory");
	fprintf(out, "# Written by \"dstctl volume services %s\".\n[Unit]\n", s->volume);
	va_start(args, format);
	vfprintf(out, format, args);
	va_end(args);
	status = fclose(out) ? refuse("out of memory") : write_file(drop_in_path(unit, path), text);
	free(text);
	return status;
}

/* Returns the first @nr units, each followed by @separator. The caller frees the text. */
static char *join_units(const json_t *units, size_t nr, char separator)
{
	char *text = NULL;
	size_t len, i;
	FILE *out = open_memstream(&text, &len);

	for (i = 0; out && i < nr; i++)
		fprintf(out, "%s%c", unit_at(units, i), separator);
	if (out)
		fclose(out);
	return text;
}

/*
 * Each unit requires the previous one, so it never starts without it. It wants the next one, so a
 * manual stop and start brings the later units back. It is ordered after all earlier ones, because
 * systemd does not order through a failed unit. Mounts get LazyUnmount, so that a process can't
 * keep the file system of a lost device mounted.
 */
static int write_unit(const struct services *s, size_t i)
{
	const char *unit = unit_at(s->units, i), *next = unit_at(s->units, i + 1);
	char *earlier = join_units(s->units, i, ' ');
	int status;

	if (!earlier)
		return refuse("out of memory");
	status = write_drop_in(s, unit,
			       "BindsTo=%s\nRequires=%s\nAfter=%s%s\nWants=%s\nOnFailure=dst-services-failed@%s.service\n%s",
			       s->anchor, i ? unit_at(s->units, i - 1) : "", earlier, s->anchor,
			       next ?: "", s->instance,
			       has_ending(unit, ".mount") ? "[Mount]\nLazyUnmount=yes\n" : "");
	free(earlier);
	return status;
}

static int write_list(const struct services *s)
{
	char path[PATH_MAX], *text = join_units(s->units, json_array_size(s->units), '\n');
	int status;

	mkdir(CONFIG_FOLDER, 0755);
	status = text ? write_file(list_path(s->volume, path), text) : refuse("out of memory");
	free(text);
	return status;
}

/* The list names each unit that has a drop-in, also after an error in the middle. */
static int write_files(const struct services *s)
{
	char path[PATH_MAX];
	int status = 0;
	size_t i;

	for (i = 0; unit_at(s->before, i) && !status; i++)
		if (!has_unit(s->units, unit_at(s->before, i)))
			status = remove_file(drop_in_path(unit_at(s->before, i), path));
	if (!json_array_size(s->units)) {
		status = status ?: remove_file(drop_in_path(s->device, path));
		status = status ?: remove_file(drop_in_path(s->anchor, path));
		return status ?: remove_file(list_path(s->volume, path));
	}
	status = status ?: write_list(s);
	for (i = 0; unit_at(s->units, i) && !status; i++)
		status = write_unit(s, i);
	status = status ?: write_drop_in(s, s->anchor, "Wants=%s\n", unit_at(s->units, 0));
	return status ?: write_drop_in(s, s->device, "Upholds=%s\n", s->anchor);
}

/* ---- the command ---- */

static int set_services(const struct context *ctx, struct services *s)
{
	json_t *volumes = running_status(ctx, s->volume);
	/* A spare machine needs the services before it gets a copy. */
	const json_t *volume = json_array_get(volumes, 0) ?: status_elsewhere(ctx);
	bool standby = !volumes || json_is(volume, "state", "standby");
	int status = volume ? check_volume(volume) : refused(ctx);

	json_decref(volumes);
	status = status ?: check_units(ctx, s);
	status = status ?: write_files(s);
	if (status)
		return status;
	if (systemctl("daemon-reload", NULL) &&
	    (standby ? !json_array_size(s->active) || systemctl("stop", s->active) :
		       systemctl("start", s->units)))
		return 0;
	return refuse("the services of volume %s are set, but they did not %s. See: journalctl -e",
		      s->volume, standby ? "stop" : "start");
}

/* The units go on running. The volume need not exist any more. */
static int remove_services(struct services *s)
{
	json_t *anchor;
	int status;

	if (!json_array_size(s->before))
		return refuse("volume %s has no services here", s->volume);
	status = write_files(s);
	if (status || !systemd_runs())
		return status;
	anchor = json_pack("[s]", s->anchor);
	if (!systemctl("daemon-reload", NULL) || !systemctl("stop", anchor))
		status = refuse("the services of volume %s are removed, but %s still runs",
				s->volume, s->anchor);
	json_decref(anchor);
	return status;
}

/* Removes the services of a volume, if it has any. Returns an exit status. */
int forget_services(const char *volume)
{
	struct services s = { .volume = volume, .before = services_of(volume) };
	int status;

	name_units(&s);
	status = json_array_size(s.before) ? remove_services(&s) : 0;
	json_decref(s.before);
	return status;
}

static int show_services(const struct context *ctx, const json_t *units)
{
	struct table *table = ctx->json ? NULL : table_new("UNIT", "STATE", NULL);
	json_t *array = ctx->json ? json_array() : NULL, *unit;
	const char *name, *state;
	size_t i;

	for (i = 0; (name = unit_at(units, i)); i++) {
		unit = systemd_runs() ? unit_properties(name) : NULL;
		state = unit ? json_text(unit, "ActiveState") : "unknown";
		if (table) {
			table_cell(table, "%s", name);
			table_cell(table, "%s", state);
		} else {
			json_array_append_new(array, json_pack("{s:s, s:s}", "unit", name, "state",
							       state));
		}
		json_decref(unit);
	}
	return print_list(ctx, 0, array, table);
}

/* A volume that is stopped may have services. Without any, the name may be a typing error. */
static int list_services(const struct context *ctx, const struct services *s)
{
	json_t *volumes =
		json_array_size(s->before) ? json_array() : running_status(ctx, s->volume);
	int status = volumes ? show_services(ctx, s->before) : refused(ctx);

	json_decref(volumes);
	return status;
}

int volume_services(struct context *ctx)
{
	struct services s = { .volume = ctx->args[0] };
	bool remove = option(ctx, "remove");
	int status;

	if (remove && ctx->nargs > 1)
		return usage_error(ctx, "--remove removes all units. To keep some, list those");
	name_units(&s);
	s.before = services_of(s.volume);
	s.units = json_array();
	s.active = json_array();
	if (remove)
		status = remove_services(&s) ?: ctx->json ? print_json(json_array()) : 0;
	else if (ctx->nargs > 1)
		status = set_services(ctx, &s) ?: show_services(ctx, s.units);
	else
		status = list_services(ctx, &s);
	json_decref(s.before);
	json_decref(s.units);
	json_decref(s.active);
	return status;
}
