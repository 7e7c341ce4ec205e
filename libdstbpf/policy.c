// SPDX-License-Identifier: LGPL-2.1 OR BSD-2-Clause
/*
 * Loads and pins policies with libbpf, and lists them over netlink.
 */
#include <bpf/bpf.h>
#include <bpf/btf.h>
#include <bpf/libbpf.h>
#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "netlink_gen.h"

#define LOG_SIZE	(1024 * 1024)
#define TEXT_LEN	1024	/* DSTB_POLICY_TEXT_LEN */
#define OPS_TYPE	"dstb_policy_ops"
#define TRIAL		".test"

/* ---- messages of libbpf ---- */

/* libbpf has one print function for the whole process, so only one load runs at a time. */
static pthread_mutex_t capture_lock = PTHREAD_MUTEX_INITIALIZER;
static libbpf_print_fn_t old_print;
static __thread char *capture;

__printf(2, 0)
static int capture_print(enum libbpf_print_level level, const char *format, va_list args)
{
	size_t len;

	if (!capture)
		return old_print ? old_print(level, format, args) : 0;
	len = strlen(capture);
	if (level == LIBBPF_DEBUG || len >= LOG_SIZE - 1)
		return 0;
	return vsnprintf(capture + len, LOG_SIZE - len, format, args);
}

static int capture_begin(struct dst_handle *handle)
{
	free(handle->log);
	handle->log = calloc(1, LOG_SIZE);
	if (!handle->log)
		return dsti_error(handle, -ENOMEM, "out of memory");
	pthread_mutex_lock(&capture_lock);
	capture = handle->log;
	old_print = libbpf_set_print(capture_print);
	return 0;
}

static void capture_end(void)
{
	libbpf_set_print(old_print);
	capture = NULL;
	pthread_mutex_unlock(&capture_lock);
}

/* ---- finding the policy in an object file ---- */

/**
 * struct loading - a policy that is being loaded
 * @handle:	gets the errors
 * @path:	path of the object file
 * @pin_dir:	directory for the pin; NULL: keep @link, and pin nothing
 * @replace:	a loaded policy with its name gets its program
 * @link:	its link, if it is not pinned
 * @obj:	the open object
 * @map:	its struct_ops map
 * @name:	name of the policy
 */
struct loading {
	struct dst_handle *handle;
	char path[PATH_MAX];
	const char *pin_dir;
	bool replace;
	struct bpf_link *link;
	struct bpf_object *obj;
	struct bpf_map *map;
	char name[DST_POLICY_NAME_MAX + 1];
};

static const char *shipped_dir(const char *given)
{
	const char *dir = given ? given : getenv("DST_POLICY_DIR");

	return dir ? dir : DST_POLICY_DIR;
}

static bool names_file(const char *what)
{
	size_t len = strlen(what);

	return strchr(what, '/') || (len > 2 && !strcmp(what + len - 2, ".o"));
}

static int find_file(struct loading *load, const char *what, const char *policy_dir)
{
	bool is_file = names_file(what);
	int err;

	if (is_file) {
		err = snprintf(load->path, PATH_MAX, "%s", what);
	} else {
		err = dsti_check_name(load->handle, "policy", what, DST_POLICY_NAME_MAX);
		if (err)
			return err;
		err = snprintf(load->path, PATH_MAX, "%s/%s.bpf.o", shipped_dir(policy_dir), what);
	}
	if (err >= PATH_MAX)
		return dsti_error(load->handle, -ENAMETOOLONG, "policy '%s': the path is too long",
				  what);
	if (!access(load->path, R_OK))
		return 0;
	if (errno == ENOENT && !is_file)
		return dsti_error(load->handle, -ENOPKG,
				  "no policy '%s' ships with DST: there is no %s. For your own, give the path of its object file",
				  what, load->path);
	return dsti_error(load->handle, -errno, "policy '%s': %m", load->path);
}

