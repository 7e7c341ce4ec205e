// SPDX-License-Identifier: GPL-2.0

package control

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

// The controller's decisions are methods of cluster. They only ask dstctl for sizes, and do no other I/O,
// so unit tests can run them.

const beyondAnyPool = 1 << 52 // bytes

// machine is what the controller knows about a machine.
type machine struct {
	api.MachineStatus
	name       string
	labels     map[string]string
	silence    time.Duration
	staleLease bool // see liveness.hasStaleLease
	heard      bool // this controller has seen its agent renew the Lease
	deleted    bool // it has no Node
	cordoned   bool
	evacuate   bool
}

func (m *machine) isAway() bool { return m.silence >= lateTime }

// mayBeAway is also true while so many machines are silent that none of them counts as away.
func (m *machine) mayBeAway() bool { return m.isAway() || m.staleLease }

// isGone returns true if a machine will never answer.
func (m *machine) isGone() bool { return m.deleted && m.isAway() }

// hasPool returns true if the machine answers, and its pool works.
func (m *machine) hasPool() bool { return m.Address != "" && !m.PoolFailed && !m.isAway() }

// cluster is the state of all machines and volumes at one moment.
type cluster struct {
	machines  map[string]*machine
	volumes   []api.DstVolume
	snapshots []api.DstSnapshot
	now       time.Time
	downtimes map[string]downtimes // by volume. Only heal changes them
}

// machine never returns nil: an unknown machine counts as deleted and away.
func (c *cluster) machine(name string) *machine {
	if m := c.machines[name]; m != nil {
		return m
	}
	return &machine{name: name, deleted: true, silence: lateTime}
}

// volume returns nil if there is none.
func (c *cluster) volume(name string) *api.DstVolume {
	for i := range c.volumes {
		if c.volumes[i].Name == name {
			return &c.volumes[i]
		}
	}
	return nil
}

// footprint returns the bytes that a replica takes from its pool, if its volume has this size. Without
// an answer from dstctl, the replica fits nowhere.
func footprint(size, maxSize int64, witness bool) int64 {
	needs, err := dstctl.NeedsOf(size, maxSize)
	switch {
	case err != nil:
		slog.Warn("can't get the size of a replica", "size", size, "error", err)
		return beyondAnyPool
	case witness:
		return needs.WitnessBytes
	}
	return needs.CopyBytes
}

// growth returns the bytes that a copy takes from its pool when its volume grows.
func growth(from, to, maxSize int64) int64 {
	bytes := footprint(to, maxSize, false)
	if old := footprint(from, maxSize, false); old != beyondAnyPool {
		return bytes - old
	}
	return bytes
}

// maxSizeFor returns the size to which a new volume can grow.
func maxSizeFor(size int64) int64 { return max(leastMaxSize, 8*min(size, 1<<50)) }

// free returns the bytes that the pools of a class can take. ok is false if the machine lacks that class.
func (m *machine) free(class string) (bytes int64, ok bool) {
	if class == "" {
		return m.Free, true
	}
	if i := slices.IndexFunc(m.Classes, func(c api.PoolClass) bool { return c.Name == class }); i >= 0 {
		return m.Classes[i].Free, true
	}
	return 0, false
}

// room returns each machine's free bytes in a class, less what its replicas still need to be created or enlarged.
// The first pool may have any class, so replicas without a class count for each.
func (c *cluster) room(class string) map[string]int64 {
	room := map[string]int64{}
	for name, m := range c.machines {
		room[name], _ = m.free(class)
	}
	for _, v := range c.volumes {
		for _, replica := range v.Spec.Replicas {
			switch has := v.Status.Copies[replica.Machine]; {
			case v.Spec.Destroy || replica.Phase != api.Wanted:
			case class != "" && v.Spec.PoolClass != "" && v.Spec.PoolClass != class:
			case has.Address == "":
				room[replica.Machine] -= footprint(v.Spec.Size, v.Spec.MaxSize, replica.Witness)
			case !replica.Witness && has.Size < v.Spec.Size:
				room[replica.Machine] -= growth(has.Size, v.Spec.Size, v.Spec.MaxSize)
			}
		}
	}
	return room
}

