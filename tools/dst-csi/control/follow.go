// SPDX-License-Identifier: GPL-2.0

package control

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	core "k8s.io/api/core/v1"

	"dst.internal/csi/api"
)

// Snapshots follow their volume: each machine with a wanted copy is a home of its snapshots. A machine that is
// no home loses its copy of a snapshot only when the homes have enough good ones.
//
// The newest snapshot goes first, and begins from a base, which is a temporary snapshot of the volume. Each
// older one begins from the one after it. So they share their chunks, and only differences cross the network.

const baseTime = 2 * time.Minute // a transfer waits so long for its base

// history has the ready snapshots of one volume, which may be deleted.
type history struct {
	*cluster
	origin       *api.DstVolume     // or nil
	all          []*api.DstSnapshot // the newest first
	base         *api.DstSnapshot   // or nil
	rebuildAfter time.Duration
	transfers    map[string]int // of all histories, by their new machine. Those that wait for a base count, too
	needsBase    bool           // the result of follow: a base is to exist
}

func baseName(v *api.DstVolume) string { return nameFor("b", v.Spec.UUID) }

// histories sorts the snapshots by their volume.
func (c *cluster) histories(rebuildAfter time.Duration) map[string]*history {
	all, transfers := map[string]*history{}, map[string]int{}
	for i := range c.snapshots {
		s := &c.snapshots[i]
		h := all[s.Spec.UUID]
		if h == nil {
			h = &history{cluster: c, rebuildAfter: rebuildAfter, transfers: transfers}
			if v := c.volume(s.Spec.Volume); v != nil && v.Spec.UUID == s.Spec.UUID && !v.Spec.Destroy {
				h.origin = v
			}
			all[s.Spec.UUID] = h
		}
		if s.IsBase() {
			h.base = s
		} else if s.IsReady() && !s.Spec.Destroy && s.Spec.Clone == "" {
			h.all = append(h.all, s)
			if t := s.Status.Transfer; t != nil && t.Error == "" && t.Step != api.StepDone {
				transfers[t.To]++
			}
		}
	}
	for _, h := range all {
		slices.SortFunc(h.all, func(x, y *api.DstSnapshot) int {
			return cmp.Compare(y.Status.Attempt.Generation, x.Status.Attempt.Generation)
		})
	}
	return all
}

// has returns true if a machine can read its copy of a snapshot now.
func (c *cluster) has(s *api.DstSnapshot, name string) bool {
	return s.StateOn(name) == api.PartReady && c.machine(name).hasPool()
}

func (c *cluster) hasGood(s *api.DstSnapshot, name string) bool {
	return c.has(s, name) && !s.Status.Parts[name].Damaged
}

// withGoodCopy returns those of the machines that can read an undamaged copy now.
func (c *cluster) withGoodCopy(s *api.DstSnapshot, machines []string) []string {
	return slices.DeleteFunc(slices.Clone(machines), func(name string) bool { return !c.hasGood(s, name) })
}

// homesOf returns the machines that are to have a snapshot. Those of a deleted volume stay where they are, and
// get further machines, if possible those of the next newer snapshot.
func (h *history) homesOf(s *api.DstSnapshot, newer []string) (homes []string) {
	if h.origin != nil {
		for _, replica := range h.origin.Spec.Replicas {
			if replica.Phase == api.Wanted && !replica.Witness {
				homes = append(homes, replica.Machine)
			}
		}
		return homes
	}
	spec := api.VolumeSpec{Size: s.Status.Attempt.Size, MaxSize: s.Spec.MaxSize, BlockSize: s.Spec.BlockSize,
		Pool: s.Spec.Pool, PoolClass: s.Spec.PoolClass, ZoneKey: core.LabelTopologyZone}
	add := func(name string) {
		if name != "" && len(homes) < s.Status.Wanted {
			homes, spec.Replicas = append(homes, name), append(spec.Replicas, api.Replica{Machine: name})
		}
	}
	t := s.Status.Transfer
	isNew := func(name string) bool { return t != nil && t.To == name }
	for _, name := range s.Status.Attempt.Holders {
		if m := h.machine(name); (s.StateOn(name) == api.PartReady || (isNew(name) && !t.IsStuck())) &&
			m.Address != "" && !m.PoolFailed && !m.evacuate && !m.deleted && m.silence < h.rebuildAfter {
			add(name)
		}
	}
	isSound := func(name string) bool { return !isNew(name) && !s.Status.Parts[name].Unusable }
	for missing := s.Status.Wanted - len(homes); missing > 0 && h.mayRebuild(); missing-- {
		add(cmp.Or(h.chooseMachine(&spec, false, "", func(name string) bool { return isSound(name) && slices.Contains(newer, name) }),
			h.chooseMachine(&spec, false, "", isSound), h.chooseMachine(&spec, false, "", nil)))
	}
	return homes
}

