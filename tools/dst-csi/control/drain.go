// SPDX-License-Identifier: GPL-2.0

package control

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

// Each machine with a pool has a guard: an idle pod with a PodDisruptionBudget. The budget forbids the
// eviction until the machine is cordoned and no volume needs the machine. So two concurrent drains can't
// take a volume's quorum.

// NeededBy is the annotation of a budget that names the claims for which a drain waits.
const NeededBy = api.Group + "/needed-by"

// How far the drain of a machine has come.
const (
	guarded  = iota
	released // its budget allows the eviction
	evicted  // its guard pod is gone, so nothing can block the drain any more
)

// planDrains returns the claims and snapshots that need each cordoned machine. A machine with an empty entry may be
// drained. The drains that have come furthest have priority.
func (c *cluster) planDrains(progress map[string]int) map[string][]string {
	needed, absent := map[string][]string{}, map[string]bool{}
	names := slices.Sorted(maps.Keys(c.machines))
	slices.SortStableFunc(names, func(x, y string) int { return progress[y] - progress[x] })
	for _, name := range names {
		if c.machines[name].cordoned {
			needed[name] = append(c.claimsNeeding(name, absent), c.snapshotsNeeding(name, absent)...)
			absent[name] = len(needed[name]) == 0 || progress[name] == evicted
		}
	}
	return needed
}

func (c *Controller) guardDrains(ctx context.Context, state *cluster) (err error) {
	if c.Deployment == "" || !c.liveness.hasWatchedEnough() {
		return nil
	}
	var budgets policy.PodDisruptionBudgetList
	if err := c.client.List(ctx, &budgets, client.HasLabels{api.MachineKey}); err != nil {
		return err
	}
	progress := map[string]int{}
	for i := range budgets.Items {
		b, pod := &budgets.Items[i], new(core.Pod)
		name := strings.TrimPrefix(b.Name, "guard-")
		switch {
		case state.machine(name).deleted:
			err = errors.Join(err, c.remove(ctx, b))
		case c.client.Get(ctx, client.ObjectKeyFromObject(b), pod) != nil || pod.DeletionTimestamp != nil:
			progress[name] = evicted
		case b.Spec.MinAvailable.IntValue() == 0:
			progress[name] = released
		default:
			progress[name] = guarded
		}
	}
	needed := state.planDrains(progress)
	// First update the budgets that forbid an eviction, and only then those that allow one.
	for _, closes := range []bool{true, false} {
		for name, m := range state.machines {
			if _, known := progress[name]; m.deleted || (m.Address == "" && !known) || closes != (!m.cordoned || len(needed[name]) > 0) {
				continue
			}
			if err := c.guard(ctx, m, needed[name]); err != nil {
				return err
			}
		}
	}
	return err
}

// guard creates or updates the budget and the guard pod of a machine. claims are those that need the machine.
func (c *Controller) guard(ctx context.Context, m *machine, claims []string) error {
	key := client.ObjectKey{Namespace: c.Namespace, Name: "guard-" + m.name}
	least := intstr.FromInt32(int32(boolToInt(!m.cordoned || len(claims) > 0)))
	slices.Sort(claims)
	text := strings.Join(claims[:min(len(claims), 10)], ", ")
	budget, pod := new(policy.PodDisruptionBudget), new(core.Pod)
	err := errors.Join(client.IgnoreNotFound(c.client.Get(ctx, key, budget)), client.IgnoreNotFound(c.client.Get(ctx, key, pod)))
	switch {
	case err != nil:
		return err
	case budget.UID == "" || (pod.UID == "" && least.IntValue() > 0 && !m.cordoned):
		return c.makeGuard(ctx, key, m.name)
	case pod.Status.Phase == core.PodFailed || pod.Status.Phase == core.PodSucceeded:
		return c.remove(ctx, pod) // a budget does not protect a pod that has ended
	case *budget.Spec.MinAvailable == least && budget.Annotations[NeededBy] == text:
		return nil
	}
	budget.Spec.MinAvailable, budget.Annotations = &least, map[string]string{NeededBy: text}
	if err := c.client.Update(ctx, budget); err != nil || text == "" {
		return err
	}
	node := new(core.Node)
	if err := c.client.Get(ctx, client.ObjectKey{Name: m.name}, node); err != nil {
		return err
	}
	c.events.Eventf(node, core.EventTypeWarning, "DrainWaits",
		"without %s, these claims would lose their quorum or their last copy in sync: %s", m.name, text)
	return nil
}

func (c *Controller) makeGuard(ctx context.Context, key client.ObjectKey, machine string) error {
	owner := new(apps.Deployment)
	if err := c.fresh.Get(ctx, client.ObjectKey{Namespace: c.Namespace, Name: c.Deployment}, owner); err != nil {
		return err
	}
	// The Deployment owns the guards, so that they are deleted with the driver, and because a drain
	// evicts only pods that have a controller.
	labels, template := map[string]string{api.MachineKey: api.MachineLabel(machine)}, owner.Spec.Template.Spec
	meta := metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name, Labels: labels, OwnerReferences: []metav1.OwnerReference{
		{APIVersion: "apps/v1", Kind: "Deployment", Name: owner.Name, UID: owner.UID, Controller: new(true)}}}
	budget := &policy.PodDisruptionBudget{ObjectMeta: meta, Spec: policy.PodDisruptionBudgetSpec{
		MinAvailable: new(intstr.FromInt32(1)), Selector: &metav1.LabelSelector{MatchLabels: labels}}}
	pod := &core.Pod{ObjectMeta: meta, Spec: core.PodSpec{
		NodeName: machine, Tolerations: []core.Toleration{{Operator: core.TolerationOpExists}},
		AutomountServiceAccountToken: new(false), TerminationGracePeriodSeconds: new(int64(1)),
		PriorityClassName: template.PriorityClassName, ImagePullSecrets: template.ImagePullSecrets, HostNetwork: template.HostNetwork,
		Containers: []core.Container{{
			Name: "guard", Image: template.Containers[0].Image, ImagePullPolicy: template.Containers[0].ImagePullPolicy,
			Command:   []string{"sleep", "infinity"},
			Resources: core.ResourceRequirements{Requests: core.ResourceList{core.ResourceMemory: resource.MustParse("4Mi")}},
			SecurityContext: &core.SecurityContext{RunAsUser: new(int64(65534)), AllowPrivilegeEscalation: new(false),
				Capabilities: &core.Capabilities{Drop: []core.Capability{"ALL"}}},
		}}}}
	return errors.Join(client.IgnoreAlreadyExists(c.client.Create(ctx, budget)), client.IgnoreAlreadyExists(c.client.Create(ctx, pod)))
}
