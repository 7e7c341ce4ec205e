// SPDX-License-Identifier: GPL-2.0
/*
 * Keeps bpftool from crashing on a policy.
 *
 * bpftool up to 7.8 looks for the type of a struct_ops map only in the BTF of vmlinux, and crashes
 * if a module defines that type. "struct_ops list" then crashes on any machine with a policy. So
 * the map of a policy reports the type of the first member of its value, which is one of vmlinux.
 *
 * This writes to a struct of BPF. The kernel uses the field only to describe the map to user space.
 * "bpftool struct_ops dump" therefore shows the state of the map, but not the callbacks.
 */
#include <linux/bpf.h>
#include <linux/btf.h>
#include <linux/fdtable.h>
#include <linux/magic.h>
#include <linux/moduleparam.h>

#include "policy/policy.h"

static bool bpftool_workaround = true;
module_param(bpftool_workaround, bool, 0644);
MODULE_PARM_DESC(bpftool_workaround,
		 "Report a type of vmlinux for the maps of policies, as bpftool up to 7.8 needs (default: on)");

struct wanted_map {
	const struct dstb_policy_ops *ops;
	const struct btf *btf;
	const struct btf_type *type;
};

/* Runs under the lock of the task's open files, so the file and its map stay. */
static int change_type(const void *arg, struct file *file, unsigned int fd)
{
	const struct wanted_map *wanted = arg;
	struct bpf_map *map = file->private_data;
	const struct btf_type *value;

	/* The ops are at the end of the map's own struct, which BPF does not show to modules. */
	if (file_inode(file)->i_sb->s_magic != ANON_INODE_FS_MAGIC ||
	    strcmp(file->f_path.dentry->d_name.name, "bpf-map") ||
	    map->map_type != BPF_MAP_TYPE_STRUCT_OPS ||
	    (unsigned long)wanted->ops - (unsigned long)map >= PAGE_SIZE)
		return 0;
	value = btf_type_by_id(wanted->btf, map->btf_vmlinux_value_type_id);
	if (!value || !btf_type_is_struct(value) || btf_type_vlen(value) != 2 ||
	    btf_type_by_id(wanted->btf, btf_type_member(value)[1].type) != wanted->type)
		return 0;
	WRITE_ONCE(map->btf_vmlinux_value_type_id, btf_type_member(value)[0].type);
	return 1;
}

/**
 * dstb_bpftool_workaround() - make the map of a policy report a type that bpftool can find
 * @ops:	the policy
 * @btf:	the BTF of this module
 * @type:	struct dstb_policy_ops in @btf
 *
 * Does nothing if the map does not look as expected.
 *
 * Context: the task that registers the policy, which has the map open.
 */
void dstb_bpftool_workaround(const struct dstb_policy_ops *ops, const struct btf *btf,
			     const struct btf_type *type)
{
	if (READ_ONCE(bpftool_workaround))
		iterate_fd(current->files, 0, change_type, &(struct wanted_map){ ops, btf, type });
}
