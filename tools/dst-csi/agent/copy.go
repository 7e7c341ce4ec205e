// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

const (
	stepsPerRound = 8 // between two readings of the pool
	retryPeriod   = 10 * time.Second
)

// step is the next change of one copy.
type step struct {
	copy string
	run  func() error
}

// failure is the error of the last step for a copy.
type failure struct {
	err error
	at  time.Time
}

// reconcileCopies reports each copy of this machine, and runs some of the steps that are due. It returns true if
// the pool must be read again. failures has the errors of earlier steps, by the name of the copy.
func (a *Agent) reconcileCopies(ctx context.Context, pool *poolState, failures map[string]failure) bool {
	var all api.DstVolumeList
	if a.client.List(ctx, &all, client.UnsafeDisableDeepCopy) != nil {
		return false
	}
	volumes := slices.DeleteFunc(all.Items, func(v api.DstVolume) bool { return v.ReplicaOn(a.Machine) == nil })
	// If the pool can't be read, report no copies: the DstMachine shows that error.
	a.suspendHungExports(pool, volumes)
	if pool.err != nil && pool.err != errNoPool {
		return false
	}
	volumes = slices.DeleteFunc(volumes, func(v api.DstVolume) bool { return pool.Hides(api.CopyName(v.Name, v.Spec.UUID)) != nil })
	// All machines work in the same order, so the first claims need not wait for the last ones.
	slices.SortFunc(volumes, func(x, y api.DstVolume) int {
		return cmp.Or(cmp.Compare(x.Spec.Time, y.Spec.Time), cmp.Compare(x.Name, y.Name))
	})
	steps := a.planSteps(ctx, pool, volumes)
	maps.DeleteFunc(failures, func(name string, _ failure) bool {
		return !slices.ContainsFunc(steps, func(s step) bool { return s.copy == name })
	})
	for i := range volumes {
		v := &volumes[i]
		if err := a.reportCopy(ctx, pool, v, failures[api.CopyName(v.Name, v.Spec.UUID)].err); err != nil {
			slog.Info("can't report a copy", "volume", v.Name, "error", err)
			break
		}
	}
	steps = slices.DeleteFunc(steps, func(s step) bool { return time.Since(failures[s.copy].at) < retryPeriod })
	slices.SortStableFunc(steps, func(x, y step) int { return failures[x.copy].at.Compare(failures[y.copy].at) })
	for _, s := range steps[:min(len(steps), stepsPerRound)] {
		delete(failures, s.copy)
		if err := s.run(); err != nil {
			failures[s.copy] = failure{err, time.Now()}
			break // a disk may hang, so read the pool again before the next step
		}
	}
	return len(steps) > 0 || a.testWrite(pool, volumes, len(failures) > 0)
}

// suspendHungExports suspends the exports of a pool whose disk hangs. Otherwise each start of their
// volumes would wait for the disk, on any machine. The commands run in the background, because they end
// only when the disk answers again.
func (a *Agent) suspendHungExports(pool *poolState, volumes []api.DstVolume) {
	if (pool.err == nil && len(pool.Unreadable) == 0) || pool.suspending.Swap(true) {
		return
	}
	for _, v := range volumes {
		name := api.CopyName(v.Name, v.Spec.UUID)
		hangs := dstctl.Code(pool.err) == dstctl.Hangs || (pool.Hides(name) != nil && pool.Hides(name).Hangs)
		if hangs && pool.isExported(name) && !pool.exports[name].Suspended {
			go a.Host.Run("export", "suspend", name, "--force") // a volume with its last copy here waits in any case
		}
	}
}

// isToBeErased returns true if this machine must erase its copy. It keeps a replaced copy while the
// volume is down, because that copy may be the last one.
func (a *Agent) isToBeErased(v *api.DstVolume) bool {
	return v.Spec.Destroy || (v.ReplicaOn(a.Machine).Phase == api.Removed && v.Status.Shown.Health != "down")
}

