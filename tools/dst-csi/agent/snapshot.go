// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
	"dst.internal/csi/rpc"
)

// The primary quiesces the volume, and each machine with a copy in sync takes a thin snapshot. A thin snapshot is
// accepted only if the superblock in it is from this quiesce. So one that was taken too late is rejected.

const (
	holdersWait = 5 * time.Second  // writes wait at most this long for the agent of a copy
	minPause    = time.Second      // after the first attempt that fails
	maxPause    = 30 * time.Second // between two attempts for one snapshot
	partPeriod  = time.Minute      // between two checks of a snapshot that is ready
)

// backoff spaces the attempts for one snapshot, because each attempt holds the volume's writes.
type backoff struct {
	ended time.Time     // when the last attempt ended
	pause time.Duration // doubles with each attempt, and is at least twice the attempt's duration
}

// isDue returns true if the next attempt may begin. Any change of a volume ends its quiesce, and so
// does a stop. So a failed attempt is no sign of a fault, and is repeated soon.
func (b backoff) isDue(s *api.DstSnapshot) bool {
	if s.MayBecomeReady() {
		return time.Since(b.ended) >= maxPause
	}
	return time.Since(b.ended) >= b.pause
}

func (a *Agent) reconcileSnapshot(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	s := new(api.DstSnapshot)
	if err := a.client.Get(ctx, request.NamespacedName, s); err != nil {
		a.snapshots.Delete(request.Name)
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	if err := a.reconcilePart(ctx, s); err != nil {
		return reconcile.Result{}, err
	}
	if !s.IsPending() {
		pause, err := a.reconcileTransfer(ctx, s)
		if err != nil {
			return reconcile.Result{}, err
		}
		return reconcile.Result{RequeueAfter: cmp.Or(pause, partPeriod)}, nil
	}
	if err := a.takeSnapshot(ctx, s); err != nil {
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: time.Second / 2}, nil
}

// takeSnapshot makes an attempt if this machine is the primary, and none is under way.
func (a *Agent) takeSnapshot(ctx context.Context, s *api.DstSnapshot) error {
	v := new(api.DstVolume)
	if err := a.client.Get(ctx, client.ObjectKey{Name: s.Spec.Volume}, v); err != nil {
		return client.IgnoreNotFound(err)
	}
	entry, _ := a.snapshots.Load(s.Name)
	last, _ := entry.(backoff)
	if v.Status.Report == nil || v.Status.Report.Primary != a.Machine || v.Spec.UUID != s.Spec.UUID || !last.isDue(s) {
		return nil
	}
	if a.quiescing.Load() {
		return nil
	}
	live, err := a.Host.Show(v.Name)
	if err != nil || !live.Serves() {
		return err
	}
	if live.QuiesceMS > 0 {
		// If the agent was killed during an attempt, the volume is still quiesced. Resume it.
		if old := s.Status.Attempt; old != nil && !old.Closed && last.ended.IsZero() {
			_ = a.Host.Run("volume", "resume", v.Name, "--generation", decimal(old.Generation))
		}
		return nil
	}
	// Go on after an error: the snapshot of a damaged file system is still of use.
	if err := a.flush(live, v.Name); err != nil {
		slog.Warn("the snapshot may lack the latest files", "volume", v.Name, "error", err)
	}
	// Quiesce one volume at a time, because LVM takes one snapshot at a time. While a snapshot waited
	// for LVM, its volume's writes would wait too, and the snapshot might miss the quiesce.
	if a.quiescing.Swap(true) {
		return nil
	}
	defer a.quiescing.Store(false)
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := a.fresh.Get(ctx, client.ObjectKeyFromObject(s), s); err != nil || !s.IsPending() || !last.isDue(s) {
		return client.IgnoreNotFound(err)
	}
	attempt := api.Attempt{ID: fmt.Sprintf("%08x", rand.Uint32()), Size: live.Size, Time: time.Now().Unix(), Holders: []string{}}
	for _, m := range a.members(v, live) {
		if !m.Witness && m.State == api.InSync && m.Machine != "" {
			attempt.Holders = append(attempt.Holders, m.Machine)
		}
	}
	var quiesce struct{ Generation int64 }
	if err := a.Host.Query(&quiesce, "volume", "quiesce", v.Name); err != nil {
		return err
	}
	attempt.Generation = quiesce.Generation
	began := time.Now()
	succeeded, err := a.awaitHolders(ctx, s, attempt)
	_ = a.Host.Run("volume", "resume", v.Name, "--generation", decimal(attempt.Generation))
	pause := max(minPause, 2*last.pause, 2*time.Since(began))
	a.snapshots.Store(s.Name, backoff{ended: time.Now(), pause: min(pause, maxPause)})
	if err != nil {
		return err
	}
	return api.PatchStatus(ctx, a.client, s, api.Fields{"attempt": api.Fields{"holders": succeeded, "closed": true}})
}

// awaitHolders announces an attempt, and returns the machines that take it in time.
func (a *Agent) awaitHolders(ctx context.Context, s *api.DstSnapshot, attempt api.Attempt) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, holdersWait+2*time.Second)
	defer cancel()
	// Fail if s has changed: the last attempt may have become ready just now, and someone may rely on
	// its point in time.
	if err := api.PatchStatusOnce(ctx, a.client, s, api.Fields{"attempt": attempt}); err != nil {
		return nil, err
	}
	if slices.Contains(attempt.Holders, a.Machine) {
		if err := a.createPart(ctx, s); err != nil {
			return nil, err
		}
	}
	var succeeded []string
	err := rpc.Poll(ctx, holdersWait, time.Second/50, func() (bool, error) {
		seen := new(api.DstSnapshot)
		err := a.client.Get(ctx, client.ObjectKeyFromObject(s), seen)
		answers := 0
		succeeded = []string{}
		for _, machine := range attempt.Holders {
			if part := seen.Status.Parts[machine]; part.ID == attempt.ID {
				answers++
				if part.State != api.PartFailed {
					succeeded = append(succeeded, machine)
				}
			}
		}
		return err != nil || answers == len(attempt.Holders), err
	})
	return succeeded, err
}

