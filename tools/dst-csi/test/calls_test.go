// SPDX-License-Identifier: GPL-2.0

//go:build machines

package test

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

// What the sidecars, the kubelet and a pod do.

func control() csi.ControllerClient       { return csi.NewControllerClient(conns[controller]) }
func agent(machine string) csi.NodeClient { return csi.NewNodeClient(conns[machine]) }

func metrics(address string) string {
	reply, err := http.Get("http://" + address + "/metrics/dst")
	if err != nil {
		return ""
	}
	defer reply.Body.Close()
	text, _ := io.ReadAll(reply.Body)
	return string(text)
}

// claim is a request for a volume, and then that volume.
type claim struct {
	name   string
	size   int64  // default 64 MiB
	fs     string // "block", "shared", or a file system; default ext4
	copies int    // default 2
	class  string // of its pools
	near   string // the machine of its pod; default n1
	source *csi.VolumeContentSource
	id     string
}

func (c *claim) isBlock() bool { return c.fs == "block" || c.fs == "shared" }

func (c *claim) capability() *csi.VolumeCapability {
	capability := &csi.VolumeCapability{AccessType: &csi.VolumeCapability_Mount{Mount: &csi.VolumeCapability_MountVolume{FsType: c.fs}},
		AccessMode: &csi.VolumeCapability_AccessMode{Mode: csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER}}
	if c.isBlock() {
		capability.AccessType = &csi.VolumeCapability_Block{Block: &csi.VolumeCapability_BlockVolume{}}
	}
	if c.fs == "shared" {
		capability.AccessMode.Mode = csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER
	}
	return capability
}

func (c *claim) create() error {
	r := &csi.CreateVolumeRequest{Name: "pvc-" + c.name, CapacityRange: &csi.CapacityRange{RequiredBytes: max(c.size, 64*mib)},
		VolumeCapabilities: []*csi.VolumeCapability{c.capability()}, VolumeContentSource: c.source,
		Parameters: map[string]string{"csi.storage.k8s.io/pvc/namespace": "default", "csi.storage.k8s.io/pvc/name": c.name},
		AccessibilityRequirements: &csi.TopologyRequirement{
			Preferred: []*csi.Topology{{Segments: map[string]string{api.MachineKey: max(c.near, "n1")}}}}}
	if c.class != "" {
		r.Parameters["class"] = c.class
	}
	if c.copies > 0 {
		r.Parameters["copies"] = fmt.Sprint(c.copies)
	}
	reply, err := control().CreateVolume(ctx, r)
	c.id = reply.GetVolume().GetVolumeId()
	return err
}

// provision makes the claim, the volume and the PersistentVolume.
func (e *test) provision(c claim) *claim {
	e.Helper()
	size := core.ResourceList{core.ResourceStorage: resource.MustParse("64Mi")}
	modes := []core.PersistentVolumeAccessMode{core.ReadWriteOnce}
	e.must(kube.Create(ctx, &core.PersistentVolumeClaim{Namespace: "default", Name: c.name,
		Spec: core.PersistentVolumeClaimSpec{AccessModes: modes, VolumeName: "pvc-" + c.name, StorageClassName: new("dst"),
			Resources: core.VolumeResourceRequirements{Requests: size}}}))
	e.retry(4*time.Minute, c.create)
	e.must(kube.Create(ctx, &core.PersistentVolume{Name: "pvc-" + c.name,
		Spec: core.PersistentVolumeSpec{AccessModes: modes, Capacity: size, PersistentVolumeSource: core.PersistentVolumeSource{
			CSI: &core.CSIPersistentVolumeSource{Driver: api.Driver, VolumeHandle: c.id}}}}))
	return &c
}

func (e *test) volume(c *claim) *api.DstVolume {
	e.Helper()
	v := new(api.DstVolume)
	e.must(kube.Get(ctx, client.ObjectKey{Name: c.id}, v))
	return v
}

