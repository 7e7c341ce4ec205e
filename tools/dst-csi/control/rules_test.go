// SPDX-License-Identifier: GPL-2.0

package control

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

// These tests need dstctl in $PATH. selftests/kubernetes/virtual provides it.
func TestMain(m *testing.M) {
	var err error
	if api.Witnesses, err = dstctl.Witnesses(api.MaxCopies); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}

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
		c.machines[name] = &machine{name: name, Address: name, Free: bytes}
	}
	return c
}

func TestCapacityCanBePlaced(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		var free []int64
		for range random.IntN(6) {
			free = append(free, random.Int64N(1<<(20+random.IntN(25))))
		}
		c, spec := clusterOf(free...), api.VolumeSpec{Copies: 1 + random.IntN(3)}
		size, err := c.capacity(spec.Identity)
		if err != nil {
			t.Fatal(err)
		}
		if spec.Size, spec.MaxSize = size, maxSizeFor(size); size > 0 && !c.place(&spec, fmt.Sprint("n", random.IntN(6))) {
			t.Fatalf("%d copies of %d bytes do not fit into %v", spec.Copies, spec.Size, free)
		}
	}
}

func TestWitnessOfALargeVolumeFitsASmallPool(t *testing.T) {
	for free, replicas := range map[int64]int{66 << 20: 3, 65 << 20: 2} {
		spec := api.VolumeSpec{Copies: 2, Size: 1 << 40, MaxSize: maxSizeFor(1 << 40)}
		if !clusterOf(2<<40, 2<<40, free).place(&spec, "") || len(spec.Replicas) != replicas {
			t.Errorf("with %d bytes in the third pool, the replicas are %v", free, spec.Replicas)
		}
	}
}

func TestNothingIsPlacedWithoutDstctl(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	c, spec := clusterOf(1<<40, 1<<40), api.VolumeSpec{Copies: 2, Size: 7 << 30, MaxSize: 9 << 40}
	if _, err := c.capacity(spec.Identity); err == nil || c.place(&spec, "") || growth(spec.Size, 8<<30, spec.MaxSize) < 1<<40 {
		t.Fatal("a size is guessed:", spec.Replicas, err)
	}
}

// add gives the cluster a healthy volume. Its third machine has the witness.
func (c *cluster) add(machines ...string) *api.DstVolume {
	v := api.DstVolume{Spec: api.VolumeSpec{Identity: api.Identity{Copies: 2, Size: 1 << 30, Time: c.now.Unix()}}}
	v.Name, v.CreationTimestamp.Time = fmt.Sprint("v", len(c.volumes)), c.now
	v.Status.Report, v.Status.Copies = &api.Report{Health: "healthy", Size: v.Spec.Size}, map[string]api.Copy{}
	for i, name := range machines {
		v.Spec.Replicas = append(v.Spec.Replicas, api.Replica{Machine: name, Witness: i == 2})
		v.Status.Copies[name] = api.Copy{Address: name, Size: v.Spec.Size}
		v.Status.Report.Members = append(v.Status.Report.Members, api.Member{Machine: name, Witness: i == 2, State: api.InSync})
	}
	c.volumes = append(c.volumes, v)
	return &c.volumes[len(c.volumes)-1]
}

func (c *cluster) healAll() (begun int) {
	for i := range c.volumes {
		begun += boolToInt(c.heal(&c.volumes[i], time.Minute) != "")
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
	if c.healAll(); v.ReplicaOn("n0").Phase != api.Leaving {
		t.Fatal("during the resync, the old copy is", v.ReplicaOn("n0").Phase)
	}
	v.Status.Report.Members[0].State = api.InSync
	if c.healAll(); v.ReplicaOn("n0").Phase != api.Removed {
		t.Fatal("after the resync, the old copy is", v.ReplicaOn("n0").Phase)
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
			m.silence, m.staleLease = l.silence(name), l.hasStaleLease(name)
		}
		if health, _ := c.assessHealth(v); health != phase.health {
			t.Fatalf("it is %s, not %s", health, phase.health)
		}
	}
}

