// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
	"dst.internal/csi/rpc"
)

const (
	// stageTime is for how long one call tries to get a volume. The kubelet backs off after each
	// failure, so one call should last until a dead machine can be fenced.
	stageTime = 20 * time.Second
	// closeTime is how long an unstage waits for other programs of the machine to close the volume.
	closeTime = 5 * time.Second
)

func (a *Agent) getVolume(ctx context.Context, name string) (*api.DstVolume, error) {
	v := new(api.DstVolume)
	err := a.fresh.Get(ctx, client.ObjectKey{Name: name}, v)
	if apierrors.IsNotFound(err) || (err == nil && (v.Spec.Destroy || !v.Created())) {
		return nil, status.Errorf(codes.NotFound, "there is no DstVolume %s. After a loss of etcd, run 'dst-csi recover'", name)
	}
	return v, err
}

func lostVolumeError(name string) error {
	return status.Errorf(codes.FailedPrecondition,
		"this machine has lost volume %s. Delete all its pods here, so that it is staged again", name)
}

// acquire makes the volume run or stand by here, and returns it. The status names this machine as a
// user before it returns, so that the controller knows whom to fence.
func (a *Agent) acquire(ctx context.Context, vol *volume, v *api.DstVolume, path string) (*dstctl.Volume, error) {
	if use := a.use(v.Name); use != nil && use.Running {
		live, err := a.Host.Show(v.Name)
		if err == nil && (live == nil || live.State == "fenced") {
			err = lostVolumeError(v.Name)
		}
		return live, err
	}
	if err := os.WriteFile(a.stageFile(v.Name), nil, 0o600); err != nil {
		return nil, err
	}
	// An idle primary stops the volume when it sees this new user.
	if err := api.PatchStatus(ctx, a.client, v, api.Fields{"users": api.Fields{a.Machine: api.Use{}}}); err != nil {
		return nil, err
	}
	var live *dstctl.Volume
	fenced := api.Fields{}
	err := rpc.Poll(ctx, stageTime, assemblePeriod/2, func() (done bool, err error) {
		if live, err = a.Host.Show(v.Name); err != nil || (live != nil && live.State == "fenced") {
			return err != nil, errors.Join(err, a.stop(ctx, vol, nil, live), lostVolumeError(v.Name))
		}
		// The volume runs here already: as its idle primary, or because the agent was killed after assembling it.
		if live.Serves() {
			fenced = a.otherWriterTokens(v)
		}
		if live == nil {
			if fenced, err = a.tryAcquire(ctx, vol, v); err != nil {
				return false, status.Errorf(codes.FailedPrecondition, "can't get volume %s: %v", v.Name, err)
			}
			if live, err = a.Host.Show(v.Name); err != nil || live == nil {
				return false, errors.Join(err, lostVolumeError(v.Name))
			}
		}
		_, err = live.Device()
		return err == nil, err
	})
	if err != nil {
		return nil, err
	}
	use := api.Use{Token: rand.Text(), Running: true}
	err = api.PatchStatus(ctx, a.client, v, api.Fields{"users": api.Fields{a.Machine: use}, "fenced": fenced})
	if err != nil {
		return nil, err
	}
	return live, os.WriteFile(a.stageFile(v.Name), []byte(use.Token+"\n"+path), 0o600)
}

// tryAcquire is one try of acquire. It first reads v again from the API server.
func (a *Agent) tryAcquire(ctx context.Context, vol *volume, v *api.DstVolume) (api.Fields, error) {
	latest, err := a.getVolume(ctx, v.Name)
	if err != nil {
		return nil, err
	}
	*v = *latest
	if v.Spec.Shared {
		return api.Fields{}, a.attach(vol, v)
	}
	fenced, err := a.tryAssemble(vol, v, 0)
	return fenced, a.explainRefusal(v, err)
}

// release undoes acquire. Nothing may be mounted. With force, it also takes the volume from other
// programs of the machine. It needs no API server.
func (a *Agent) release(ctx context.Context, vol *volume, force bool) error {
	defer a.enqueue(vol.name)
	if a.use(vol.name) == nil {
		return nil
	}
	live, err := a.Host.Show(vol.name)
	if err != nil {
		return err
	}
	shortCtx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	v := new(api.DstVolume)
	if a.client.Get(shortCtx, client.ObjectKey{Name: vol.name}, v) != nil {
		v = nil
	}
	// A machine with a copy of a shared volume stays attached.
	if live != nil && (!live.Shared || live.Client) {
		err := rpc.Poll(ctx, closeTime, assemblePeriod, func() (bool, error) {
			err := a.stop(ctx, vol, v, live)
			return dstctl.Code(err) != dstctl.Busy, err
		})
		// All pods have left, and their writes are stored. Whatever else has the volume open loses it.
		if dstctl.Code(err) == dstctl.Busy && force {
			err = a.runStopCommand(vol.name, "--force")
		}
		if err != nil {
			return err
		}
	}
	if live == nil {
		_ = os.Remove(a.startFile(vol.name))
	}
	if err := os.Remove(a.stageFile(vol.name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if v != nil {
		shortCtx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		_ = api.PatchStatus(shortCtx, a.client, v, api.Fields{"users": api.Fields{a.Machine: nil}}) // reconcileUse retries
	}
	return nil
}
