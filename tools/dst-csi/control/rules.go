// SPDX-License-Identifier: GPL-2.0

package control

import (
	"slices"

	"dst.internal/csi/api"
)

const idlePrimarySeconds = 20 // for how long each machine tries, while the volume has an error

// isSuspect returns true if the agents are to fence the user of a volume. A shared volume is never fenced.
func (c *cluster) isSuspect(v *api.DstVolume) bool {
	return !v.Spec.Shared && slices.ContainsFunc(v.Writers(), func(name string) bool {
		return c.machine(name).isAway() || v.Status.Users[name].Stalled
	})
}

// needsWork returns true if a volume must run even without a pod: for its creation, a resync, a resize,
// a scrub, an upgrade, a change of its members or a snapshot.
func (c *cluster) needsWork(v *api.DstVolume) bool {
	r := v.Status.Report
	if r == nil || r.Busy || r.Size < v.Spec.Size || v.ScrubIsDue(r, c.now) || v.Status.Upgrade != "" {
		return true
	}
	for _, replica := range v.Spec.Replicas {
		if replica.Phase == api.Wanted && !c.machine(replica.Machine).isAway() && !r.IsInSync(replica.Machine) {
			return true
		}
	}
	if v.IsComplete(r) && slices.ContainsFunc(r.Members, func(m api.Member) bool { return !v.Wants(m.Machine) }) {
		return true
	}
	return slices.ContainsFunc(c.snapshots, func(s api.DstSnapshot) bool { return s.Spec.Volume == v.Name && s.IsPending() })
}

// idlePrimary returns the machine that is to run a volume without a user, or "".
func (c *cluster) idlePrimary(v *api.DstVolume) string {
	if v.Spec.Destroy || len(v.Users()) > 0 || (v.Spec.Shared && v.Created()) || !c.needsWork(v) {
		return ""
	}
	if old := v.Status.IdlePrimary; old != "" && !c.machine(old).isAway() && v.Status.Error == "" &&
		v.ReplicaOn(old) != nil && v.ReplicaOn(old).Phase != api.Removed {
		return old
	}
	score := func(replica api.Replica) int {
		hasData := v.Status.Report.IsInSync(replica.Machine) || (replica.Cloned && !v.Created())
		return 4*boolToInt(!hasData || c.mayHaveFailed(v, replica.Machine)) + 2*boolToInt(replica.Witness) + boolToInt(replica.Phase != api.Wanted)
	}
	replicas := slices.DeleteFunc(slices.Clone(v.Spec.Replicas), func(replica api.Replica) bool {
		return replica.Phase == api.Removed || c.machine(replica.Machine).isAway()
	})
	if len(replicas) == 0 {
		return ""
	}
	// The error may be caused by the idle primary's own links, so all machines take turns.
	if v.Status.Error != "" {
		return replicas[int(c.now.Unix()/idlePrimarySeconds)%len(replicas)].Machine
	}
	return slices.MinFunc(replicas, func(x, y api.Replica) int { return score(x) - score(y) }).Machine
}

// upgradeTarget returns the release whose newest format a volume is to get now, or "". All machines must run
// exactly that release: a pod may move to any of them, and a later release might give the volume a later format.
func (c *cluster) upgradeTarget(v *api.DstVolume, release string) string {
	r := v.Status.Report
	if r == nil || r.Format == release || r.NewestFor == release || !v.IsSettled(r) {
		return ""
	}
	for _, m := range c.machines {
		if m.Version != "" && !m.deleted && api.MinorRelease(m.Version) != release {
			return ""
		}
	}
	return release
}

// mayHaveFailed returns true if the replica on a machine may not work, whatever the last report says.
func (c *cluster) mayHaveFailed(v *api.DstVolume, name string) bool {
	m := c.machine(name)
	return m.mayBeAway() || !m.hasPool() || v.Status.Copies[name].Error != ""
}

// hasCurrentReport returns true if the report of a volume is current: its primary runs it, and has an agent.
func (c *cluster) hasCurrentReport(v *api.DstVolume) bool {
	r := v.Status.Report
	return r != nil && !r.Stopped && !c.machine(r.Primary).mayBeAway() && !v.IsFenced(r.Primary)
}

// mayBeDown returns true if a machine is silent, and no running primary sees its replica work. If only
// the agent is down, the primary still sees the replica work.
func (c *cluster) mayBeDown(v *api.DstVolume, name string) bool {
	return c.machine(name).mayBeAway() && !(c.hasCurrentReport(v) && v.Status.Report.Member(name).Works())
}

// staysAvailable returns true if a volume has a quorum and a copy in sync without the absent machines.
func staysAvailable(v *api.DstVolume, absent func(string) bool) bool {
	votes, copies := 0, 0
	for _, m := range v.Status.Report.Members {
		// A syncing replica has a vote, too. A replica whose disk has failed has none.
		if m.Machine != "" && !absent(m.Machine) && m.Works() {
			votes++
			copies += boolToInt(!m.Witness && m.State == api.InSync)
		}
	}
	return copies > 0 && 2*votes > len(v.Status.Report.Members)
}

// claimsNeeding returns the claims that need a machine, assuming that the released machines go away as well.
func (c *cluster) claimsNeeding(name string, released map[string]bool) (claims []string) {
	for i := range c.volumes {
		v := &c.volumes[i]
		if v.Spec.Destroy || v.ReplicaOn(name) == nil || !v.Created() {
			continue
		}
		absent := func(m string) bool { return m == name || released[m] || c.mayHaveFailed(v, m) }
		// A user whose agent is down goes on writing, so the last report may be out of date.
		if r := v.Status.Report; r == nil || (r.Member(name) != nil && (c.isSuspect(v) || !staysAvailable(v, absent))) {
			claims = append(claims, claimName(v))
		}
	}
	return claims
}

func claimName(v *api.DstVolume) string {
	if v.Spec.Claim.Name == "" {
		return v.Name
	}
	return v.Spec.Claim.Namespace + "/" + v.Spec.Claim.Name
}
