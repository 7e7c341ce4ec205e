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
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
	rules "dst.internal/csi/control"
)

// failsOver checks that a new pod gets all acknowledged writes in time, and that the old one can't write.
func (e *test) failsOver(from, to string, limit time.Duration, fault func()) {
	e.Helper()
	c := e.provision(claim{name: "a"})
	old := e.use(c, from)
	pod, w := e.pod("p", from, c), e.write(old)
	began := time.Now()
	fault()
	e.until(limit, "the pod is deleted", func() bool { return isGone(pod) })
	s := e.use(c, to)
	took := time.Since(began)
	if e.Log("the new pod has the volume after", took); took > limit || !e.isTainted(from) {
		e.Fatal("too late, or without a taint")
	}
	records := w.acked.Load()
	e.has(s, records)
	e.hasEvent("a", from+" has lost the volume")
	e.sh("mend")
	start(from)
	if e.end(w) == nil || w.acked.Load() != records {
		e.Fatal("a write of the old pod was acknowledged")
	}
	old.leave(e)
	e.shows(c, "healthy", time.Minute)
	e.until(90*time.Second, "the taint goes", func() bool { return !e.isTainted(from) })
	records = e.fill(s)
	s.leave(e)
	e.has(e.use(c, from), records)
}

func TestCutMachineWithCopy(t *testing.T) {
	e := begin(t)
	e.failsOver("n1", "n5", 20*time.Second, func() { e.sh("cut_off all n1") })
}

func TestPowerLossWithoutCopy(t *testing.T) {
	e := begin(t)
	e.failsOver("n5", "n2", 20*time.Second, func() { e.powerOff("n5") })
}

func TestOnlyStorageNetworkIsLost(t *testing.T) {
	e := begin(t)
	e.failsOver("n1", "n2", 100*time.Second, func() { e.sh("cut_off storage n1") })
}

func TestManyVolumesFailOver(t *testing.T) {
	e := begin(t)
	var claims []*claim
	for n := range 12 {
		claims = append(claims, e.use(e.provision(claim{name: fmt.Sprint("a", n), fs: "block"}), "n1").claim)
	}
	pod := e.pod("p", "n1", claims...)
	e.powerOff("n1")
	e.until(20*time.Second, "the pod is deleted", func() bool { return isGone(pod) })
}

func TestSomePodsAreNotForced(t *testing.T) {
	e := begin(t)
	c, single := e.provision(claim{name: "a"}), e.provision(claim{name: "single", copies: 1})
	e.use(c, "n1")
	e.use(single, "n1")
	plain, kept := e.pod("plain", "n1", c), e.pod("kept", "n1", c)
	kept.Annotations = map[string]string{api.KeepPod: "true"}
	e.must(kube.Update(ctx, kept))
	foreign, unfenced, other := e.pod("foreign", "n1", c, &claim{name: "elsewhere"}), e.pod("unfenced", "n1", c, single), e.pod("other", "n1")
	e.sh("cut_off all n1")
	e.until(20*time.Second, "the pod is deleted", func() bool { return isGone(plain) })
	e.hasEvent("foreign", "nothing can fence its volume elsewhere")
	e.hasEvent("unfenced", "its volume single is not fenced yet")
	e.shows(single, "down", 10*time.Second)
	if isGone(kept) || isGone(foreign) || isGone(unfenced) || isGone(other) {
		t.Fatal("a pod was deleted by force that must stay")
	}
	if foreign.DeletionTimestamp == nil || unfenced.DeletionTimestamp == nil || kept.DeletionTimestamp != nil || other.DeletionTimestamp != nil {
		t.Fatal("a pod keeps its dead mount, or one without that is ending")
	}
}

