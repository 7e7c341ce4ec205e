// SPDX-License-Identifier: GPL-2.0

package control

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"
	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
	"dst.internal/csi/rpc"
)

// A CSI call changes a spec, and waits a while for the agents. If the agents are not done by then, the
// call ends with ABORTED, and the sidecar repeats it. While a call waits, it reads only the cache.

const (
	callTime   = 25 * time.Second
	pollPeriod = time.Second / 5
	mebibyte   = 1 << 20
	minSize    = 16 * mebibyte
	minXFSSize = 300 * mebibyte
)

// server serves CSI's Controller calls.
type server struct {
	csi.UnimplementedControllerServer
	*Controller
}

// nameFor returns the name of the object for a request. A volume's name has at most 27 characters.
func nameFor(prefix, request string) string {
	return fmt.Sprintf("%s%.10x", prefix, sha256.Sum256([]byte(request)))
}

func retryLater(format string, args ...any) error {
	return status.Errorf(codes.Aborted, format, args...)
}

// get reads an object from the API server. An invalid name gives NOT_FOUND.
func (s *server) get(ctx context.Context, name string, object client.Object) error {
	if len(validation.IsDNS1123Subdomain(name)) == 0 {
		if err := s.fresh.Get(ctx, client.ObjectKey{Name: name}, object); !apierrors.IsNotFound(err) {
			return err
		}
	}
	return status.Errorf(codes.NotFound, "there is no %q", name)
}

// await calls check with each later version of an object, until check's error is not ABORTED, or the
// call must end. The error is NOT_FOUND if the object is deleted.
func await[T any, P interface {
	*T
	client.Object
}](ctx context.Context, s *server, object P, check func() error) error {
	return rpc.Poll(ctx, callTime, pollPeriod, func() (bool, error) {
		next := P(new(T))
		if s.client.Get(ctx, client.ObjectKeyFromObject(object), next) != nil || next.GetUID() != object.GetUID() ||
			next.GetGeneration() < object.GetGeneration() {
			next = new(T)
			if err := s.get(ctx, object.GetName(), next); err != nil {
				return true, err
			}
		}
		if next.GetUID() != object.GetUID() {
			return true, status.Errorf(codes.NotFound, "%s was deleted", object.GetName())
		}
		*object = *next
		err := check()
		return status.Code(err) != codes.Aborted, err
	})
}

// machine returns what the cache has of a machine.
func (s *server) machine(ctx context.Context, name string) *machine {
	var object api.DstMachine
	_ = s.client.Get(ctx, client.ObjectKey{Name: name}, &object) // a machine without a DstMachine has no pool
	return &machine{name: name, MachineStatus: object.Status, silence: s.liveness.silence(name)}
}

// canErase returns true if a machine can erase its copies now. A deletion does not wait for other
// machines: the object stays until they have erased their copies.
func (s *server) canErase(ctx context.Context, name string) bool {
	m := s.machine(ctx, name)
	return !m.isAway() && !m.PoolFailed
}

func (s *server) getVolume(ctx context.Context, name string) (*api.DstVolume, error) {
	v := new(api.DstVolume)
	if name == "" {
		return nil, rpc.Missing("volume ID")
	}
	err := s.get(ctx, name, v)
	if err == nil && v.Spec.Destroy {
		err = status.Errorf(codes.NotFound, "volume %s is being deleted", name)
	}
	return v, err
}

func (s *server) ControllerGetCapabilities(context.Context, *csi.ControllerGetCapabilitiesRequest) (*csi.ControllerGetCapabilitiesResponse, error) {
	reply := new(csi.ControllerGetCapabilitiesResponse)
	for _, t := range []csi.ControllerServiceCapability_RPC_Type{
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME,
		csi.ControllerServiceCapability_RPC_GET_CAPACITY,
		csi.ControllerServiceCapability_RPC_EXPAND_VOLUME,
		csi.ControllerServiceCapability_RPC_CREATE_DELETE_SNAPSHOT,
		csi.ControllerServiceCapability_RPC_CLONE_VOLUME,
	} {
		reply.Capabilities = append(reply.Capabilities, &csi.ControllerServiceCapability{
			Type: &csi.ControllerServiceCapability_Rpc{Rpc: &csi.ControllerServiceCapability_RPC{Type: t}}})
	}
	return reply, nil
}

