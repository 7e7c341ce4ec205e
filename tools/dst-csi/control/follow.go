// SPDX-License-Identifier: GPL-2.0

package control

import (
	"cmp"
	"fmt"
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
	needsBase    bool // the result of follow: a base is to exist
}

func baseName(v *api.DstVolume) string { return nameFor("b", v.Spec.UUID) }

// histories sorts the snapshots by their volume.
func (c *cluster) histories(rebuildAfter time.Duration) map[string]*history {
	all := map[string]*history{}
	for i := range c.snapshots {
		s := &c.snapshots[i]
		h := all[s.Spec.UUID]
		if h == nil {
			h = &history{cluster: c, rebuildAfter: rebuildAfter}
			if v := c.volume(s.Spec.Volume); v != nil && v.Spec.UUID == s.Spec.UUID && !v.Spec.Destroy {
				h.origin = v
			}
			all[s.Spec.UUID] = h
		}
		if s.IsBase() {
			h.base = s
		} else if s.IsReady() && !s.Spec.Destroy && s.Spec.Clone == "" {
			h.all = append(h.all, s)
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
	for _, name := range s.Status.Attempt.Holders {
		m, t := h.machine(name), s.Status.Transfer
		if (s.StateOn(name) == api.PartReady || (t != nil && t.To == name)) &&
			m.Address != "" && !m.PoolFailed && !m.evacuate && !m.deleted && m.silence < h.rebuildAfter {
			add(name)
		}
	}
	for missing := s.Status.Wanted - len(homes); missing > 0 && h.mayRebuild(); missing-- {
		add(cmp.Or(h.chooseMachine(&spec, false, "", func(name string) bool { return slices.Contains(newer, name) }),
			h.chooseMachine(&spec, false, "", nil)))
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
		return 2*boolToInt(h.hasGood(s, name)) + boolToInt(slices.Contains(homes, name))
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
	return h.machine(t.To).hasPool() && (h.hasGood(s, t.From) || (h.has(s, t.From) && !h.hasGood(s, best) && !h.has(s, t.To)))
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

func (c *cluster) countTransfers(to string) (n int) {
	for _, s := range c.snapshots {
		n += boolToInt(s.Status.Transfer != nil && s.Status.Transfer.To == to && s.Status.Transfer.Error == "")
	}
	return n
}

// begin lists the new machine as a holder, so that it removes its replica if the snapshot is deleted meanwhile.
func begin(s *api.DstSnapshot, from, to, base string) {
	s.Status.Transfer = &api.Transfer{ID: fmt.Sprintf("%08x", rand.Uint32()), From: from, To: to, Base: base, Step: api.StepDescribe}
	if !slices.Contains(s.Status.Attempt.Holders, to) {
		s.Status.Attempt.Holders = append(s.Status.Attempt.Holders, to)
	}
	if s.StateOn(to) != api.PartReady {
		s.Status.Parts[to] = api.Part{ID: s.Status.Attempt.ID, State: api.PartLost}
	}
}

// release lets the machines that are no homes give up their copy, one at a time, and then forgets them.
func (h *history) release(s *api.DstSnapshot, homes []string) {
	good := slices.DeleteFunc(slices.Clone(homes), func(name string) bool { return !h.hasGood(s, name) })
	if len(good) < s.Status.Wanted || h.cloneOf(s.Name) != nil {
		return
	}
	a := s.Status.Attempt
	a.Holders = slices.DeleteFunc(a.Holders, func(name string) bool {
		return !slices.Contains(homes, name) && (s.StateOn(name) != api.PartReady || h.machine(name).isGone())
	})
	if i := slices.IndexFunc(a.Holders, func(name string) bool { return !slices.Contains(homes, name) && h.has(s, name) }); i >= 0 {
		s.Status.Surplus = a.Holders[i]
	}
}

// follow changes the status of each snapshot. One of them at a time has a transfer.
func (h *history) follow() {
	homes, busy := make([][]string, len(h.all)), false
	for i, s := range h.all {
		s.Status.Wanted = cmp.Or(s.Status.Wanted, len(s.Status.Attempt.Holders))
		if h.origin != nil {
			s.Status.Wanted = h.origin.Spec.Copies
		}
		homes[i] = h.homesOf(s, homes[max(i-1, 0)])
		if s.Status.Transfer != nil && !h.goesOn(s, homes[i]) {
			s.Status.Transfer = nil
		}
		if t := s.Status.Transfer; t != nil {
			// A snapshot whose transfer fails does not hold up the others.
			busy = busy || t.Error == ""
			h.needsBase = h.needsBase || (h.base != nil && h.base.IsReady() && t.Base == h.base.CopyName())
		}
	}
	for i, s := range h.all {
		from, to := h.nextTransfer(s, homes[i])
		if busy || to == "" || s.Status.Transfer != nil {
			continue
		}
		if busy = true; h.countTransfers(to) < rebuildsPerMachine {
			if base, ok := h.baseFor(i, from, to); ok {
				begin(s, from, to, base)
			}
		}
	}
	for i, s := range h.all {
		// A copy that is no longer needed may still be the base for an older snapshot.
		if s.Status.Surplus = ""; !busy {
			h.release(s, homes[i])
		}
		h.summarize(s)
	}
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
