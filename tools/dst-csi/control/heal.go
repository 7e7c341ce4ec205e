// SPDX-License-Identifier: GPL-2.0

package control

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"dst.internal/csi/api"
)

// One rule replaces replicas, whatever the cause: a wanted replica that has been neither in sync nor
// syncing for a certain time is rebuilt on another machine.

const rebuildsPerMachine = 2

// downtimes says for how long the replicas of a volume have not worked since they were last in sync. A resync
// stops the count but does not reset it, because a bad disk may start and fail a resync again and again.
type downtimes struct {
	countedAt time.Time
	of        map[string]time.Duration // by machine
}

// isFaulty returns true if a replica is neither in sync nor syncing.
func (c *cluster) isFaulty(v *api.DstVolume, name string) bool {
	r, m := v.Status.Report, c.machine(name)
	if c.mayBeDown(v, name) || (!m.mayBeAway() && c.mayHaveFailed(v, name)) {
		return true
	}
	// A new replica is not faulty while it waits for the primary to finish moving data.
	return !r.Member(name).Works() && !(r.Member(name) == nil && r.Busy)
}

// canChange returns false if a volume lacks the quorum, the copy or the agent for a change of its replicas.
func (c *cluster) canChange(v *api.DstVolume) bool {
	if c.hasCurrentReport(v) {
		return v.Status.Report.Health != "down"
	}
	return !c.isSuspect(v) && staysAvailable(v, func(name string) bool { return c.mayHaveFailed(v, name) })
}

// countDowntimes adds the time since its last call to each faulty replica. It adds nothing during an
// outage of the whole volume, or of many machines.
func (c *cluster) countDowntimes(v *api.DstVolume) {
	if c.downtimes == nil {
		c.downtimes = map[string]downtimes{}
	}
	d, known := c.downtimes[v.Name]
	if !known {
		d = downtimes{c.now, map[string]time.Duration{}}
	}
	maps.DeleteFunc(d.of, func(name string, _ time.Duration) bool {
		return !v.Wants(name) || (v.Status.Report.IsInSync(name) && !c.isFaulty(v, name))
	})
	for _, replica := range v.Spec.Replicas {
		if replica.Phase == api.Wanted && c.isFaulty(v, replica.Machine) && c.canChange(v) && c.mayRebuild() {
			d.of[replica.Machine] += c.now.Sub(d.countedAt)
		}
	}
	c.downtimes[v.Name] = downtimes{c.now, d.of}
}

// mayRebuild returns false while more than a third of the storage machines are away. They likely have a
// common fault, such as a network outage.
func (c *cluster) mayRebuild() bool {
	all, away := 0, 0
	for _, m := range c.machines {
		if (m.Address != "" || m.PoolFailed) && !m.deleted {
			all++
			away += boolToInt(m.isAway())
		}
	}
	return 3*away <= all
}

// countRebuilds returns the number of copies that are being rebuilt on a machine.
func (c *cluster) countRebuilds(machine string) (n int) {
	for i := range c.volumes {
		v := &c.volumes[i]
		replica := v.ReplicaOn(machine)
		n += boolToInt(v.Status.Report != nil && !v.Spec.Destroy && v.Wants(machine) && !replica.Witness &&
			!v.Status.Report.IsInSync(machine) && c.canChange(v))
	}
	return n
}

// whyReplace returns why a wanted replica is to be replaced, or "".
func (c *cluster) whyReplace(v *api.DstVolume, replica api.Replica, rebuildAfter time.Duration) string {
	switch m := c.machine(replica.Machine); {
	case m.isGone():
		return "was deleted"
	case m.evacuate && (v.IsSettled(v.Status.Report) || !v.Status.Report.IsInSync(replica.Machine)):
		return "is being evacuated"
	case !c.isFaulty(v, replica.Machine) || max(m.silence, c.downtimes[v.Name].of[replica.Machine]) < rebuildAfter:
		return ""
	case m.isAway():
		return "is lost"
	}
	return "has a replica that does not work"
}

