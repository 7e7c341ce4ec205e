// SPDX-License-Identifier: GPL-2.0

package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
	"dst.internal/csi/rpc"
)

const (
	// requestKey is a label of a DstVolume, with a hash of the request's name. After a failed creation,
	// the object stays until the machines that are away have erased their copies. The next try for the
	// same request then needs another object name, so requests are looked up by this label.
	requestKey   = api.Group + "/request"
	creationTime = 3 * time.Minute // a creation that reports an error is given up after this time
	queueTime    = time.Hour       // any creation is given up after this time. The pools may have a long queue
	fsBlockSize  = 4096            // for file systems, so that a copy fits on a disk with any sector size
	defaultSize  = 1 << 30
	leastMaxSize = 4 << 40
)

func (s *server) CreateVolume(ctx context.Context, r *csi.CreateVolumeRequest) (*csi.CreateVolumeResponse, error) {
	spec, err := s.specFor(ctx, r)
	if err != nil {
		return nil, err
	}
	v, err := s.findOrPlace(ctx, r, spec)
	if err != nil {
		return nil, err
	}
	if err := await(ctx, s, v, func() error { return s.checkCreated(ctx, v) }); err != nil {
		return nil, err
	}
	// A primary needs no copy of its own, so any machine with an agent will do.
	return &csi.CreateVolumeResponse{Volume: &csi.Volume{VolumeId: v.Name, CapacityBytes: v.Spec.Size, ContentSource: r.GetVolumeContentSource(),
		AccessibleTopology: []*csi.Topology{{Segments: map[string]string{api.AgentKey: "true"}}}}}, nil
}

// specFor checks a request, and returns the spec that it asks for, without replicas and sizes.
func (s *server) specFor(ctx context.Context, r *csi.CreateVolumeRequest) (*api.VolumeSpec, error) {
	capabilities := r.GetVolumeCapabilities()
	if r.GetName() == "" || len(capabilities) == 0 {
		return nil, rpc.Missing("name, or no volume capabilities")
	}
	class, err := parseClass(r.GetParameters())
	if err != nil {
		return nil, err
	}
	class.Request, class.Shared = r.GetName(), slices.ContainsFunc(capabilities, rpc.IsShared)
	class.Claim.FSType = rpc.FSType(capabilities[0])
	for _, capability := range capabilities {
		if err := rpc.CheckCapability(capability, class.Shared); err != nil {
			return nil, err
		}
	}
	switch {
	case len(r.GetMutableParameters()) > 0:
		return nil, status.Error(codes.InvalidArgument, "the driver has no VolumeAttributesClasses")
	case class.Shared && class.Copies < 2:
		return nil, status.Error(codes.InvalidArgument, "ReadWriteMany needs a class with 2 or 3 copies")
	}
	if claim := new(core.PersistentVolumeClaim); class.Claim.Name != "" {
		if err := s.fresh.Get(ctx, client.ObjectKey{Namespace: class.Claim.Namespace, Name: class.Claim.Name}, claim); client.IgnoreNotFound(err) != nil {
			return nil, err
		}
		if claim.Spec.StorageClassName != nil && len(claim.Spec.AccessModes) > 0 {
			class.Claim.Class, class.Claim.Access = *claim.Spec.StorageClassName, string(claim.Spec.AccessModes[0])
		}
	}
	return &api.VolumeSpec{Identity: class}, nil
}

func originOf(r *csi.CreateVolumeRequest) string {
	source := r.GetVolumeContentSource()
	return cmp.Or(source.GetSnapshot().GetSnapshotId(), source.GetVolume().GetVolumeId())
}