// parseClass returns what the parameters of a StorageClass, and those of the provisioner, say.
func parseClass(parameters map[string]string) (api.Identity, error) {
	class := api.Identity{Copies: 2, ZoneKey: core.LabelTopologyZone}
	for key, value := range parameters {
		switch key {
		case "copies":
			if class.Copies, _ = strconv.Atoi(value); class.Copies < 1 || class.Copies > api.MaxCopies {
				return class, status.Errorf(codes.InvalidArgument, "the parameter copies is %q. Use 1, 2 or 3", value)
			}
		case "pool":
			class.Pool = value
		case "class":
			class.PoolClass = value
		case "zoneKey":
			if class.ZoneKey = value; len(content.IsLabelKey(value)) > 0 {
				return class, status.Errorf(codes.InvalidArgument, "the parameter zoneKey is %q, which is not the name of a label", value)
			}
		case "csi.storage.k8s.io/pvc/namespace":
			class.Claim.Namespace = value
		case "csi.storage.k8s.io/pvc/name":
			class.Claim.Name = value
		default:
			if !strings.HasPrefix(key, "csi.storage.k8s.io/") {
				return class, status.Errorf(codes.InvalidArgument, "there is no parameter %q. A class has copies, class, pool and zoneKey", key)
			}
		}
	}
	return class, nil
}

// sizeFor returns the smallest size in a range that a volume can have, and that is at least least.
func sizeFor(r *csi.CapacityRange, least int64) (int64, error) {
	size := (max(r.GetRequiredBytes(), least, minSize) + mebibyte - 1) / mebibyte * mebibyte
	if size < r.GetRequiredBytes() || (r.GetLimitBytes() > 0 && size > r.GetLimitBytes()) {
		return 0, status.Errorf(codes.OutOfRange, "the volume would need %d bytes, but the limit is %d", size, r.GetLimitBytes())
	}
	return size, nil
}

func (s *server) GetCapacity(ctx context.Context, r *csi.GetCapacityRequest) (*csi.GetCapacityResponse, error) {
	class, err := parseClass(r.GetParameters())
	if err != nil {
		return nil, err
	}
	state, err := s.readCluster(ctx)
	if err != nil {
		return nil, err
	}
	// A primary needs no copy of its own, so each machine has the same answer.
	size, err := state.capacity(class)
	if err != nil {
		return nil, err
	}
	return &csi.GetCapacityResponse{AvailableCapacity: size, MaximumVolumeSize: wrapperspb.Int64(size)}, nil
}

func (s *server) ValidateVolumeCapabilities(ctx context.Context, r *csi.ValidateVolumeCapabilitiesRequest) (*csi.ValidateVolumeCapabilitiesResponse, error) {
	if len(r.GetVolumeCapabilities()) == 0 {
		return nil, rpc.Missing("volume capabilities")
	}
	v, err := s.getVolume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	for _, capability := range r.GetVolumeCapabilities() {
		if err := rpc.CheckCapability(capability, v.Spec.Shared); err != nil {
			return &csi.ValidateVolumeCapabilitiesResponse{Message: status.Convert(err).Message()}, nil
		}
	}
	return &csi.ValidateVolumeCapabilitiesResponse{
		Confirmed: &csi.ValidateVolumeCapabilitiesResponse_Confirmed{VolumeCapabilities: r.GetVolumeCapabilities()}}, nil
}

