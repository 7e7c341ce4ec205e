// SPDX-License-Identifier: GPL-2.0

package control

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"dst.internal/csi/api"
)

const (
	rebuildsPerMachine = 2
	keeperSeconds      = 20 // for the turn of a keeper that fails
)

// isSuspect returns true if the agents are to fence the user of a volume. Nothing fences a shared one.
func (c *cluster) isSuspect(v *api.DstVolume) bool {
	return !v.Spec.Shared && slices.ContainsFunc(v.Writers(), func(name string) bool {
		return c.machine(name).isAway() || v.Status.Users[name].Stalled
	})
}

// needsWork returns true if a volume must run for its upkeep, and that can get on.
func (c *cluster) needsWork(v *api.DstVolume) bool {
	r := v.Status.Report
	if r == nil || r.Busy || r.Size < v.Spec.Size || v.ScrubIsDue(r, c.now) {
		return true
	}
	for _, n := range v.Spec.Nodes {
		if n.Phase == api.Wanted && !c.machine(n.Machine).isAway() && !r.IsInSync(n.Machine) {
			return true
		}
	}
	if v.IsComplete(r) && slices.ContainsFunc(r.Members, func(m api.Member) bool { return !v.Wants(m.Machine) }) {
		return true
	}
	return slices.ContainsFunc(c.snapshots, func(s api.DstSnapshot) bool { return s.Spec.Volume == v.Name && s.IsPending() })
}

// keeper returns the machine that is to run a volume without a user, or "".
func (c *cluster) keeper(v *api.DstVolume) string {
	if v.Spec.Destroy || len(v.Users()) > 0 || (v.Spec.Shared && v.Created()) || !c.needsWork(v) {
		return ""
	}
	if old := v.Status.Keeper; old != "" && !c.machine(old).isAway() && v.Wants(old) && v.Status.Error == "" {
		return old
	}
	score := func(n api.Node) int {
		return 4*rank(!v.Status.Report.IsInSync(n.Machine)) + 2*rank(n.Witness) + rank(n.Phase != api.Wanted)
	}
	nodes := slices.DeleteFunc(slices.Clone(v.Spec.Nodes), func(n api.Node) bool {
		return n.Phase == api.Removed || c.machine(n.Machine).isAway()
	})
	if len(nodes) == 0 {
		return ""
	}
	// The fault may be that of the keeper's links. So all machines take turns.
	if v.Status.Error != "" {
		return nodes[int(c.now.Unix()/keeperSeconds)%len(nodes)].Machine
	}
	return slices.MinFunc(nodes, func(x, y api.Node) int { return score(x) - score(y) }).Machine
}

