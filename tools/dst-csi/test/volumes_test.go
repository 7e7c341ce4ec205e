// SPDX-License-Identifier: GPL-2.0

//go:build machines

package test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

func TestClaimIsPlacedAndMoves(t *testing.T) {
	e := begin(t)
	began := time.Now()
	c := e.provision(claim{name: "a", near: "n4"})
	s := e.use(c, "n4")
	t.Log("from the claim to the mount:", time.Since(began))
	records := e.fill(s)
	// n1 shares its zone with n4.
	if replicas := e.shows(c, "healthy", 20*time.Second); replicas[0] != "n4" || len(replicas) != 3 || slices.Contains(replicas, "n1") {
		t.Fatal("placed on", replicas)
	}
	if text := metrics("10.9.1.4:9473"); !strings.Contains(text, fmt.Sprintf(`dst_volume_down{volume=%q,claim_namespace="default",claim="a"} 0`, c.id)) {
		t.Fatal("the metrics lack the claim:", text)
	}
	w := e.write(s)
	_, err := c.tryOn("n5")
	e.refused(err, codes.FailedPrecondition, "in use on n4")
	_, err = control().DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: c.id})
	e.refused(err, codes.FailedPrecondition, "in use on n4")
	e.must(e.end(w))
	began = time.Now()
	s.leave(e)
	e.has(e.use(c, "n5"), max(records, w.acked.Load()))
	if time.Since(began) > 5*time.Second {
		t.Fatal("a move took", time.Since(began))
	}
}

func (e *test) sanity(kind string) {
	out := e.sh(`on n1 csi-sanity --ginkgo.no-color --csi.endpoint %s --csi.controllerendpoint %s --csi.testvolumeaccesstype %s \
		--csi.testvolumesize %d --csi.testvolumeexpandsize %d`, socket("n1"), socket(controller), kind, 32*mib, 48*mib)
	e.Log(out[strings.Index(out, "SUCCESS!"):])
}

func TestSanityFileSystem(t *testing.T) { begin(t).sanity("mount") }
func TestSanityBlock(t *testing.T)      { begin(t).sanity("block") }

func TestBadClasses(t *testing.T) {
	e := begin(t)
	for key, value := range map[string]string{"copies": "4", "pool": "nope", "class": "nope", "zoneKey": "example.org/rack", "replicas": "2"} {
		_, err := control().CreateVolume(ctx, &csi.CreateVolumeRequest{Name: "a", Parameters: map[string]string{key: value},
			VolumeCapabilities: []*csi.VolumeCapability{new(claim).capability()}})
		e.refused(err, codes.InvalidArgument, key)
	}
	e.hasSize(e.use(e.provision(claim{name: "small", fs: "xfs"}), "n1"), 280*mib)
}

func TestClassChoosesPools(t *testing.T) {
	e := begin(t)
	e.sh(`for m in n2 n3; do on $m dstctl pool create "$(loop_disk $m-hdd 512M)" --class hdd; done`)
	e.until(90*time.Second, "the class has its room", func() bool {
		reply, err := control().GetCapacity(ctx, &csi.GetCapacityRequest{Parameters: map[string]string{"class": "hdd"}})
		size := reply.GetMaximumVolumeSize().GetValue()
		return err == nil && size > 300*mib && size < 512*mib
	})
	large := claim{name: "large", class: "hdd", size: 600 * mib}
	e.refused(large.create(), codes.ResourceExhausted, "The largest volume that fits")
	e.shows(e.provision(claim{name: "slow", class: "hdd", fs: "block"}), "healthy", 20*time.Second)
	e.shows(e.provision(claim{name: "fast", near: "n2", fs: "block"}), "healthy", 20*time.Second)
	e.sh(`for m in n2 n3; do on $m dstctl pool show --json |
		jq -e '[.copies[] | select(.in_pool | contains("_hdd")) | .claim] - ["fast"] == ["slow"]' || exit; done`)
	e.sh(`on n2 dstctl pool show --json | jq -e '.copies[] | select(.claim == "fast") | .in_pool == "dst_n2/pool"'`)
	e.clear()
	e.sh(`for m in n2 n3; do on $m dstctl pool remove --pool hdd; done`)
}

