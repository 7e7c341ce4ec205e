// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"strings"
	"time"

	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

// The two agents of a transfer take its steps in turn. docs/dev/pool-steps.md describes these steps.

const transferPause = time.Minute // after the first error. It doubles with each further one, up to an hour

// reconcileTransfer takes the next step if that is this machine's turn. It returns when to look again; 0 for never.
func (a *Agent) reconcileTransfer(ctx context.Context, s *api.DstSnapshot) (time.Duration, error) {
	if !s.Status.Transfer.IsTurnOf(a.Machine) {
		return 0, nil
	}
	// The cache may lack the result of the last step.
	if err := a.fresh.Get(ctx, client.ObjectKeyFromObject(s), s); err != nil || s.Spec.Destroy || !s.Status.Transfer.IsTurnOf(a.Machine) {
		return 0, client.IgnoreNotFound(err)
	}
	before, t := s.Status.Transfer.DeepCopy(), s.Status.Transfer.DeepCopy()
	due := time.Unix(t.FailedAt, 0).Add(transferPause / 2 << min(t.Failures, 7))
	if pause := time.Until(due); pause > 0 && t.Step == api.StepDescribe {
		return min(pause, transferPause), nil
	}
	step := map[api.Step]func(context.Context, *api.DstSnapshot, *api.Transfer) error{
		api.StepDescribe: a.describe, api.StepExpect: a.expect, api.StepFill: a.fill, api.StepAdopt: a.adopt,
	}[t.Step]
	if err := step(ctx, s, t); err != nil {
		t.Step, t.Error, t.FailedAt, t.Failures = api.StepDescribe, err.Error(), time.Now().Unix(), t.Failures+1
	}
	return 0, client.IgnoreNotFound(retry.RetryOnConflict(retry.DefaultRetry, func() error {
		now := new(api.DstSnapshot)
		if err := a.fresh.Get(ctx, client.ObjectKeyFromObject(s), now); err != nil || !reflect.DeepEqual(now.Status.Transfer, before) {
			return err
		}
		return api.PatchStatusOnce(ctx, a.client, now, api.Fields{"transfer": t})
	}))
}

func (a *Agent) describe(_ context.Context, s *api.DstSnapshot, t *api.Transfer) error {
	var lv struct {
		Size int64
		Tags map[string]string
	}
	err := a.Host.Query(&lv, "copy", "describe", s.CopyName())
	if err == nil {
		t.Step, t.Size, t.Tags = api.StepExpect, lv.Size, lv.Tags
	}
	return err
}

func (a *Agent) expect(ctx context.Context, s *api.DstSnapshot, t *api.Transfer) error {
	pool := a.readPool(ctx)
	if err := cmp.Or(pool.err, pool.listError(api.CopyName(s.Spec.Volume, s.Spec.UUID))); err != nil {
		return err
	}
	switch replica := dstctl.Find(pool.Replicas, s.CopyName()); {
	case replica != nil && replica.Text("source") != t.ID:
		return a.Host.Run("copy", "abandon", s.CopyName())
	case replica.Text("state") == "ready":
		t.Step = api.StepAdopt
		return nil
	case replica == nil && t.Filled > 0:
		t.Filled = 0 // stored before there is a new replica, which must never count as partly filled
		return nil
	case replica == nil && t.Base != "" && dstctl.Find(pool.Snapshots, t.Base) == nil && dstctl.Find(pool.Copies, t.Base) == nil:
		t.Base = ""
		return nil
	}
	tags := maps.Clone(t.Tags)
	tags["damaged"], tags["key"], tags["source"], tags["filled"] = "", keyName, t.ID, decimal(t.Filled)
	args := append([]string{"copy", "expect", s.CopyName(), "--size", decimal(t.Size)}, tagOptions(tags, nil)...)
	if t.Base != "" && dstctl.Find(pool.Replicas, s.CopyName()) == nil {
		args = append(args, "--base", t.Base)
	}
	var offer struct {
		Address, Damaged string
		Room             int64
		ChunkSize        int64 `json:"chunk_size"`
	}
	err := a.Host.Query(&offer, args...)
	a.readPool(ctx)
	t.Step, t.Address, t.Damaged, t.Room, t.ChunkSize = api.StepFill, offer.Address, offer.Damaged, offer.Room, offer.ChunkSize
	return err
}

func (a *Agent) fill(ctx context.Context, s *api.DstSnapshot, t *api.Transfer) error {
	args := []string{"copy", "fill", s.CopyName(), t.Address, "--from", decimal(t.Filled), "--room", decimal(t.Room),
		"--chunk-size", decimal(t.ChunkSize), "--damaged", t.Damaged}
	if strings.Contains(t.Base, "+") {
		args = append(args, "--base", t.Base)
	}
	var result struct {
		Complete bool
		Filled   int64
		Damaged  string
	}
	err := a.Host.Query(&result, args...)
	if err != nil || dstctl.IsDamage(result.Damaged) {
		a.readPool(ctx) // the step may have found damage
	}
	switch {
	case err != nil:
		return err
	case result.Complete:
		t.Step = api.StepAdopt
	case result.Filled == t.Filled:
		return errors.New("the pool of " + t.To + " has no room for it")
	default:
		t.Step = api.StepExpect
	}
	t.Filled, t.Tags["damaged"], t.Error = result.Filled, result.Damaged, ""
	return nil
}

func (a *Agent) adopt(ctx context.Context, s *api.DstSnapshot, t *api.Transfer) error {
	if err := a.Host.Run(append([]string{"copy", "adopt", s.CopyName()}, tagOptions(t.Tags, nil)...)...); err != nil {
		// Only a new replica can help if this one is not complete.
		if dstctl.Code(err) == dstctl.Stale {
			err = errors.Join(err, a.Host.Run("copy", "abandon", s.CopyName()))
		}
		return err
	}
	lv := dstctl.Find(a.readPool(ctx).Snapshots, s.CopyName())
	if lv == nil {
		return errors.New("the pool does not have it")
	}
	if err := a.reportReady(ctx, s, lv); err != nil {
		return err
	}
	if dstctl.IsDamage(lv.Text("damaged")) && !dstctl.IsDamage(t.Tags["damaged"]) {
		return errors.New("the new copy is damaged, too")
	}
	t.Step = api.StepDone
	return nil
}

// abandonReplica removes the replica of a transfer that has ended.
func (a *Agent) abandonReplica(ctx context.Context, s *api.DstSnapshot, pool *poolState) error {
	if t := s.Status.Transfer; dstctl.Find(pool.Replicas, s.CopyName()) == nil || (t != nil && t.To == a.Machine && !s.Spec.Destroy) {
		return nil
	}
	defer a.readPool(ctx)
	return a.Host.Run("copy", "abandon", s.CopyName())
}
