// SPDX-License-Identifier: GPL-2.0
/*
 * Judges a node from its figures and its history. This is pure code: no locks, no clock, no I/O.
 * members/standing.c measures, asks the policy, and carries the verdict out.
 *
 * A node gets a strike each time that it holds up writes. Each strike doubles its probation: the
 * time for which it must show no trouble before it returns.
 */
#include <linux/limits.h>
#include <linux/minmax.h>
#include <linux/time64.h>

#include "policy/judge.h"

#define SLOW_NS		(10 * NSEC_PER_MSEC)	/* writes that take less never count as slow */
#define SLOWER		8			/* nor do those within this factor of the others */
#define HANGS_NS	(DSTB_HANGS_MS * NSEC_PER_MSEC)
#define LASTING_MS	5000U			/* a queue can make a node look slow for so long */
#define FADING		16U			/* that time runs back so much more slowly */
#define FLAPPING	3U			/* strikes */
#define PROBATION_MS	3750U			/* after the first strike; 15 s after the third */
#define DOUBLINGS	7U
#define REBOOTED_MS	30000U			/* so at most five crashes stall writes in 150 s */
#define FORGIVEN_MS	120000			/* of steady service after the probation */
#define REMEMBERED_MS	900000			/* the same for an asynchronous copy */
#define RESPITE		4U			/* writes get so much more fast than slow time */

static bool takes_longer(const struct dstb_judge *figures, u64 least_ns)
{
	u64 delay = max(figures->delay_ns,
			figures->waiting_ns >= HANGS_NS ? figures->waiting_ns : 0);

	return delay > max(least_ns, SLOWER * figures->others_ns);
}

/**
 * dstb_judge_hangs() - decide whether a node is worse than slow
 * @figures:	its times
 *
 * Return: true if it is.
 */
bool dstb_judge_hangs(const struct dstb_judge *figures)
{
	return takes_longer(figures, HANGS_NS);
}

/**
 * dstb_judge_is_slow() - decide whether a node is too slow to wait for
 * @figures:	its times and flags
 *
 * A copy is useless in the middle of a resync. So it may end that, unless it hangs.
 *
 * Return: true if it is.
 */
bool dstb_judge_is_slow(const struct dstb_judge *figures)
{
	return takes_longer(figures, figures->flags & DSTB_JUDGE_WHOLE ? SLOW_NS : HANGS_NS);
}

static void strike(struct dstb_conduct *conduct)
{
	conduct->probation_ms = PROBATION_MS << min(conduct->strikes, DOUBLINGS);
	conduct->strikes++;
}

static u32 add_ms(u32 sum, u32 ms)
{
	return sum + min(ms, U32_MAX - sum);
}

static void observe(struct dstb_conduct *conduct, const struct dstb_judge *figures, u32 elapsed_ms)
{
	bool away = figures->verdict == DSTB_JUDGE_SLOW;
	bool serves = figures->flags & DSTB_JUDGE_SERVES;
	bool stalls = figures->flags & DSTB_JUDGE_STALLS;
	bool slows = serves && !(figures->flags & DSTB_JUDGE_WHOLE) &&
		     takes_longer(figures, SLOW_NS);

	conduct->steady_ms = add_ms(conduct->steady_ms, elapsed_ms);
	if (stalls || slows || !(figures->flags & DSTB_JUDGE_CONNECTED) ||
	    (away && dstb_judge_is_slow(figures)))
		conduct->steady_ms = 0;
	if (slows)
		conduct->slowed_ms = add_ms(conduct->slowed_ms, elapsed_ms);
	if (stalls && !conduct->stalls && !away)
		strike(conduct);
	if (serves && conduct->steady_ms > conduct->probation_ms + FORGIVEN_MS)
		*conduct = (struct dstb_conduct) {
			.machine = conduct->machine, .steady_ms = conduct->steady_ms,
			.slow_ms = conduct->slow_ms,
		};
	conduct->stalls = stalls;
}

/* A look at which no write was timed proves little. So only a long idle time clears a node. */
static void count_slow_time(struct dstb_conduct *conduct, const struct dstb_judge *figures,
			    u32 elapsed_ms)
{
	if (dstb_judge_is_slow(figures))
		conduct->slow_ms = min(add_ms(conduct->slow_ms, elapsed_ms), 2 * LASTING_MS);
	else if (figures->delay_ns || figures->write_ns <= SLOW_NS)
		conduct->slow_ms = 0;
	else
		conduct->slow_ms -= min(conduct->slow_ms, elapsed_ms / FADING);
}

/**
 * dstb_judge_stays_slow() - decide whether a node has been slow for longer than a queue explains
 * @conduct:	its history
 *
 * Return: true if it has.
 */
bool dstb_judge_stays_slow(const struct dstb_conduct *conduct)
{
	return conduct->slow_ms >= LASTING_MS;
}

/* Returns true if a queue may explain the delay of a node, which then stays in service. */
static bool may_only_queue(const struct dstb_conduct *conduct, const struct dstb_judge *figures)
{
	return figures->flags & DSTB_JUDGE_SERVES && !(figures->flags & DSTB_JUDGE_UNREACHABLE) &&
	       !dstb_judge_stays_slow(conduct);
}