func (a *Agent) sendPart(ctx context.Context, s *api.DstSnapshot, part api.Part) error {
	if part.ID = s.Status.Attempt.ID; s.Status.Parts[a.Machine] == part {
		return nil
	}
	return api.PatchStatus(ctx, a.client, s, api.Fields{"parts": api.Fields{a.Machine: part}})
}

func (a *Agent) reportPart(ctx context.Context, s *api.DstSnapshot, state api.PartState, err error) error {
	if err != nil {
		return a.sendPart(ctx, s, api.Part{State: api.PartFailed, Error: err.Error(), NoRoom: dstctl.Code(err) == dstctl.NoRoom})
	}
	return a.sendPart(ctx, s, api.Part{State: state})
}

func (a *Agent) reportReady(ctx context.Context, s *api.DstSnapshot, lv dstctl.Copy) error {
	if lv.Text("damaged") == "all" || lv.Text("holes") == "maybe" {
		return a.sendPart(ctx, s, api.Part{State: api.PartLost, Unusable: true})
	}
	return a.sendPart(ctx, s, api.Part{State: api.PartReady, Node: lv.Text("node"), Damaged: dstctl.IsDamage(lv.Text("damaged")),
		Copies: int(lv.Number("copies"))})
}

func (a *Agent) createPart(ctx context.Context, s *api.DstSnapshot) error {
	args := []string{"copy", "snapshot", api.CopyName(s.Spec.Volume, s.Spec.UUID), s.Name, "--id", s.Status.Attempt.ID}
	return a.reportPart(ctx, s, api.PartTaken, a.Host.Run(append(args, tagOptions(snapshotTags(s), nil)...)...))
}

