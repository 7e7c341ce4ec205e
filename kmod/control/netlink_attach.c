// SPDX-License-Identifier: GPL-2.0
/*
 * Netlink handlers for roles. Also shows standbys and raw volumes in the form of other volumes.
 */
#include <net/sock.h>

#include "attach/readiness.h"
#include "control/netlink.h"

/* Returns the attachment that a request names, or NULL. */
static struct dstb_attachment *named(struct genl_info *info)
{
	char name[DSTB_VOLUME_NAME_LEN];

	if (dstb_netlink_name(info->attrs[DST_A_VOLUME_NAME], "volume", name, sizeof(name), NULL))
		return NULL;
	return dstb_attach_get(genl_info_net(info), name);
}

/* ---- commands ---- */

/* If the request names a raw volume, calls @fn, stores its result in @err, and returns true. */
bool dstb_netlink_raw(struct genl_info *info,
		      int (*fn)(struct dstb_attachment *att, struct dstb_errmsg *errmsg),
		      int *err)
{
	struct dstb_attachment *att = named(info);
	bool raw = att && !att->super;

	if (raw)
		*err = fn(att, msg_of(info));
	dstb_attach_put(att);
	return raw;
}

static struct dstb_attachment *with_failover(struct genl_info *info)
{
	struct dstb_attachment *att = named(info);
	struct dstb_volume *vol;

	if (att && att->super)
		return att;
	dstb_attach_put(att);
	vol = dstb_netlink_get_volume(info, info->attrs[DST_A_VOLUME_NAME]);
	if (IS_ERR(vol))
		return ERR_CAST(vol);
	dstb_set_error_msg(msg_of(info), "volume %s has no failover", vol->set.client.name);
	dstb_set_advice(msg_of(info), DST_ADVICE_NO_FAILOVER);
	dstb_netlink_put_volume(vol);
	return ERR_PTR(-EINVAL);
}

int dstb_nl_volume_promote_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_attachment *att = with_failover(info);
	int err;

	if (IS_ERR(att))
		return PTR_ERR(att);
	err = dstb_attach_promote(att, msg_of(info));
	dstb_attach_put(att);
	return err;
}

int dstb_nl_volume_demote_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct dstb_attachment *att = with_failover(info);
	char to[DSTB_HOST_LEN] = "";
	int err;

	if (IS_ERR(att))
		return PTR_ERR(att);
	if (info->attrs[DST_A_VOLUME_SUCCESSOR])
		nla_strscpy(to, info->attrs[DST_A_VOLUME_SUCCESSOR], sizeof(to));
	err = dstb_attach_demote(att, nla_get_flag(info->attrs[DST_A_VOLUME_FORCE]),
				 nla_get_flag(info->attrs[DST_A_VOLUME_FAILED]), *to ? to : NULL,
				 msg_of(info));
	dstb_attach_put(att);
	return err;
}

int dstb_nl_volume_ticket_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *ticket = info->attrs[DST_A_VOLUME_TICKET];
	struct dstb_attachment *att = with_failover(info);
	int err;

	if (IS_ERR(att))
		return PTR_ERR(att);
	err = dstb_writer_set_ticket(att, ticket ? nla_get_u64(ticket) : 0, msg_of(info));
	dstb_attach_put(att);
	return err;
}

static int parse_writer(struct genl_info *info, struct dstb_writer *who)
{
	const struct nlattr *ticket = info->attrs[DST_A_VOLUME_TICKET];
	const struct nlattr *host = info->attrs[DST_A_VOLUME_WRITER];

	who->ticket = ticket ? nla_get_u64(ticket) : 0;
	if (!who->ticket || !info->attrs[DST_A_VOLUME_NAMING])
		return dstb_error(msg_of(info), -EINVAL, "a writer needs a ticket and a naming");
	return host ? dstb_netlink_name(host, "host", who->host, DSTB_HOST_LEN, msg_of(info)) : 0;
}

