// SPDX-License-Identifier: GPL-2.0

package control

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dst.internal/csi/api"
)

// play lets time pass for some agents. Those for which renews is true renew their Lease every 2 s.
func play(l *liveness, now *time.Time, span time.Duration, renewals map[string]time.Time, renews func(string) bool) {
	for end := now.Add(span); now.Before(end); *now = now.Add(period) {
		for name, last := range renewals {
			if renews(name) && now.Sub(last) >= 2*time.Second {
				renewals[name] = *now
			}
		}
		l.observe(*now, renewals)
	}
}

func TestSilenceCountsOnlyWhileOthersAreHeard(t *testing.T) {
	var l liveness
	now := time.Unix(1e9, 0)
	renewals := map[string]time.Time{"a": now, "b": now, "c": now, "d": now, "e": now}
	except := func(names ...string) func(string) bool {
		return func(name string) bool { return !slices.Contains(names, name) }
	}
	late := func(wanted ...string) {
		t.Helper()
		for name := range renewals {
			if got := l.silence(name) >= lateTime; got != slices.Contains(wanted, name) {
				t.Fatalf("%s is silent for %v, but late are to be %v", name, l.silence(name), wanted)
			}
		}
	}
	play(&l, &now, time.Minute, renewals, except())
	late()
	play(&l, &now, time.Hour, renewals, except("a", "b", "c", "d", "e"))
	late()
	play(&l, &now, time.Hour, renewals, except("a", "b", "c", "d"))
	late()
	play(&l, &now, 5*time.Second, renewals, except())
	play(&l, &now, 5*time.Second, renewals, except("a"))
	late("a")
	// Machines that were lost long ago do not hide the next one.
	for _, lost := range [][]string{{"a", "b"}, {"a", "b", "c"}, {"a", "b", "c", "d"}} {
		play(&l, &now, 5*time.Second, renewals, except(lost...))
		late(lost...)
	}
	before := l.silence("d")
	now = now.Add(time.Hour)
	if play(&l, &now, period, renewals, except("a", "b", "c", "d")); l.silence("d") > before+time.Second {
		t.Fatal("a pause of the controller counts as silence")
	}
}

func clusterOf(free ...int64) *cluster {
	c := &cluster{machines: map[string]*machine{}, now: time.Unix(1e9, 0)}
	for i, bytes := range free {
		name := fmt.Sprint("n", i)
		c.machines[name] = &machine{name: name, MachineStatus: api.MachineStatus{Address: name, Free: bytes}}
	}
	return c
}

func TestCapacityCanBePlaced(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 5000 {
		var free []int64
		for range random.IntN(6) {
			free = append(free, random.Int64N(1<<(20+random.IntN(25))))
		}
		c, spec := clusterOf(free...), api.VolumeSpec{Identity: api.Identity{Copies: 1 + random.IntN(3)}}
		if spec.Size = c.capacity(spec.Identity); spec.Size > 0 && !c.place(&spec, fmt.Sprint("n", random.IntN(6))) {
			t.Fatalf("%d copies of %d bytes do not fit into %v", spec.Copies, spec.Size, free)
		}
	}
}

// add gives the cluster a healthy volume. Its third machine has the witness.
func (c *cluster) add(machines ...string) *api.DstVolume {
	v := api.DstVolume{Spec: api.VolumeSpec{Identity: api.Identity{Copies: 2, Size: 1 << 30, Time: c.now.Unix()}}}
	v.Name, v.CreationTimestamp.Time = fmt.Sprint("v", len(c.volumes)), c.now
	v.Status.Report, v.Status.Copies = &api.Report{Health: "healthy", Size: v.Spec.Size}, map[string]api.Copy{}
	for i, name := range machines {
		v.Spec.Nodes = append(v.Spec.Nodes, api.Node{Machine: name, Witness: i == 2})
		v.Status.Copies[name] = api.Copy{Address: name, Size: v.Spec.Size}
		v.Status.Report.Members = append(v.Status.Report.Members, api.Member{Machine: name, Witness: i == 2, State: api.InSync})
	}
	c.volumes = append(c.volumes, v)
	return &c.volumes[len(c.volumes)-1]
}

func (c *cluster) healAll() (begun int) {
	for i := range c.volumes {
		begun += rank(c.heal(&c.volumes[i], time.Minute) != "")
	}
	return begun
}