func TestOldReportDoesNotMakeHealthy(t *testing.T) {
	c := clusterOf(1, 1, 1)
	v := c.add("n0", "n1", "n2")
	for i, wanted := range []string{"healthy", "degraded", "down"} {
		if health, _ := c.assessHealth(v); health != wanted {
			t.Fatalf("without %d machines it is %s", i, health)
		}
		c.machines[fmt.Sprint("n", i)].silence = lateTime
	}
}

// pass lets time pass while the controller heals, and returns true if the replica on n0 is replaced.
func (c *cluster) pass(v *api.DstVolume, state string, span time.Duration) bool {
	v.Status.Report.Members[0].State = state
	for end := c.now.Add(span); c.now.Before(end); c.now = c.now.Add(time.Second) {
		c.healAll()
	}
	return !v.Wants("n0")
}

func TestReplicaThatStaysBadIsReplaced(t *testing.T) {
	for name, test := range map[string]struct {
		story    func(c *cluster, v *api.DstVolume) bool
		replaced bool
	}{
		"failed":   {func(c *cluster, v *api.DstVolume) bool { return c.pass(v, "failed", 62*time.Second) }, true},
		"rejected": {func(c *cluster, v *api.DstVolume) bool { return c.pass(v, "rejected", 62*time.Second) }, true},
		"syncing":  {func(c *cluster, v *api.DstVolume) bool { return c.pass(v, "syncing", time.Hour) }, false},
		"fails in each resync": {func(c *cluster, v *api.DstVolume) bool {
			return c.pass(v, "failed", 40*time.Second) || c.pass(v, "syncing", time.Second) || c.pass(v, "failed", 40*time.Second)
		}, true},
		"two short outages": {func(c *cluster, v *api.DstVolume) bool {
			return c.pass(v, "outdated", 40*time.Second) || c.pass(v, api.InSync, time.Second) || c.pass(v, "outdated", 40*time.Second)
		}, false},
		"its pool has failed": {func(c *cluster, v *api.DstVolume) bool {
			c.machines["n0"].PoolFailed = true
			return c.pass(v, api.InSync, 62*time.Second)
		}, true},
		"its pool takes no new copies": {func(c *cluster, v *api.DstVolume) bool {
			c.machines["n0"].Problem = "the pool is nearly full"
			return c.pass(v, api.InSync, time.Hour)
		}, false},
		"only its agent is away": {func(c *cluster, v *api.DstVolume) bool {
			c.machines["n0"].silence, v.Status.Report.Primary = time.Hour, "n1"
			return c.pass(v, api.InSync, time.Hour)
		}, false},
		"away, and the volume has stopped": {func(c *cluster, v *api.DstVolume) bool {
			c.machines["n0"].silence, v.Status.Report.Primary, v.Status.Report.Stopped = time.Hour, "n1", true
			return c.pass(v, api.InSync, time.Second)
		}, true},
		"last to return after an outage of all": {func(c *cluster, v *api.DstVolume) bool {
			v.Status.Report.Primary, v.Status.Report.Health = "n1", "down"
			c.pass(v, "outdated", time.Hour)
			v.Status.Report.Health = "degraded"
			return c.pass(v, "outdated", 10*time.Second)
		}, false},
	} {
		c := clusterOf(1<<40, 1<<40, 1<<40, 1<<40)
		if got := test.story(c, c.add("n0", "n1", "n2")); got != test.replaced {
			t.Errorf("%s: replaced is %v", name, got)
		}
	}
}