int dstb_nl_volume_writer_doit(struct sk_buff *skb, struct genl_info *info)
{
	static const enum dstb_naming namings[] = {
		[DST_NAMING_WRITER] = DSTB_NAME_WRITER,
		[DST_NAMING_NEXT] = DSTB_NAME_NEXT,
		[DST_NAMING_NOBODY] = DSTB_NAME_NOBODY,
	};
	struct dstb_writer who = {};
	struct dstb_attachment *att;
	int err = parse_writer(info, &who);

	if (err)
		return err;
	att = with_failover(info);
	if (IS_ERR(att))
		return PTR_ERR(att);
	err = dstb_writer_name(att, namings[nla_get_u32(info->attrs[DST_A_VOLUME_NAMING])], &who,
			       msg_of(info));
	dstb_attach_put(att);
	return err;
}

/* ---- volumes ---- */

int dstb_netlink_put_options(struct sk_buff *skb, const struct dstb_options *opts)
{
	return nla_put_u32(skb, DST_A_VOLUME_ROLE, opts->role) ?:
	       nla_put_u32(skb, DST_A_VOLUME_CONNECTIONS, opts->connections) ?:
	       put_flag(skb, DST_A_VOLUME_READ_ONLY, opts->role == DST_ROLE_READER);
}

static int put_device_of(struct sk_buff *skb, const struct dstb_device *device,
			 const struct gendisk *disk)
{
	if (!disk)
		return 0;
	return nla_put_u32(skb, DST_A_VOLUME_OPEN, READ_ONCE(device->openers)) ?:
	       nla_put_u32(skb, DST_A_VOLUME_MAJOR, disk->major) ?:
	       nla_put_u32(skb, DST_A_VOLUME_MINOR, disk->first_minor);
}

static int put_writers(struct sk_buff *skb, const struct dstb_writers *writers, u64 ticket)
{
	return nla_put_flag(skb, DST_A_VOLUME_GUEST) ?:
	       nla_put_u64_64bit(skb, DST_A_VOLUME_TICKET, ticket, 0) ?:
	       nla_put_string(skb, DST_A_VOLUME_WRITER, writers->now.host) ?:
	       nla_put_u64_64bit(skb, DST_A_VOLUME_WRITER_TICKET, writers->now.ticket, 0) ?:
	       nla_put_string(skb, DST_A_VOLUME_NEXT_WRITER, writers->next.host) ?:
	       nla_put_u64_64bit(skb, DST_A_VOLUME_NEXT_TICKET, writers->next.ticket, 0);
}

/* Needs the lock of the attachment. */
static int put_attached(struct sk_buff *skb, const struct dstb_attachment *att)
{
	const struct dstb_proxy *proxy = att->proxy;

	return (proxy ? put_device_of(skb, &proxy->device, READ_ONCE(proxy->device.disk)) : 0) ?:
	       put_flag(skb, DST_A_VOLUME_USERS_OUTDATED,
			att->super && proxy && READ_ONCE(proxy->mode) == DSTB_PROXY_FAILS) ?:
	       put_flag(skb, DST_A_VOLUME_ATTACHED, att->super) ?:
	       (att->super && att->super->guest ?
		put_writers(skb, &att->super->writers, att->ticket) : 0) ?:
	       put_flag(skb, DST_A_VOLUME_PREFER, att->cfg->prefer) ?:
	       put_flag(skb, DST_A_VOLUME_CLIENT, att->cfg->client) ?:
	       nla_put_string(skb, DST_A_VOLUME_KEY, att->cfg->key);
}

static int put_readiness(struct sk_buff *skb, const char *why, u16 notes)
{
	return nla_put_string(skb, DST_A_VOLUME_NO_FAILOVER, why ?: "") ?:
	       put_flag(skb, DST_A_VOLUME_NO_ROUTE, notes & DST_WIRE_NOTE_NO_ROUTE) ?:
	       put_flag(skb, DST_A_VOLUME_SPLIT_BRAIN, notes & DST_WIRE_NOTE_FOREIGN) ?:
	       put_flag(skb, DST_A_VOLUME_STANDBY_LACKS_COPIES, notes & DST_WIRE_NOTE_NO_WRITES) ?:
	       put_flag(skb, DST_A_VOLUME_STANDBY_LACKS_POLICY, notes & DST_WIRE_NOTE_NO_POLICY);
}

