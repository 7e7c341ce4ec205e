// SPDX-License-Identifier: GPL-2.0
/*
 * Sends events to the netlink multicast group "events", in the network namespace of the object.
 *
 * A caller may hold locks or run in an interrupt. So it only builds the message, and a worker sends
 * the messages in order. A slow listener loses events. All listeners do if the queue is full or
 * memory is short. Their sockets then report ENOBUFS.
 */
#include <linux/skbuff.h>
#include <linux/timekeeping.h>
#include <linux/unaligned.h>
#include <linux/uuid.h>
#include <linux/workqueue.h>
#include <net/genetlink.h>
#include <net/net_namespace.h>

#include "lib/event.h"
#include "uapi/dst_netlink.h"

struct event {
	u32 kind; /* enum dst_event_kind */
	const char *name;
	const uuid_t *uuid; /* of the volume, or NULL */
	u32 node; /* number of the node, for DST_EVENT_KIND_NODE */
	const char *old;
	const char *new;
	const char *reason;
};

#define MAX_QUEUED	4096

/* A queued message holds a reference on its namespace, in the control block. */
#define EVENT_NET(skb)	(*(struct net **)(skb)->cb)

static const struct genl_family *family;
static u32 group;
static struct workqueue_struct *event_wq;
static struct sk_buff_head queue;

static void send_queued(struct work_struct *work)
{
	struct sk_buff *skb;

	while ((skb = skb_dequeue(&queue))) {
		struct net *net = EVENT_NET(skb);

		EVENT_NET(skb) = NULL;
		genlmsg_multicast_netns(family, net, skb, 0, group, GFP_KERNEL);
		put_net(net);
	}
}

static DECLARE_WORK(send_work, send_queued);

static bool queue_event(struct net *net, const struct event *event)
{
	struct sk_buff *skb = genlmsg_new(GENLMSG_DEFAULT_SIZE, GFP_ATOMIC);
	struct nlattr *time;
	unsigned long flags;
	void *head;

	if (!skb)
		return false;
	head = genlmsg_put(skb, 0, 0, family, 0, DST_CMD_EVENT);
	time = head ? nla_reserve_64bit(skb, DST_A_EVENT_TIME_NS, sizeof(u64), 0) : NULL;
	if (!time || nla_put_u32(skb, DST_A_EVENT_KIND, event->kind) ||
	    nla_put_string(skb, DST_A_EVENT_NAME, event->name) ||
	    (event->kind == DST_EVENT_KIND_NODE &&
	     nla_put_u32(skb, DST_A_EVENT_NODE, event->node)) ||
	    nla_put_string(skb, DST_A_EVENT_OLD, event->old ?: "") ||
	    nla_put_string(skb, DST_A_EVENT_NEW, event->new ?: "") ||
	    nla_put_string(skb, DST_A_EVENT_REASON, event->reason ?: "") ||
	    (event->uuid && nla_put(skb, DST_A_EVENT_UUID, UUID_SIZE, event->uuid))) {
		nlmsg_free(skb);
		return false;
	}
	genlmsg_end(skb, head);
	EVENT_NET(skb) = get_net(net);

	/* The time is taken under the lock, so the events of all CPUs are queued in time order. */
	spin_lock_irqsave(&queue.lock, flags);
	put_unaligned(ktime_get_real_ns(), (u64 *)nla_data(time));
	__skb_queue_tail(&queue, skb);
	spin_unlock_irqrestore(&queue.lock, flags);
	queue_work(event_wq, &send_work);
	return true;
}

static void send_event(struct net *net, const struct event *event)
{
	if (!event_wq || !genl_has_listeners(family, net, group) || !maybe_get_net(net))
		return;
	if (skb_queue_len_lockless(&queue) >= MAX_QUEUED || !queue_event(net, event))
		genl_set_err(family, net, 0, group, -ENOBUFS);
	put_net(net);
}

/**
 * dstb_event_volume() - report a new state of a volume
 * @client:	the volume
 * @old:	its state before, NULL for a new one
 * @new:	its state now
 * @reason:	text for the operator, or NULL
 *
 * Context: any.
 */
void dstb_event_volume(const struct dstb_client *client, const char *old, const char *new,
		       const char *reason)
{
	send_event(client->net, &(struct event){
		.kind = DST_EVENT_KIND_VOLUME, .name = client->name, .uuid = &client->uuid,
		.old = old, .new = new, .reason = reason,
	});
}

/**
 * dstb_event_node() - report a new state of a node
 * @client:	its volume
 * @node:	its number
 * @old:	its state before, NULL for a new one
 * @new:	its state now
 * @reason:	text for the operator, or NULL
 *
 * Context: any.
 */
void dstb_event_node(const struct dstb_client *client, u32 node, const char *old, const char *new,
		     const char *reason)
{
	send_event(client->net, &(struct event){
		.kind = DST_EVENT_KIND_NODE, .name = client->name, .uuid = &client->uuid,
		.node = node, .old = old, .new = new, .reason = reason,
	});
}

/**
 * dstb_event_policy() - report that a policy was registered or detached
 * @name:	its name
 * @old:	its state before, NULL for a new one
 * @new:	its state now
 * @reason:	text for the operator, or NULL
 *
 * Policies are global, so the event goes to every network namespace.
 *
 * Context: any.
 */
void dstb_event_policy(const char *name, const char *old, const char *new, const char *reason)
{
	const struct event event = {
		.kind = DST_EVENT_KIND_POLICY, .name = name,
		.old = old, .new = new, .reason = reason,
	};
	struct net *net;

	rcu_read_lock();
	for_each_net_rcu(net)
		send_event(net, &event);
	rcu_read_unlock();
}

/**
 * dstb_event_export() - report a new state of an export
 * @net:	its network namespace
 * @name:	its name
 * @old:	its state before, NULL for a new one
 * @new:	its state now
 * @reason:	text for the operator, or NULL
 *
 * Context: any.
 */
void dstb_event_export(struct net *net, const char *name, const char *old, const char *new,
		       const char *reason)
{
	send_event(net, &(struct event){
		.kind = DST_EVENT_KIND_EXPORT, .name = name,
		.old = old, .new = new, .reason = reason,
	});
}

/**
 * dstb_event_session() - report that a session of an export was opened, fenced or closed
 * @net:	network namespace of the export
 * @export:	name of the export
 * @old:	its state before, NULL for a new one
 * @new:	its state now
 * @reason:	the name of the initiator's volume, or why the session ends; may be NULL
 *
 * Context: any.
 */
void dstb_event_session(struct net *net, const char *export, const char *old, const char *new,
			const char *reason)
{
	send_event(net, &(struct event){
		.kind = DST_EVENT_KIND_SESSION, .name = export,
		.old = old, .new = new, .reason = reason,
	});
}

/**
 * dstb_event_init() - start to send events. Earlier events are dropped
 * @to_family:	the netlink family
 * @to_group:	its multicast group for events
 *
 * Return: 0 or -ENOMEM.
 */
int __init dstb_event_init(const struct genl_family *to_family, u32 to_group)
{
	family = to_family;
	group = to_group;
	skb_queue_head_init(&queue);
	event_wq = alloc_ordered_workqueue("dstb_event", 0);
	return event_wq ? 0 : -ENOMEM;
}

/**
 * dstb_event_exit() - send the queued events, after all sources of events are gone
 */
void dstb_event_exit(void)
{
	destroy_workqueue(event_wq);
	event_wq = NULL;
}