// A volume begins with two copies or more, unless its class has one. Lack of room costs no copy.
func TestLeastCopies(t *testing.T) {
	const large, small = 1 << 40, 1 << 20
	for _, test := range []struct {
		free             []int64
		copies, replicas int
	}{
		{[]int64{large}, 1, 1}, {[]int64{large}, 2, 0}, {[]int64{large, small, small}, 2, 0}, {[]int64{large, large}, 2, 2},
		{[]int64{large, large, small}, 2, 2}, {[]int64{large, large}, 3, 2}, {[]int64{large, large, small}, 3, 0},
	} {
		spec := api.VolumeSpec{Copies: test.copies, Size: 1 << 30}
		if replicas := boolToInt(clusterOf(test.free...).place(&spec, "")) * len(spec.Replicas); replicas != test.replicas {
			t.Errorf("%d copies in %v: %d replicas", test.copies, test.free, replicas)
		}
	}
}

func TestPauseOfTheAPIServerChangesNothing(t *testing.T) {
	var l liveness
	now := time.Unix(1e9, 0)
	renewals := map[string]time.Time{"dead": now.Add(-time.Hour), "a": now, "b": now}
	for !l.hasWatchedEnough() {
		play(&l, &now, period, renewals, func(name string) bool { return name != "dead" })
	}
	if !l.hasStaleLease("dead") {
		t.Fatal("a new controller trusts a dead machine")
	}
	if play(&l, &now, time.Hour, renewals, func(string) bool { return false }); l.hasStaleLease("a") {
		t.Fatal("a pause of the API server counts against a machine")
	}
	// Now only the controller's own Lease is renewed, so all agents are down.
	for range 20 {
		l.observeLeader(now, now)
		play(&l, &now, period, renewals, func(string) bool { return false })
	}
	if !l.hasStaleLease("a") {
		t.Fatal("an outage of all agents goes unnoticed")
	}
}

func TestLostVolumesDelayNoRebuild(t *testing.T) {
	c := clusterOf(1<<40, 1<<40, 1<<40, 1<<40)
	for range rebuildsPerMachine {
		lost := c.add("n3")
		lost.Spec.Copies, lost.Status.Report.Members[0].State = 1, "blank"
	}
	if !c.pass(c.add("n0", "n1", "n2"), "failed", 2*time.Minute) {
		t.Fatal("the copy is not rebuilt on n3")
	}
}

func TestOldCopyStaysWhileANewOneIsBad(t *testing.T) {
	c := clusterOf(1<<40, 1<<40, 1<<40, 1<<40)
	v := c.add("n0", "n1", "n2")
	v.Spec.Replicas = append(v.Spec.Replicas, api.Replica{Machine: "n3", Phase: api.Leaving})
	c.machines["n0"].PoolFailed = true
	if c.healAll(); v.ReplicaOn("n3").Phase != api.Leaving {
		t.Fatal("the old copy is", v.ReplicaOn("n3").Phase)
	}
}

func TestDrainWaitsForASilentUser(t *testing.T) {
	c := clusterOf(1, 1, 1, 1)
	v := c.add("n0", "n1", "n2")
	v.Status.Users, v.Status.Report.Primary = map[string]api.Use{"n3": {Token: "t", Running: true}}, "n3"
	c.machines["n3"].silence, c.machines["n0"].cordoned = time.Minute, true
	if len(c.planDrains(nil)["n0"]) == 0 {
		t.Fatal("the drain trusts a report that may be old")
	}
}

func TestUpgradeEndsIfTheReleaseHasNoFormat(t *testing.T) {
	c := clusterOf(0, 0)
	v := &api.DstVolume{}
	v.Status.Report = &api.Report{Format: "1.0", NewestFor: "1.0"}
	expect := func(wanted, when string) {
		t.Helper()
		if got := c.upgradeTarget(v, "1.2"); got != wanted {
			t.Fatalf("%s, the upgrade is to %q instead of %q", when, got, wanted)
		}
	}
	c.machines["n0"].Version, c.machines["n1"].Version = "1.2.0", "1.0.3"
	expect("", "while a machine is older")
	c.machines["n1"].Version = "1.2.1"
	expect("1.2", "when all machines have the release")
	v.Status.Report = &api.Report{Format: "1.1", NewestFor: "1.2"}
	expect("", "when the volume has the newest format of the release")
}
