// SPDX-License-Identifier: GPL-2.0
/*
 * A standby claims the volume when nodes with most of the votes have heard no writer for the
 * failover time, or were released, and these nodes would win an election. The claim is an assembly
 * from only these nodes. So it waits neither for a dead machine, nor for a lease.
 */
#define pr_fmt(fmt) KBUILD_MODNAME ": " fmt

#include <linux/random.h>
#include <linux/slab.h>

#include "attach/readiness.h"

#define POLL		(HZ / 4)
#define POLL_FAST	(HZ / 25)
/* A better standby gets this much of a head start. */
#define RANK_DELAY	msecs_to_jiffies(300)
/* Equal standbys would each get some of the nodes. So each has its own turn. */
#define TURN		(RANK_DELAY / 4)
#define NOTICE		(HZ + POLL) /* a standby learns of a release with its next PING */
#define LAST		(3 * HZ) /* for a standby that goes after all others */
#define REREAD		(3 * HZ / 2) /* until the poller reads a node that has fallen silent */
#define HAND_OVER_LIMIT	(DSTB_HAND_OVER_WAIT + HZ / 4) /* then the primary has not released */

/* Returns true if the primary may have left just now, so that it pays to ask all nodes at once. */
static bool primary_may_be_gone(struct dstb_attachment *att)
{
	u32 i;

	for (i = 0; i < att->poller->nr; i++)
		if (dstb_poller_silence(att->poller, i) == DST_WIRE_RELEASED)
			return true;
	return att->proxy && !dstb_proxy_is_open(att->proxy);
}

/* Two standbys may each have got some nodes. Both wait for a random time. */
static void back_off(struct dstb_attachment *att, const char *why)
{
	struct dstb_standby *standby = &att->standby;
	u32 ms = 200U << min(standby->tries++, 5U);

	if (dstb_is_news(why, standby->error))
		pr_warn("volume %s: can't take over: %s\n", att->client.name, why);
	strscpy(standby->error, why);
	standby->wait_all_until = (jiffies + 6 * msecs_to_jiffies(att->super->failover_ms)) ?: 1;
	standby->next_claim = jiffies + msecs_to_jiffies(get_random_u32_inclusive(ms / 4, ms));
}

static void claim(struct dstb_attachment *att, const struct dstb_poll *s)
{
	struct dstb_volume_config *cfg = att->cfg;
	struct dstb_errmsg errmsg = {};
	struct dstb_volume *vol;
	int err;
	u32 i;

	for (i = 0; i < cfg->nr_nodes; i++)
		__assign_bit(i, cfg->absent, !s->labels[i]);
	cfg->opts.open_mode = DSTB_OPEN_IF_SILENT;
	cfg->opts.role = DST_ROLE_WRITER;
	cfg->settings = (struct dstb_given_settings) { att->super->settings };
	cfg->risk = DSTB_RISK_NONE;
	cfg->rescue.named_only = false;
	cfg->unattended = false;
	cfg->silence_ms = 0;
	err = dstb_volume_make(att->client.net, cfg, true, &vol, &errmsg);
	if (!err) {
		pr_info("volume %s: this machine has taken over\n", att->client.name);
		err = dstb_primary_begin(att, vol, &errmsg);
		dstb_volume_put(vol);
	}
	if (err && att->vol)
		dstb_primary_end(att, DSTB_STOP_FORCE, "its block device can't be added");
	if (err)
		back_off(att, dstb_errmsg_or(&errmsg, "out of memory"));
}

/*
 * After a failed claim, postpones the next one while a node has heard a writer lately. A silent
 * node may accept no writer, because its disk hangs. Two standbys would each wait for it with one
 * good node, in turns, and neither would ever find both good nodes free.
 */
static void wait_for_rivals(struct dstb_attachment *att)
{
	struct dstb_standby *standby = &att->standby;
	u32 ms = att->super->failover_ms, i;
	s64 silence;

	if (!standby->wait_all_until ||
	    time_after(jiffies, standby->ready_since + msecs_to_jiffies(2 * ms)))
		return;
	for (i = 0; i < att->poller->nr; i++) {
		silence = dstb_poller_silence(att->poller, i);
		if (silence != DSTB_NO_ANSWER && silence < ms &&
		    time_before(standby->next_claim, jiffies + REREAD))
			standby->next_claim = jiffies + REREAD;
	}
}