static int put_format(struct sk_buff *skb, u32 format)
{
	u32 newest = dstb_newest_format();
	struct dstb_release_text text;

	return nla_put_string(skb, DST_A_VOLUME_FORMAT, dstb_format_text(format, &text)) ?:
	       nla_put_string(skb, DST_A_VOLUME_NEWEST_FORMAT, dstb_format_text(newest, &text)) ?:
	       put_flag(skb, DST_A_VOLUME_UPGRADABLE, format < newest);
}

static int put_standbys(struct sk_buff *skb, struct dstb_node_set *set)
{
	struct dstb_report heard = dstb_watch_standbys(set);

	if (!READ_ONCE(set->client.failover_ms))
		return 0;
	return nla_put_u32(skb, DST_A_VOLUME_STANDBYS, heard.standbys) ?:
	       put_flag(skb, DST_A_VOLUME_HAS_STANDBY, heard.notes & ~DSTB_PRIMARY_NOTES) ?:
	       dstb_netlink_put_release(skb, DST_A_VOLUME_STANDBY_RELEASE, heard.oldest) ?:
	       put_readiness(skb, dstb_readiness_heard(set), heard.notes);
}

/* Puts the device that users see, the releases, and all about failover. The volume is held. */
int dstb_netlink_put_role(struct sk_buff *skb, struct dstb_volume *vol)
{
	struct dstb_attachment *att = dstb_attach_get(vol->set.client.net, vol->set.client.name);
	const struct dstb_super *super = vol->members.super;
	int err = vol->sharing ? 0 : put_device_of(skb, &vol->device, vol->path.disk);

	if (att && !err) {
		mutex_lock(&att->lock);
		err = put_attached(skb, att);
		mutex_unlock(&att->lock);
	}
	dstb_attach_put(att);
	return err ?: put_flag(skb, DST_A_VOLUME_SHARED, super->shared) ?:
	       nla_put_u32(skb, DST_A_VOLUME_FAILOVER_MS, READ_ONCE(vol->set.client.failover_ms)) ?:
	       put_standbys(skb, &vol->set) ?: put_format(skb, READ_ONCE(super->format)) ?:
	       dstb_netlink_put_release(skb, DST_A_VOLUME_RELEASE, dstb_release()) ?:
	       put_flag(skb, DST_A_VOLUME_HAS_PRIMARY, !READ_ONCE(vol->set.client.dead)) ?:
	       nla_put_string(skb, DST_A_VOLUME_PRIMARY, super->primary_host);
}

static int put_raw(struct sk_buff *skb, const struct dstb_attachment *att)
{
	const struct dstb_proxy *proxy = att->proxy;
	bool open = dstb_proxy_is_open(proxy), fenced = READ_ONCE(proxy->fenced);
	const char *why = fenced ? "another machine has taken its export over" :
				   "node 0 is reconnecting";
	u32 state = fenced ? DST_VOLUME_STATE_FENCED : DST_VOLUME_STATE_DEGRADED;

	return nla_put_flag(skb, DST_A_VOLUME_RAW) ?:
	       dstb_netlink_put_settings(skb, proxy->settings, 1) ?:
	       nla_put_u32(skb, DST_A_VOLUME_STATE, open ? DST_VOLUME_STATE_ACTIVE : state) ?:
	       nla_put_string(skb, DST_A_VOLUME_REASON, open ? "" : why) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_SIZE, get_capacity(proxy->disk)) ?:
	       nla_put_u32(skb, DST_A_VOLUME_BLOCK_SIZE,
			   queue_logical_block_size(proxy->disk->queue)) ?:
	       put_flag(skb, DST_A_VOLUME_WRITES_LOST, READ_ONCE(proxy->lost_writes)) ?:
	       nla_put_u32(skb, DST_A_VOLUME_COPIES, 1) ?:
	       nla_put_u32(skb, DST_A_VOLUME_MIN_COPIES, 1) ?:
	       nla_put_u32(skb, DST_A_VOLUME_IN_SYNC_NODES, open) ?:
	       nla_put_u32(skb, DST_A_VOLUME_NR_NODES, 1);
}