static int find_map(struct loading *load)
{
	const struct btf *btf = bpf_object__btf(load->obj);
	struct bpf_map *map;
	const struct btf_type *type;
	const char *name;

	bpf_object__for_each_map(map, load->obj) {
		if (bpf_map__type(map) != BPF_MAP_TYPE_STRUCT_OPS)
			continue;
		type = btf__type_by_id(btf, bpf_map__btf_value_type_id(map));
		name = type ? btf__name_by_offset(btf, type->name_off) : NULL;
		if (!name ||
		    (strcmp(name, OPS_TYPE) && strncmp(name, OPS_TYPE "___", sizeof(OPS_TYPE) + 2)))
			return dsti_error(load->handle, -EINVAL,
					  "'%s' holds a struct %s: DST policies are a struct %s",
					  load->path, name ? name : "without a name", OPS_TYPE);
		if (load->map)
			return dsti_error(load->handle, -EINVAL, "'%s' holds more than one policy",
					  load->path);
		load->map = map;
	}
	if (!load->map)
		return dsti_error(load->handle, -EINVAL,
				  "'%s' holds no policy: no struct %s in section '.struct_ops.link'",
				  load->path, OPS_TYPE);
	if (!(bpf_map__map_flags(load->map) & BPF_F_LINK))
		return dsti_error(load->handle, -EINVAL,
				  "'%s': to be pinned, a policy must be in '.struct_ops.link'",
				  load->path);
	return 0;
}

/* Returns the value of a member of the policy that has @len bytes, or NULL. */
static void *find_member(const struct loading *load, const char *name, size_t len)
{
	const struct btf *btf = bpf_object__btf(load->obj);
	const struct btf_type *type = btf__type_by_id(btf, bpf_map__btf_value_type_id(load->map));
	size_t size, offset;
	char *value = bpf_map__initial_value(load->map, &size);
	unsigned int i;

	for (i = 0; value && i < btf_vlen(type); i++) {
		offset = btf_member_bit_offset(type, i) / 8;
		if (!strcmp(btf__name_by_offset(btf, btf_members(type)[i].name_off), name) &&
		    offset + len <= size)
			return value + offset;
	}
	return NULL;
}

/* Reads a text of the policy into @text. It stays empty if the policy has no such member. */
static void read_member(const struct loading *load, const char *name, char *text, size_t len)
{
	const char *value = find_member(load, name, len);

	if (value)
		snprintf(text, len, "%.*s", (int)len - 1, value);
}

static int open_policy(struct loading *load)
{
	LIBBPF_OPTS(bpf_object_open_opts, opts);
	int err;

	load->obj = bpf_object__open_file(load->path, &opts);
	if (!load->obj)
		return dsti_explain_open(load->handle, load->path, -errno);
	err = find_map(load);
	if (!err)
		read_member(load, "name", load->name, sizeof(load->name));
	return err;
}

/* ---- pins ---- */

/**
 * struct pins - the links that are pinned in a directory
 * @nr:		number of links
 * @pins:	id and path of each link
 */
struct pins {
	unsigned int nr;
	struct {
		uint32_t link_id;
		char path[PATH_MAX];
	} *pins;
};

static uint32_t pinned_link(const char *path)
{
	struct bpf_link_info info = { 0 };
	uint32_t len = sizeof(info);
	int fd = bpf_obj_get(path), err;

	if (fd < 0)
		return 0;
	err = bpf_link_get_info_by_fd(fd, &info, &len);
	close(fd);
	return err || info.type != BPF_LINK_TYPE_STRUCT_OPS ? 0 : info.id;
}

static void read_pins(struct pins *pins, const char *dir)
{
	struct dirent *entry;
	char path[PATH_MAX];
	DIR *stream = opendir(dir);
	uint32_t id;
	void *more;

	pins->nr = 0;
	pins->pins = NULL;
	while (stream && (entry = readdir(stream))) {
		if (snprintf(path, sizeof(path), "%s/%s", dir, entry->d_name) >=
			    (int)sizeof(path) ||
		    entry->d_name[0] == '.')
			continue;
		id = pinned_link(path);
		more = id ? realloc(pins->pins, (pins->nr + 1) * sizeof(*pins->pins)) : NULL;
		if (!more)
			continue;
		pins->pins = more;
		pins->pins[pins->nr].link_id = id;
		strcpy(pins->pins[pins->nr++].path, path);
	}
	if (stream)
		closedir(stream);
}

static const char *find_pin(const struct pins *pins, uint32_t link_id)
{
	unsigned int i;

	for (i = 0; link_id && i < pins->nr; i++)
		if (pins->pins[i].link_id == link_id)
			return pins->pins[i].path;
	return "";
}