// canTake returns true if a home can get a snapshot now. The volume itself goes first.
func (h *history) canTake(name string) bool {
	return h.machine(name).hasPool() && (h.origin == nil || (h.origin.Status.Report.IsInSync(name) && !h.isFaulty(h.origin, name)))
}

// nextTransfer returns the machines of the next copy to make, or "". A missing copy goes before a damaged one.
func (h *history) nextTransfer(s *api.DstSnapshot, homes []string) (from, to string) {
	sources := slices.DeleteFunc(slices.Clone(s.Status.Attempt.Holders), func(name string) bool { return !h.has(s, name) })
	if len(sources) == 0 {
		return "", ""
	}
	rank := func(name string) int {
		hasFailed := s.Status.Transfer.IsStuck() && s.Status.Transfer.From == name
		return 4*boolToInt(h.hasGood(s, name)) - 2*boolToInt(hasFailed) + boolToInt(slices.Contains(homes, name))
	}
	from = slices.MaxFunc(sources, func(x, y string) int { return rank(x) - rank(y) })
	for _, name := range homes {
		if h.canTake(name) && !h.has(s, name) {
			return from, name
		}
		if h.canTake(name) && !h.hasGood(s, name) && h.hasGood(s, from) {
			to = name
		}
	}
	return from, to
}

// goesOn returns true if a transfer is still needed, and has the best source. It outlasts a reboot of its machines.
func (h *history) goesOn(s *api.DstSnapshot, homes []string) bool {
	t := s.Status.Transfer
	if t.Step == api.StepDone || !slices.Contains(homes, t.To) || h.hasGood(s, t.To) {
		return false
	}
	if from, to := h.machine(t.From), h.machine(t.To); from.isAway() || to.isAway() {
		return max(from.silence, to.silence) < h.rebuildAfter && !from.isGone()
	}
	best, _ := h.nextTransfer(s, homes)
	if !h.machine(t.To).hasPool() || (t.IsStuck() && best != t.From && best != t.To) {
		return false
	}
	return h.hasGood(s, t.From) || (h.has(s, t.From) && !h.hasGood(s, best) && !h.has(s, t.To))
}

// baseFor returns the name in the pool of what a transfer begins with. ok is false while it waits for a base.
func (h *history) baseFor(index int, from, to string) (name string, ok bool) {
	common := func(s *api.DstSnapshot) bool { return h.has(s, from) && h.has(s, to) && !s.Spec.Destroy }
	for _, s := range slices.Backward(h.all[:index+1]) {
		if common(s) {
			return s.CopyName(), true
		}
	}
	if h.origin == nil {
		if i := slices.IndexFunc(h.all, common); i >= 0 {
			return h.all[i].CopyName(), true
		}
		return "", true
	}
	if h.origin.Wants(from) && h.canTake(from) {
		h.needsBase = true
		switch b := h.base; {
		case b == nil || (!b.IsReady() && h.now.Sub(b.CreationTimestamp.Time) < baseTime):
			return "", false
		case b.IsReady() && common(b):
			return b.CopyName(), true
		}
	}
	return api.CopyName(h.origin.Name, h.origin.Spec.UUID), true
}

// begin lists the new machine as a holder, so that it removes its replica if the snapshot is deleted meanwhile.
func begin(s *api.DstSnapshot, from, to, base string) {
	s.Status.Transfer = &api.Transfer{ID: fmt.Sprintf("%08x", rand.Uint32()), From: from, To: to, Base: base, Step: api.StepDescribe}
	if !slices.Contains(s.Status.Attempt.Holders, to) {
		s.Status.Attempt.Holders = append(s.Status.Attempt.Holders, to)
	}
	if s.StateOn(to) != api.PartReady && !s.Status.Parts[to].Unusable {
		s.Status.Parts[to] = api.Part{ID: s.Status.Attempt.ID, State: api.PartLost}
	}
}

// release lets the machines that are no homes give up their copy, one at a time, and then forgets them.
func (h *history) release(s *api.DstSnapshot, homes []string) {
	if len(h.withGoodCopy(s, homes)) < s.Status.Wanted || h.cloneOf(s.Name) != nil {
		return
	}
	a := s.Status.Attempt
	a.Holders = slices.DeleteFunc(a.Holders, func(name string) bool { return !slices.Contains(homes, name) && !h.mayHave(s, name) })
	for _, name := range a.Holders {
		if !slices.Contains(homes, name) && h.machine(name).hasPool() && (s.Status.Surplus == "" || h.has(s, name)) {
			s.Status.Surplus = name
		}
	}
}