func TestCapacityIsWhatFits(t *testing.T) {
	e := begin(t)
	for _, copies := range []int{1, 2, 3} {
		var size int64
		e.until(20*time.Second, "the pools are empty", func() bool {
			reply, err := control().GetCapacity(ctx, &csi.GetCapacityRequest{Parameters: map[string]string{"copies": fmt.Sprint(copies)}})
			size = reply.GetMaximumVolumeSize().GetValue()
			return err == nil && size > 3800*mib
		})
		large := claim{name: "large", copies: copies, size: size + 64*mib}
		e.refused(large.create(), codes.ResourceExhausted, "The largest volume that fits")
		c := e.provision(claim{name: "fits", copies: copies, size: size, fs: "block"})
		e.shows(c, "healthy", 20*time.Second)
		e.refused(c.expand(size+1<<30), codes.ResourceExhausted, "no room")
		e.refused(c.expand(5<<40), codes.OutOfRange, "beyond 4Ti")
		e.clear()
	}
}

func TestExpansion(t *testing.T) {
	e := begin(t)
	for _, fs := range []string{"ext4", "xfs", "block"} {
		s := e.use(e.provision(claim{name: fs, fs: fs, size: 320 * mib}), "n5")
		w := e.write(s)
		e.grow(s, 700*mib)
		e.must(e.end(w))
		s.leave(e)
		e.must(s.expand(900 * mib))
		s = e.use(s.claim, "n2")
		e.grow(s, 900*mib)
		e.has(s, w.acked.Load())
	}
}

func TestExpansionWaitsForAllCopies(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s, replicas := e.use(c, "n1"), e.shows(c, "healthy", 20*time.Second)
	e.powerOff(replicas[1])
	e.refused(c.expand(400*mib), codes.Aborted, "no word from "+replicas[1])
	e.hasEvent("a", "degraded: no word from "+replicas[1])
	records := e.fill(s)
	e.restore()
	e.grow(s, 400*mib)
	e.has(s, records)
	e.hasEvent("a", "healthy again")
}

func TestDataIsNeverFormatted(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a", fs: "block"})
	s := e.use(c, "n1")
	records := e.fill(s)
	s.leave(e)
	c.fs = "ext4"
	_, err := c.tryOn("n2")
	e.refused(err, codes.FailedPrecondition, "does not format")
	c.fs = "block"
	e.has(e.use(c, "n3"), records)
	other := e.provision(claim{name: "b"})
	e.use(other, "n1").leave(e)
	other.fs = "xfs"
	_, err = other.tryOn("n1")
	e.refused(err, codes.FailedPrecondition, "has ext4, not xfs")
}

func TestSnapshotsAndClones(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s := e.use(c, "n5")
	w := e.write(s)
	before := w.acked.Load()
	snapshot := e.snapshot(c, "one")
	after := w.acked.Load()
	t.Log("the longest write:", time.Duration(w.longest.Load()))
	e.goesOn(w)
	twin := e.use(e.provision(claim{name: "twin", copies: 3, source: &csi.VolumeContentSource{
		Type: &csi.VolumeContentSource_Volume{Volume: &csi.VolumeContentSource_VolumeSource{VolumeId: c.id}}}}), "n5")
	e.has(twin, after+2)
	e.shows(twin.claim, "healthy", time.Minute)
	e.must(e.end(w))
	s.leave(e)
	unused := e.snapshot(c, "two")
	holders := e.shows(c, "healthy", 20*time.Second)
	_, err := control().DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: c.id})
	e.must(err)
	large := e.use(e.provision(claim{name: "large", size: 300 * mib, source: snapshot}), "n2")
	if e.hasSize(large, 300*mib); before+e.has(large, before) > after+1 {
		t.Fatal("the snapshot has later writes")
	}
	// One copy of a snapshot is enough.
	e.powerOff(holders[0])
	time.Sleep(6 * time.Second)
	last := e.use(e.provision(claim{name: "last", source: unused}), "n5")
	e.has(last, w.acked.Load())
	e.shows(last.claim, "healthy", time.Minute)
	var snapshots api.DstSnapshotList
	if e.must(kube.List(ctx, &snapshots)); len(snapshots.Items) != 2 || snapshots.Items[0].Status.Copies != 1 {
		t.Fatal("snapshots:", snapshots.Items)
	}
}