func (s *server) DeleteVolume(ctx context.Context, r *csi.DeleteVolumeRequest) (*csi.DeleteVolumeResponse, error) {
	if r.GetVolumeId() == "" {
		return nil, rpc.Missing("volume ID")
	}
	var v *api.DstVolume
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		v = new(api.DstVolume)
		if err := s.get(ctx, r.GetVolumeId(), v); err != nil || v.Spec.Destroy {
			return err
		}
		for _, user := range v.Writers() {
			if s.liveness.silence(user) < lateTime {
				return status.Errorf(codes.FailedPrecondition, "volume %s is in use on %s", v.Name, user)
			}
		}
		v.Spec.Destroy = true
		return s.client.Update(ctx, v)
	})
	if err == nil {
		err = s.awaitErased(ctx, v)
	}
	if status.Code(err) == codes.NotFound {
		err = nil
	}
	return &csi.DeleteVolumeResponse{}, err
}

// awaitErased waits for the machines that can erase their copy. Its error may be NOT_FOUND.
func (s *server) awaitErased(ctx context.Context, v *api.DstVolume) error {
	return await(ctx, s, v, func() error {
		left := false
		for _, replica := range v.Spec.Replicas {
			c := v.Status.Copies[replica.Machine]
			if !c.Gone && s.canErase(ctx, replica.Machine) {
				return retryLater("%s has not erased its copy yet. %s", replica.Machine, c.Error)
			}
			left = left || !c.Gone
		}
		if left {
			return nil
		}
		return s.remove(ctx, v)
	})
}

func (s *server) ControllerExpandVolume(ctx context.Context, r *csi.ControllerExpandVolumeRequest) (*csi.ControllerExpandVolumeResponse, error) {
	if r.GetCapacityRange() == nil {
		return nil, rpc.Missing("capacity range")
	}
	size, err := sizeFor(r.GetCapacityRange(), 0)
	if err == nil {
		err = retry.RetryOnConflict(retry.DefaultRetry, func() error { return s.setSize(ctx, r.GetVolumeId(), size) })
	}
	if err != nil {
		return nil, err
	}
	v, err := s.getVolume(ctx, r.GetVolumeId())
	if err != nil {
		return nil, err
	}
	err = await(ctx, s, v, func() error {
		if report := v.Status.Report; report != nil && report.Size >= size {
			size = report.Size
			return nil
		}
		return retryLater("the volume grows when all its copies are enlarged, and in sync. %s", v.Status.Shown.Problem)
	})
	// The standbys of a shared volume get the new size by themselves, but only their agent knows when.
	// So NodeExpandVolume is required for raw block, too.
	return &csi.ControllerExpandVolumeResponse{CapacityBytes: size, NodeExpansionRequired: true}, err
}

func (s *server) setSize(ctx context.Context, name string, size int64) error {
	s.placing.Lock()
	defer s.placing.Unlock()
	v, err := s.getVolume(ctx, name)
	if err != nil || size <= v.Spec.Size {
		return err
	}
	if size > v.Spec.MaxSize {
		return status.Errorf(codes.OutOfRange, "the volume can't grow beyond %s", quantity(v.Spec.MaxSize))
	}
	state, err := s.readCluster(ctx)
	if err != nil {
		return err
	}
	room, more := state.room(v.Spec.PoolClass), growth(v.Spec.Size, size, v.Spec.MaxSize)
	if i := slices.IndexFunc(v.Spec.Replicas, func(replica api.Replica) bool {
		return !replica.Witness && replica.Phase == api.Wanted && room[replica.Machine] < more
	}); i >= 0 {
		return status.Errorf(codes.ResourceExhausted, "the pool of %s has no room for %s more. Add a disk there with 'dstctl pool add'",
			v.Spec.Replicas[i].Machine, quantity(size-v.Spec.Size))
	}
	v.Spec.Size = size
	if err := s.client.Update(ctx, v); err != nil {
		return err
	}
	return s.awaitCache(ctx, v)
}

// awaitCache waits until the cache has the new spec of v, so that the next placement counts its space.
func (s *server) awaitCache(ctx context.Context, v *api.DstVolume) error {
	return rpc.Poll(ctx, 2*time.Second, pollPeriod/20, func() (bool, error) {
		seen := new(api.DstVolume)
		err := s.client.Get(ctx, client.ObjectKeyFromObject(v), seen)
		return err == nil && seen.UID == v.UID && seen.Generation >= v.Generation, nil
	})
}
