// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

const (
	watchPeriod    = 5 * time.Second // between two checks of a volume that waits for its replicas
	idlePeriod     = time.Minute     // between two checks of any other volume, unless the module has an event
	assemblePeriod = time.Second / 2
	stallTime      = time.Minute // without a quorum; then other machines may fence this one
)

// errWaiting says that another agent has the next step. Its report wakes this one.
var errWaiting = errors.New("waiting for another machine")

// reconcileVolume takes the next step for a volume. If the DstVolume does not exist, it changes nothing.
func (a *Agent) reconcileVolume(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	a.wakePool()
	shortCtx, cancel := context.WithTimeout(ctx, assemblePeriod)
	defer cancel()
	vol, err := a.lock(shortCtx, request.Name)
	if err != nil {
		return reconcile.Result{RequeueAfter: assemblePeriod}, nil
	}
	defer vol.unlock()
	v := new(api.DstVolume)
	if err := a.client.Get(ctx, request.NamespacedName, v); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	_, listed := v.Status.Users[a.Machine]
	if v.ReplicaOn(a.Machine) == nil && !listed && a.use(v.Name) == nil && !a.hasStarted(v.Name) && !a.isReportedPrimary(v) {
		return reconcile.Result{}, nil
	}
	// Limit calls to the API server: if it is unreachable, a fenced volume must still be stopped in time.
	ctx, cancel = context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	next, err := a.reconcileRole(ctx, vol, v)
	if err != nil {
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: next}, nil
}

// reconcileRole starts or stops the volume on this machine. It returns when to look again; 0 for never.
func (a *Agent) reconcileRole(ctx context.Context, vol *volume, v *api.DstVolume) (time.Duration, error) {
	live, err := a.Host.Show(v.Name)
	if err != nil {
		return 0, err
	}
	if live != nil && live.UUID != v.Spec.UUID {
		return 0, errors.New("another volume of this machine has that name")
	}
	if live, err = a.reconcileUse(ctx, vol, v, live); err != nil {
		return 0, err
	}
	// Remove a stale start file only after a while: the command of a killed agent may still start the volume.
	if info, err := os.Stat(a.startFile(v.Name)); live == nil && err == nil && (v.Spec.Destroy || time.Since(info.ModTime()) > idlePeriod) {
		_ = os.Remove(a.startFile(v.Name))
	}
	if !live.IsPrimary() && a.isReportedPrimary(v) {
		// The patch fails with a conflict if the volume has a later report by now.
		if err := api.PatchStatusOnce(ctx, a.client, v, api.Fields{"report": api.Fields{"stopped": true}}); err != nil {
			return 0, err
		}
	}
	use := a.use(v.Name)
	switch {
	case v.Spec.Shared && v.Created() && !v.Spec.Destroy:
		err = a.reconcileShared(vol, v, live, use != nil)
	case use != nil && !v.IsFenced(a.Machine):
	case live == nil && v.Status.Suspect && !v.Spec.Destroy && a.locationOf(v, a.Machine) != "":
		return assemblePeriod, a.fence(ctx, vol, v)
	case !a.isIdlePrimary(v):
		if live != nil && use == nil && (a.hasStarted(v.Name) || v.Spec.Destroy) {
			return 0, a.stop(ctx, vol, v, live)
		}
	case live == nil:
		return assemblePeriod, a.reportError(ctx, v, a.startAsIdlePrimary(vol, v))
	}
	if err == nil && live.IsPrimary() {
		return a.reconcilePrimary(ctx, vol, v, live)
	}
	if live == nil && !(v.Spec.Shared && a.standsBy(v)) {
		return 0, err
	}
	if live == nil || live.Health != "healthy" {
		return watchPeriod, err
	}
	return idlePeriod, err
}

// isReportedPrimary returns true if the status says that the volume runs on this machine.
func (a *Agent) isReportedPrimary(v *api.DstVolume) bool {
	r := v.Status.Report
	return r != nil && r.Primary == a.Machine && !r.Stopped && !v.Spec.Destroy
}

// isIdlePrimary returns true if this machine is to run the volume while no pod uses it. A pod has priority. So an
// agent that can't renew its Lease gives up the role, because it would not learn of a new pod.
func (a *Agent) isIdlePrimary(v *api.DstVolume) bool {
	return v.Status.IdlePrimary == a.Machine && len(v.Users()) == 0 && !v.Spec.Destroy &&
		time.Since(*a.renewed.Load()) < 5*leasePeriod
}

func (a *Agent) startAsIdlePrimary(vol *volume, v *api.DstVolume) error {
	if !v.Created() {
		return a.create(v)
	}
	began := time.Now()
	_, err := a.tryAssemble(vol, v, 0)
	// Busy is no error at first: the last idle primary is about to stop, or an export has just started.
	if dstctl.Code(err) == dstctl.Busy && !vol.hasStableQuorum(err, began, 3*stableQuorumTime) {
		return errWaiting
	}
	return a.explainRefusal(v, err)
}

