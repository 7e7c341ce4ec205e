// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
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
	publishPeriod = 10 * time.Second
)

// renewLease tells the controller that this machine lives. Nothing else may delay it.
func (a *Agent) renewLease(ctx context.Context) error {
	wait.NonSlidingUntilWithContext(ctx, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, 2*leasePeriod)
		defer cancel()
		now := metav1.NowMicro()
		lease := &coordination.Lease{
			Namespace: a.Namespace, Name: "machine-" + a.Machine,
			Spec: coordination.LeaseSpec{HolderIdentity: &a.Machine, RenewTime: &now},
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

// reportMachine applies changes of the Secret, and keeps the DstMachine up to date. It never waits for LVM.
func (a *Agent) reportMachine(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		a.reconcileKey(ctx)
		a.publish(ctx)
	}, publishPeriod)
	return nil
}

// publish brings the DstMachine up to date, once the pool was read.
func (a *Agent) publish(ctx context.Context) {
	a.machineMu.Lock()
	defer a.machineMu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if pool := a.pool.Load(); pool != nil {
		if err := a.updateMachine(ctx, pool); err != nil {
			slog.Warn("can't report the pool", "error", err)
		}
	}
}

func (a *Agent) machineStatus(ctx context.Context, pool *poolState) (s api.MachineStatus, err error) {
	key := a.key.Load()
	s.Problem, s.PoolFailed = pool.problem(a.poolFault.Load())
	s.Key, s.NewKey, s.Problem = key.key, key.newKey, cmp.Or(s.Problem, key.problem)
	s.Unreachable = *a.unreachable.Load()
	if version := a.version.Load(); version != nil {
		s.Version = *version
	}
	if pool.err != nil {
		return s, nil
	}
	p := pool.Pool.Pool
	s.Pool, s.Address, s.Free, s.BlockSize = p.Thin, p.Listen, p.Free, p.BlockSize
	if !s.PoolFailed && a.isUnreachable(ctx) {
		s.Problem, s.PoolFailed = "most machines can't reach the pool at "+p.Listen+". Check the firewall and the links of this machine", true
	}
	if p.ByClassOnly {
		s.Free = 0
	}
	for class, free := range pool.FreeByClass() {
		s.Classes = append(s.Classes, api.PoolClass{Name: class, Free: free})
	}
	slices.SortFunc(s.Classes, func(x, y api.PoolClass) int { return cmp.Compare(x.Name, y.Name) })
	s.ShownFree = resource.NewQuantity(p.Free>>20<<20, resource.BinarySI).String()
	s.Orphans, s.OrphanSnapshots, err = a.findOrphans(ctx, &pool.Pool)
	return s, err
}

func (a *Agent) updateMachine(ctx context.Context, pool *poolState) error {
	status, err := a.machineStatus(ctx, pool)
	if err != nil {
		return err
	}
	machine, key := new(api.DstMachine), client.ObjectKey{Name: a.Machine}
	// Compare with a.published too, because the cache may lack the last update.
	if reflect.DeepEqual(a.published, &status) && a.client.Get(ctx, key, machine) == nil && reflect.DeepEqual(machine.Status, status) {
		return nil
	}
	a.published = &status
	err = a.fresh.Get(ctx, key, machine)
	machine.Name, machine.Status = a.Machine, *status.DeepCopy()
	if apierrors.IsNotFound(err) {
		return a.client.Create(ctx, machine)
	}
	if err != nil {
		return err
	}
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
		if v.Spec.UUID != lv.Text("uuid") || v.ReplicaOn(a.Machine) == nil {
			copies = append(copies, api.Orphan{Volume: lv.Text("volume"),
				Witness: lv.Text("role") == "witness", Temporary: lv.Text("temporary") == "yes", Identity: identityOf(lv)})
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