// mayRebuild returns false while so many machines are away that the cause is likely a common one.
func (c *cluster) mayRebuild() bool {
	all, away := 0, 0
	for _, m := range c.machines {
		if m.Address != "" && !m.deleted {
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
		n += rank(v.Created() && !v.Spec.Destroy && v.Wants(machine) && !node.Witness && !v.Status.Report.IsInSync(machine))
	}
	return n
}

// whyLeaves returns why a wanted node is to be replaced, or "".
func (c *cluster) whyLeaves(v *api.DstVolume, n api.Node, patience time.Duration) string {
	switch m := c.machine(n.Machine); {
	case m.deleted && m.isAway():
		return "was deleted"
	case m.silence >= patience:
		return "is lost"
	case m.evacuate && (v.IsComplete(v.Status.Report) || !v.Status.Report.IsInSync(n.Machine)):
		return "is being evacuated"
	case m.Address == "" && !m.isAway() && v.Status.Copies[n.Machine].Error != "":
		return "has lost its pool"
	case v.Status.Copies[n.Machine].Error != "" && v.Status.Report.Member(n.Machine) == nil:
		return "can't make its copy"
	}
	return ""
}

// heal takes one step of a change of the nodes, in the spec of v. It returns what it has done, or "".
func (c *cluster) heal(v *api.DstVolume, patience time.Duration) string {
	r := v.Status.Report
	if r == nil || v.Spec.Destroy {
		return ""
	}
	for i := range v.Spec.Nodes {
		n := &v.Spec.Nodes[i]
		switch m := c.machine(n.Machine); {
		case n.Phase == api.Removed && (v.Status.Copies[n.Machine].Gone || (m.deleted && m.isAway())):
			v.Spec.Nodes = slices.Delete(v.Spec.Nodes, i, i+1)
			return fmt.Sprintf("%s has left the volume", m.name)
		case n.Phase == api.Leaving && r.Member(n.Machine) == nil && v.IsComplete(r):
			n.Phase = api.Removed
			return fmt.Sprintf("the node on %s is no longer needed", m.name)
		case n.Phase == api.Wanted && r.Member(n.Machine) == nil && v.IsComplete(r):
			n.Phase = api.Leaving // "recover" has found a copy that was replaced before
			return fmt.Sprintf("the node on %s is no member", m.name)
		}
	}
	if !c.mayRebuild() {
		return ""
	}
	for i, n := range v.Spec.Nodes {
		if why := c.whyLeaves(v, n, patience); n.Phase == api.Wanted && why != "" {
			v.Spec.Nodes[i].Phase = api.Leaving
			if to := c.addNode(v, n.Witness); to != "" {
				return fmt.Sprintf("%s %s, so its node is rebuilt on %s", n.Machine, why, to)
			}
			v.Spec.Nodes[i].Phase = api.Wanted
			if news := c.recall(v, i, patience); news != "" {
				return news
			}
		}
	}
	for _, witness := range []bool{false, true} {
		if count(v.Spec.Nodes, witness) < v.Spec.Count(witness) && c.now.Sub(v.CreationTimestamp.Time) > patience {
			if to := c.addNode(v, witness); to != "" {
				return fmt.Sprintf("a missing node is rebuilt on %s", to)
			}
		}
	}
	return ""
}

// recall lets a machine that was given up, and has returned, take the place of the node with index
// lost. It returns what it has done, or "".
func (c *cluster) recall(v *api.DstVolume, lost int, patience time.Duration) string {
	r := v.Status.Report
	for i := range v.Spec.Nodes {
		n := &v.Spec.Nodes[i]
		if n.Phase != api.Leaving || n.Witness != v.Spec.Nodes[lost].Witness || c.machine(n.Machine).isAway() ||
			c.machine(n.Machine).evacuate || c.whyLeaves(v, *n, patience) != "" {
			continue
		}
		if r.Member(n.Machine) != nil {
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

// fails returns true if the node on a machine may not work, whatever the last report says.
func (c *cluster) fails(v *api.DstVolume, name string) bool {
	m := c.machine(name)
	return m.mayBeAway() || m.Address == "" || m.Problem != "" || v.Status.Copies[name].Error != ""
}

func (c *cluster) addNode(v *api.DstVolume, witness bool) string {
	to := c.choose(&v.Spec, witness, "", func(name string) bool { return witness || c.rebuilds(name) < rebuildsPerMachine })
	if to != "" {
		v.Spec.Nodes = append(v.Spec.Nodes, api.Node{Machine: to, Witness: witness})
	}
	return to
}

// survives returns true if a volume has a quorum and a copy in sync without the absent machines.
func survives(v *api.DstVolume, absent func(string) bool) bool {
	votes, copies := 0, 0
	for _, m := range v.Status.Report.Members {
		// A node that has just returned votes at once. But one whose disk has failed does not.
		works := m.State == api.InSync || m.State == "syncing"
		if m.Machine != "" && !absent(m.Machine) && works {
			votes++
			copies += rank(!m.Witness && m.State == api.InSync)
		}
	}
	return copies > 0 && 2*votes > len(v.Status.Report.Members)
}

// endangered returns the claims that need a machine, if the released ones go away as well.
func (c *cluster) endangered(name string, released map[string]bool) (claims []string) {
	for i := range c.volumes {
		v := &c.volumes[i]
		if v.Spec.Destroy || v.NodeOn(name) == nil || !v.Created() {
			continue
		}
		absent := func(m string) bool { return m == name || released[m] || c.fails(v, m) }
		if r := v.Status.Report; r == nil || (r.Member(name) != nil && !survives(v, absent)) {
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

// judge returns the health of a volume, and its first problem. A report may be older than an outage.
func (c *cluster) judge(v *api.DstVolume) (health, problem string) {
	r := v.Status.Report
	problem = v.Status.Error
	var away []string
	for _, n := range v.Spec.Nodes {
		if text := v.Status.Copies[n.Machine].Error; text != "" && n.Phase == api.Wanted {
			problem = n.Machine + ": " + text
		}
		if m := c.machine(n.Machine); r.Member(n.Machine) != nil && (m.mayBeAway() || m.Address == "") {
			away = append(away, n.Machine)
		} else if r.Member(n.Machine) != nil && m.Problem != "" {
			problem = n.Machine + ": " + m.Problem
		}
	}
	switch {
	case v.Spec.Destroy:
		return "deleting", problem
	case r == nil && v.Spec.Recovered:
		return "unknown", problem
	case r == nil:
		return "creating", problem
	case len(away) > 0:
		health = "degraded"
		if r.Health == "down" || !survives(v, func(m string) bool { return slices.Contains(away, m) }) {
			health = "down"
		}
		return health, "no word from " + strings.Join(away, ", ")
	case !slices.ContainsFunc(r.Members, func(m api.Member) bool { return !m.Witness && m.State == api.InSync }):
		return "down", r.Problem
	case r.Health != "healthy":
		return r.Health, r.Problem
	case c.isSuspect(v):
		return "degraded", "no word from its user, " + strings.Join(v.Writers(), ", ")
	case problem != "":
		return "degraded", problem
	case !v.IsComplete(r):
		return "degraded", "it lacks a copy or a witness"
	}
	return r.Health, ""
}

// show returns the summary of a volume.
func (c *cluster) show(v *api.DstVolume) api.Shown {
	var nodes []string
	for _, n := range v.Spec.Nodes {
		switch {
		case n.Phase != api.Wanted:
			nodes = append(nodes, n.Machine+"(leaving)")
		case n.Witness:
			nodes = append(nodes, n.Machine+"(witness)")
		default:
			nodes = append(nodes, n.Machine)
		}
	}
	s := api.Shown{Size: quantity(v.Spec.Size), Users: strings.Join(v.Writers(), ","), Nodes: strings.Join(nodes, ",")}
	s.Health, s.Problem = c.judge(v)
	return s
}

func quantity(bytes int64) string { return resource.NewQuantity(bytes, resource.BinarySI).String() }
