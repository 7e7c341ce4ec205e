// SPDX-License-Identifier: GPL-2.0

//go:build machines

package test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

// replacePool gives a machine without copies a pool on the disk that a command prints, until the end
// of the test. Without a command, the machine has no pool.
func (e *test) replacePool(machine, command string) {
	e.Helper()
	replace := func(command string) {
		kill(machine)
		e.sh("remove_disk %s; on %[1]s rm -f /etc/dst/pool.json", machine)
		if command != "" {
			e.sh("m=%s; (%s) > /var/tmp/machines/$m.disk; make_pool $m", machine, command)
		}
		e.must(kube.DeleteAllOf(ctx, &api.DstMachine{}, client.MatchingFields{"metadata.name": machine}))
		start(machine)
		e.reports([]string{machine}, func(s api.MachineStatus) bool { return (s.Address != "") == (command != "") })
	}
	replace(command)
	e.Cleanup(func() { e.restore(); e.clear(); replace("loop_disk $m 4G") })
}

// lastDisk is the number of the last simdisk. They are used from the top.
var lastDisk = 32

// simDisk returns the path of a new simdisk, and a function for the commands of that disk.
func (e *test) simDisk() (path string, tell func(command string)) {
	lastDisk--
	n := lastDisk
	tell = func(command string) { e.sh("echo %d %s > /sys/module/simdisk/parameters/command", n, command) }
	e.sh("modprobe simdisk")
	tell("add 2097152 0")
	tell("delay 100 200")
	return fmt.Sprint("/dev/sim", n), tell
}

// faultyDisk gives n1 a pool on a simdisk, and returns a function for the commands of that disk.
func (e *test) faultyDisk() func(command string) {
	path, tell := e.simDisk()
	e.replacePool("n1", "echo "+path)
	e.Cleanup(func() {
		tell("hang 0")
		tell("fail 0")
		e.restore()
		for len(stages) > 0 {
			stages[0].leave(e)
		}
		e.powerOff("n1") // a pool that could not write needs a reboot
	})
	return tell
}

// leaves waits until a volume has all its replicas in sync, and none of them on a machine.
func (e *test) leaves(c *claim, machine string, limit time.Duration) {
	e.Helper()
	e.until(limit, c.name+" is healthy without "+machine, func() bool {
		v := e.volume(c)
		return !v.Wants(machine) && v.IsComplete(v.Status.Report) && v.Status.Shown.Health == "healthy"
	})
}

// survivesDisk checks all that must follow when the disk of n1 gets a fault, and the machine lives.
func (e *test) survivesDisk(fault string) {
	tell := e.faultyDisk()
	idle, used := e.use(e.provision(claim{name: "idle"}), "n5"), e.use(e.provision(claim{name: "used"}), "n5")
	records, w := e.fill(idle), e.write(used)
	idle.leave(e)
	tell(fault)
	e.reports([]string{"n1"}, func(s api.MachineStatus) bool { return s.PoolFailed })
	e.hasEvent("n1", "DST puts no new copies here")
	e.hasEvent("idle", "degraded: n1: ")
	e.hasEvent("used", "degraded: n1: ")
	if c := e.provision(claim{name: "new"}); slices.Contains(e.shows(c, "healthy", time.Minute), "n1") {
		e.Fatal("a new claim has a replica on the bad disk")
	}
	e.leaves(used.claim, "n1", 2*rebuildAfter)
	e.leaves(idle.claim, "n1", rebuildAfter)
	e.goesOn(w)
	e.must(e.end(w))
	s := e.use(idle.claim, "n1")
	e.has(s, records)
	s.leave(e)
	// A deletion does not wait for the bad disk.
	_, err := control().DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: idle.id})
	e.must(err)
}

func TestDeadDisk(t *testing.T)     { begin(t).survivesDisk("fail 3") }
func TestReadOnlyDisk(t *testing.T) { begin(t).survivesDisk("fail 2") }

// n1 has a second pool, whose disk dies. Each volume has only one copy, so no other machine can help.
func TestDeadPoolHoldsUpOnlyItsSnapshots(t *testing.T) {
	e := begin(t)
	path, tell := e.simDisk()
	e.sh("on n1 dstctl pool create %s --class hdd", path)
	e.Cleanup(func() { tell("fail 0"); e.clear(); e.sh("on n1 dstctl pool remove --pool hdd") })
	e.until(90*time.Second, "the class has its room", func() bool {
		reply, _ := control().GetCapacity(ctx, &csi.GetCapacityRequest{Parameters: map[string]string{"class": "hdd", "copies": "1"}})
		return reply.GetAvailableCapacity() > 0
	})
	good, bad := e.provision(claim{name: "good", copies: 1}), e.provision(claim{name: "bad", copies: 1, class: "hdd"})
	records := e.fill(e.use(good, "n1"))
	old, hidden := e.snapshot(good, "old").GetSnapshot().SnapshotId, e.snapshot(bad, "hidden").GetSnapshot().SnapshotId
	e.shows(bad, "healthy", time.Minute)
	tell("fail 3")
	e.sh("on n1 dstctl pool show --json | jq -e '.unreadable | length == 1'")

	e.has(e.use(e.provision(claim{name: "restored", copies: 1, source: e.snapshot(good, "new")}), "n1"), records)
	_, err := control().DeleteSnapshot(ctx, &csi.DeleteSnapshotRequest{SnapshotId: old})
	e.must(err)
	e.sh(`on n1 dstctl pool show --json | jq -e '[.snapshots[].snapshot] | length == 1 and .[0] != "%s"'`, old)

	// The snapshot in the dead pool does not count as erased. It is erased when the disk is back.
	_, _ = control().DeleteSnapshot(ctx, &csi.DeleteSnapshotRequest{SnapshotId: hidden})
	s := new(api.DstSnapshot)
	if e.must(kube.Get(ctx, client.ObjectKey{Name: hidden}, s)); !s.Spec.Destroy || s.StateOn("n1") != api.PartReady {
		t.Fatal("the snapshot in the dead pool is", s.StateOn("n1"))
	}
}