// matchesRequest returns true if a volume that exists is what a request asks for.
func matchesRequest(v *api.DstVolume, r *csi.CreateVolumeRequest, spec *api.VolumeSpec) bool {
	size := r.GetCapacityRange()
	return v.Spec.Copies == spec.Copies && v.Spec.Shared == spec.Shared && v.Spec.Pool == spec.Pool && v.Spec.PoolClass == spec.PoolClass &&
		v.Spec.Size >= size.GetRequiredBytes() && (size.GetLimitBytes() == 0 || v.Spec.Size <= size.GetLimitBytes()) &&
		(v.Spec.Recovered || originOf(r) == cmp.Or(v.Spec.Source, &api.Source{}).Origin)
}

// volumesOfRequest returns the objects that were made for a request. A repeated call usually finds its volume
// in the cache, and then reads only that object from the API server.
func (s *server) volumesOfRequest(ctx context.Context, hash string) ([]api.DstVolume, error) {
	var all api.DstVolumeList
	if err := s.client.List(ctx, &all, client.MatchingLabels{requestKey: hash}); err != nil {
		return nil, err
	}
	for _, cached := range all.Items {
		if v, err := s.getVolume(ctx, cached.Name); err == nil {
			return []api.DstVolume{*v}, nil
		}
	}
	var fresh api.DstVolumeList
	err := s.fresh.List(ctx, &fresh, client.MatchingLabels{requestKey: hash})
	return fresh.Items, err
}

// findOrPlace returns the volume of a request. It makes the object if there is none.
func (s *server) findOrPlace(ctx context.Context, r *csi.CreateVolumeRequest, spec *api.VolumeSpec) (*api.DstVolume, error) {
	hash := nameFor("k", r.GetName())
	earlier, err := s.volumesOfRequest(ctx, hash)
	if err != nil {
		return nil, err
	}
	v := new(api.DstVolume)
	v.Name, v.Labels = hash, map[string]string{requestKey: hash}
	for n := 1; slices.ContainsFunc(earlier, func(old api.DstVolume) bool { return old.Name == v.Name }); n++ {
		v.Name = fmt.Sprintf("%s%d", hash, n)
	}
	for i := range earlier {
		if old := &earlier[i]; !old.Spec.Destroy && matchesRequest(old, r, spec) {
			return old, nil
		} else if !old.Spec.Destroy {
			return nil, status.Errorf(codes.AlreadyExists, "volume %s exists for this name, with other settings", old.Name)
		}
	}
	source, err := s.sourceOf(ctx, r, hash)
	if err != nil {
		return nil, err
	}
	s.placing.Lock()
	defer s.placing.Unlock()
	state, err := s.readCluster(ctx)
	if err != nil {
		return nil, err
	}
	if err := state.completeSpec(spec, r, source); err != nil {
		return nil, err
	}
	v.Spec = *spec
	if err := s.client.Create(ctx, v); err != nil {
		return nil, retryLater("can't make the DstVolume: %v", err)
	}
	return v, s.awaitCache(ctx, v)
}

// sourceOf returns the snapshot that a volume begins with, or nil. To clone a volume, it takes a new snapshot.
func (s *server) sourceOf(ctx context.Context, r *csi.CreateVolumeRequest, hash string) (*api.DstSnapshot, error) {
	source := r.GetVolumeContentSource()
	if source == nil {
		return nil, nil
	}
	if source.GetVolume() != nil {
		return s.snapshot(ctx, "c"+hash[1:], source.GetVolume().GetVolumeId(), hash)
	}
	snapshot := new(api.DstSnapshot)
	if err := s.get(ctx, source.GetSnapshot().GetSnapshotId(), snapshot); err != nil {
		return nil, err
	}
	if !snapshot.IsReady() || snapshot.Spec.Destroy {
		return nil, status.Errorf(codes.NotFound, "snapshot %s is not ready, or is being deleted", snapshot.Name)
	}
	return snapshot, nil
}