// shows waits until "kubectl get" has this health, and returns the machines of the replicas: copies first.
func (e *test) shows(c *claim, health string, limit time.Duration) (replicas []string) {
	e.Helper()
	var v *api.DstVolume
	e.until(limit, c.name+" is "+health, func() bool {
		v = e.volume(c)
		return v.Status.Shown.Health == health && (health != "healthy" || (v.Status.IdlePrimary == "" && !strings.Contains(v.Status.Shown.Replicas, "leaving")))
	})
	for _, witness := range []bool{false, true} {
		for _, replica := range v.Spec.Replicas {
			if replica.Witness == witness {
				replicas = append(replicas, replica.Machine)
			}
		}
	}
	return replicas
}

// refused checks the code of an error, and a part of its text. It must not advise a risk.
func (e *test) refused(err error, code codes.Code, text string) {
	e.Helper()
	if status.Code(err) != code || !strings.Contains(fmt.Sprint(err), text) || strings.Contains(fmt.Sprint(err), " --") {
		e.Fatalf("got %v, wanted %v with %q", err, code, text)
	}
}

// pod makes a pod with some claims. No kubelet runs it.
func (e *test) pod(name, machine string, claims ...*claim) *core.Pod {
	pod := &core.Pod{Namespace: "default", Name: name,
		Spec: core.PodSpec{NodeName: machine, Containers: []core.Container{{Name: "c", Image: "none"}}}}
	for _, c := range claims {
		pod.Spec.Volumes = append(pod.Spec.Volumes, core.Volume{Name: c.name,
			PersistentVolumeClaim: &core.PersistentVolumeClaimVolumeSource{ClaimName: c.name}})
	}
	e.must(kube.Create(ctx, pod))
	return pod
}

func isGone(pod *core.Pod) bool {
	err := kube.Get(ctx, client.ObjectKeyFromObject(pod), pod)
	return err != nil && client.IgnoreNotFound(err) == nil
}

// stage is a claim on a machine.
type stage struct {
	*claim
	machine string
}

var stages []*stage

func (s *stage) staging() string { return "/var/lib/kubelet/" + s.name + ".staged" }
func (s *stage) target() string  { return "/var/lib/kubelet/" + s.name }

// file returns where the pod has its data.
func (s *stage) file() string {
	if path := "/proc/" + pidOf(s.machine) + "/root" + s.target(); s.isBlock() {
		return path
	} else {
		return path + "/data"
	}
}

func (c *claim) tryOn(machine string) (*stage, error) {
	s := &stage{c, machine}
	if !slices.ContainsFunc(stages, func(other *stage) bool { return *other == *s }) {
		stages = append(stages, s)
	}
	_, err := agent(machine).NodeStageVolume(ctx, &csi.NodeStageVolumeRequest{VolumeId: c.id, StagingTargetPath: s.staging(), VolumeCapability: c.capability()})
	if err == nil {
		_, err = agent(machine).NodePublishVolume(ctx, &csi.NodePublishVolumeRequest{VolumeId: c.id, StagingTargetPath: s.staging(),
			TargetPath: s.target(), VolumeCapability: c.capability()})
	}
	return s, err
}

func (e *test) use(c *claim, machine string) (s *stage) {
	e.Helper()
	e.retry(time.Minute, func() (err error) { s, err = c.tryOn(machine); return err })
	return s
}

func (s *stage) leave(e *test) {
	e.Helper()
	stages = slices.DeleteFunc(stages, func(other *stage) bool { return *other == *s })
	e.retry(time.Minute, func() error {
		_, err := agent(s.machine).NodeUnpublishVolume(ctx, &csi.NodeUnpublishVolumeRequest{VolumeId: s.id, TargetPath: s.target()})
		if err == nil {
			_, err = agent(s.machine).NodeUnstageVolume(ctx, &csi.NodeUnstageVolumeRequest{VolumeId: s.id, StagingTargetPath: s.staging()})
		}
		return err
	})
}

const blockSize = 4096

func record(n int64) []byte { return bytes.Repeat(fmt.Appendf(nil, "%15d\n", n), blockSize/16) }

