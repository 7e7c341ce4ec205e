// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

// The agent of the primary changes the volume to match its spec, and reports the volume's state.

// reconcilePrimary takes the next step of a primary, and returns when to look again.
func (a *Agent) reconcilePrimary(ctx context.Context, vol *volume, v *api.DstVolume, live *dstctl.Volume) (time.Duration, error) {
	r := a.reportOf(v, live)
	// A primary that is cut off may not know that it was replaced. It must not overwrite the newer report.
	if old := v.Status.Report; old != nil && old.Generation > r.Generation && !live.Serves() {
		return watchPeriod, nil
	}
	if err := a.sendReport(ctx, vol, v, r); err != nil || !live.Serves() {
		return watchPeriod, err
	}
	// sendReport has updated v, which may have new addresses. If the members differ now, report again first.
	if !slices.Equal(r.Members, a.members(v, live)) {
		return time.Second / 10, nil
	}
	if command := nextCommand(v, live, r, func(machine string) string { return a.locationOf(v, machine) }, time.Now()); command != nil {
		return time.Second / 10, a.reportError(ctx, v, a.Host.Run(command...))
	}
	// Check again soon after a change: another one often follows, and the module has no event for some changes.
	return min(max(time.Since(vol.changedAt), time.Second), idlePeriod), a.reportError(ctx, v, nil)
}

// nextCommand returns the arguments of dstctl for the next change of a volume, or nil. r is the report made from
// live. No command has an option that accepts data loss, so DST refuses any that would lose data.
func nextCommand(v *api.DstVolume, live *dstctl.Volume, r *api.Report, location func(string) string, now time.Time) []string {
	small := func(m api.Member) bool {
		return !m.Witness && (m.State != api.InSync || v.Status.Copies[m.Machine].Size < v.Spec.Size)
	}
	if live.Size < v.Spec.Size && !slices.ContainsFunc(r.Members, small) {
		return []string{"volume", "resize", v.Name, "--local", "--size", decimal(v.Spec.Size)}
	}
	for _, witness := range []bool{false, true} {
		if command := nextMemberChange(v, live, r, location, witness); command != nil {
			return command
		}
	}
	// The command gives the volume the newest format that this machine knows.
	if live.Upgradable && v.Status.Upgrade == api.MinorRelease(live.Release) && v.IsSettled(r) {
		return []string{"volume", "upgrade", v.Name}
	}
	if !r.Busy && v.ScrubIsDue(r, now) {
		return []string{"volume", "scrub", v.Name}
	}
	return nil
}

// nextMemberChange returns the next command that changes the witnesses, or the copies; or nil.
func nextMemberChange(v *api.DstVolume, live *dstctl.Volume, r *api.Report, location func(string) string, witness bool) []string {
	staying, surplus := 0, ""
	for i, m := range r.Members {
		if m.Witness != witness || live.Nodes[i].Leaving {
			continue
		}
		staying++
		// After "dst-csi recover", a member may have no machine only because its agent has not reported yet.
		if m.Machine == "" && slices.ContainsFunc(v.Spec.Replicas, func(replica api.Replica) bool { return replica.Phase == api.Wanted && location(replica.Machine) == "" }) {
			continue
		}
		// Of several unwanted members, remove one that is not in sync first.
		if !v.Wants(m.Machine) && (surplus == "" || m.State != api.InSync) {
			surplus = strconv.Itoa(live.Nodes[i].Index)
		}
	}
	for _, replica := range v.Spec.Replicas {
		if replica.Witness != witness || replica.Phase != api.Wanted || r.Member(replica.Machine) != nil ||
			location(replica.Machine) == "" || v.Status.Copies[replica.Machine].Size < v.Spec.Size {
			continue
		}
		switch {
		case surplus != "":
			return []string{"node", "replace", v.Name, surplus, location(replica.Machine)}
		case staying < v.Spec.Count(witness) && witness:
			return []string{"node", "add", v.Name, location(replica.Machine), "--witness"}
		case staying < v.Spec.Count(witness):
			return []string{"node", "add", v.Name, location(replica.Machine)}
		}
	}
	if surplus != "" && v.IsComplete(r) {
		return []string{"node", "remove", v.Name, surplus, "--local"}
	}
	return nil
}

// members returns the nodes of a volume that runs here, in their order.
func (a *Agent) members(v *api.DstVolume, live *dstctl.Volume) []api.Member {
	members := make([]api.Member, len(live.Nodes))
	for i, node := range live.Nodes {
		members[i] = api.Member{Witness: node.Witness, State: node.State}
		where, _, _ := strings.Cut(node.Where, "?")
		for _, replica := range v.Spec.Replicas {
			if location, _, _ := strings.Cut(a.locationOf(v, replica.Machine), "?"); location != "" && location == where {
				members[i].Machine = replica.Machine
			}
		}
	}
	return members
}

// reportOf returns the report of a volume that runs here.
func (a *Agent) reportOf(v *api.DstVolume, live *dstctl.Volume) *api.Report {
	r := &api.Report{Primary: a.Machine, Format: live.Format, Generation: live.Generation, Size: live.Size, Health: live.Health,
		Members: a.members(v, live), Busy: live.Moving || live.ScrubDone < live.ScrubTotal, Scrubbed: live.LastScrub}
	if !live.Upgradable {
		r.NewestFor = api.MinorRelease(live.Release)
	}
	if len(live.Problems) > 0 && (r.Health != "healthy" || r.Busy) {
		r.Problem = dstctl.FirstSentence(live.Problems[0].Text)
	}
	return r
}

// sendReport writes a report to the status if it has changed. A later generation does not count as a change, and
// neither does the age of a problem. The progress of a resync or a move is sent once in idlePeriod.
func (a *Agent) sendReport(ctx context.Context, vol *volume, v *api.DstVolume, r *api.Report) error {
	if old := v.Status.Report.DeepCopy(); old != nil {
		old.Generation = r.Generation
		progresses := r.Busy || slices.ContainsFunc(r.Members, func(m api.Member) bool { return m.State == api.Syncing })
		if api.SameProblem(old.Problem, r.Problem) && (!progresses || time.Since(vol.changedAt) < idlePeriod) {
			old.Problem = r.Problem
		}
		if reflect.DeepEqual(old, r) {
			return nil
		}
	}
	vol.changedAt = time.Now()
	return api.PatchStatus(ctx, a.client, v, api.Fields{"report": r})
}