// hosts returns the machines that accept new replicas, sorted by name. An empty pool name or class matches all.
func (c *cluster) hosts(pool, class string) (hosts []*machine) {
	for _, name := range slices.Sorted(maps.Keys(c.machines)) {
		m := c.machines[name]
		_, hasClass := m.free(class)
		if m.hasPool() && m.Problem == "" && !m.deleted && !m.evacuate && hasClass && (pool == "" || m.Pool == pool) {
			hosts = append(hosts, m)
		}
	}
	return hosts
}

func boolToInt(worse bool) int {
	if worse {
		return 1
	}
	return 0
}

// chooseMachine returns the best machine for one more replica of a volume, or "". It prefers the pod's machine,
// then the zone with the fewest replicas, then machines that are not cordoned, then the emptiest pool.
func (c *cluster) chooseMachine(spec *api.VolumeSpec, witness bool, preferred string, allowed func(string) bool) string {
	class := spec.PoolClass
	if witness {
		class = ""
	}
	room, zones, used := c.room(class), map[string]int{}, map[string]bool{}
	for _, replica := range spec.Replicas {
		used[replica.Machine] = true
		zones[c.machine(replica.Machine).labels[spec.ZoneKey]] += boolToInt(replica.Phase == api.Wanted)
	}
	needed := footprint(spec.Size, spec.MaxSize, witness)
	hosts := slices.DeleteFunc(c.hosts(spec.Pool, class), func(m *machine) bool {
		return used[m.name] || room[m.name] < needed || (allowed != nil && !allowed(m.name)) ||
			(!witness && spec.BlockSize > 0 && m.BlockSize > spec.BlockSize)
	})
	if len(hosts) == 0 {
		return ""
	}
	return slices.MinFunc(hosts, func(x, y *machine) int {
		return cmp.Or(
			boolToInt(api.MachineLabel(x.name) != preferred)-boolToInt(api.MachineLabel(y.name) != preferred),
			zones[x.labels[spec.ZoneKey]]-zones[y.labels[spec.ZoneKey]],
			boolToInt(x.cordoned)-boolToInt(y.cordoned),
			cmp.Compare(room[y.name], room[x.name]))
	}).name
}

func countWanted(replicas []api.Replica, witness bool) (n int) {
	for _, replica := range replicas {
		n += boolToInt(replica.Witness == witness && replica.Phase == api.Wanted)
	}
	return n
}

// leastCopies returns the number of copies with which a new volume may begin. The volume may begin
// without its witness, but without its third copy only if no third machine accepts replicas.
func (c *cluster) leastCopies(class *api.Identity) int {
	return min(class.Copies, max(2, len(c.hosts(class.Pool, class.PoolClass))))
}

// place gives a new volume as many of its replicas as it can. It returns false if they are too few.
func (c *cluster) place(spec *api.VolumeSpec, preferred string) bool {
	for _, witness := range []bool{false, true} {
		for countWanted(spec.Replicas, witness) < spec.Count(witness) {
			name := c.chooseMachine(spec, witness, preferred, nil)
			if name == "" {
				break
			}
			spec.Replicas = append(spec.Replicas, api.Replica{Machine: name, Witness: witness})
		}
	}
	return countWanted(spec.Replicas, false) >= c.leastCopies(&spec.Identity)
}

// capacity returns the size of the largest volume that can be placed.
func (c *cluster) capacity(class api.Identity) (int64, error) {
	room, free := c.room(class.PoolClass), []int64{}
	for _, m := range c.hosts(class.Pool, class.PoolClass) {
		free = append(free, room[m.name])
	}
	slices.SortFunc(free, func(x, y int64) int { return cmp.Compare(y, x) })
	copies := c.leastCopies(&class)
	if len(free) < copies || free[copies-1] <= 0 {
		return 0, nil
	}
	return dstctl.LargestVolume(free[copies-1], maxSizeFor(free[copies-1]))
}