// planSteps returns the next step for each copy that needs one. Exports come first, even for copies
// without a DstVolume, because a running volume may wait for them.
func (a *Agent) planSteps(ctx context.Context, pool *poolState, volumes []api.DstVolume) (steps []step) {
	erased := map[string]bool{}
	for i := range volumes {
		v := &volumes[i]
		name, replica := api.CopyName(v.Name, v.Spec.UUID), v.ReplicaOn(a.Machine)
		lv := dstctl.Find(pool.Copies, name)
		erased[name] = a.isToBeErased(v)
		switch {
		case pool.err != nil:
		case erased[name] && lv != nil:
			// This is the only place that erases a copy. dstctl refuses while a writer uses it.
			steps = append(steps, step{name, func() error { return a.Host.Run("copy", "remove", name, "--accept-data-loss") }})
		case erased[name] || replica.Phase == api.Removed:
		case lv == nil && (replica.Phase == api.Wanted || (replica.Temporary && !v.Created())):
			steps = append(steps, step{name, func() error { return a.makeCopy(ctx, v.DeepCopy()) }})
		case lv != nil && pool.isExported(name) && len(missingTags(v, replica, lv)) > 0:
			steps = append(steps, step{name, func() error { return a.updateCopy(v, replica, lv) }})
		}
	}
	for _, lv := range pool.Copies {
		switch name := lv.Text("name"); {
		case lv.Text("owner") != owner || erased[name]:
		case !pool.isExported(name):
			steps = slices.Insert(steps, 0, step{name, func() error { return a.export(lv) }})
		case pool.exports[name].Suspended:
			steps = slices.Insert(steps, 0, step{name, func() error { return a.Host.Run("export", "resume", name) }})
		}
	}
	return steps
}

