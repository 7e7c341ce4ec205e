// SPDX-License-Identifier: GPL-2.0

package control

import (
	"context"
	"slices"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/client-go/util/retry"

	"dst.internal/csi/api"
	"dst.internal/csi/rpc"
)

func newSnapshot(name string, v *api.DstVolume, clone string) *api.DstSnapshot {
	return &api.DstSnapshot{Name: name, Spec: api.SnapshotSpec{Volume: v.Name, UUID: v.Spec.UUID, MaxSize: v.Spec.MaxSize,
		BlockSize: v.Spec.BlockSize, Pool: v.Spec.Pool, PoolClass: v.Spec.PoolClass, Clone: clone}}
}

// snapshot creates a DstSnapshot if there is none, and waits until it is ready. If the call must end
// before, the error is ABORTED. clone is the value of SnapshotSpec.Clone.
func (s *server) snapshot(ctx context.Context, name, volume, clone string) (*api.DstSnapshot, error) {
	snapshot := new(api.DstSnapshot)
	err := s.get(ctx, name, snapshot)
	if status.Code(err) == codes.NotFound {
		v, err := s.getVolume(ctx, volume)
		if err != nil {
			return nil, err
		}
		snapshot = newSnapshot(name, v, clone)
		if err := s.client.Create(ctx, snapshot); err != nil {
			return nil, retryLater("can't make the DstSnapshot: %v", err)
		}
	} else if err != nil {
		return nil, err
	}
	if snapshot.Spec.Destroy {
		return nil, retryLater("an earlier snapshot with this name is being deleted")
	}
	if snapshot.Spec.Volume != volume {
		return nil, status.Errorf(codes.AlreadyExists, "snapshot %s exists for this name, of volume %s", name, snapshot.Spec.Volume)
	}
	return snapshot, await(ctx, s, snapshot, func() error { return s.checkTaken(ctx, snapshot) })
}

// checkTaken returns nil if a snapshot is ready. It destroys the snapshot if no pool has room for it.
func (s *server) checkTaken(ctx context.Context, snapshot *api.DstSnapshot) error {
	if snapshot.IsReady() && !snapshot.Spec.Destroy {
		return nil
	}
	why, noRoom := "", false
	for machine, part := range snapshot.Status.Parts {
		if snapshot.StateOn(machine) == api.PartFailed && !noRoom {
			why, noRoom = machine+": "+part.Error, part.NoRoom
		}
	}
	if !noRoom || !snapshot.Status.Attempt.Closed || slices.ContainsFunc(snapshot.Status.Attempt.Holders,
		func(machine string) bool { return !snapshot.LacksRoomOn(machine) }) {
		return retryLater("the agents take snapshot %s. %s", snapshot.Name, why)
	}
	// The update fails with a conflict if another attempt has begun meanwhile.
	snapshot.Spec.Destroy = true
	if err := s.client.Update(ctx, snapshot); err != nil {
		return retryLater("snapshot %s has changed: %v", snapshot.Name, err)
	}
	// After RESOURCE_EXHAUSTED, the snapshotter would not let the user delete the VolumeSnapshot.
	return status.Errorf(codes.FailedPrecondition, "%s. Delete older snapshots, or add a disk there with 'dstctl pool add'", why)
}

// CreateSnapshot succeeds only when the point in time is fixed: the user may then thaw a database.
func (s *server) CreateSnapshot(ctx context.Context, r *csi.CreateSnapshotRequest) (*csi.CreateSnapshotResponse, error) {
	if r.GetName() == "" || r.GetSourceVolumeId() == "" {
		return nil, rpc.Missing("name, or no source volume ID")
	}
	snapshot, err := s.snapshot(ctx, nameFor("s", r.GetName()), r.GetSourceVolumeId(), "")
	if err != nil {
		return nil, err
	}
	return &csi.CreateSnapshotResponse{Snapshot: &csi.Snapshot{
		SnapshotId: snapshot.Name, SourceVolumeId: snapshot.Spec.Volume, SizeBytes: snapshot.Status.Attempt.Size,
		CreationTime: timestamppb.New(time.Unix(snapshot.Status.Attempt.Time, 0)), ReadyToUse: true}}, nil
}

func (s *server) DeleteSnapshot(ctx context.Context, r *csi.DeleteSnapshotRequest) (*csi.DeleteSnapshotResponse, error) {
	name := r.GetSnapshotId()
	if name == "" {
		return nil, rpc.Missing("snapshot ID")
	}
	var volumes api.DstVolumeList
	if err := s.client.List(ctx, &volumes); err != nil {
		return nil, err
	}
	if clone := (&cluster{volumes: volumes.Items}).cloneOf(name); clone != nil {
		return nil, status.Errorf(codes.FailedPrecondition, "the clone %s still needs it", claimName(clone))
	}
	snapshot := new(api.DstSnapshot)
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		if err := s.get(ctx, name, snapshot); err != nil || snapshot.Spec.Destroy {
			return err
		}
		snapshot.Spec.Destroy = true
		return s.client.Update(ctx, snapshot)
	})
	if err == nil {
		err = await(ctx, s, snapshot, func() error { return s.checkErased(ctx, snapshot) })
	}
	if status.Code(err) == codes.NotFound {
		err = nil
	}
	return &csi.DeleteSnapshotResponse{}, err
}

// checkErased returns nil if the only parts left are on machines that can't erase them now.
func (s *server) checkErased(ctx context.Context, snapshot *api.DstSnapshot) error {
	err := retryLater("snapshot %s is being deleted", snapshot.Name)
	for machine := range snapshot.Status.Parts {
		if snapshot.StateOn(machine) == api.PartGone {
			continue
		}
		if s.canErase(ctx, machine) {
			return retryLater("%s has not erased snapshot %s yet", machine, snapshot.Name)
		}
		err = nil
	}
	return err
}