// stop stops the volume here. It first tries to send a last report.
func (a *Agent) stop(ctx context.Context, vol *volume, v *api.DstVolume, live *dstctl.Volume) error {
	if live == nil {
		return nil
	}
	if v != nil && live.Serves() && !v.Spec.Destroy {
		shortCtx, cancel := context.WithTimeout(ctx, 2*time.Second)
		r := a.reportOf(v, live)
		r.Stopped = true
		_ = a.sendReport(shortCtx, vol, v, r)
		cancel()
	}
	// Without a quorum, a clean stop can't be recorded, so force it. The volume's users are gone, so
	// nothing is lost.
	if live.State == "fenced" || (live.IsPrimary() && !live.Serves()) {
		return a.runStopCommand(vol.name, "--force")
	}
	return a.runStopCommand(vol.name)
}

// reportError writes err to Status.Error, or clears that field.
func (a *Agent) reportError(ctx context.Context, v *api.DstVolume, err error) error {
	text := ""
	if err == errWaiting {
		err = nil
	} else if err != nil {
		text = a.Machine + ": " + err.Error()
	}
	if v.Status.Error == text {
		return err
	}
	return errors.Join(err, api.PatchStatus(ctx, a.client, v, api.Fields{"error": text}))
}

// fence takes the volume from its user by assembling it here, if the kernel module allows that, and then
// stops it. Each machine with a replica tries to fence, because any of them may be cut off, too. Each
// waits for a different time, so that they do not collide.
func (a *Agent) fence(ctx context.Context, vol *volume, v *api.DstVolume) error {
	writers := v.Writers()
	if len(writers) == 0 || slices.Contains(writers, a.Machine) {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(v.Spec.Replicas), func(replica api.Replica) bool { return slices.Contains(writers, replica.Machine) })
	turn := slices.IndexFunc(others, func(replica api.Replica) bool { return replica.Machine == a.Machine })
	fenced, err := a.tryAssemble(vol, v, time.Duration(turn)*2*time.Second)
	if err != nil {
		return nil // the volume is still in use, or has no quorum. Status.Shown says so
	}
	err = api.PatchStatus(ctx, a.client, v, api.Fields{"fenced": fenced})
	live, showErr := a.Host.Show(v.Name)
	if showErr != nil {
		return showErr
	}
	return errors.Join(err, a.stop(ctx, vol, v, live))
}

// reconcileUse stops a volume that this machine has lost, and updates this machine's entry in
// Status.Users. It returns live, or nil if it has stopped the volume.
func (a *Agent) reconcileUse(ctx context.Context, vol *volume, v *api.DstVolume, live *dstctl.Volume) (*dstctl.Volume, error) {
	use := a.use(v.Name)
	old, listed := v.Status.Users[a.Machine]
	if live == nil || live.Serves() {
		vol.stalledSince = time.Time{}
	} else if vol.stalledSince.IsZero() {
		vol.stalledSince = time.Now()
	}
	exclusive := use != nil && use.Running && !v.Spec.Shared
	// Stop a fenced volume, so that its I/O fails and the pod can end. The dead mount stays until it is unstaged.
	if live != nil && !v.Spec.Shared && (live.State == "fenced" ||
		(exclusive && v.Status.Fenced[a.Machine] == use.Token && !live.Serves())) {
		if err := a.stop(ctx, vol, nil, live); err != nil {
			return nil, err
		}
		live = nil
	}
	patch := api.Fields{}
	if exclusive {
		use.Stalled = live != nil && !vol.stalledSince.IsZero() && time.Since(vol.stalledSince) > stallTime
		if live == nil && v.Status.Fenced[a.Machine] != use.Token {
			patch["fenced"] = api.Fields{a.Machine: use.Token}
		}
	}
	if (use != nil) != listed || (listed && *use != old) {
		patch["users"] = api.Fields{a.Machine: use}
	}
	if len(patch) == 0 {
		return live, nil
	}
	return live, api.PatchStatus(ctx, a.client, v, patch)
}

// standsBy returns true if this machine has a copy of a shared volume, and so may be its primary.
func (a *Agent) standsBy(v *api.DstVolume) bool {
	replica := v.ReplicaOn(a.Machine)
	return replica != nil && !replica.Witness && replica.Phase != api.Removed && a.locationOf(v, a.Machine) != "" &&
		v.Created() && !v.Spec.Destroy && (v.Status.Report == nil || v.Status.Report.Member(a.Machine) != nil)
}

func (a *Agent) attach(vol *volume, v *api.DstVolume) error {
	return a.withSeed(vol, v, func(seed string) error {
		if a.standsBy(v) {
			return a.runStartCommand("attach", v.Name, seed)
		}
		return a.runStartCommand("attach", v.Name, seed, "--client")
	})
}

// reconcileShared keeps the machines with copies attached. DST itself chooses the primary among them.
func (a *Agent) reconcileShared(vol *volume, v *api.DstVolume, live *dstctl.Volume, staged bool) error {
	standsBy := a.standsBy(v)
	switch {
	case live != nil && !standsBy && !staged:
		return a.runStopCommand(v.Name)
	case (live == nil && standsBy) || (live != nil && live.Client == standsBy):
		return a.attach(vol, v)
	case live != nil && !live.IsPrimary() && standsBy && v.Wants(a.Machine) &&
		v.Status.Report.IsInSync(a.Machine) && slices.Equal(v.Writers(), []string{a.Machine}):
		return a.Host.Run("volume", "promote", v.Name)
	}
	return nil
}
