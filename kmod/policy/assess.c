// SPDX-License-Identifier: GPL-2.0
/*
 * Assesses a node from its figures and its history. This is pure code: no locks, no clock, no I/O.
 * members/assessment.c measures, asks the policy, and carries the verdict out.
 *
 * A node gets a penalty each time that it holds up writes. Each penalty doubles its hold-down time:
 * the time for which it must show no trouble before it returns.
 */
#include <linux/limits.h>
#include <linux/minmax.h>
#include <linux/time64.h>

#include "policy/assess.h"

#define SLOW_NS		(10 * NSEC_PER_MSEC)	/* writes that take less never count as slow */
#define SLOWER		8			/* nor do those within this factor of the others */
#define HANGS_NS	(DSTB_HANGS_MS * NSEC_PER_MSEC)
#define LASTING_MS	5000U			/* a queue can make a node look slow for so long */
#define FADING		16U			/* idle time undoes slow time this much slower */
#define FLAPPING	3U			/* penalties */
#define HOLD_DOWN_MS	3750U			/* after the first penalty; 15 s after the third */
#define DOUBLINGS	7U
#define REBOOTED_MS	30000U			/* so at most five crashes stall writes in 150 s */
#define RESET_MS	120000			/* of steady service after the hold-down time */
#define REMEMBERED_MS	900000			/* RESET_MS for an asynchronous copy */
#define FAST_TO_SLOW	4U			/* hold-down time per time of slowed writes */

static bool takes_longer(const struct dstb_assess *figures, u64 least_ns)
{
	u64 delay = max(figures->delay_ns,
			figures->waiting_ns >= HANGS_NS ? figures->waiting_ns : 0);

	return delay > max(least_ns, SLOWER * figures->others_ns);
}

/**
 * dstb_assess_hangs() - decide whether a node is worse than slow
 * @figures:	its times
 *
 * Return: true if it is.
 */
bool dstb_assess_hangs(const struct dstb_assess *figures)
{
	return takes_longer(figures, HANGS_NS);
}

/**
 * dstb_assess_is_slow() - decide whether a node is too slow to wait for
 * @figures:	its times and flags
 *
 * A copy is useless in the middle of a resync. So a slow node may finish its resync, unless it
 * hangs.
 *
 * Return: true if it is.
 */
bool dstb_assess_is_slow(const struct dstb_assess *figures)
{
	return takes_longer(figures, figures->flags & DSTB_ASSESS_WHOLE ? SLOW_NS : HANGS_NS);
}

static void add_penalty(struct dstb_fault_history *history)
{
	history->hold_down_ms = HOLD_DOWN_MS << min(history->penalties, DOUBLINGS);
	history->penalties++;
}

static u32 add_ms(u32 sum, u32 ms)
{
	return sum + min(ms, U32_MAX - sum);
}

static void observe(struct dstb_fault_history *history, const struct dstb_assess *figures,
		    u32 elapsed_ms)
{
	bool away = figures->verdict == DSTB_ASSESS_SLOW;
	bool serves = figures->flags & DSTB_ASSESS_SERVES;
	bool stalls = figures->flags & DSTB_ASSESS_STALLS;
	bool slows = serves && !(figures->flags & DSTB_ASSESS_WHOLE) &&
		     takes_longer(figures, SLOW_NS);

	history->steady_ms = add_ms(history->steady_ms, elapsed_ms);
	if (stalls || slows || !(figures->flags & DSTB_ASSESS_CONNECTED) ||
	    (away && dstb_assess_is_slow(figures)))
		history->steady_ms = 0;
	if (slows)
		history->slowed_ms = add_ms(history->slowed_ms, elapsed_ms);
	if (stalls && !history->stalls && !away)
		add_penalty(history);
	if (serves && history->steady_ms > history->hold_down_ms + RESET_MS)
		*history = (struct dstb_fault_history) {
			.machine = history->machine, .steady_ms = history->steady_ms,
			.slow_ms = history->slow_ms,
		};
	history->stalls = stalls;
}

/* A round in which no write was timed proves little. So only a long idle time clears a node. */
static void count_slow_time(struct dstb_fault_history *history, const struct dstb_assess *figures,
			    u32 elapsed_ms)
{
	if (dstb_assess_is_slow(figures))
		history->slow_ms = min(add_ms(history->slow_ms, elapsed_ms), 2 * LASTING_MS);
	else if (figures->delay_ns || figures->write_ns <= SLOW_NS)
		history->slow_ms = 0;
	else
		history->slow_ms -= min(history->slow_ms, elapsed_ms / FADING);
}

/**
 * dstb_assess_stays_slow() - decide whether a node has been slow for longer than a queue explains
 * @history:	its history
 *
 * Return: true if it has.
 */
bool dstb_assess_stays_slow(const struct dstb_fault_history *history)
{
	return history->slow_ms >= LASTING_MS;
}

/* Returns true if a queue may explain the delay of a node, which then stays in service. */
static bool may_only_queue(const struct dstb_fault_history *history,
			   const struct dstb_assess *figures)
{
	return figures->flags & DSTB_ASSESS_SERVES && !(figures->flags & DSTB_ASSESS_UNREACHABLE) &&
	       !dstb_assess_stays_slow(history);
}

