// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"reflect"
	"time"

	coordination "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

const (
	leasePeriod   = 2 * time.Second
	poolPeriod    = time.Minute
	publishPeriod = 10 * time.Second
	poolFile      = "/etc/dst/pool.json"
	fullPercent   = 95 // dstctl makes no copy in a pool that is so full
)

// renewLease tells the controller that this machine lives. Nothing else may delay it.
func (a *Agent) renewLease(ctx context.Context) error {
	wait.NonSlidingUntilWithContext(ctx, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, 2*leasePeriod)
		defer cancel()
		now := metav1.NowMicro()
		lease := &coordination.Lease{
			ObjectMeta: metav1.ObjectMeta{Namespace: a.Namespace, Name: "machine-" + a.Machine},
			Spec:       coordination.LeaseSpec{HolderIdentity: &a.Machine, RenewTime: &now},
		}
		patch := fmt.Appendf(nil, `{"spec": {"renewTime": %q}}`, now.UTC().Format(metav1.RFC3339Micro))
		err := a.client.Patch(ctx, lease, client.RawPatch(types.MergePatchType, patch))
		if apierrors.IsNotFound(err) {
			lease.Labels = map[string]string{api.MachineKey: "true"}
			err = a.client.Create(ctx, lease)
		}
		if err != nil {
			slog.Warn("can't renew the lease", "error", err)
			return
		}
		a.renewed.Store(&now.Time)
	}, leasePeriod)
	return nil
}

// watchPool finds what a person or a failure has changed in the Secret, the pool and the objects.
func (a *Agent) watchPool(ctx context.Context) error {
	var readAt time.Time
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		a.tendKey(ctx)
		before, _ := a.lastPool(ctx)
		info, err := os.Stat(a.Host.Path(poolFile))
		if before != nil && err == nil && info.ModTime().Before(readAt) && time.Since(readAt) < poolPeriod {
			a.poolMu.Lock()
			defer a.poolMu.Unlock()
			a.publish(ctx)
			return
		}
		readAt = time.Now()
		if after, _ := a.readPool(ctx); after == nil || (before != nil && len(before.Copies) == len(after.Copies)) {
			return
		}
		a.volumes.Range(func(name, _ any) bool {
			a.look(name.(string))
			return true
		})
	}, publishPeriod)
	return nil
}

var errNoPool = errors.New("this machine has no pool")

// lastPool returns the pool as it was last read. The caller must not change it.
func (a *Agent) lastPool(ctx context.Context) (*dstctl.Pool, error) {
	a.poolMu.Lock()
	defer a.poolMu.Unlock()
	if a.pool == nil && a.poolErr == nil {
		a.refresh(ctx)
	}
	return a.pool, a.poolErr
}

// readPool reads the pool, and tells the controller about it.
func (a *Agent) readPool(ctx context.Context) (*dstctl.Pool, error) {
	a.poolMu.Lock()
	defer a.poolMu.Unlock()
	a.refresh(ctx)
	return a.pool, a.poolErr
}

func (a *Agent) refresh(ctx context.Context) {
	a.pool = new(dstctl.Pool)
	if _, err := os.Stat(a.Host.Path(poolFile)); errors.Is(err, fs.ErrNotExist) {
		a.poolErr = errNoPool
	} else {
		a.poolErr = a.Host.Query(a.pool, "pool", "show")
	}
	if a.poolErr != nil {
		a.pool = nil
	}
	a.publish(ctx)
}

func (a *Agent) publish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := a.updateMachine(ctx); err != nil {
		slog.Warn("can't report the pool", "error", err)
	}
}

func (a *Agent) describe(ctx context.Context) (s api.MachineStatus, err error) {
	key := a.key.Load()
	s.Key, s.NewKey, s.Problem = key.key, key.newKey, key.problem
	if a.pool == nil {
		if a.poolErr != errNoPool {
			s.Problem = a.poolErr.Error()
		}
		return s, nil
	}
	p := a.pool.Pool
	s.Pool, s.Address, s.Free = p.Thin, p.Listen, p.Free
	s.ShownFree = resource.NewQuantity(p.Free>>20<<20, resource.BinarySI).String()
	if p.Fault != "" || max(p.DataPercent, p.MetadataPercent) >= fullPercent {
		s.Problem = "the pool is full or has failed. See 'dstctl status' on this machine"
	}
	s.Orphans, s.OrphanSnapshots, err = a.findOrphans(ctx, a.pool)
	return s, err
}

func (a *Agent) updateMachine(ctx context.Context) error {
	status, err := a.describe(ctx)
	if err != nil {
		return err
	}
	machine := &api.DstMachine{ObjectMeta: metav1.ObjectMeta{Name: a.Machine}}
	err = a.fresh.Get(ctx, client.ObjectKeyFromObject(machine), machine)
	if apierrors.IsNotFound(err) {
		machine.Status = status
		return a.client.Create(ctx, machine)
	}
	if err != nil || reflect.DeepEqual(machine.Status, status) {
		return err
	}
	machine.Status = status
	return a.client.Update(ctx, machine)
}

// findOrphans returns what "dst-csi recover" needs. The agent never erases any of it.
func (a *Agent) findOrphans(ctx context.Context, pool *dstctl.Pool) (copies []api.Orphan, snapshots []api.OrphanSnapshot, err error) {
	for _, lv := range pool.Copies {
		var v api.DstVolume
		if lv.Text("owner") != owner {
			continue
		}
		if err := a.client.Get(ctx, client.ObjectKey{Name: lv.Text("volume")}, &v); client.IgnoreNotFound(err) != nil {
			return nil, nil, err
		}
		if v.Spec.UUID != lv.Text("uuid") || v.NodeOn(a.Machine) == nil {
			copies = append(copies, api.Orphan{Volume: lv.Text("volume"),
				Witness: lv.Text("role") == "witness", Identity: identityOf(lv)})
		}
	}
	for _, lv := range pool.Snapshots {
		var s api.DstSnapshot
		if lv.Text("owner") != owner || lv.Text("state") != "ready" {
			continue
		}
		if err := a.client.Get(ctx, client.ObjectKey{Name: lv.Text("snapshot")}, &s); client.IgnoreNotFound(err) != nil {
			return nil, nil, err
		}
		if s.Status.Attempt == nil {
			snapshots = append(snapshots, orphanSnapshot(lv, a.Machine))
		}
	}
	return copies, snapshots, nil
}
