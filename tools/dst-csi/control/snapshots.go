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
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
	"dst.internal/csi/rpc"
)

// snapshot returns a snapshot when it is ready, and asks for it if there is none. Until then, its
// error is ABORTED. clone is as in its spec.
func (s *server) snapshot(ctx context.Context, name, volume, clone string) (*api.DstSnapshot, error) {
	snapshot := new(api.DstSnapshot)
	err := s.get(ctx, name, snapshot)
	if status.Code(err) == codes.NotFound {
		v, err := s.getVolume(ctx, volume)
		if err != nil {
			return nil, err
		}
		snapshot.Name = name
		snapshot.Spec = api.SnapshotSpec{Volume: volume, UUID: v.Spec.UUID, MaxSize: v.Spec.MaxSize, Clone: clone}
		if err := client.IgnoreAlreadyExists(s.client.Create(ctx, snapshot)); err != nil {
			return nil, err
		}
	} else if err != nil {
		return nil, err
	}
	switch {
	case snapshot.Spec.Destroy:
		return nil, waiting("an earlier snapshot with this name is being deleted")
	case snapshot.Spec.Volume != volume:
		return nil, status.Errorf(codes.AlreadyExists, "snapshot %s exists for this name, of volume %s", name, snapshot.Spec.Volume)
	case snapshot.IsReady():
		return snapshot, nil
	}
	why := ""
	for machine, part := range snapshot.Status.Parts {
		if part.Error != "" {
			why = machine + ": " + part.Error
		}
	}
	return nil, waiting("the agents take snapshot %s. %s", name, why)
}

// CreateSnapshot succeeds only when the instant is fixed: the user may then thaw a database.
func (s *server) CreateSnapshot(ctx context.Context, r *csi.CreateSnapshotRequest) (*csi.CreateSnapshotResponse, error) {
	if r.GetName() == "" || r.GetSourceVolumeId() == "" {
		return nil, rpc.Missing("name, or no source volume ID")
	}
	var snapshot *api.DstSnapshot
	err := rpc.Poll(ctx, callTime, pollPeriod, func() (done bool, err error) {
		snapshot, err = s.snapshot(ctx, nameFor("s", r.GetName()), r.GetSourceVolumeId(), "")
		return status.Code(err) != codes.Aborted, err
	})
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
	if i := slices.IndexFunc(volumes.Items, func(v api.DstVolume) bool {
		return v.Spec.Source != nil && v.Spec.Source.Snapshot == name && !v.Created() && !v.Spec.Destroy
	}); i >= 0 {
		return nil, status.Errorf(codes.FailedPrecondition, "the clone %s still needs it", claimName(&volumes.Items[i]))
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
		err = rpc.Poll(ctx, callTime, pollPeriod, func() (bool, error) { return s.isErased(ctx, name) })
	}
	if status.Code(err) == codes.NotFound {
		err = nil
	}
	return &csi.DeleteSnapshotResponse{}, err
}

// isErased is done when the object is gone, or stays only for machines that are away.
func (s *server) isErased(ctx context.Context, name string) (done bool, err error) {
	snapshot := new(api.DstSnapshot)
	if err := s.get(ctx, name, snapshot); err != nil {
		return true, err
	}
	for machine := range snapshot.Status.Parts {
		if snapshot.StateOn(machine) == api.PartGone {
			continue
		}
		if s.liveness.silence(machine) < lateTime {
			return false, waiting("%s has not erased snapshot %s yet", machine, name)
		}
		done = true
	}
	if done {
		return true, nil
	}
	return false, waiting("snapshot %s is being deleted", name)
}