static bool is_pinned(const char *dir, uint32_t link_id)
{
	struct pins pins;
	bool found;

	read_pins(&pins, dir);
	found = *find_pin(&pins, link_id);
	free(pins.pins);
	return found;
}

/* ---- registering and pinning ---- */

static int name_taken(const struct dst_policy_info *info, void *arg)
{
	const char *name = arg;

	return strcmp(info->name, name) ? 0 : 1;
}

static int copy_link_id(const struct dst_policy_info *info, void *id)
{
	*(uint32_t *)id = info->link_id;
	return 0;
}

static int report_refusal(const struct dst_policy_info *info, void *arg)
{
	const struct loading *load = arg;

	if (!*info->refusal)
		return 0;
	return dsti_error(load->handle, -EINVAL,
			  "policy %s keeps its program, because '%s' refuses %s", load->name,
			  load->path, info->refusal);
}

/* If a loaded policy has the same name, a trial gets another one, and disturbs no volume. */
static void rename_for_trial(struct loading *load)
{
	char *name = find_member(load, "name", sizeof(load->name));

	strcpy(load->name + strnlen(load->name, sizeof(load->name) - sizeof(TRIAL)), TRIAL);
	if (name)
		strcpy(name, load->name);
}

static int check_taken(struct loading *load, const char *pin)
{
	int taken = dst_policy__for_each(load->handle, NULL, name_taken, load->name);

	if (taken < 0)
		return taken;
	if (taken && !load->pin_dir)
		rename_for_trial(load);
	else if (taken && !load->replace)
		return dsti_error(load->handle, -EEXIST, "policy %s is already loaded",
				  load->name);
	else if (!taken && load->pin_dir && !access(pin, F_OK))
		return dsti_error(load->handle, -EBUSY,
				  "%s exists, but policy %s is not loaded. Remove that file", pin,
				  load->name);
	return 0;
}

static int pin_policy(struct loading *load, int link, const char *pin)
{
	if (mkdir(load->pin_dir, 0700) && errno != EEXIST)
		return dsti_error(load->handle, -errno,
				  "can't make %s: %m (is a bpf file system mounted there?)",
				  load->pin_dir);
	if (!bpf_obj_pin(link, pin))
		return 0;
	return dsti_error(load->handle, -errno, "can't pin policy %s at %s: %m", load->name, pin);
}

/*
 * The attach of the new program has failed, because the name is in use. But it has filled the
 * struct_ops map, so the link of the loaded policy can switch to that map.
 */
static int replace_program(struct loading *load, const char *pin)
{
	uint32_t id = 0;
	int link, err = dst_policy__for_each(load->handle, load->name, copy_link_id, &id);

	if (err)
		return err;
	link = id ? bpf_link_get_fd_by_id(id) : -1;
	if (link < 0)
		return dsti_error(load->handle, -EBUSY,
				  "policy %s has no BPF link, so its program can't be replaced. Unregister it with bpftool",
				  load->name);
	err = bpf_link_update(link, bpf_map__fd(load->map), NULL);
	if (err)
		err = dst_policy__for_each(load->handle, load->name, report_refusal, load) ?:
		      dsti_error(load->handle, err, "can't replace policy %s: %s", load->name,
				 dsti_error_text(err));
	else if (!is_pinned(load->pin_dir, id))
		err = pin_policy(load, link, pin);
	close(link);
	return err;
}

static int explain_attach(const struct loading *load, int err)
{
	const uint32_t *abi = find_member(load, "abi", sizeof(*abi));

	if (err == -EEXIST || err == -EBUSY)
		return dsti_error(load->handle, -EEXIST, "policy %s is already loaded", load->name);
	if (err == -EPROTONOSUPPORT && abi)
		return dsti_error(load->handle, err,
				  "DST refuses policy %s of '%s': it was built for ABI %u, which the module does not have. Build it again with the headers of this DST",
				  load->name, load->path, *abi);
	return dsti_error(load->handle, err,
			  "DST refuses policy %s of '%s': %s (see the kernel's log)", load->name,
			  load->path, dsti_error_text(err));
}