// completeSpec gives the spec of a new volume its identity, its sizes and its replicas.
func (c *cluster) completeSpec(spec *api.VolumeSpec, r *csi.CreateVolumeRequest, source *api.DstSnapshot) (err error) {
	var least int64
	preferred := ""
	if topologies := r.GetAccessibilityRequirements().GetPreferred(); len(topologies) > 0 {
		preferred = topologies[0].GetSegments()[api.MachineKey]
	}
	if source != nil {
		least = source.Status.Attempt.Size
	} else if size := r.GetCapacityRange(); size.GetRequiredBytes() == 0 {
		least = min(defaultSize, cmp.Or(size.GetLimitBytes(), defaultSize)/mebibyte*mebibyte)
	}
	if spec.Claim.FSType == "xfs" {
		least = max(least, minXFSSize)
	}
	if err := c.checkClass(&spec.Identity); err != nil {
		return err
	}
	if spec.Size, err = sizeFor(r.GetCapacityRange(), least); err != nil {
		return err
	}
	spec.UUID, spec.Time = string(uuid.NewUUID()), c.now.Unix()
	spec.MaxSize = maxSizeFor(spec.Size)
	if source != nil {
		if err := c.placeCloned(spec, source, preferred); err != nil {
			return err
		}
		spec.Source.Origin = originOf(r)
	}
	if !c.place(spec, preferred) {
		largest, err := c.capacity(spec.Identity)
		if err != nil {
			return err
		}
		return status.Errorf(codes.ResourceExhausted,
			"%d machines need a pool with room for %s. The largest volume that fits has %s. See 'kubectl get dstmachines'",
			c.leastCopies(&spec.Identity), quantity(spec.Size), quantity(largest))
	}
	if source == nil {
		spec.BlockSize = c.blockSize(spec)
	}
	return nil
}

// blockSize returns the sector size of a new volume. Raw block gets the smallest that its pools allow,
// because virtual machines may expect 512.
func (c *cluster) blockSize(spec *api.VolumeSpec) int64 {
	size := int64(512)
	if spec.Claim.FSType != "" {
		size = fsBlockSize
	}
	for _, replica := range spec.Replicas {
		if !replica.Witness {
			size = max(size, c.machine(replica.Machine).BlockSize)
		}
	}
	return size
}

// checkClass returns an error if a parameter names what no storage machine has. It is likely a typo.
func (c *cluster) checkClass(class *api.Identity) error {
	hosts := c.hosts("", "")
	if len(hosts) > 0 && len(c.hosts("", class.PoolClass)) == 0 {
		return status.Errorf(codes.InvalidArgument, "no machine has a pool of the class %q. See 'dstctl pool list' there", class.PoolClass)
	}
	if len(hosts) > 0 && len(c.hosts(class.Pool, "")) == 0 {
		return status.Errorf(codes.InvalidArgument, "the class asks for the pool %q, which no machine has. See 'kubectl get dstmachines'", class.Pool)
	}
	if len(hosts) > 0 && class.ZoneKey != core.LabelTopologyZone &&
		!slices.ContainsFunc(hosts, func(m *machine) bool { return m.labels[class.ZoneKey] != "" }) {
		return status.Errorf(codes.InvalidArgument, "the zoneKey of the class is %q, but no machine with a pool has that label", class.ZoneKey)
	}
	return nil
}

