// SPDX-License-Identifier: GPL-2.0

//go:build machines

package test

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
)

// release names the files of a build of DST.
type release struct {
	driver, chart string
	tools         string // the root of its installation; empty for the machines' own
	module        string // a command that loads it
}

var (
	today = release{"dst-csi", "/x/bin/chart.yaml", "", "modprobe dstblk"}
	first = release{"/x/old/dst-csi", "/x/bin/old-chart.yaml", "/x/old/root", "insmod /x/old/kmod/dstblk.ko"}
)

// workload is a pod that writes, and that is moved.
type workload struct {
	*stage
	*writer
}

// upgrade is a test with workloads, and with data that has to last.
type upgrade struct {
	*test
	workloads []*workload
	snapshots map[*csi.VolumeContentSource]int64 // with the records that each must have
}

func (e *upgrade) run(c *claim, machine string) {
	s := e.use(c, machine)
	e.workloads = append(e.workloads, &workload{s, e.write(s)})
}

func (e *upgrade) allGoOn() {
	e.Helper()
	for _, w := range e.workloads {
		e.shows(w.claim, "healthy", 3*time.Minute)
		e.goesOn(w.writer)
	}
}

func (e *upgrade) evict(w *workload) {
	e.must(e.end(w.writer))
	w.leave(e.test)
}

// resume starts a workload with a new file, so that old records can't stand in for lost ones.
func (e *upgrade) resume(w *workload, machine string) {
	w.stage = e.use(w.claim, machine)
	e.has(w.stage, w.acked.Load())
	e.must(os.Remove(w.file()))
	w.writer = e.write(w.stage)
}

func (e *upgrade) takeSnapshots() {
	for _, w := range e.workloads {
		records := w.acked.Load()
		e.snapshots[e.snapshot(w.claim, fmt.Sprint("s", len(e.snapshots)))] = records
	}
}

// hasTwins returns true if a machine has its copy of a snapshot from another one, which still has it.
func (e *upgrade) hasTwins(source *csi.VolumeContentSource) bool {
	return e.sh(`kubectl get dstsnapshot %s -o json | jq '.status | [.parts[.attempt.holders[]].node] | length > (unique | length)'`,
		source.GetSnapshot().GetSnapshotId()) == "true"
}

// restoreSnapshots makes a claim of each snapshot, reads it, and deletes it.
func (e *upgrade) restoreSnapshots(name string) {
	n := 0
	for source, records := range e.snapshots {
		n++
		c := claim{name: fmt.Sprint(name, n), source: source}
		if driver == first.driver && e.hasTwins(source) {
			c.copies = 1 // as upgrades.md says under "Go back"
		}
		clone := e.use(e.provision(c), "n5")
		e.has(clone, records)
		e.shows(clone.claim, "healthy", 2*time.Minute)
		clone.leave(e.test)
		e.retry(time.Minute, func() error {
			_, err := control().DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: clone.id})
			return err
		})
	}
}

// changeDriver does what "helm upgrade" does.
func (e *upgrade) changeDriver(r release) {
	e.sh("kubectl apply --validate=false -f %s", r.chart)
	driver = r.driver
	for _, name := range append([]string{controller}, machines...) {
		kill(name)
		e.restore()
		e.allGoOn()
	}
}

// changeTools drains each machine in turn, and reboots it with other programs.
func (e *upgrade) changeTools(r release) {
	for i, name := range machines {
		if name != "n5" { // it has no pool, so nothing guards it
			e.drain(name, "")
		}
		for _, w := range e.workloads {
			if w.machine == name {
				e.evict(w)
				e.resume(w, machines[(i+1)%len(machines)])
			}
		}
		e.powerOff(name)
		for _, w := range e.workloads {
			e.goesOn(w.writer)
		}
		e.sh("use_tools %s %s", name, r.tools)
		e.restore()
		e.allGoOn()
	}
}

// changeModule reboots all machines at once, because they share a kernel.
func (e *upgrade) changeModule(r release) {
	for _, w := range e.workloads {
		e.evict(w)
	}
	for _, name := range machines {
		e.powerOff(name)
	}
	e.sh("change_module %s", r.module)
	e.restore()
	for _, w := range e.workloads {
		e.resume(w, w.machine)
	}
}

// isProtected waits until a volume has all its checksums, and only encrypted links.
func (e *upgrade) isProtected(s *stage) {
	e.Helper()
	e.retry(3*time.Minute, func() error {
		_, err := shell(`on %s dstctl volume show %s --json | jq -e '.checksums and .checksums_done == .checksums_total and
			([.nodes[] | select(.where | contains("://")).encryption] | unique == ["on"])'`, s.machine, s.id)
		return err
	})
}

// The real driver, chart, programs and module of 1.0 become today's, in the order of the guide, and go back. So each
// release of the programs meets both modules. selftests/howto/upgrade changes the module of one machine at a time.
func TestUpgradeFromFirstRelease(t *testing.T) {
	e := &upgrade{test: begin(t), snapshots: map[*csi.VolumeContentSource]int64{}}
	become := func(r release) {
		e.workloads = nil
		for _, name := range machines {
			e.sh("use_tools %s %s", name, r.tools)
		}
		e.changeDriver(r)
		e.changeModule(r)
	}
	become(first)
	for _, name := range machines[:4] {
		e.replacePool(name, "loop_disk $m 4G")
	}
	t.Cleanup(func() { e.restore(); e.clear(); become(today) })
	idle := e.use(e.provision(claim{name: "idle"}), "n2")
	records := e.fill(idle)
	idle.leave(e.test)
	idleHasData := func() *stage {
		s := e.use(idle.claim, "n3")
		e.has(s, records)
		return s
	}
	e.run(e.provision(claim{name: "pair"}), "n5")
	e.run(e.provision(claim{name: "three", copies: 3}), "n1")
	e.takeSnapshots()

	t.Log("today's driver on machines with 1.0")
	e.changeDriver(today)
	e.run(e.provision(claim{name: "new", near: "n4"}), "n4")
	e.grow(e.workloads[0].stage, 128*mib)
	e.takeSnapshots()
	e.restoreSnapshots("between")

	t.Log("the machines")
	e.changeTools(today)
	e.changeModule(today)
	idle = idleHasData()
	e.isProtected(idle)
	idle.leave(e.test)
	for _, w := range e.workloads {
		e.isProtected(w.stage)
	}

	t.Log("the snapshots of 1.0 follow their volumes")
	e.evacuate("n1")
	e.retry(15*time.Minute, func() error {
		_, err := shell(`on n1 dstctl pool show --json | jq -e '.copies + .snapshots == []'`)
		return err
	})
	e.restore()
	e.allGoOn()
	e.takeSnapshots()
	e.restoreSnapshots("after")

	t.Log("back")
	e.changeTools(first)
	e.changeModule(first)
	e.changeDriver(first)
	e.restoreSnapshots("back")
	idleHasData()
	for _, w := range e.workloads {
		e.must(e.end(w.writer))
		e.has(w.stage, w.acked.Load())
	}
}