func (c *cluster) mayHave(s *api.DstSnapshot, name string) bool {
	return (s.StateOn(name) == api.PartReady || s.Status.Parts[name].Unusable) && !c.machine(name).isGone()
}

// count lists the machines that have returned with a copy, and sets how many copies a snapshot is to have.
func (h *history) count(s *api.DstSnapshot) {
	a, copies := s.Status.Attempt, len(s.Status.Attempt.Holders)
	for _, name := range slices.Sorted(maps.Keys(s.Status.Parts)) {
		if copies = max(copies, s.Status.Parts[name].Copies); h.mayHave(s, name) && !slices.Contains(a.Holders, name) {
			a.Holders = append(a.Holders, name)
		}
	}
	s.Status.Wanted = cmp.Or(s.Status.Wanted, min(copies, api.MaxCopies))
	if h.origin != nil {
		s.Status.Wanted = h.origin.Spec.Copies
	}
}

// follow changes the status of each snapshot. One of them at a time has a transfer that works.
func (h *history) follow() {
	type plan struct {
		homes    []string
		from, to string
	}
	plans, busy := make([]plan, len(h.all)), false
	for i, s := range h.all {
		p := &plans[i]
		h.count(s)
		p.homes = h.homesOf(s, plans[max(i-1, 0)].homes)
		p.from, p.to = h.nextTransfer(s, p.homes)
		if s.Status.Transfer != nil && !h.goesOn(s, p.homes) {
			s.Status.Transfer = nil
		}
		if t := s.Status.Transfer; t != nil {
			busy = busy || t.Error == ""
			h.needsBase = h.needsBase || (h.base != nil && h.base.IsReady() && t.Base == h.base.CopyName() && !t.IsStuck())
		}
	}
	for i, s := range h.all {
		p := &plans[i]
		if busy || p.to == "" || s.Status.Transfer != nil {
			continue
		}
		if busy = true; h.transfers[p.to] >= rebuildsPerMachine {
			h.needsBase = h.base != nil
			continue
		}
		h.transfers[p.to]++
		if base, ok := h.baseFor(i, p.from, p.to); ok {
			begin(s, p.from, p.to, base)
		}
	}
	for i, s := range h.all {
		// A copy that is no longer needed may still be the base for an older snapshot.
		if s.Status.Surplus = ""; !busy {
			h.release(s, plans[i].homes)
		}
		h.summarize(s)
	}
}

// snapshotsNeeding returns the snapshots whose last good copy is on a machine, if the absent ones do not count.
func (c *cluster) snapshotsNeeding(machine string, absent map[string]bool) (names []string) {
	for i := range c.snapshots {
		s := &c.snapshots[i]
		if s.IsReady() && !s.Spec.Destroy && s.Spec.Clone == "" && c.has(s, machine) &&
			!slices.ContainsFunc(c.withGoodCopy(s, s.Status.Attempt.Holders), func(name string) bool { return name != machine && !absent[name] }) {
			names = append(names, "snapshot "+s.Name)
		}
	}
	return names
}

// summarize sets the columns of "kubectl get".
func (h *history) summarize(s *api.DstSnapshot) {
	var machines, damaged []string
	s.Status.Copies, s.Status.Problem = 0, ""
	for _, name := range s.Status.Attempt.Holders {
		if s.StateOn(name) == api.PartReady {
			machines = append(machines, name)
		}
		if h.has(s, name) && !h.hasGood(s, name) {
			damaged = append(damaged, name)
		}
		s.Status.Copies += boolToInt(h.has(s, name))
	}
	s.Status.Machines = strings.Join(machines, ",")
	switch t := s.Status.Transfer; {
	case t != nil && t.Error != "":
		s.Status.Problem = fmt.Sprintf("can't be copied from %s to %s: %s", t.From, t.To, t.Error)
	case t != nil:
		s.Status.Problem = fmt.Sprintf("is being copied from %s to %s", t.From, t.To)
	case s.Status.Copies == 0:
		s.Status.Problem = "no machine with a copy works"
	case len(damaged) > 0:
		s.Status.Problem = "is damaged on " + strings.Join(damaged, ", ")
	case s.Status.Copies < s.Status.Wanted:
		s.Status.Problem = fmt.Sprintf("has %d of %d copies", s.Status.Copies, s.Status.Wanted)
	}
}

// cloneOf returns a volume that is being made from a snapshot, or nil.
func (c *cluster) cloneOf(snapshot string) *api.DstVolume {
	for i := range c.volumes {
		if v := &c.volumes[i]; v.Spec.Source != nil && v.Spec.Source.Snapshot == snapshot && needsSnapshot(v) {
			return v
		}
	}
	return nil
}