// placeCloned places copies on the machines that have the snapshot. One is enough: the other copies are
// synced from it. If none of those pools has room, one of them gets a temporary copy.
func (c *cluster) placeCloned(spec *api.VolumeSpec, source *api.DstSnapshot, preferred string) error {
	if spec.MaxSize, spec.BlockSize = source.Spec.MaxSize, source.Spec.BlockSize; spec.Size > spec.MaxSize {
		return status.Errorf(codes.OutOfRange, "a clone of this snapshot can't be larger than %s", quantity(spec.MaxSize))
	}
	if spec.PoolClass != source.Spec.PoolClass {
		return status.Errorf(codes.InvalidArgument, "a clone shares the pools of its source. Use a StorageClass whose parameter class is %q", source.Spec.PoolClass)
	}
	holders := slices.DeleteFunc(slices.Clone(source.Status.Attempt.Holders), func(name string) bool {
		return !c.has(source, name) || name == source.Status.Surplus
	})
	if good := c.withGoodCopy(source, holders); len(good) > 0 {
		holders = good
	}
	if len(holders) == 0 {
		return status.Errorf(codes.ResourceExhausted, "the snapshot is on %s. None of them answers, and has a pool that works",
			strings.Join(source.Status.Attempt.Holders, ", "))
	}
	for len(spec.Replicas) < spec.Copies {
		name := c.chooseMachine(spec, false, preferred, func(name string) bool { return slices.Contains(holders, name) })
		if name == "" {
			break
		}
		spec.Replicas = append(spec.Replicas, api.Replica{Machine: name, Cloned: true})
	}
	if len(spec.Replicas) == 0 {
		best := slices.MinFunc(holders, func(x, y string) int {
			return boolToInt(c.machine(x).Problem != "") - boolToInt(c.machine(y).Problem != "")
		})
		spec.Replicas = []api.Replica{{Machine: best, Cloned: true, Temporary: true, Phase: api.Leaving}}
	}
	var numbers []string
	twins := map[string]int{}
	for i, replica := range spec.Replicas {
		node := source.Status.Parts[replica.Machine].Node
		numbers, spec.Replicas[i].Twin = append(numbers, node), twins[node]
		twins[node]++
	}
	slices.Sort(numbers)
	spec.Source = &api.Source{Snapshot: source.Name, Copy: source.CopyName(), Numbers: strings.Join(numbers, ",")}
	return nil
}

// whyStuck returns why the creation of a volume can't finish with its current replicas, or "".
func (s *server) whyStuck(ctx context.Context, v *api.DstVolume) string {
	maxSilence := 4 * lateTime
	if v.Created() {
		maxSilence = s.RebuildAfter // giving up could waste hours of copying
	}
	for _, replica := range v.Spec.Replicas {
		switch m, text := s.machine(ctx, replica.Machine), v.Status.Copies[replica.Machine].Error; {
		case v.Created() && !replica.Temporary && (replica.Witness || v.Status.Report.Member(replica.Machine) != nil): // heal replaces it
		case text != "":
			return replica.Machine + ": " + text
		case m.PoolFailed:
			return replica.Machine + ": " + m.Problem
		case m.silence > maxSilence:
			return "no word from " + replica.Machine
		}
	}
	if age := time.Since(time.Unix(v.Spec.Time, 0)); !v.Created() && (age > queueTime || (age > creationTime && v.Status.Error != "")) {
		return "it was not made in time. " + v.Status.Error
	}
	return ""
}

// checkCreated returns nil if a volume can be used. If the creation is stuck and no pod can have used
// the volume, checkCreated destroys the volume, so that the next call places it again.
func (s *server) checkCreated(ctx context.Context, v *api.DstVolume) error {
	if v.Spec.Destroy {
		return status.Errorf(codes.NotFound, "volume %s is being deleted", v.Name)
	}
	// A clone gets its other replicas after its creation. Its second copy must be a member, but need not
	// be in sync.
	if r := v.Status.Report; r != nil && !needsSnapshot(v) && r.Copies() >= min(v.Spec.Copies, 2) {
		if r.Size < v.Spec.Size {
			return retryLater("volume %s gets its size. %s", v.Name, v.Status.Shown.Problem)
		}
		return nil
	}
	why := s.whyStuck(ctx, v)
	if why == "" || v.Spec.Recovered || v.Status.Formatted {
		return retryLater("the agents make volume %s. %s", v.Name, v.Status.Shown.Problem)
	}
	// The update fails with a conflict if an agent has reported the volume meanwhile.
	v.Spec.Destroy = true
	if err := s.client.Update(ctx, v); err != nil {
		return retryLater("volume %s has changed: %v", v.Name, err)
	}
	_ = s.awaitErased(ctx, v)
	return status.Errorf(codes.ResourceExhausted, "the volume is given up, and will be placed again: %s", why)
}