static int register_policy(struct loading *load, const char *pin)
{
	int err = bpf_object__load(load->obj);
	struct bpf_link *link;

	if (err)
		return dsti_explain_load(load->handle, load->path, err);
	link = bpf_map__attach_struct_ops(load->map);
	if (!link)
		return errno == EEXIST && load->replace ? replace_program(load, pin) :
							  explain_attach(load, -errno);
	if (!load->pin_dir) {
		load->link = link;
		return 0;
	}
	err = pin_policy(load, bpf_link__fd(link), pin);
	bpf_link__destroy(link);
	return err;
}

static int load_policy(struct loading *load, const char *what, const char *policy_dir)
{
	int err = find_file(load, what, policy_dir);
	char pin[PATH_MAX] = "";

	if (!err)
		err = dsti_connect(load->handle);
	if (!err)
		err = capture_begin(load->handle);
	if (err)
		return err;
	err = open_policy(load);
	if (!err && load->pin_dir)
		snprintf(pin, sizeof(pin), "%s/%s", load->pin_dir, bpf_map__name(load->map));
	if (!err)
		err = check_taken(load, pin);
	if (!err)
		err = register_policy(load, pin);
	bpf_object__close(load->obj);
	capture_end();
	return err;
}

int dst_policy__load(struct dst_handle *handle, const char *what,
		     const struct dst_policy_load_opts *opts)
{
	struct loading load = { .handle = handle };
	struct dst_policy_load_opts known;
	int err = dsti_opts(handle, opts, &known, DSTI_KNOWN(dst_policy_load_opts));

	if (err)
		return err;
	load.pin_dir = known.pin_dir ? known.pin_dir : DST_PIN_DIR;
	load.replace = known.replace;
	return load_policy(&load, what, known.policy_dir);
}

/* ---- listing and unloading ---- */

struct policy_call {
	const char *name;	/* of the wanted policy; NULL: all */
	int (*fn)(const struct dst_policy_info *info, void *arg);
	void *arg;
	struct pins pins;
	bool found;
};

static int visit_policy(struct dsti_pool *pool, const struct nlmsghdr *nlh, void *arg)
{
	struct policy_call *call = arg;
	struct dst_policy_info info;

	dsti_decode_policy(pool, dsti_message_attrs(nlh), &info);
	if (call->name && strcmp(call->name, info.name))
		return 0;
	call->found = true;
	info.loaded = true;
	info.pin = find_pin(&call->pins, info.link_id);
	return call->fn(&info, call->arg);
}

static int show_policies(struct dst_handle *handle, const char *dir, const char *name,
			 int (*fn)(const struct dst_policy_info *info, void *arg), void *arg)
{
	struct policy_call call = { .name = name, .fn = fn, .arg = arg };
	int err;

	read_pins(&call.pins, dir);
	err = dsti_get(handle, DST_CMD_POLICY_GET, true, 0, NULL, visit_policy, &call);
	free(call.pins.pins);
	if (!err && name && !call.found)
		return dsti_error(handle, -ENOENT, "policy %s is not loaded", name);
	return err;
}

int dst_policy__for_each(struct dst_handle *handle, const char *name,
			 int (*fn)(const struct dst_policy_info *info, void *arg), void *arg)
{
	int err = name ? dsti_check_name(handle, "policy", name, DST_POLICY_NAME_MAX) : 0;

	return err ? err : show_policies(handle, DST_PIN_DIR, name, fn, arg);
}

/* Skips a file that is no policy. */
static int show_shipped(struct dst_handle *handle, const char *path,
			int (*fn)(const struct dst_policy_info *info, void *arg), void *arg)
{
	char description[TEXT_LEN] = "", parameters[TEXT_LEN] = "";
	struct loading load = { .handle = handle };
	const struct dst_policy_info info = {
		.sz = sizeof(info), .pin = "", .name = load.name, .description = description,
		.parameters = parameters, .refusal = "",
	};
	int err = capture_begin(handle);

	if (err)
		return err;
	snprintf(load.path, sizeof(load.path), "%s", path);
	if (!open_policy(&load)) {
		read_member(&load, "description", description, sizeof(description));
		read_member(&load, "parameters", parameters, sizeof(parameters));
	}
	bpf_object__close(load.obj);
	capture_end();
	return *load.name ? fn(&info, arg) : 0;
}