// A schedule takes the snapshots of many claims at once. Each must get both copies.
func TestSnapshotsAtOnce(t *testing.T) {
	e := begin(t)
	var claims []*claim
	for n := range 10 {
		claims = append(claims, e.use(e.provision(claim{name: fmt.Sprint("a", n)}), machines[n%2]).claim)
	}
	var calls sync.WaitGroup
	for _, c := range claims {
		calls.Go(func() {
			_, _ = control().CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: c.name, SourceVolumeId: c.id})
		})
	}
	calls.Wait()
	for _, c := range claims {
		s := new(api.DstSnapshot)
		if e.must(kube.Get(ctx, client.ObjectKey{Name: e.snapshot(c, c.name).GetSnapshot().SnapshotId}, s)); len(s.Status.Attempt.Holders) != 2 {
			t.Fatal("a snapshot is only on", s.Status.Attempt.Holders)
		}
	}
}

func TestSnapshotGoesOnWithoutAnAgent(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s, replicas := e.use(c, "n5"), e.shows(c, "healthy", 20*time.Second)
	w := e.write(s)
	kill(replicas[0])
	records := w.acked.Load()
	snapshot := e.snapshot(c, "one")
	start(replicas[0])
	e.has(e.use(e.provision(claim{name: "b", source: snapshot}), "n5"), records)
	e.must(e.end(w))
}

// A stop or any change of the volume ends a quiesce. The same call must still get its snapshot.
func TestSnapshotIsRepeatedAfterAShortQuiesce(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	records, replicas := e.fill(e.use(c, "n5")), e.shows(c, "healthy", 20*time.Second)
	signalHolders := func(signal syscall.Signal) {
		for _, name := range replicas {
			e.must(processes[name].Process.Signal(signal))
		}
	}
	signalHolders(syscall.SIGSTOP)
	defer signalHolders(syscall.SIGCONT)
	result := make(chan error, 1)
	go func() {
		_, err := control().CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "one", SourceVolumeId: c.id})
		result <- err
	}()
	e.retry(20*time.Second, func() error {
		_, err := shell("on n5 dstctl volume resume %s", c.id)
		return err
	})
	signalHolders(syscall.SIGCONT)
	e.must(<-result)
	e.has(e.use(e.provision(claim{name: "b", source: e.snapshot(c, "one")}), "n5"), records)
}

// Each process is killed at many moments of each call. The callers only repeat theirs.
func TestKilledAtEachStep(t *testing.T) {
	e := begin(t)
	all := append(slices.Clone(machines), controller)
	for round, delay := range []time.Duration{100, 400, 900, 1600} {
		disturbed := func(step func()) {
			done := make(chan bool)
			go func() {
				time.Sleep(delay * time.Millisecond)
				kill(all...)
				for _, name := range all {
					start(name)
				}
				close(done)
			}()
			defer func() { <-done }()
			step()
		}
		var c *claim
		var s *stage
		var snapshot *csi.VolumeContentSource
		disturbed(func() { c = e.provision(claim{name: fmt.Sprint("a", round)}) })
		disturbed(func() { s = e.use(c, "n2") })
		records := e.fill(s)
		disturbed(func() { e.grow(s, 200*mib) })
		disturbed(func() { snapshot = e.snapshot(c, c.name) })
		disturbed(func() { s.leave(e) })
		disturbed(func() { c = e.provision(claim{name: fmt.Sprint("b", round), source: snapshot}) })
		e.has(e.use(c, "n3"), records)
		disturbed(e.clear)
	}
}

