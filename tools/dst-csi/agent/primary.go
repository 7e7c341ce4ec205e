// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

// The agent of the primary brings the volume to what its spec says, and reports it.

const statusPeriod = time.Minute // for problems that do not change the state of a node

// lead takes the next step of a primary, and returns when to look again.
func (a *Agent) lead(ctx context.Context, vol *volume, v *api.DstVolume, live *dstctl.Volume) (time.Duration, error) {
	if err := a.sendReport(ctx, vol, v, live); err != nil || !live.Serves() {
		return watchPeriod, err
	}
	// The reply to the report may have new addresses.
	if !slices.Equal(vol.report.Members, a.members(v, live)) {
		return time.Second / 10, nil
	}
	command := nextCommand(v, live, vol.report, func(machine string) string { return a.place(v, machine) }, time.Now())
	if command == nil {
		if live.Size < v.Spec.Size || !v.IsComplete(vol.report) {
			return time.Second, a.noteError(ctx, v, nil)
		}
		return watchPeriod, a.noteError(ctx, v, nil)
	}
	return time.Second / 10, a.noteError(ctx, v, a.Host.Run(command...))
}

// nextCommand returns the arguments of dstctl for the next change of a volume, or nil. The report is
// that of live. None of these commands accepts a loss: DST refuses each that would cost data.
func nextCommand(v *api.DstVolume, live *dstctl.Volume, r *api.Report, place func(string) string, now time.Time) []string {
	small := func(m api.Member) bool {
		return !m.Witness && (m.State != api.InSync || v.Status.Copies[m.Machine].Size < v.Spec.Size)
	}
	if live.Size < v.Spec.Size && !slices.ContainsFunc(r.Members, small) {
		return []string{"volume", "resize", v.Name, "--local", "--size", number(v.Spec.Size)}
	}
	for _, witness := range []bool{false, true} {
		if command := nextChange(v, live, r, place, witness); command != nil {
			return command
		}
	}
	if !r.Busy && v.ScrubIsDue(r, now) {
		return []string{"volume", "scrub", v.Name}
	}
	return nil
}

// nextChange returns the next command that changes the witnesses, or the copies; or nil.
func nextChange(v *api.DstVolume, live *dstctl.Volume, r *api.Report, place func(string) string, witness bool) []string {
	staying, surplus := 0, ""
	for i, m := range r.Members {
		if m.Witness != witness || live.Nodes[i].Leaving {
			continue
		}
		staying++
		// After "recover", a member without a machine may only lack the report of its agent.
		if m.Machine == "" && slices.ContainsFunc(v.Spec.Nodes, func(n api.Node) bool { return n.Phase == api.Wanted && place(n.Machine) == "" }) {
			continue
		}
		// Of two, the one that does not work goes first.
		if !v.Wants(m.Machine) && (surplus == "" || m.State != api.InSync) {
			surplus = strconv.Itoa(live.Nodes[i].Index)
		}
	}
	for _, n := range v.Spec.Nodes {
		if n.Witness != witness || n.Phase != api.Wanted || r.Member(n.Machine) != nil ||
			place(n.Machine) == "" || v.Status.Copies[n.Machine].Size < v.Spec.Size {
			continue
		}
		switch {
		case surplus != "":
			return []string{"node", "replace", v.Name, surplus, place(n.Machine)}
		case staying < v.Spec.Count(witness) && witness:
			return []string{"node", "add", v.Name, place(n.Machine), "--witness"}
		case staying < v.Spec.Count(witness):
			return []string{"node", "add", v.Name, place(n.Machine)}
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
		for _, n := range v.Spec.Nodes {
			if place, _, _ := strings.Cut(a.place(v, n.Machine), "?"); place != "" && place == where {
				members[i].Machine = n.Machine
			}
		}
	}
	return members
}

// sendReport sets vol.report, and puts it into the status if it has news.
func (a *Agent) sendReport(ctx context.Context, vol *volume, v *api.DstVolume, live *dstctl.Volume) error {
	r := &api.Report{Primary: a.Machine, Generation: live.Generation, Size: live.Size, Members: a.members(v, live),
		Busy: live.Moving || live.ScrubDone < live.ScrubTotal, Scrubbed: live.LastScrub}
	seen := fmt.Sprint(*r, live.State, live.Reason, live.HasVotes, live.Standbys)
	// The status reads all exports of the machine, so it is not asked each time.
	if seen == vol.seen && time.Since(vol.reportedAt) < statusPeriod {
		r.Health, r.Problem = vol.report.Health, vol.report.Problem
	} else {
		status, err := a.Host.Status(v.Name)
		if err != nil {
			return err
		}
		if status.Health == "" {
			return errors.New("the volume has ended")
		}
		r.Health, vol.reportedAt = status.Health, time.Now()
		if len(status.Problems) > 0 {
			r.Problem = dstctl.FirstSentence(status.Problems[0].Text)
		}
	}
	vol.seen, vol.report = seen, r
	// A primary that is cut off may not know that it has a successor.
	if old := v.Status.Report; reflect.DeepEqual(old, r) || (old != nil && old.Generation > r.Generation && !live.Serves()) {
		return nil
	}
	return api.PatchStatus(ctx, a.client, v, api.Fields{"report": r})
}