static enum dstb_judge_verdict by_strikes(const struct dstb_conduct *conduct)
{
	return conduct->strikes >= FLAPPING ? DSTB_JUDGE_FLAPS : DSTB_JUDGE_WAIT;
}

/**
 * dstb_judge_note_machine() - shorten the probation of a node if its machine has rebooted
 * @conduct:	its history
 * @machine:	identifies the machine and its boot; constant if that is not known
 *
 * A crash explains a stall, and a reboot is how a machine gets mended. A long probation would then
 * only cost redundancy. The strikes stay, so the next loss of a flapping node has no grace time.
 * The respite stays too, because a disk that was slow may still be so.
 */
void dstb_judge_note_machine(struct dstb_conduct *conduct, u64 machine)
{
	if (conduct->machine && conduct->machine != machine)
		conduct->probation_ms = min(conduct->probation_ms,
					    max(conduct->respite_ms, REBOOTED_MS));
	conduct->machine = machine;
}

/**
 * dstb_judge_propose() - bring the history of a node up to date, and propose a verdict
 * @conduct:	its history
 * @figures:	has its times, its flags and its present verdict. Gets the rest
 * @elapsed_ms:	since the last call
 */
void dstb_judge_propose(struct dstb_conduct *conduct, struct dstb_judge *figures, u32 elapsed_ms)
{
	bool slow = dstb_judge_is_slow(figures);

	observe(conduct, figures, elapsed_ms);
	count_slow_time(conduct, figures, elapsed_ms);
	if (figures->verdict == DSTB_JUDGE_SLOW)
		slow |= conduct->steady_ms < conduct->probation_ms;
	else
		slow &= figures->flags & DSTB_JUDGE_HOLDS &&
			(figures->flags & DSTB_JUDGE_CONNECTED || figures->waiting_ns) &&
			!may_only_queue(conduct, figures);
	figures->proposed = slow ? DSTB_JUDGE_SLOW : by_strikes(conduct);
	figures->strikes = conduct->strikes;
	figures->steady_ms = conduct->steady_ms;
	figures->probation_ms = conduct->probation_ms;
	figures->copies = 2;
}

/**
 * dstb_judge_settle() - find the verdict that holds, and enter it in the history
 * @conduct:	the history of a node
 * @figures:	after dstb_judge_propose(), with the outputs of the policy
 * @verdict:	the answer of the policy
 * @needed:	the volume can't do without the node. A slow one then returns without probation
 *
 * A disk that is slow only under load passes its tests, and slows the writes in each resync. So its
 * probation also grows with that time.
 *
 * Return: the verdict.
 */
enum dstb_judge_verdict dstb_judge_settle(struct dstb_conduct *conduct, struct dstb_judge *figures,
					  enum dstb_judge_verdict verdict, bool needed)
{
	bool away = figures->verdict == DSTB_JUDGE_SLOW;

	if (verdict != DSTB_JUDGE_SLOW)
		return verdict;
	if (needed && away) {
		conduct->probation_ms = 0;
		figures->probation_ms = 0;
	}
	if (needed)
		return by_strikes(conduct);
	if (!away && figures->proposed == DSTB_JUDGE_SLOW) {
		strike(conduct);
		if (dstb_judge_stays_slow(conduct))
			conduct->slowed_ms = add_ms(conduct->slowed_ms, LASTING_MS);
		conduct->respite_ms = min_t(u64, (u64)RESPITE * conduct->slowed_ms,
					    DSTB_PROBATION_MAX);
		conduct->probation_ms = max(conduct->probation_ms, conduct->respite_ms);
		conduct->slowed_ms = 0;
		conduct->steady_ms = 0;
	}
	return verdict;
}

/**
 * dstb_judge_distrust() - give a node a strike, and at least as many as make it a flapping one
 * @conduct:	its history
 */
void dstb_judge_distrust(struct dstb_conduct *conduct)
{
	conduct->strikes = max(conduct->strikes, FLAPPING - 1);
	strike(conduct);
	conduct->steady_ms = min(conduct->steady_ms, conduct->probation_ms);
}

/**
 * dstb_judge_asynchronous() - bring the history of an asynchronous copy up to date, and judge it
 * @conduct:	its history
 * @away:	it was given up as slow
 * @faulty:	its backlog holds up writes, and drains far too slowly
 * @passes:	its test writes are fast
 * @elapsed_ms:	since the last call
 *
 * A sick disk may pass its tests, and its backlog needs time to fill. So its strikes stay for long.
 *
 * Return: true if it must be given up, or stay so.
 */
bool dstb_judge_asynchronous(struct dstb_conduct *conduct, bool away, bool faulty, bool passes,
			     u32 elapsed_ms)
{
	if (faulty && !away)
		dstb_judge_distrust(conduct);
	conduct->steady_ms = faulty || (away && !passes) ? 0 :
			     add_ms(conduct->steady_ms, elapsed_ms);
	if (faulty || away)
		return faulty || conduct->steady_ms < conduct->probation_ms;
	if (conduct->steady_ms > conduct->probation_ms + REMEMBERED_MS)
		*conduct = (struct dstb_conduct) {};
	conduct->slow_ms = 0;
	conduct->slowed_ms = 0;
	conduct->stalls = false;
	return false;
}
