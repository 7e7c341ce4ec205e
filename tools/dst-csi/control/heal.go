// SPDX-License-Identifier: GPL-2.0

package control

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"dst.internal/csi/api"
)

// One rule replaces nodes, whatever the cause: a wanted node that has been neither in sync nor
// syncing for a certain time is rebuilt on another machine.

const rebuildsPerMachine = 2

// downtimes says for how long the nodes of a volume have not worked since they were last in sync. A
// resync stops the count but does not reset it, because a bad disk may begin one again and again.
type downtimes struct {
	countedAt time.Time
	of        map[string]time.Duration // by machine
}

// isBad returns true if a node is neither in sync nor syncing.
func (c *cluster) isBad(v *api.DstVolume, name string) bool {
	r, m := v.Status.Report, c.machine(name)
	if c.isUnheard(v, name) || (!m.mayBeAway() && c.fails(v, name)) {
		return true
	}
	// A new node may have to wait until another one has its data.
	return !r.Member(name).Works() && !(r.Member(name) == nil && r.Busy)
}

// canChange returns false if a volume lacks the quorum, the copy or the agent for a change of its nodes.
func (c *cluster) canChange(v *api.DstVolume) bool {
	if c.runs(v) {
		return v.Status.Report.Health != "down"
	}
	return !c.isSuspect(v) && survives(v, func(name string) bool { return c.fails(v, name) })
}

// countDowntimes adds the time since its last call. An outage of the whole volume, or of many machines,
// counts for no node.
func (c *cluster) countDowntimes(v *api.DstVolume) {
	if c.downtimes == nil {
		c.downtimes = map[string]downtimes{}
	}
	d, known := c.downtimes[v.Name]
	if !known {
		d = downtimes{c.now, map[string]time.Duration{}}
	}
	maps.DeleteFunc(d.of, func(name string, _ time.Duration) bool {
		return !v.Wants(name) || (v.Status.Report.IsInSync(name) && !c.isBad(v, name))
	})
	for _, n := range v.Spec.Nodes {
		if n.Phase == api.Wanted && c.isBad(v, n.Machine) && c.canChange(v) && c.mayRebuild() {
			d.of[n.Machine] += c.now.Sub(d.countedAt)
		}
	}
	c.downtimes[v.Name] = downtimes{c.now, d.of}
}

// mayRebuild returns false while so many machines are away that the cause is likely a common one.
func (c *cluster) mayRebuild() bool {
	all, away := 0, 0
	for _, m := range c.machines {
		if (m.Address != "" || m.PoolFailed) && !m.deleted {
			all++
			away += rank(m.isAway())
		}
	}
	return 3*away <= all
}

// rebuilds returns the number of copies that a machine is being given.
func (c *cluster) rebuilds(machine string) (n int) {
	for i := range c.volumes {
		v := &c.volumes[i]
		node := v.NodeOn(machine)
		n += rank(v.Status.Report != nil && !v.Spec.Destroy && v.Wants(machine) && !node.Witness &&
			!v.Status.Report.IsInSync(machine) && c.canChange(v))
	}
	return n
}

// whyLeaves returns why a wanted node is to be replaced, or "".
func (c *cluster) whyLeaves(v *api.DstVolume, n api.Node, patience time.Duration) string {
	switch m := c.machine(n.Machine); {
	case m.isGone():
		return "was deleted"
	case m.evacuate && (v.IsSettled(v.Status.Report) || !v.Status.Report.IsInSync(n.Machine)):
		return "is being evacuated"
	case !c.isBad(v, n.Machine) || max(m.silence, c.downtimes[v.Name].of[n.Machine]) < patience:
		return ""
	case m.isAway():
		return "is lost"
	}
	return "has a node that does not work"
}