func TestOutagesKillNoMount(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s := e.use(c, "n5")
	pod, w := e.pod("p", "n5", c), e.write(s)
	for _, outage := range []struct {
		cut     string
		seconds time.Duration
	}{{"api n5", 40}, {"api n1 n2 n3 n4 n5", 30}, {"all n1 n2 n3 n4 n5", 12}, {"all n1 n2 n3 n4 n5", 80}, {"storage n1 n2 n3 n4 n5", 85}} {
		// A second pod waits for the volume meanwhile, and would take it at its first chance.
		rival := make(chan error)
		e.sh("cut_off %s", outage.cut)
		time.Sleep((outage.seconds - 8) * time.Second)
		go func() { _, err := c.tryOn("n2"); rival <- err }()
		time.Sleep(8 * time.Second)
		e.sh("mend")
		if <-rival == nil || isGone(pod) {
			t.Fatal("the pod has lost its volume after a cut of", outage.cut)
		}
		e.goesOn(w)
		e.shows(c, "healthy", time.Minute)
	}
	e.must(e.end(w))
}

func TestAllMachinesLosePower(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	w := e.write(e.use(c, "n1"))
	e.sh("cut_off all n1 n2 n3 n4 n5")
	for _, name := range machines {
		e.powerOff(name)
	}
	_ = e.end(w)
	e.restore()
	e.has(e.use(c, "n1"), w.acked.Load())
	e.shows(c, "healthy", time.Minute)
}

func TestLostMachineIsRebuilt(t *testing.T) {
	e := begin(t)
	idle, used := e.use(e.provision(claim{name: "idle"}), "n1"), e.use(e.provision(claim{name: "used"}), "n5")
	records, w := e.fill(idle), e.write(used)
	idle.leave(e)
	e.powerOff("n1")
	e.shows(idle.claim, "degraded", 10*time.Second)
	time.Sleep(rebuildAfter - 20*time.Second)
	if len(e.volume(idle.claim).Spec.Replicas) != 3 {
		t.Fatal("the rebuild has begun too early")
	}
	for _, c := range []*claim{idle.claim, used.claim} {
		e.until(time.Minute, "it has all replicas without n1", func() bool {
			v := e.volume(c)
			return v.ReplicaOn("n1").Phase == api.Removed && v.Status.Shown.Health == "healthy"
		})
	}
	e.hasEvent("idle", "n1 is lost, so its replica is rebuilt on")
	e.restore()
	replicas := e.shows(idle.claim, "healthy", time.Minute)
	e.shows(used.claim, "healthy", time.Minute)
	if left := e.sh("on n1 dstctl pool show --json | jq '.copies | length'"); left != "0" {
		t.Fatal("n1 still has copies:", left)
	}
	// Only the new copy is left.
	e.powerOff(replicas[0])
	e.has(e.use(idle.claim, "n5"), records)
	e.goesOn(w)
}

func TestUnusedVolumeIsResynced(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s, replicas := e.use(c, "n5"), e.shows(c, "healthy", 20*time.Second)
	e.powerOff(replicas[0])
	records := e.fill(s)
	s.leave(e)
	e.restore()
	e.shows(c, "healthy", time.Minute)
	e.powerOff(replicas[1])
	e.has(e.use(c, "n5"), records)
}

func TestEvacuation(t *testing.T) {
	e := begin(t)
	var all []*stage
	var writers []*writer
	for _, c := range []claim{{name: "one", copies: 1}, {name: "two"}, {name: "three", copies: 3}, {name: "shared", fs: "shared"}} {
		all = append(all, e.use(e.provision(c), "n1"))
		writers = append(writers, e.write(all[len(all)-1]))
	}
	e.evacuate("n1")
	e.until(3*time.Minute, "n1 has no copies", func() bool { return e.sh("on n1 dstctl pool show --json | jq '.copies | length'") == "0" })
	for i, s := range all {
		e.shows(s.claim, "healthy", time.Minute)
		e.goesOn(writers[i])
		e.must(e.end(writers[i]))
		s.leave(e)
		e.has(e.use(s.claim, "n5"), writers[i].acked.Load())
	}
}

// drain cordons a machine, and waits until its budget names these claims.
func (e *test) drain(name, neededBy string) {
	e.Helper()
	e.patchNode(name, `{"spec": {"unschedulable": true}}`)
	e.until(time.Minute, fmt.Sprintf("%s is needed by %q", name, neededBy), func() bool {
		b := new(policy.PodDisruptionBudget)
		e.must(kube.Get(ctx, client.ObjectKey{Namespace: "dst", Name: "guard-" + name}, b))
		return b.Annotations[rules.NeededBy] == neededBy && (b.Spec.MinAvailable.IntValue() == 0) == (neededBy == "")
	})
}