static int put_standby(struct sk_buff *skb, const struct dstb_attachment *att)
{
	const struct dstb_super *super = att->super;
	const struct dstb_volume_config *cfg = att->cfg;
	/* A former primary has its own record, until it has read that of its successor. */
	const char *primary = strcmp(super->primary_host, cfg->host) ? super->primary_host : "";
	bool served = !super->shared ||
		      (att->proxy && READ_ONCE(att->proxy->mode) != DSTB_PROXY_HOLDS);

	return nla_put_u32(skb, DST_A_VOLUME_STATE, DST_VOLUME_STATE_STANDBY) ?:
	       nla_put_string(skb, DST_A_VOLUME_REASON, att->reason) ?:
	       nla_put_u32(skb, DST_A_VOLUME_ADVICE, att->standby.advice) ?:
	       put_readiness(skb, att->reason, att->standby.notes) ?:
	       nla_put_string(skb, DST_A_VOLUME_POLICY, super->policy) ?:
	       dstb_netlink_put_settings(skb, super->settings, super->geo.copies) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_SIZE, super->geo.capacity) ?:
	       nla_put_u32(skb, DST_A_VOLUME_BLOCK_SIZE, super->geo.block_size) ?:
	       nla_put_u32(skb, DST_A_VOLUME_COPIES, super->geo.copies) ?:
	       nla_put_u32(skb, DST_A_VOLUME_DATA_SHARDS, super->geo.data) ?:
	       nla_put_u32(skb, DST_A_VOLUME_MIN_COPIES, super->geo.min_copies) ?:
	       nla_put_u32(skb, DST_A_VOLUME_NR_NODES, super->label.record.nr) ?:
	       nla_put_u32(skb, DST_A_VOLUME_NR_VOTES, super->label.record.nr) ?:
	       nla_put_u64_64bit(skb, DST_A_VOLUME_GENERATION, super->label.record.gen.index, 0) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_MISMATCHED, super->scrub.mismatched) ?:
	       nla_put_u8(skb, DST_A_VOLUME_CHECKSUMS, !!super->sums.salt) ?:
	       nla_put_flag(skb, DST_A_VOLUME_METADATA) ?: put_format(skb, super->format) ?:
	       dstb_netlink_put_release(skb, DST_A_VOLUME_PRIMARY_RELEASE, super->writer) ?:
	       nla_put_u32(skb, DST_A_VOLUME_FAILOVER_MS, super->failover_ms) ?:
	       put_flag(skb, DST_A_VOLUME_SHARED, super->shared) ?:
	       put_flag(skb, DST_A_VOLUME_HAS_PRIMARY, att->standby.has_primary && served) ?:
	       nla_put_string(skb, DST_A_VOLUME_PRIMARY, primary);
}

static int put_failures(struct sk_buff *skb, const struct dstb_attachment *att)
{
	u64 unreadable = att->super ? att->super->scrub.unreadable : 0;
	struct dstb_proxy_failure read = {}, write = {};

	if (att->proxy) {
		read = dstb_proxy_last_failure(att->proxy, READ);
		write = dstb_proxy_last_failure(att->proxy, WRITE);
	}
	return dstb_netlink_put_bytes(skb, DST_A_VOLUME_UNREADABLE,
				      max_t(u64, unreadable, read.nr_sectors)) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_FAILED_READS, read.nr_sectors) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_FAILED_READ_OFFSET, read.sector) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_FAILED_WRITES, write.nr_sectors) ?:
	       dstb_netlink_put_bytes(skb, DST_A_VOLUME_FAILED_WRITE_OFFSET, write.sector);
}

static int put_attachment(struct sk_buff *skb, struct dstb_attachment *att)
{
	guard(mutex)(&att->lock);
	if (!att->super && !att->proxy)
		return -ENODEV;
	return nla_put_string(skb, DST_A_VOLUME_NAME, att->client.name) ?:
	       nla_put(skb, DST_A_VOLUME_UUID, UUID_SIZE, &att->client.uuid) ?:
	       nla_put_u32(skb, DST_A_VOLUME_HELD,
			   att->proxy ? READ_ONCE(att->proxy->nr_held) : 0) ?:
	       dstb_netlink_put_release(skb, DST_A_VOLUME_RELEASE, dstb_release()) ?:
	       dstb_netlink_put_options(skb, &att->cfg->opts) ?: put_attached(skb, att) ?:
	       put_failures(skb, att) ?:
	       (att->super ? put_standby : put_raw)(skb, att);
}