func TestDriverIsNotInTheDataPath(t *testing.T) {
	e := begin(t)
	s := e.use(e.provision(claim{name: "a"}), "n1")
	pod, w := e.pod("p", "n1", s.claim), e.write(s)
	kill(append(slices.Clone(machines), controller)...)
	time.Sleep(30 * time.Second)
	e.restore()
	time.Sleep(20 * time.Second)
	if e.must(e.end(w)); time.Duration(w.longest.Load()) > time.Second || isGone(pod) {
		t.Fatal("the pod is gone, or a write took", time.Duration(w.longest.Load()))
	}
}

func TestRecover(t *testing.T) {
	e := begin(t)
	used, idle := e.use(e.provision(claim{name: "used"}), "n5"), e.use(e.provision(claim{name: "idle", fs: "block", copies: 3}), "n1")
	blank := e.provision(claim{name: "blank"})
	w, records, snapshot := e.write(used), e.fill(idle), e.snapshot(idle.claim, "one")
	e.grow(idle, 100*mib)
	idle.leave(e)
	kill(controller)
	for _, kind := range []client.Object{&api.DstVolume{}, &api.DstSnapshot{}, &api.DstMachine{}, &core.PersistentVolumeClaim{}, &core.PersistentVolume{}} {
		e.must(kube.DeleteAllOf(ctx, kind, client.InNamespace("default")))
	}
	e.powerOff("n2")
	e.restore()
	time.Sleep(20 * time.Second)
	t.Log(e.sh("dst-csi recover"))
	e.sh("dst-csi recover")
	got := e.sh(`kubectl get pvc -o json | jq -r '.items[] | [.metadata.name, (.spec | .volumeName, .volumeMode, .storageClassName, .resources.requests.storage)] | join(" ")'`)
	if got != "blank pvc-blank Filesystem dst 64Mi\nidle pvc-idle Block dst 100Mi\nused pvc-used Filesystem dst 64Mi" {
		t.Fatal("the claims are:", got)
	}
	for _, c := range []*claim{used.claim, idle.claim, blank} {
		e.shows(c, "healthy", time.Minute)
	}
	e.must(e.end(w))
	e.has(e.use(idle.claim, "n5"), records)
	e.fill(e.use(blank, "n2"))
	e.has(e.use(e.provision(claim{name: "clone", fs: "block", source: snapshot}), "n3"), records)
	// The controller knows again whom to fence.
	pod := e.pod("p", "n5", used.claim)
	e.powerOff("n5")
	e.until(20*time.Second, "the pod is deleted", func() bool { return isGone(pod) })
	e.has(e.use(used.claim, "n1"), w.acked.Load())
}

func TestShared(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a", fs: "shared"})
	replicas := e.shows(c, "healthy", 30*time.Second)
	first := e.use(c, replicas[1])
	e.until(30*time.Second, "the only user is the primary", func() bool { return e.volume(c).Status.Report.Primary == replicas[1] })
	second := e.use(c, "n5")
	e.has(second, e.fill(first))
	e.sh("on n5 dstctl status")
	e.grow(second, 128*mib)
	e.sh("on n5 blkdiscard -f %s", second.target())
	if written := e.sh("on %s dstctl volume show %s --json | jq .written", replicas[1], c.id); written != "0" {
		t.Fatal("after a discard, written:", written)
	}
	w, pod := e.write(second), e.pod("p", replicas[1], c)
	e.snapshot(c, "one")
	e.powerOff(replicas[1])
	time.Sleep(20 * time.Second)
	if e.goesOn(w); isGone(pod) {
		t.Fatal("a pod with a shared volume was deleted by force")
	}
	e.restore()
	e.shows(c, "healthy", time.Minute)
	e.must(e.end(w))
	e.has(e.use(c, replicas[1]), w.acked.Load())
	mounted := claim{name: "b", fs: "shared", copies: 1}
	e.refused(mounted.create(), codes.InvalidArgument, "2 or 3 copies")
}