static enum dstb_assess_verdict by_penalties(const struct dstb_fault_history *history)
{
	return history->penalties >= FLAPPING ? DSTB_ASSESS_FLAPS : DSTB_ASSESS_WAIT;
}

/**
 * dstb_assess_note_machine() - shorten the hold-down time of a node if its machine has rebooted
 * @history:	its history
 * @machine:	identifies the machine and its boot; constant if that is not known
 *
 * A crash explains a stall, and a reboot often repairs the machine. A long hold-down time would
 * then only cost redundancy. The penalties stay, so the next loss of a flapping node has no grace
 * time. min_hold_down_ms stays too, because a disk that was slow may still be so.
 */
void dstb_assess_note_machine(struct dstb_fault_history *history, u64 machine)
{
	if (history->machine && history->machine != machine)
		history->hold_down_ms = min(history->hold_down_ms,
					    max(history->min_hold_down_ms, REBOOTED_MS));
	history->machine = machine;
}

/**
 * dstb_assess_propose() - bring the history of a node up to date, and propose a verdict
 * @history:	its history
 * @figures:	has its times, its flags and its present verdict. Gets the rest
 * @elapsed_ms:	since the last call
 */
void dstb_assess_propose(struct dstb_fault_history *history, struct dstb_assess *figures,
			 u32 elapsed_ms)
{
	bool slow = dstb_assess_is_slow(figures);

	observe(history, figures, elapsed_ms);
	count_slow_time(history, figures, elapsed_ms);
	if (figures->verdict == DSTB_ASSESS_SLOW)
		slow |= history->steady_ms < history->hold_down_ms;
	else
		slow &= figures->flags & DSTB_ASSESS_HOLDS &&
			(figures->flags & DSTB_ASSESS_CONNECTED || figures->waiting_ns) &&
			!may_only_queue(history, figures);
	figures->proposed = slow ? DSTB_ASSESS_SLOW : by_penalties(history);
	figures->penalties = history->penalties;
	figures->steady_ms = history->steady_ms;
	figures->hold_down_ms = history->hold_down_ms;
	figures->copies = DSTB_ASSESS_COPIES;
}

/**
 * dstb_assess_settle() - find the verdict that holds, and enter it in the history
 * @history:	the history of a node
 * @figures:	after dstb_assess_propose(), with the outputs of the policy
 * @verdict:	the answer of the policy
 * @needed:	the volume can't do without the node. A slow one then returns without hold-down time
 *
 * A disk that is slow only under load passes its tests, and slows the writes in each resync. So its
 * hold-down time also grows with that time.
 *
 * Return: the verdict.
 */
enum dstb_assess_verdict dstb_assess_settle(struct dstb_fault_history *history,
					    struct dstb_assess *figures,
					    enum dstb_assess_verdict verdict, bool needed)
{
	bool away = figures->verdict == DSTB_ASSESS_SLOW;

	if (verdict != DSTB_ASSESS_SLOW)
		return verdict;
	if (needed && away) {
		history->hold_down_ms = 0;
		figures->hold_down_ms = 0;
	}
	if (needed)
		return by_penalties(history);
	if (!away && figures->proposed == DSTB_ASSESS_SLOW) {
		add_penalty(history);
		if (dstb_assess_stays_slow(history))
			history->slowed_ms = add_ms(history->slowed_ms, LASTING_MS);
		history->min_hold_down_ms = min_t(u64, (u64)FAST_TO_SLOW * history->slowed_ms,
						  DSTB_HOLD_DOWN_MAX);
		history->hold_down_ms = max(history->hold_down_ms, history->min_hold_down_ms);
		history->slowed_ms = 0;
		history->steady_ms = 0;
	}
	return verdict;
}

/**
 * dstb_assess_mark_flapping() - give a node a penalty, or as many as make it a flapping one
 * @history:	its history
 */
void dstb_assess_mark_flapping(struct dstb_fault_history *history)
{
	history->penalties = max(history->penalties, FLAPPING - 1);
	add_penalty(history);
	history->steady_ms = min(history->steady_ms, history->hold_down_ms);
}

/**
 * dstb_assess_asynchronous() - update the history of an asynchronous copy, and assess it
 * @history:	its history
 * @away:	it was given up as slow
 * @faulty:	its backlog holds up writes, and drains far too slowly
 * @passes:	its test writes are fast
 * @elapsed_ms:	since the last call
 *
 * A faulty disk may pass its tests, and its backlog needs time to fill. So its penalties stay for
 * long.
 *
 * Return: true if it must be given up, or stay so.
 */
bool dstb_assess_asynchronous(struct dstb_fault_history *history, bool away, bool faulty,
			      bool passes, u32 elapsed_ms)
{
	if (faulty && !away)
		dstb_assess_mark_flapping(history);
	history->steady_ms = faulty || (away && !passes) ? 0 :
			     add_ms(history->steady_ms, elapsed_ms);
	if (faulty || away)
		return faulty || history->steady_ms < history->hold_down_ms;
	if (history->steady_ms > history->hold_down_ms + REMEMBERED_MS)
		*history = (struct dstb_fault_history) {};
	history->slow_ms = 0;
	history->slowed_ms = 0;
	history->stalls = false;
	return false;
}