/* Answers "volume-get" for a name that no running volume has. Returns @err without an answer. */
int dstb_netlink_attachment_get(struct genl_info *info, int err)
{
	struct dstb_attachment *att = named(info);
	struct sk_buff *reply;

	if (!att)
		return err;
	msg_of(info)->text[0] = 0;
	NL_SET_BAD_ATTR(info->extack, NULL);
	reply = dstb_netlink_reply_new(info);
	err = reply ? put_attachment(reply, att) : -ENOMEM;
	dstb_attach_put(att);
	return dstb_netlink_reply_end(reply, info, err == -ENODEV ? -ENOENT : err);
}

/* Returns true if the dump has shown the volume of a primary. */
static bool has_volume(const struct dstb_attachment *att)
{
	struct dstb_volume *vol = dstb_volume_get(att->client.net, att->client.name);
	bool runs = vol && !percpu_ref_is_dying(&vol->users);

	if (vol)
		dstb_volume_put(vol);
	return runs;
}

/*
 * A standby that takes over during a dump is neither among the volumes nor among the attachments.
 * So such a dump ends as interrupted, and its reader repeats it.
 */
static void check_for_takeover(struct netlink_callback *cb)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	u32 now = dstb_volume_generation();

	if (now == cb->seq)
		return;
	cb->prev_seq = cb->seq;
	cb->seq = now;
	ctx->found = true;
}

/* Continues a dump of volumes. */
int dstb_netlink_dump_attachments(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	struct dstb_attachment *att;
	void *head;
	int err = 0;

	while (err != -EMSGSIZE &&
	       (att = dstb_attach_next(sock_net(skb->sk), ctx->object, NULL))) {
		if (!has_volume(att)) {
			head = dstb_netlink_dump_begin(skb, cb, DST_CMD_VOLUME_GET);
			err = head ? put_attachment(skb, att) : -EMSGSIZE;
			dstb_netlink_dump_end(skb, head, err);
		}
		if (err != -EMSGSIZE)
			ctx->object = att->serial;
		dstb_attach_put(att);
	}
	check_for_takeover(cb);
	return err == -EMSGSIZE ? err : 0;
}

/* ---- nodes ---- */

static int put_raw_node(struct sk_buff *skb, const struct dstb_attachment *att)
{
	struct dstb_proxy *proxy = att->proxy;
	const struct dstb_endpoint *ep = proxy->ep;
	u32 away = READ_ONCE(proxy->fenced) ? DST_NODE_STATE_REJECTED : DST_NODE_STATE_RECONNECTING;
	int err;

	spin_lock_irq(&proxy->lock);
	err = nla_put_string(skb, DST_A_NODE_REASON, proxy->why);
	spin_unlock_irq(&proxy->lock);
	return err ?: dstb_netlink_put_place(skb, &att->cfg->nodes[0].at) ?:
	       nla_put_u32(skb, DST_A_NODE_STATE,
			   dstb_proxy_is_open(proxy) ? DST_NODE_STATE_IN_SYNC : away) ?:
	       nla_put_flag(skb, DST_A_NODE_NEEDED) ?: nla_put_flag(skb, DST_A_NODE_IN_SYNC) ?:
	       put_flag(skb, DST_A_NODE_NEEDS_RESUME, READ_ONCE(proxy->needs_resume)) ?:
	       dstb_netlink_put_bytes(skb, DST_A_NODE_SIZE, get_capacity(proxy->disk)) ?:
	       nla_put_u32(skb, DST_A_NODE_IN_FLIGHT,
			   dstb_counts_in_flight(ep->stats.counts)) ?:
	       nla_put_u64_64bit(skb, DST_A_NODE_ERRORS, atomic64_read(&ep->stats.errors), 0) ?:
	       nla_put_u64_64bit(skb, DST_A_NODE_READS,
				 dstb_counts_done(ep->stats.counts, READ), 0) ?:
	       nla_put_u64_64bit(skb, DST_A_NODE_WRITES,
				 dstb_counts_done(ep->stats.counts, WRITE), 0) ?:
	       nla_put_u64_64bit(skb, DST_A_NODE_DIGEST_ERRORS,
				 atomic64_read(&ep->stats.digest_errors), 0) ?:
	       nla_put_u32(skb, DST_A_NODE_CONNECTIONS, dstb_endpoint_connections(ep)) ?:
	       dstb_netlink_put_release(skb, DST_A_NODE_RELEASE, dstb_endpoint_release(ep)) ?:
	       nla_put_u32(skb, DST_A_NODE_ENCRYPTION, dstb_endpoint_encryption(ep)) ?:
	       nla_put_u32(skb, DST_A_NODE_OUTAGES, READ_ONCE(proxy->outages)) ?:
	       nla_put_u64_64bit(skb, DST_A_NODE_SINCE_MS, jiffies64_to_msecs(jiffies - att->since),
				 0);
}