// heal makes at most one change to v.Spec.Replicas. It returns the text of an Event for that change, or "".
func (c *cluster) heal(v *api.DstVolume, rebuildAfter time.Duration) string {
	if v.Status.Report == nil || v.Spec.Destroy {
		return ""
	}
	c.countDowntimes(v)
	if change := c.advanceRemoval(v); change != "" || !c.mayRebuild() || !c.canChange(v) {
		return change
	}
	for i, replica := range v.Spec.Replicas {
		if why := c.whyReplace(v, replica, rebuildAfter); replica.Phase == api.Wanted && why != "" {
			v.Spec.Replicas[i].Phase = api.Leaving
			if to := c.addReplica(v, replica.Witness); to != "" {
				return fmt.Sprintf("%s %s, so its replica is rebuilt on %s", replica.Machine, why, to)
			}
			v.Spec.Replicas[i].Phase = api.Wanted
			if change := c.reinstateReplica(v, i); change != "" {
				return change
			}
		}
	}
	// After "dst-csi recover", a replica may be missing only because its agent has not reported yet.
	if v.Spec.Recovered && c.now.Sub(v.CreationTimestamp.Time) <= rebuildAfter {
		return ""
	}
	for _, witness := range []bool{false, true} {
		if countWanted(v.Spec.Replicas, witness) < v.Spec.Count(witness) {
			if to := c.addReplica(v, witness); to != "" {
				return fmt.Sprintf("%s gets a replica that the volume lacks", to)
			}
		}
	}
	return ""
}

// canEraseOldReplicas returns true if a volume no longer needs the data of its former members: each wanted replica
// is in sync and works, and at least two are copies (one, if the volume is to have only one).
func (c *cluster) canEraseOldReplicas(v *api.DstVolume) bool {
	return v.IsSettled(v.Status.Report) && countWanted(v.Spec.Replicas, false) >= min(v.Spec.Copies, 2) &&
		!slices.ContainsFunc(v.Spec.Replicas, func(replica api.Replica) bool { return replica.Phase == api.Wanted && c.isFaulty(v, replica.Machine) })
}

// advanceRemoval takes a replica that is not a member to its next phase: Leaving, Removed, and then out
// of the spec. It returns the text of an Event, or "".
func (c *cluster) advanceRemoval(v *api.DstVolume) string {
	r := v.Status.Report
	for i := range v.Spec.Replicas {
		switch replica := &v.Spec.Replicas[i]; {
		case replica.Phase == api.Removed && (v.Status.Copies[replica.Machine].Gone || c.machine(replica.Machine).isGone()):
			change := fmt.Sprintf("%s has left the volume", replica.Machine)
			v.Spec.Replicas = slices.Delete(v.Spec.Replicas, i, i+1)
			return change
		case replica.Phase == api.Leaving && r.Member(replica.Machine) == nil && c.canEraseOldReplicas(v):
			replica.Phase = api.Removed
			return fmt.Sprintf("the replica on %s is no longer needed", replica.Machine)
		case replica.Phase == api.Wanted && r.Member(replica.Machine) == nil && v.IsComplete(r):
			replica.Phase = api.Leaving // "dst-csi recover" has found a copy that was replaced before
			return fmt.Sprintf("the replica on %s is no member", replica.Machine)
		}
	}
	return ""
}

// reinstateReplica is for a volume with no free machine. It lets a leaving replica whose machine has
// returned take the place of the replica with index lost. It returns the text of an Event, or "".
func (c *cluster) reinstateReplica(v *api.DstVolume, lost int) string {
	for i := range v.Spec.Replicas {
		replica := &v.Spec.Replicas[i]
		if replica.Phase != api.Leaving || replica.Temporary || replica.Witness != v.Spec.Replicas[lost].Witness || c.mayHaveFailed(v, replica.Machine) ||
			c.machine(replica.Machine).evacuate {
			continue
		}
		if v.Status.Report.Member(replica.Machine) != nil {
			replica.Phase, v.Spec.Replicas[lost].Phase = api.Wanted, api.Leaving
			return fmt.Sprintf("%s has returned, and keeps its replica", replica.Machine)
		}
		// The old replica is no longer a member. Once it is erased, its machine can get a new replica.
		if staysAvailable(v, func(m string) bool { return c.mayHaveFailed(v, m) }) {
			replica.Phase = api.Removed
			return fmt.Sprintf("%s has returned, and makes room for a new replica", replica.Machine)
		}
	}
	return ""
}

func (c *cluster) addReplica(v *api.DstVolume, witness bool) string {
	to := c.chooseMachine(&v.Spec, witness, "", func(name string) bool { return witness || c.countRebuilds(name) < rebuildsPerMachine })
	if to != "" {
		v.Spec.Replicas = append(v.Spec.Replicas, api.Replica{Machine: to, Witness: witness})
	}
	return to
}