/* A named successor goes first, then a machine with --prefer, then a copy in sync. */
static unsigned long find_delay(struct dstb_attachment *att, const struct dstb_poll *s)
{
	unsigned long delay = TURN * (s->own_index % 4);

	/* A node that is left out must be resynced, so even a promote waits for its report. */
	if (test_bit(DSTB_ASK_PROMOTE, &att->requests) || dstb_is_successor(att))
		return s->complete ? 0 : RANK_DELAY / 2;
	if (att->super->successor || att->standby.stepped_down)
		delay += LAST;
	if (att->cfg->prefer)
		return s->own_in_sync ? delay : delay + RANK_DELAY;
	/* The standbys of a shared volume lose their sessions, so they all look at once. */
	if (att->standby.heard & DST_WIRE_NOTE_PREFERRED ||
	    (s->has_rival && !att->proxy && primary_may_be_gone(att)))
		delay += NOTICE;
	return delay + RANK_DELAY * (s->own_in_sync ? 1 : 2);
}

/* Claims the volume if it is time. */
static void consider(struct dstb_attachment *att, struct dstb_poll *s)
{
	struct dstb_standby *standby = &att->standby;

	dstb_readiness_poll(att, s, att->super->failover_ms, false);
	if (s->outcome != DSTB_ELECTED) {
		standby->ready_since = 0;
		return;
	}
	standby->ready_since = standby->ready_since ?: jiffies ?: 1;
	wait_for_rivals(att);
	if (time_before(jiffies, standby->next_claim) ||
	    time_before(jiffies, standby->ready_since + find_delay(att, s)))
		return;
	standby->ready_since = 0;
	claim(att, s);
}

/* Asks the primary of a shared volume to release it. Returns true while that may still happen. */
static bool ask_primary(struct dstb_attachment *att, struct dstb_poll *s)
{
	struct dstb_standby *standby = &att->standby;
	struct dstb_proxy *proxy = att->proxy;
	enum dst_advice unused;

	if (standby->asked && time_before(jiffies, standby->asked + HAND_OVER_LIMIT))
		return true;
	if (standby->asked) {
		/* The requests have waited long enough. They get a turn before the next attempt. */
		standby->asked = 0;
		standby->next_claim = jiffies + (standby->for_write ? HZ / 10 : HZ);
	}
	if (!test_bit(DSTB_ASK_PROMOTE, &att->requests) || !dstb_proxy_is_open(proxy) ||
	    time_before(jiffies, standby->next_claim))
		return false;
	/* The primary stays alive, so its nodes count. */
	dstb_readiness_poll(att, s, 0, false);
	if (s->outcome != DSTB_ELECTED || dstb_readiness_abstains(att, &unused))
		return false;
	dstb_proxy_shut(proxy, DSTB_PROXY_HOLDS);
	if (!dstb_proxy_drain(proxy, DSTB_HAND_OVER_WAIT / 2)) {
		dstb_proxy_open(proxy, NULL);
		standby->next_claim = jiffies + HZ / 2;
		return false;
	}
	dstb_proxy_disconnect(proxy, DST_WIRE_F_HAND_OVER);
	standby->asked = jiffies ?: 1;
	return true;
}

/* Returns the jiffies until the next step. */
unsigned long dstb_standby_step(struct dstb_attachment *att)
{
	struct dstb_poll *s __free(kfree) = kzalloc(sizeof(*s), GFP_KERNEL);
	bool hurry;

	if (!s || !dstb_view_update(att) || dstb_shared_prepare(att))
		return HZ;
	dstb_writer_stand_by(att);
	hurry = test_bit(DSTB_ASK_PROMOTE, &att->requests) || att->expected_until;
	/* A time in the past must not wrap around into the future. */
	if (time_after(jiffies, att->standby.next_claim))
		att->standby.next_claim = jiffies;
	if (time_after(jiffies, att->standby.wait_all_until))
		att->standby.wait_all_until = 0;
	if (dstb_readiness_update(att, s))
		consider(att, s);
	if (att->vol || !att->poller)
		return 0;
	if (att->proxy && !ask_primary(att, s))
		dstb_shared_step(att);
	/* A former primary must read the record of its successor, to name it and to be ready. */
	if (att->standby.has_primary &&
	    (att->standby.yields_to || time_in_range(jiffies, att->since, att->since + 3 * HZ)))
		dstb_poller_ask(att->poller, HZ / 2);
	else if (hurry || primary_may_be_gone(att))
		dstb_poller_ask(att->poller, 2 * HZ);
	/* An outage that lasts is not worth a quick answer. */
	if (hurry || att->standby.ready_since || (!att->standby.has_primary && !*att->reason))
		return POLL_FAST;
	return primary_may_be_gone(att) ? POLL / 3 : POLL;
}
