// SPDX-License-Identifier: GPL-2.0
/*
 * The kernel module: which version runs, which one is installed, and whether a boot would find it.
 */
#include <dirent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>

#include "cmd/cmd.h"
#include "pool/pool.h"

/* The hook of the kernel's package leaves a file here for each kernel that it installs. */
#define NEW_KERNELS	"/run/dst/new-kernels"
#define DKMS_KEY	"/var/lib/dkms/mok.pub"
#define UBUNTU_KEY	"/var/lib/shim-signed/mok/MOK.der"

/* A netlink request would load the module, and a read-only command must not undo an rmmod. */
bool module_is_loaded(void)
{
	return path_exists("/sys/module/dstblk");
}

/* Returns the first line of a file that has @word, for free(); or NULL. */
static char *find_line(const char *path, const char *word)
{
	FILE *file = fopen(path, "re");
	bool found = false;
	char *line = NULL;
	size_t size;

	while (file && !found && getline(&line, &size, file) > 0)
		found = strstr(line, word);
	if (file)
		fclose(file);
	if (found)
		return line;
	free(line);
	return NULL;
}

static bool has_line(const char *path, const char *word)
{
	char *line = find_line(path, word);
	bool found = line;

	free(line);
	return found;
}

/* This runs often, so it starts no modinfo. */
static bool has_module(const char *kernel)
{
	char path[PATH_MAX], *line;

	snprintf(path, sizeof(path), "/lib/modules/%s/modules.dep", kernel);
	line = find_line(path, "/dstblk.ko");
	if (!line)
		return false;
	snprintf(path, sizeof(path), "/lib/modules/%s/%.*s", kernel, (int)strcspn(line, ":"), line);
	free(line);
	return path_exists(path);
}

static bool needs_signatures(void)
{
	const char *lockdown = "/sys/kernel/security/lockdown";

	return has_line("/sys/module/module/parameters/sig_enforce", "Y") ||
	       has_line(lockdown, "[integrity]") || has_line(lockdown, "[confidentiality]");
}

static void add_unbuilt(json_t *problems, const char *kernel, const char *result)
{
	json_t *problem = add_problem(problems, "module-missing",
				      "it is not built for Linux %s, so %s. %s", kernel, result,
				      "Install the headers of that kernel, and see why this fails");

	add_command(problem, "dkms autoinstall -k %s", kernel);
}

static void check_new_kernels(json_t *problems, const char *running)
{
	DIR *folder = opendir(NEW_KERNELS);
	struct dirent *entry;
	char image[PATH_MAX];

	while (folder && (entry = readdir(folder))) {
		snprintf(image, sizeof(image), "/boot/vmlinuz-%s", entry->d_name);
		if (strcmp(entry->d_name, running) && path_exists(image) &&
		    !has_module(entry->d_name))
			add_unbuilt(problems, entry->d_name,
				    "nothing of DST would start after a reboot into that kernel");
	}
	if (folder)
		closedir(folder);
}

/* Returns the reasons why the module can't be loaded, now or after a reboot. */
json_t *module_problems(void)
{
	json_t *problems = json_array(), *problem;
	bool loaded = module_is_loaded();
	char list[PATH_MAX];
	struct utsname host;

	uname(&host);
	/* A container has no modules, and neither has a kernel that was removed while it runs. */
	snprintf(list, sizeof(list), "/lib/modules/%s/modules.dep", host.release);
	if (!has_module(host.release) && (!loaded || path_exists(list))) {
		add_unbuilt(problems, host.release,
			    loaded ? "nothing of DST would start after a reboot" :
				     "nothing of DST can start");
	} else if (!loaded && needs_signatures()) {
		problem = add_problem(problems, "module-unsigned", "%s. %s, enroll that and reboot",
				      "this kernel loads only modules with a signature that it trusts",
				      "If 'modprobe dstblk' says that the key is rejected");
		add_command(problem, "mokutil --import %s",
			    path_exists(UBUNTU_KEY) && !path_exists(DKMS_KEY) ? UBUNTU_KEY :
										DKMS_KEY);
	}
	check_new_kernels(problems, host.release);
	return problems;
}

/* Prints a line if the module that runs is not the one of this program. */
void print_pending_reboot(const struct context *ctx, FILE *out)
{
	const char *running = dst_module_version(ctx->dst);

	if (*running && strcmp(running, dst_version()))
		fprintf(out, "dstctl has version %s. The module has %s until the next reboot\n",
			dst_version(), running);
}

int show_version(struct context *ctx)
{
	const char *running = dst_module_version(ctx->dst), *installed;
	struct program modinfo;

	program_start(&modinfo, WORDS("/sbin/modinfo", "-F", "version", "dstblk"), -1);
	program_wait(&modinfo, -1);
	installed = textf("%.*s", (int)strcspn(modinfo.output, "\n"), modinfo.output);
	if (ctx->json)
		return print_json(json_pack("{s:s, s:s, s:s}", "dstctl", dst_version(),
					    "running_module", running, "installed_module",
					    installed));
	printf("dstctl %s\nrunning module: %s\ninstalled module: %s\n", dst_version(),
	       *running ? running : "none", *installed ? installed : "none for this kernel");
	return 0;
}