func TestHungDisk(t *testing.T) {
	e := begin(t)
	tell := e.faultyDisk()
	s, idle := e.use(e.provision(claim{name: "a"}), "n1"), e.provision(claim{name: "idle"})
	w := e.write(s)
	tell("hang 3")
	time.Sleep(80 * time.Second)
	e.goesOn(w)
	e.must(e.end(w))
	takes := func(what string, limit time.Duration, step func()) {
		began := time.Now()
		step()
		if t.Log(what, "took", time.Since(began)); time.Since(began) > limit {
			t.Error("that is more than", limit)
		}
	}
	takes("the unmount", 10*time.Second, func() { s.leave(e) })
	takes("the mount", 10*time.Second, func() { e.fill(e.use(idle, "n1")) })
	e.hasEvent("idle", "hangs")
	e.leaves(s.claim, "n1", 2*rebuildAfter)
	e.leaves(idle, "n1", rebuildAfter)
	e.has(e.use(s.claim, "n2"), w.acked.Load())
}

// With three machines, the copies stay. They return by themselves when the disk answers again.
func TestHungDiskReturns(t *testing.T) {
	e := begin(t)
	e.replacePool("n4", "")
	tell := e.faultyDisk()
	s, single := e.use(e.provision(claim{name: "a"}), "n5"), e.use(e.provision(claim{name: "single", copies: 1}), "n1")
	w, waiting, pod := e.write(s), e.write(single), e.pod("p", "n5", s.claim)
	tell("hang 3")
	e.reports([]string{"n1"}, func(s api.MachineStatus) bool { return strings.Contains(s.Problem, "hangs") })
	time.Sleep(2 * time.Second)
	e.powerOff("n5")
	e.until(20*time.Second, "the pod is deleted", func() bool { return isGone(pod) })
	e.has(e.use(s.claim, "n2"), w.acked.Load())
	tell("hang 0")
	e.restore()
	e.shows(s.claim, "healthy", 2*time.Minute)
	e.shows(single.claim, "healthy", time.Minute)
	e.goesOn(waiting)
	e.must(e.end(waiting))
}

// The agent of n4 reaches the API server, but a firewall hides its pool, which is the emptiest.
// One firewall drops packets, and the other rejects them. The pool is empty, so it does not listen.
func TestUnreachablePoolGetsNoCopies(t *testing.T) {
	e := begin(t)
	for _, firewall := range []string{"storage", "port"} {
		e.sh("cut_off %s n4", firewall)
		e.reports([]string{"n4"}, func(s api.MachineStatus) bool { return strings.Contains(s.Problem, "firewall") })
		if replicas := e.shows(e.provision(claim{name: firewall, near: "n4"}), "healthy", time.Minute); slices.Contains(replicas, "n4") {
			t.Fatal("placed on", replicas)
		}
		e.sh("mend")
		e.reports([]string{"n4"}, func(s api.MachineStatus) bool { return s.Problem == "" })
	}
}

// A file system can have its copy on any disk. Raw block with small sectors can't, and says so.
func TestMachineWithLargeSectors(t *testing.T) {
	e := begin(t)
	e.replacePool("n4", "")
	files, raw := e.use(e.provision(claim{name: "files"}), "n5"), e.use(e.provision(claim{name: "raw", fs: "block"}), "n5")
	records := e.fill(files)
	e.replacePool("n4", "loop_disk $m 8G -b 4096")
	e.powerOff("n1")
	e.leaves(files.claim, "n1", 2*rebuildAfter)
	e.hasEvent("raw", "no other machine can take the replica of n1")
	e.has(files, records)
	e.fill(raw)
	large := e.use(e.provision(claim{name: "large", fs: "block", near: "n4"}), "n5")
	if size := e.sh("on n5 blockdev --getss %s %s | xargs", raw.target(), large.target()); !strings.HasPrefix(size, "512 4096") {
		t.Fatal("their sectors have", size)
	}
}
