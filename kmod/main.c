// SPDX-License-Identifier: GPL-2.0
/*
 * DST, a distributed block device: loading and unloading of the module.
 */
#include <linux/module.h>
#include <linux/rcupdate.h>
#include <net/net_namespace.h>

#include "attach/attach.h"
#include "control/debugfs.h"
#include "control/netlink.h"
#include "lib/compat.h"
#include "lib/zeroes.h"
#include "net/cork.h"
#include "net/keys.h"
#include "policy/policy.h"
#include "sums/sums.h"
#include "target/target.h"
#include "version.h"
#include "volume/volume.h"

/* Volumes stop first, because a volume may use exports of its own namespace. */
static void __net_exit net_exit(struct net *net)
{
	dstb_attach_net_exit(net);
	dstb_volume_net_exit(net);
	dstb_export_net_exit(net);
	dstb_keys_net_exit(net);
}

static struct pernet_operations net_ops = {
	.exit = net_exit,
};

static int __init dstb_init(void)
{
	int err;

	dstb_zeroes_init();
	err = dstb_workqueues_init() ?: dstb_io_cache_create() ?: dstb_cache_init() ?:
	      dstb_corks_init();
	if (err)
		goto queues;
	dstb_debugfs_init();
	err = register_pernet_device(&net_ops);
	if (err)
		goto debugfs;
	err = dstb_policy_module_init();
	if (err)
		goto pernet;
	err = dstb_netlink_init();
	if (err)
		goto policy;
	return 0;
policy:
	dstb_policy_module_exit();
pernet:
	unregister_pernet_device(&net_ops);
debugfs:
	dstb_debugfs_exit();
	dstb_corks_exit();
queues:
	dstb_cache_exit();
	dstb_workqueues_exit();
	kmem_cache_destroy(dstb_io_cache);
	return err;
}

/* No volume, export or policy is left here, because each holds a reference on the module. */
static void __exit dstb_exit(void)
{
	dstb_netlink_exit();
	dstb_meters_exit();
	dstb_policy_module_exit();
	unregister_pernet_device(&net_ops);
	dstb_debugfs_exit();
	dstb_corks_exit();
	dstb_write_copies_exit();
	dstb_cache_exit();
	dstb_workqueues_exit();
	kmem_cache_destroy(dstb_io_cache);
	/* The task that dropped the last reference may still run code of the module. */
	synchronize_rcu_tasks();
}

module_init(dstb_init);
module_exit(dstb_exit);
MODULE_LICENSE("GPL");
MODULE_DESCRIPTION("DST: distributed block device with BPF policies");
MODULE_AUTHOR("The DST developers");
MODULE_VERSION(DST_VERSION);