// writer writes numbered records, each to its own block, until one fails.
type writer struct {
	acked   atomic.Int64 // records
	longest atomic.Int64 // nanoseconds for one of them
	stop    atomic.Bool
	ended   chan error
}

func (e *test) write(s *stage) *writer {
	e.Helper()
	file, err := os.OpenFile(s.file(), os.O_CREATE|os.O_WRONLY|syscall.O_DSYNC, 0o600)
	e.must(err)
	w := &writer{ended: make(chan error, 1)}
	e.Cleanup(func() { w.stop.Store(true) })
	go func() {
		var err error
		for n := int64(0); err == nil && !w.stop.Load(); n++ {
			began := time.Now()
			if _, err = file.WriteAt(record(n), n*blockSize); err == nil {
				w.acked.Store(n + 1)
			}
			w.longest.Store(max(w.longest.Load(), int64(time.Since(began))))
			time.Sleep(time.Second / 4)
		}
		file.Close()
		w.ended <- err
	}()
	e.goesOn(w)
	return w
}

func (e *test) goesOn(w *writer) {
	e.Helper()
	before := w.acked.Load()
	e.until(30*time.Second, "the writes go on", func() bool { return w.acked.Load() > before+2 })
}

// end stops a writer, and returns its error.
func (e *test) end(w *writer) error {
	e.Helper()
	w.stop.Store(true)
	select {
	case err := <-w.ended:
		return err
	case <-time.After(time.Minute):
		e.Fatal("a write hangs")
		return nil
	}
}

// fill writes some records, and returns their number.
func (e *test) fill(s *stage) int64 {
	e.Helper()
	w := e.write(s)
	e.must(e.end(w))
	return w.acked.Load()
}

// has checks that the first records are there. It returns how many follow them.
func (e *test) has(s *stage, records int64) (more int64) {
	e.Helper()
	file, err := os.Open(s.file())
	e.must(err)
	defer file.Close()
	block := make([]byte, blockSize)
	for n := int64(0); ; n++ {
		if _, err := file.ReadAt(block, n*blockSize); err == nil && bytes.Equal(block, record(n)) {
			continue
		} else if n < records {
			e.Fatalf("record %d of %d is lost on %s: %v", n, records, s.machine, err)
		}
		return n - records
	}
}

func (e *test) snapshot(c *claim, name string) *csi.VolumeContentSource {
	e.Helper()
	var reply *csi.CreateSnapshotResponse
	e.retry(3*time.Minute, func() (err error) {
		reply, err = control().CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: name, SourceVolumeId: c.id})
		return err
	})
	return &csi.VolumeContentSource{Type: &csi.VolumeContentSource_Snapshot{
		Snapshot: &csi.VolumeContentSource_SnapshotSource{SnapshotId: reply.Snapshot.SnapshotId}}}
}

func (c *claim) expand(size int64) error {
	_, err := control().ControllerExpandVolume(ctx, &csi.ControllerExpandVolumeRequest{VolumeId: c.id, CapacityRange: &csi.CapacityRange{RequiredBytes: size}})
	return err
}

// grow enlarges a staged volume, and checks the size that its pod sees.
func (e *test) grow(s *stage, size int64) {
	e.Helper()
	e.retry(3*time.Minute, func() error { return s.expand(size) })
	e.retry(time.Minute, func() error {
		_, err := agent(s.machine).NodeExpandVolume(ctx, &csi.NodeExpandVolumeRequest{VolumeId: s.id, VolumePath: s.target(),
			StagingTargetPath: s.staging(), CapacityRange: &csi.CapacityRange{RequiredBytes: size}})
		return err
	})
	e.hasSize(s, size)
}

func (e *test) hasSize(s *stage, size int64) {
	e.Helper()
	reply, err := agent(s.machine).NodeGetVolumeStats(ctx, &csi.NodeGetVolumeStatsRequest{VolumeId: s.id, VolumePath: s.target()})
	if e.must(err); reply.Usage[0].Total < size*8/10 || reply.Usage[0].Total > size {
		e.Fatalf("the pod sees %d bytes of %d", reply.Usage[0].Total, size)
	}
}