func TestSecondDrainWaits(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	w, replicas := e.write(e.use(c, "n5")), e.shows(c, "healthy", 20*time.Second)
	e.drain(replicas[0], "")
	e.drain(replicas[1], "default/a")
	e.hasEvent(replicas[1], "default/a")
	e.drain(machines[slices.IndexFunc(machines, func(m string) bool { return !slices.Contains(replicas, m) })], "")
	e.powerOff(replicas[0])
	e.goesOn(w)
	e.patchNode(replicas[0], `{"spec": {"unschedulable": false}}`)
	// A gap in its own Lease does not let the last copy go.
	kill(replicas[1])
	time.Sleep(8 * time.Second)
	e.drain(replicas[1], "default/a")
	start(replicas[1])
	e.sh("mend")
	start(replicas[0])
	e.drain(replicas[1], "")
	if text := e.sh("on n5 dstctl status"); !strings.Contains(text, "HEALTHY") {
		t.Fatal("the drain went on too early:", text)
	}
	// A machine may be cordoned long before it is drained.
	e.powerOff(replicas[2])
	e.drain(replicas[1], "default/a")
	e.must(e.end(w))
}

func TestLostCopyOfUnusedVolume(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s := e.use(c, "n5")
	records := e.fill(s)
	s.leave(e)
	replicas := e.shows(c, "healthy", time.Minute)
	kill(replicas[0])
	e.sh("on %s dstctl copy remove %s --accept-data-loss", replicas[0], api.CopyName(c.id, e.volume(c).Spec.UUID))
	start(replicas[0])
	e.until(time.Minute, "an idle primary has rebuilt the replica", func() bool {
		r := e.volume(c).Status.Report
		return r.Primary != "n5" && r.Health == "healthy" && r.IsInSync(replicas[0])
	})
	e.shows(c, "healthy", time.Minute)
	e.powerOff(replicas[1])
	e.has(e.use(c, "n5"), records)
}

func TestIdlePrimaryThatIsCutOff(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a", fs: "block"})
	replicas := e.shows(c, "healthy", time.Minute)
	e.sh("cut_off storage %s", replicas[0])
	e.snapshot(c, "one")
	// The copy can't be resynced, so an idle primary runs the volume.
	idlePrimary := e.volume(c).Status.IdlePrimary
	e.sh("on %s dstctl volume show %s; cut_off api %[1]s", idlePrimary, c.id)
	e.fill(e.use(c, "n5"))
}

func TestRebuildGoesBack(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s, replicas := e.use(c, "n5"), e.shows(c, "healthy", time.Minute)
	w := e.write(s)
	spare := machines[slices.IndexFunc(machines, func(m string) bool { return !slices.Contains(replicas, m) })]
	// The new copy never gets its data.
	e.sh("on n5 dstctl volume set %s --resync pause", c.id)
	e.powerOff(replicas[0])
	e.until(2*rebuildAfter, "the rebuild begins", func() bool { return e.volume(c).Status.Report.Member(spare) != nil })
	e.powerOff(spare)
	e.sh("mend; cut_off all %s; on n5 dstctl volume set %s --resync resume", spare, c.id)
	start(replicas[0])
	e.until(3*rebuildAfter, "the old machine has a copy again", func() bool {
		v := e.volume(c)
		return v.IsComplete(v.Status.Report) && v.Wants(replicas[0])
	})
	e.must(e.end(w))
}

func TestDeletionAfterItsMachinesAreGone(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a", copies: 1})
	e.use(c, "n5")
	for _, name := range []string{"n1", "n5"} {
		e.powerOff(name)
		e.must(kube.Delete(ctx, &core.Node{Name: name}))
	}
	time.Sleep(75 * time.Second)
	copyName := api.CopyName(c.id, e.volume(c).Spec.UUID)
	_, err := control().DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: c.id})
	e.must(err)
	e.until(10*time.Second, "its object is gone", func() bool { return kube.Get(ctx, client.ObjectKey{Name: c.id}, new(api.DstVolume)) != nil })
	// A copy without its object is never erased.
	e.restore()
	time.Sleep(15 * time.Second)
	e.sh("on n1 dstctl copy remove %s --accept-data-loss", copyName)
}
