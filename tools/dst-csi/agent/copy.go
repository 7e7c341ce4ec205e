// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

// tendCopy makes, enlarges or erases the logical volume of this machine's node, and reports it.
func (a *Agent) tendCopy(ctx context.Context, vol *volume, v *api.DstVolume) error {
	node := v.NodeOn(a.Machine)
	if node == nil {
		return nil
	}
	var report api.Copy
	var err error
	if v.Spec.Destroy || node.Phase == api.Removed {
		err = a.eraseCopy(ctx, v)
		report.Gone = err == nil
	} else {
		report, err = a.offerCopy(ctx, vol, v, node)
	}
	if err != nil {
		report.Error = err.Error()
	}
	// The address of a member is how its primary knows the machine.
	old, known := v.Status.Copies[a.Machine]
	if report.Address == "" {
		report.Address = old.Address
	}
	if known && old == report {
		return err
	}
	return errors.Join(err, api.PatchStatus(ctx, a.client, v, api.Fields{"copies": api.Fields{a.Machine: report}}))
}

// This is the only place that erases a copy. dstctl refuses while a writer uses it.
func (a *Agent) eraseCopy(ctx context.Context, v *api.DstVolume) error {
	if v.Status.Copies[a.Machine].Gone {
		return nil
	}
	name := api.CopyName(v.Name, v.Spec.UUID)
	pool, err := a.readPool(ctx)
	if err == errNoPool || (err == nil && dstctl.Find(pool.Copies, name) == nil) {
		return nil
	}
	if err != nil {
		return err
	}
	err = a.Host.Run("copy", "remove", name, "--accept-data-loss")
	_, _ = a.readPool(ctx)
	return err
}

func (a *Agent) offerCopy(ctx context.Context, vol *volume, v *api.DstVolume, node *api.Node) (api.Copy, error) {
	name := api.CopyName(v.Name, v.Spec.UUID)
	pool, err := a.lastPool(ctx)
	if err != nil {
		return api.Copy{}, err
	}
	lv := dstctl.Find(pool.Copies, name)
	if lv == nil && node.Phase != api.Wanted {
		return api.Copy{}, nil
	}
	if lv == nil {
		if err := a.admitLoss(ctx, v); err != nil {
			return api.Copy{}, err
		}
		made := a.makeCopy(v, node)
		if pool, err = a.readPool(ctx); err == nil {
			err, lv = made, dstctl.Find(pool.Copies, name)
		}
	} else if !vol.exported {
		err = a.export(lv)
	}
	if vol.exported = err == nil; err != nil {
		return api.Copy{}, err
	}
	report := api.Copy{Address: pool.AddressOf(lv), Size: lv.Number("bytes")}
	if err = a.updateCopy(ctx, v, node, lv); err == nil {
		report.Size = v.Spec.Size
	}
	return report, err
}

// admitLoss corrects the report of a volume that may run nowhere, before a blank copy hides the loss.
func (a *Agent) admitLoss(ctx context.Context, v *api.DstVolume) error {
	if !v.Status.Report.IsInSync(a.Machine) {
		return nil
	}
	r := v.Status.Report.DeepCopy()
	r.Member(a.Machine).State, r.Health, r.Problem = "blank", "degraded", "the pool of "+a.Machine+" has lost its node"
	return api.PatchStatusOnce(ctx, a.client, v, api.Fields{"report": r})
}

// A blank copy of a volume that exists is safe: DST fills it, and never counts it as a copy before.
func (a *Agent) makeCopy(v *api.DstVolume, node *api.Node) error {
	if problem := a.key.Load().problem; problem != "" {
		return errors.New(problem)
	}
	tags := tagsOf(&v.Spec.Identity)
	if node.Cloned && !v.Created() {
		delete(tags, "bytes") // it has the size of its snapshot
		return a.Host.Run(append([]string{"copy", "clone", v.Spec.Source.Copy, v.Name, "--uuid", v.Spec.UUID,
			"--nodes", v.Spec.Source.Numbers}, tagOptions(tags, nil)...)...)
	}
	args := []string{"copy", "create", v.Name, "--uuid", v.Spec.UUID,
		"--size", number(v.Spec.Size), "--max-size", number(v.Spec.MaxSize)}
	if node.Witness {
		args = append(args, "--witness")
	}
	return a.Host.Run(append(args, tagOptions(tags, nil)...)...)
}

// updateCopy enlarges a copy. Only then its tags get the new size.
func (a *Agent) updateCopy(ctx context.Context, v *api.DstVolume, node *api.Node, lv dstctl.Copy) error {
	tags := tagsOf(&v.Spec.Identity)
	if v.Created() {
		tags["state"] = "ready"
	}
	options := tagOptions(tags, lv)
	if len(options) == 0 {
		return nil
	}
	defer a.readPool(ctx)
	if !node.Witness && lv.Number("bytes") < v.Spec.Size {
		err := a.Host.Run("copy", "grow", lv.Text("name"), "--size", number(v.Spec.Size), "--max-size", number(v.Spec.MaxSize))
		if err != nil {
			return err
		}
	}
	return a.Host.Run(append([]string{"copy", "set", lv.Text("name")}, options...)...)
}