// reportCopy writes the state of this machine's copy to Status.Copies. failed is the error of the copy's
// last step.
func (a *Agent) reportCopy(ctx context.Context, pool *poolState, v *api.DstVolume, failed error) error {
	name := api.CopyName(v.Name, v.Spec.UUID)
	old, lv := v.Status.Copies[a.Machine], dstctl.Find(pool.Copies, name)
	// Keep the old address: the primary's agent needs it to match a member to its machine.
	report := api.Copy{Address: old.Address, Gone: lv == nil && a.isToBeErased(v)}
	if lv != nil && pool.isExported(name) {
		report.Address, report.Size = pool.AddressOf(lv), lv.Number("bytes")
	}
	if lv == nil && pool.err == nil && v.Status.Report.IsInSync(a.Machine) {
		failed = cmp.Or(failed, errors.New("its pool has lost its replica"))
	}
	if err := cmp.Or(failed, pool.err); err != nil && !report.Gone {
		report.Error = err.Error()
	}
	if old == report {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return client.IgnoreNotFound(api.PatchStatus(ctx, a.client, v.DeepCopy(), api.Fields{"copies": api.Fields{a.Machine: report}}))
}

// testWrite tests whether the pool's disk accepts writes, by changing a tag of a copy. It does so only
// if there are signs of a fault, and at most once in poolPeriod. It returns true if it has run the test.
func (a *Agent) testWrite(pool *poolState, volumes []api.DstVolume, suspected bool) bool {
	fault := *a.poolFault.Load()
	suspected = suspected || fault.write != nil || slices.ContainsFunc(volumes, func(v api.DstVolume) bool {
		m := v.Status.Report.Member(a.Machine)
		return m != nil && !m.Works() && !v.Status.Report.Stopped
	})
	if !suspected || time.Since(fault.writtenAt) < poolPeriod {
		return false
	}
	fault.write = nil
	if i := slices.IndexFunc(pool.Copies, func(lv dstctl.Copy) bool { return lv.Text("owner") == owner }); i >= 0 {
		fault.write = a.Host.Run("copy", "set", pool.Copies[i].Text("name"), "--tag=tested="+decimal(time.Now().Unix()))
	}
	fault.writtenAt = time.Now()
	a.poolFault.Store(&fault)
	return true
}

// export activates and exports a copy that exists.
func (a *Agent) export(lv dstctl.Copy) error {
	args := []string{"copy", "create", lv.Text("volume"), "--uuid", lv.Text("uuid"),
		"--size", decimal(lv.Number("size")), "--tag=owner=" + owner}
	if lv.Text("role") == "witness" {
		args = append(args, "--witness")
	}
	return a.Host.Run(args...)
}

// reportLostCopy marks this machine's copy as blank in the report, before a new, blank copy is created. If the
// volume runs nowhere, no primary would correct the report, and the new copy would seem to be in sync.
func (a *Agent) reportLostCopy(ctx context.Context, v *api.DstVolume) error {
	if !v.Status.Report.IsInSync(a.Machine) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := a.fresh.Get(ctx, client.ObjectKeyFromObject(v), v); err != nil || !v.Status.Report.IsInSync(a.Machine) {
		return err
	}
	r := v.Status.Report.DeepCopy()
	r.Member(a.Machine).State, r.Health, r.Problem = "blank", "degraded", "the pool of "+a.Machine+" has lost its replica"
	return api.PatchStatusOnce(ctx, a.client, v, api.Fields{"report": r})
}

// makeCopy creates this machine's replica. A blank copy of an existing volume is safe: DST resyncs it,
// and does not count it as a copy until then.
func (a *Agent) makeCopy(ctx context.Context, v *api.DstVolume) error {
	if problem := a.key.Load().problem; problem != "" {
		return errors.New(problem)
	}
	replica, tags := *v.ReplicaOn(a.Machine), tagsOf(&v.Spec.Identity)
	if replica.Cloned && !v.Created() {
		return a.cloneCopy(v, replica, tags)
	}
	args := []string{"copy", "create", v.Name, "--uuid", v.Spec.UUID,
		"--size", decimal(v.Spec.Size), "--max-size", decimal(v.Spec.MaxSize), "--tag=state=ready"}
	if replica.Witness {
		args = append(args, "--witness")
	}
	if err := a.reportLostCopy(ctx, v.DeepCopy()); err != nil {
		return err
	}
	fault := *a.poolFault.Load()
	fault.create, fault.createdAt = a.Host.Run(append(args, tagOptions(tags, nil)...)...), time.Now()
	a.poolFault.Store(&fault)
	return fault.create
}

func (a *Agent) cloneCopy(v *api.DstVolume, replica api.Replica, tags map[string]string) error {
	args := []string{"copy", "clone", v.Spec.Source.Copy, v.Name, "--uuid", v.Spec.UUID, "--nodes", v.Spec.Source.Numbers}
	if v.Spec.Shared {
		args = append(args, "--shared", silenceSeconds)
	}
	if replica.Twin > 0 {
		args = append(args, "--twin", decimal(int64(replica.Twin)))
	}
	if replica.Temporary {
		tags["temporary"] = "yes"
	}
	delete(tags, "bytes") // a cloned copy begins with the size of its snapshot
	return a.Host.Run(append(args, tagOptions(tags, nil)...)...)
}

// missingTags returns the options of dstctl for the tags that a copy should have, and lacks. A temporary
// copy stays as it is. dstctl keeps the snapshot of a clone until the clone has the tag state=ready.
func missingTags(v *api.DstVolume, replica *api.Replica, lv dstctl.Copy) []string {
	if replica.Temporary {
		return nil
	}
	tags := tagsOf(&v.Spec.Identity)
	if v.Created() {
		tags["state"] = "ready"
	}
	return tagOptions(tags, lv)
}

// updateCopy enlarges a copy if needed, and then updates its tags. So the tags never show too large a size.
func (a *Agent) updateCopy(v *api.DstVolume, replica *api.Replica, lv dstctl.Copy) error {
	if !replica.Witness && lv.Number("bytes") < v.Spec.Size {
		err := a.Host.Run("copy", "grow", lv.Text("name"), "--size", decimal(v.Spec.Size), "--max-size", decimal(v.Spec.MaxSize))
		if err != nil {
			return err
		}
	}
	return a.Host.Run(append([]string{"copy", "set", lv.Text("name")}, missingTags(v, replica, lv)...)...)
}