int dst_shipped_policy__for_each(struct dst_handle *handle,
				 int (*fn)(const struct dst_policy_info *info, void *arg),
				 void *arg)
{
	char pattern[PATH_MAX];
	glob_t files;
	int err = 0;
	size_t i;

	snprintf(pattern, sizeof(pattern), "%s/*.bpf.o", shipped_dir(NULL));
	if (glob(pattern, 0, NULL, &files))
		return 0;
	for (i = 0; !err && i < files.gl_pathc; i++)
		err = show_shipped(handle, files.gl_pathv[i], fn, arg);
	globfree(&files);
	return err;
}

static bool is_loaded(struct dst_handle *handle, const char *name)
{
	return dst_policy__for_each(handle, NULL, name_taken, (void *)name) == 1;
}

/* Loads a shipped policy unless one with its name is loaded. Returns -ENOPKG if there is none. */
int dsti_require_policy(struct dst_handle *handle, const char *name)
{
	char error[sizeof(handle->error)];
	int err;

	if (is_loaded(handle, name))
		return 0;
	/* The name may come from a disk, or from another machine. */
	err = names_file(name) ? -ENOPKG : dst_policy__load(handle, name, NULL);
	if (!err)
		return 0;
	/* Another process may have loaded it at the same time. */
	strcpy(error, handle->error);
	if (is_loaded(handle, name))
		return 0;
	if (err == -ENOPKG)
		return dsti_error(handle, err,
				  "policy '%s' is not loaded, and DST ships none with this name",
				  name);
	return dsti_error(handle, err, "%s", error);
}

static int copy_pin(const struct dst_policy_info *info, void *arg)
{
	strcpy(arg, info->pin);
	return 0;
}

/* Returns 1 if no volume uses the policy. After an unload, the kernel then removes it soon. */
static int is_unused(const struct dst_policy_info *info, void *arg)
{
	(void)arg;
	return !info->volumes;
}

/* The kernel removes a policy a moment after its link. Its name is in use until then. */
static void await_removal(struct dst_handle *handle, const char *name)
{
	int tries;

	for (tries = 0; tries < 200; tries++) {
		if (dst_policy__for_each(handle, name, is_unused, NULL) != 1)
			break;
		usleep(10000);
	}
}

/*
 * Makes sure that the policy @what is loaded, and sets @name. A policy from a file stays loaded
 * only as long as *@link exists.
 */
int dsti_hold_policy(struct dst_handle *handle, const char *what,
		     char name[static DST_POLICY_NAME_MAX + 1], struct bpf_link **link)
{
	struct loading load = { .handle = handle };
	int err;

	if (!names_file(what)) {
		snprintf(name, DST_POLICY_NAME_MAX + 1, "%s", what);
		err = dsti_check_name(handle, "policy", what, DST_POLICY_NAME_MAX);
		return err ? err : dsti_require_policy(handle, what);
	}
	err = load_policy(&load, what, NULL);
	strcpy(name, load.name);
	*link = load.link;
	return err;
}

void dsti_release_policy(struct dst_handle *handle, const char *name, struct bpf_link *link)
{
	bpf_link__destroy(link);
	await_removal(handle, name);
}

int dst_policy__unload(struct dst_handle *handle, const char *name,
		       const struct dst_policy_unload_opts *opts)
{
	struct dst_policy_unload_opts known;
	char pin[PATH_MAX] = "";
	const char *dir;
	int err;

	err = dsti_opts(handle, opts, &known, sizeof(known));
	dir = known.pin_dir ? known.pin_dir : DST_PIN_DIR;
	if (!err)
		err = dsti_check_name(handle, "policy", name, DST_POLICY_NAME_MAX);
	if (!err)
		err = show_policies(handle, dir, name, copy_pin, pin);
	if (err)
		return err;
	if (!*pin)
		return dsti_error(handle, -ENOENT,
				  "policy %s is not pinned in %s. To unload it, stop the program that loaded it",
				  name, dir);
	if (unlink(pin))
		return dsti_error(handle, -errno, "can't remove %s: %m", pin);
	await_removal(handle, name);
	return 0;
}

const char *dst_policy__callback_name(unsigned int n)
{
	static const char *const names[] = {
		"layout", "place", "pick_read", "resync_next", "assess", "io_error",
		"arbitrate", "tick", "write_behind",
	};

	return n < ARRAY_SIZE(names) ? names[n] : NULL;
}