static enum dst_node_state recorded_state(const struct dstb_super *super, u32 i)
{
	const struct dstb_record *record = &super->label.record;

	if (dstb_record_in_sync(record, i) || dstb_record_is_witness(record, i))
		return DST_NODE_STATE_IN_SYNC;
	if (super->nodes[i].async)
		return DST_NODE_STATE_WRITE_BEHIND;
	return dstb_record_has_bitmap_seq(record, i) ? DST_NODE_STATE_SYNCING :
						       DST_NODE_STATE_OUTDATED;
}

/* Uses the latest record of any node: a single node may know that a copy has missed writes. */
static u32 latest_state(const struct dstb_attachment *att, u64 id)
{
	const struct dstb_super *latest = att->super, *super;
	u32 k;

	for (k = 0; k < att->cfg->nr_nodes; k++) {
		super = dstb_view_super(att, k);
		if (super &&
		    dstb_record_relate(&super->label.record, &latest->label.record) == DSTB_LEADS &&
		    dstb_record_find(&super->label.record, id) < super->label.record.nr)
			latest = super;
	}
	return recorded_state(latest, dstb_record_find(&latest->label.record, id));
}

/* Returns why a claim could not use known node @k, or NULL. Needs the lock of the poller. */
static const char *why_unusable(const struct dstb_attachment *att, u32 k)
{
	const struct dstb_watched *w = &att->poller->nodes[k];

	if (!dstb_view_super(att, k))
		return w->why;
	if (dstb_poller_silence(att->poller, k) == DSTB_NO_ANSWER)
		return "no answer";
	return READ_ONCE(w->barred) ? w->barred_why : NULL;
}

/* Puts where member @i is, and its state. One that this machine can't reach is reconnecting. */
static int put_view(struct sk_buff *skb, const struct dstb_attachment *att, u32 i)
{
	const struct dstb_record *record = &att->super->label.record;
	const struct dstb_volume_config *cfg = att->cfg;
	u32 found = cfg->nr_nodes, release = 0, advice = DST_ADVICE_NONE, state, k;
	const char *why = "its address is not known";
	u32 encryption = DST_ENCRYPTION_UNKNOWN;
	u16 notes = 0;

	for (k = 0; k < cfg->nr_nodes && why; k++) {
		if (cfg->nodes[k].id != record->entries[i].id)
			continue;
		found = k;
		release = att->poller ? dstb_endpoint_release(att->poller->nodes[k].ep) : 0;
		encryption = att->poller ? dstb_endpoint_encryption(att->poller->nodes[k].ep) : 0;
		advice = att->poller ? READ_ONCE(att->poller->nodes[k].advice) : advice;
		why = att->poller ? why_unusable(att, k) : "";
		notes = att->poller ? dstb_poller_node_notes(att->poller, k) : 0;
	}
	state = why ? DST_NODE_STATE_RECONNECTING : latest_state(att, record->entries[i].id);
	if (!why && dstb_record_relate(&dstb_view_super(att, found)->label.record, record) ==
		    DSTB_DIVERGED) {
		state = DST_NODE_STATE_REJECTED;
		why = "split brain: it was written independently of the other nodes";
	}
	return (found < cfg->nr_nodes ? dstb_netlink_put_place(skb, &cfg->nodes[found].at) : 0) ?:
	       nla_put_u32(skb, DST_A_NODE_STATE, state) ?:
	       dstb_netlink_put_release(skb, DST_A_NODE_RELEASE, release) ?:
	       nla_put_u32(skb, DST_A_NODE_ENCRYPTION, encryption) ?:
	       put_flag(skb, DST_A_NODE_ASYNCHRONOUS, state == DST_NODE_STATE_WRITE_BEHIND) ?:
	       nla_put_u32(skb, DST_A_NODE_ADVICE, advice) ?:
	       put_flag(skb, DST_A_NODE_TROUBLED, notes & DST_WIRE_NOTE_TROUBLE) ?:
	       nla_put_string(skb, DST_A_NODE_REASON, why ?: "");
}