func TestRebuildsAreLimited(t *testing.T) {
	const tib = 1 << 40
	c := clusterOf(tib, tib, tib, tib, tib)
	for range 10 {
		c.add("n0", "n1", "n2")
	}
	c.machines["n0"].silence = time.Minute - time.Second
	if c.healAll() != 0 {
		t.Fatal("a rebuild begins too early")
	}
	c.machines["n0"].silence, c.machines["n3"].silence = time.Minute, lateTime
	if c.healAll() != 0 {
		t.Fatal("a rebuild begins while two of five machines are away")
	}
	c.machines["n3"].silence = 0
	if first, second := c.healAll(), c.healAll(); first != 2*rebuildsPerMachine || second != 0 {
		t.Fatalf("%d and %d rebuilds begin on two machines", first, second)
	}
}

func TestOldCopyStaysUntilTheNewOneIsInSync(t *testing.T) {
	c := clusterOf(1<<40, 1<<40, 1<<40, 1<<40)
	v := c.add("n0", "n1", "n2")
	c.machines["n0"].evacuate = true
	c.healAll()
	v.Status.Report.Members[0] = api.Member{Machine: "n3", State: "syncing"}
	if c.healAll(); v.NodeOn("n0").Phase != api.Leaving {
		t.Fatal("during the resync, the old copy is", v.NodeOn("n0").Phase)
	}
	v.Status.Report.Members[0].State = api.InSync
	if c.healAll(); v.NodeOn("n0").Phase != api.Removed {
		t.Fatal("after the resync, the old copy is", v.NodeOn("n0").Phase)
	}
}

// Whatever is cordoned at once, the machines that may go leave each volume its quorum and a copy in sync.
func TestDrainsLeaveEachVolumeEnough(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	passed := 0
	for range 5000 {
		c := clusterOf(1, 1, 1, 1, 1, 1)
		for range 1 + random.IntN(3) {
			p := random.Perm(6)
			v := c.add(fmt.Sprint("n", p[0]), fmt.Sprint("n", p[1]), fmt.Sprint("n", p[2]))
			if random.IntN(3) == 0 {
				v.Status.Report.Members[0].State = "syncing"
			}
		}
		for _, m := range c.machines {
			m.cordoned = random.IntN(2) == 0
		}
		plan := c.planDrains(nil)
		for _, v := range c.volumes {
			stay := slices.DeleteFunc(slices.Clone(v.Status.Report.Members), func(m api.Member) bool {
				claims, cordoned := plan[m.Machine]
				return cordoned && len(claims) == 0
			})
			passed += 3 - len(stay)
			if len(stay) < 2 || !slices.ContainsFunc(stay, func(m api.Member) bool { return !m.Witness && m.State == api.InSync }) {
				t.Fatalf("%v leaves only %v", plan, stay)
			}
		}
	}
	if passed < 1000 {
		t.Fatal("hardly any drain passes:", passed)
	}
}

// No machine counts as away if most of them fail at once. Their volumes are down all the same.
func TestOutageOfMostMachinesIsNotHealthy(t *testing.T) {
	var l liveness
	c := clusterOf(1, 1, 1, 1)
	v := c.add("n0", "n1", "n2")
	renewals := map[string]time.Time{"n0": c.now, "n1": c.now, "n2": c.now, "n3": c.now}
	for _, phase := range []struct {
		renews func(string) bool
		health string
	}{{func(string) bool { return true }, "healthy"}, {func(name string) bool { return name == "n3" }, "down"}} {
		play(&l, &c.now, 10*time.Second, renewals, phase.renews)
		for name, m := range c.machines {
			m.silence, m.quiet = l.silence(name), l.isQuiet(name)
		}
		if health, _ := c.judge(v); health != phase.health {
			t.Fatalf("it is %s, not %s", health, phase.health)
		}
	}
}

func TestOldReportDoesNotMakeHealthy(t *testing.T) {
	c := clusterOf(1, 1, 1)
	v := c.add("n0", "n1", "n2")
	for i, wanted := range []string{"healthy", "degraded", "down"} {
		if health, _ := c.judge(v); health != wanted {
			t.Fatalf("without %d machines it is %s", i, health)
		}
		c.machines[fmt.Sprint("n", i)].silence = lateTime
	}
}
