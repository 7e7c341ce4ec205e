// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
/*
 * old_object: its struct dstb_policy_ops ends with the flags, as if the later members had been
 * appended after it was built. It must still load.
 */
#include <linux/bpf.h>
#include <linux/types.h>
#include <bpf/bpf_helpers.h>

struct dstb_policy_ops {
	int (*layout)(void *args);
	int (*place)(void *layout, void *where);
	int (*pick_read)(void *layout, void *pick);
	char name[16];
	__u32 abi;
	__u32 flags;
};

SEC("struct_ops/pick_read")
int old_pick_read(unsigned long long *args)
{
	return 0;
}

char _license[] SEC("license") = "Dual BSD/GPL";
SEC(".struct_ops.link")
struct dstb_policy_ops old_object = {
	.pick_read = (void *)old_pick_read,
	.name = "old_object",
	.abi = 3,
};