static int put_member(struct sk_buff *skb, const struct dstb_attachment *att, u32 i)
{
	const struct dstb_record *record = &att->super->label.record;
	const struct dstb_super_node *node = &att->super->nodes[i];
	int err;

	if (att->poller)
		mutex_lock(&att->poller->lock);
	err = put_view(skb, att, i);
	if (att->poller)
		mutex_unlock(&att->poller->lock);
	return err ?: nla_put(skb, DST_A_NODE_UUID, UUID_SIZE, node->uuid) ?:
	       nla_put_u32(skb, DST_A_NODE_WEIGHT, node->weight) ?:
	       nla_put_u32(skb, DST_A_NODE_ZONE, node->zone) ?:
	       nla_put_u32(skb, DST_A_NODE_MACHINE, record->entries[i].machine) ?:
	       dstb_netlink_put_bytes(skb, DST_A_NODE_SIZE, node->size) ?:
	       put_flag(skb, DST_A_NODE_WITNESS, dstb_record_is_witness(record, i)) ?:
	       put_flag(skb, DST_A_NODE_IN_SYNC, dstb_record_in_sync(record, i));
}

static int put_node(struct sk_buff *skb, const struct dstb_attachment *att, u32 i)
{
	struct nlattr *nest;

	if (nla_put_string(skb, DST_A_VOLUME_NAME, att->client.name))
		return -EMSGSIZE;
	nest = nla_nest_start(skb, DST_A_VOLUME_NODE);
	if (!nest ||
	    nla_put_u32(skb, DST_A_NODE_INDEX, att->super ? att->super->nodes[i].number : 0) ||
	    nla_put_string(skb, DST_A_NODE_VOLUME, att->client.name) ||
	    (att->super ? put_member(skb, att, i) : put_raw_node(skb, att)))
		return -EMSGSIZE;
	nla_nest_end(skb, nest);
	return 0;
}

static int put_nodes(struct sk_buff *skb, struct netlink_callback *cb, struct dstb_attachment *att)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	void *head;
	u32 nr;

	guard(mutex)(&att->lock);
	nr = att->super ? att->super->label.record.nr : !!att->proxy;
	ctx->found = true;
	for (; ctx->part < nr; ctx->part++) {
		head = dstb_netlink_dump_begin(skb, cb, DST_CMD_NODE_GET);
		if (dstb_netlink_dump_end(skb, head, !head || put_node(skb, att, ctx->part)))
			return -EMSGSIZE;
	}
	return 0;
}

/* Continues a dump of nodes: of the volume @name, or of all. */
int dstb_netlink_dump_attached_nodes(struct sk_buff *skb, struct netlink_callback *cb,
				     const struct nlattr *name)
{
	struct dstb_netlink_dump *ctx = (void *)cb->ctx;
	const char *wanted = name ? nla_data(name) : NULL;
	struct dstb_attachment *att;
	int err = 0;

	while (!err && (att = dstb_attach_next(sock_net(skb->sk), ctx->object, wanted))) {
		dstb_netlink_dump_next(ctx, att->serial);
		if (!has_volume(att))
			err = put_nodes(skb, cb, att);
		if (!err)
			ctx->object = att->serial;
		dstb_attach_put(att);
	}
	check_for_takeover(cb);
	return err;
}