// heal takes one step of a change of the nodes, in the spec of v. It returns what it has done, or "".
func (c *cluster) heal(v *api.DstVolume, patience time.Duration) string {
	if v.Status.Report == nil || v.Spec.Destroy {
		return ""
	}
	c.countDowntimes(v)
	if news := c.retire(v); news != "" || !c.mayRebuild() || !c.canChange(v) {
		return news
	}
	for i, n := range v.Spec.Nodes {
		if why := c.whyLeaves(v, n, patience); n.Phase == api.Wanted && why != "" {
			v.Spec.Nodes[i].Phase = api.Leaving
			if to := c.addNode(v, n.Witness); to != "" {
				return fmt.Sprintf("%s %s, so its node is rebuilt on %s", n.Machine, why, to)
			}
			v.Spec.Nodes[i].Phase = api.Wanted
			if news := c.recall(v, i); news != "" {
				return news
			}
		}
	}
	// After "recover", the agent of a missing node may only be late.
	if v.Spec.Recovered && c.now.Sub(v.CreationTimestamp.Time) <= patience {
		return ""
	}
	for _, witness := range []bool{false, true} {
		if count(v.Spec.Nodes, witness) < v.Spec.Count(witness) {
			if to := c.addNode(v, witness); to != "" {
				return fmt.Sprintf("%s gets a node that the volume lacks", to)
			}
		}
	}
	return ""
}

// canSpare returns true if a volume needs no former member: it has two copies or all, and each node works.
func (c *cluster) canSpare(v *api.DstVolume) bool {
	return v.IsSettled(v.Status.Report) && count(v.Spec.Nodes, false) >= min(v.Spec.Copies, 2) &&
		!slices.ContainsFunc(v.Spec.Nodes, func(n api.Node) bool { return n.Phase == api.Wanted && c.isBad(v, n.Machine) })
}

// retire takes a node that is no member one step out of the spec. It returns what it has done, or "".
func (c *cluster) retire(v *api.DstVolume) string {
	r := v.Status.Report
	for i := range v.Spec.Nodes {
		switch n := &v.Spec.Nodes[i]; {
		case n.Phase == api.Removed && (v.Status.Copies[n.Machine].Gone || c.machine(n.Machine).isGone()):
			news := fmt.Sprintf("%s has left the volume", n.Machine)
			v.Spec.Nodes = slices.Delete(v.Spec.Nodes, i, i+1)
			return news
		case n.Phase == api.Leaving && r.Member(n.Machine) == nil && c.canSpare(v):
			n.Phase = api.Removed
			return fmt.Sprintf("the node on %s is no longer needed", n.Machine)
		case n.Phase == api.Wanted && r.Member(n.Machine) == nil && v.IsComplete(r):
			n.Phase = api.Leaving // "recover" has found a copy that was replaced before
			return fmt.Sprintf("the node on %s is no member", n.Machine)
		}
	}
	return ""
}

// recall lets a machine that was given up, and has returned, take the place of the node with index
// lost. It returns what it has done, or "".
func (c *cluster) recall(v *api.DstVolume, lost int) string {
	for i := range v.Spec.Nodes {
		n := &v.Spec.Nodes[i]
		if n.Phase != api.Leaving || n.Temporary || n.Witness != v.Spec.Nodes[lost].Witness || c.fails(v, n.Machine) ||
			c.machine(n.Machine).evacuate {
			continue
		}
		if v.Status.Report.Member(n.Machine) != nil {
			n.Phase, v.Spec.Nodes[lost].Phase = api.Wanted, api.Leaving
			return fmt.Sprintf("%s has returned, and keeps its node", n.Machine)
		}
		// It is no member any more. Once it is erased, its machine can get a new one.
		if survives(v, func(m string) bool { return c.fails(v, m) }) {
			n.Phase = api.Removed
			return fmt.Sprintf("%s has returned, and makes room for a new node", n.Machine)
		}
	}
	return ""
}

func (c *cluster) addNode(v *api.DstVolume, witness bool) string {
	to := c.choose(&v.Spec, witness, "", func(name string) bool { return witness || c.rebuilds(name) < rebuildsPerMachine })
	if to != "" {
		v.Spec.Nodes = append(v.Spec.Nodes, api.Node{Machine: to, Witness: witness})
	}
	return to
}