// reconcilePart takes, checks or erases the snapshot of this machine's copy.
func (a *Agent) reconcilePart(ctx context.Context, s *api.DstSnapshot) error {
	attempt := s.Status.Attempt
	if attempt == nil {
		return nil
	}
	_, listed := s.Status.Parts[a.Machine]
	holds, hasReplica := slices.Contains(attempt.Holders, a.Machine), false
	// A machine that the controller has forgotten may return with the last copy.
	if pool := a.pool.Load(); pool != nil && s.IsReady() {
		holds = holds || dstctl.Find(pool.Snapshots, s.CopyName()).Text("state") == "ready"
		hasReplica = dstctl.Find(pool.Replicas, s.CopyName()) != nil
	}
	if !hasReplica && ((!holds && !listed) || (s.StateOn(a.Machine) == api.PartGone && (!holds || s.Spec.Destroy)) ||
		(s.LacksRoomOn(a.Machine) && !s.Spec.Destroy)) {
		return nil
	}
	holds = holds && !s.Spec.Destroy
	if holds && !attempt.Closed && s.StateOn(a.Machine) == "" {
		if err := a.createPart(ctx, s); err != nil {
			return err
		}
	}
	// Use the last reading of the pool for a finished part. Otherwise each check of each old snapshot
	// would run LVM.
	pool := a.pool.Load()
	if state := s.StateOn(a.Machine); pool == nil || !holds || (state != api.PartReady && state != api.PartLost) {
		pool = a.readPool(ctx)
	}
	origin := api.CopyName(s.Spec.Volume, s.Spec.UUID)
	stays := s.IsReady() && !s.Spec.Destroy
	if pool.Hides(origin) != nil && stays {
		return a.sendPart(ctx, s, api.Part{State: api.PartLost, Unusable: true})
	}
	if err := pool.listError(origin); err != nil {
		return err
	}
	holds = holds || (stays && dstctl.Find(pool.Snapshots, s.CopyName()).Text("state") == "ready")
	keeps := holds && s.Status.Surplus != a.Machine
	if !keeps && stays && !a.isCurrent(ctx, s) {
		return errWaiting // the other copies may have failed meanwhile
	}
	err := a.abandonReplica(ctx, s, pool)
	for _, lv := range pool.Snapshots {
		if lv.Text("owner") == owner && lv.Text("snapshot") == s.Name && (!keeps || lv.Text("id") != attempt.ID) {
			err = errors.Join(err, a.Host.Run("copy", "remove", lv.Text("name"), "--accept-data-loss"))
			pool = a.readPool(ctx)
		}
	}
	if err := errors.Join(err, pool.listError(origin)); err != nil {
		return err
	}
	if !holds {
		return a.reportPart(ctx, s, api.PartGone, nil)
	}
	return a.checkPart(ctx, s, dstctl.Find(pool.Snapshots, s.CopyName()))
}

// isCurrent returns true if the API server has no newer version of a snapshot.
func (a *Agent) isCurrent(ctx context.Context, s *api.DstSnapshot) bool {
	now := new(api.DstSnapshot)
	return a.fresh.Get(ctx, client.ObjectKeyFromObject(s), now) == nil && now.ResourceVersion == s.ResourceVersion
}

func (a *Agent) checkPart(ctx context.Context, s *api.DstSnapshot, lv dstctl.Copy) error {
	switch state := s.StateOn(a.Machine); {
	case state == api.PartFailed:
		return nil
	case lv == nil && (s.IsReady() || state == api.PartReady || state == api.PartLost):
		return a.reportPart(ctx, s, api.PartLost, nil)
	case lv == nil:
		return a.reportPart(ctx, s, "", errors.New("the pool does not have it"))
	case lv.Text("state") == "ready":
		return a.reportReady(ctx, s, lv)
	}
	if err := a.Host.Run("copy", "accept", s.CopyName()); err != nil {
		return a.reportPart(ctx, s, "", err)
	}
	pool := a.readPool(ctx)
	if err := cmp.Or(pool.err, pool.listError(api.CopyName(s.Spec.Volume, s.Spec.UUID))); err != nil {
		return err
	}
	return a.reportReady(ctx, s, dstctl.Find(pool.Snapshots, s.CopyName()))
}
