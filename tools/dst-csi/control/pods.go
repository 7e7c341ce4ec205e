// SPDX-License-Identifier: GPL-2.0

package control

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

// Kubernetes waits minutes before it replaces the pods of a lost machine, and for ever with a StatefulSet. Once
// DST has fenced the volumes of those pods, the controller can safely delete them at once.

const (
	podPeriod = 10 * time.Second // between two checks of the same fenced machine
	taintTime = time.Minute      // the taint outlasts the last fenced volume, because the links may still be bad
)

// podTimers belongs to replacePods.
type podTimers struct {
	fenced    map[string]string    // by machine: its fenced volumes at the last check
	checkedAt map[string]time.Time // by machine: the time of that check
}

func (c *Controller) replacePods(ctx context.Context, state *cluster) (err error) {
	if c.pods.fenced == nil {
		c.pods = podTimers{map[string]string{}, map[string]time.Time{}}
	}
	var nodes core.NodeList
	if err := c.client.List(ctx, &nodes, client.UnsafeDisableDeepCopy); err != nil {
		return err
	}
	for i := range nodes.Items {
		node := &nodes.Items[i]
		var names []string
		for _, v := range state.volumes {
			if v.IsFenced(node.Name) && !v.Spec.Destroy {
				names = append(names, v.Name)
			}
		}
		slices.Sort(names)
		fenced, since := strings.Join(names, " "), state.now.Sub(c.pods.checkedAt[node.Name])
		if fenced == "" && since > taintTime && !state.machine(node.Name).isAway() {
			err = errors.Join(err, c.setTaint(ctx, node, false))
		}
		if fenced == "" || (fenced == c.pods.fenced[node.Name] && since < podPeriod) {
			continue
		}
		if failed := c.deleteFencedPods(ctx, state, node); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		c.pods.fenced[node.Name], c.pods.checkedAt[node.Name] = fenced, state.now
	}
	return err
}

func (c *Controller) setTaint(ctx context.Context, cached *core.Node, on bool) error {
	isOurs := func(t core.Taint) bool { return t.Key == api.FencedTaint }
	if slices.ContainsFunc(cached.Spec.Taints, isOurs) == on {
		return nil
	}
	node := cached.DeepCopy()
	node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, isOurs)
	if on {
		node.Spec.Taints = append(node.Spec.Taints, core.Taint{Key: api.FencedTaint, Effect: core.TaintEffectNoSchedule})
	}
	return c.client.Patch(ctx, node, client.MergeFromWithOptions(cached, client.MergeFromWithOptimisticLock{}))
}

// deleteFencedPods deletes the pods of a machine whose volumes are fenced.
func (c *Controller) deleteFencedPods(ctx context.Context, state *cluster, node *core.Node) (err error) {
	// Taint first: Kubernetes still calls the machine Ready, and could put the new pod there.
	if err := c.setTaint(ctx, node, true); err != nil {
		return err
	}
	var pods core.PodList
	if err := c.fresh.List(ctx, &pods, client.MatchingFields{"spec.nodeName": node.Name}); err != nil {
		return err
	}
	for i := range pods.Items {
		err = errors.Join(err, c.replacePod(ctx, state, &pods.Items[i]))
	}
	return err
}

func (c *Controller) replacePod(ctx context.Context, state *cluster, pod *core.Pod) error {
	if pod.DeletionTimestamp == nil && (pod.Status.Phase == core.PodSucceeded || pod.Status.Phase == core.PodFailed) {
		return nil
	}
	var fenced []*api.DstVolume
	var obstacle string
	for _, source := range pod.Spec.Volumes {
		v, isDisk, err := c.volumeOf(ctx, state, pod, source)
		switch {
		case err != nil:
			return err
		case v != nil && v.IsFenced(pod.Spec.NodeName):
			fenced = append(fenced, v)
		case isDisk && (v == nil || v.Spec.Shared):
			obstacle = fmt.Sprintf("nothing can fence its volume %s", source.Name)
		case isDisk && slices.Contains(v.Writers(), pod.Spec.NodeName):
			obstacle = fmt.Sprintf("its volume %s is not fenced yet", source.Name)
		}
	}
	if len(fenced) == 0 || (obstacle != "" && pod.DeletionTimestamp != nil) {
		return nil
	}
	if pod.Annotations[api.KeepPod] == "true" {
		c.events.Eventf(pod, core.EventTypeWarning, "VolumeFenced", "the pod has lost the claim %s. Delete it", claimName(fenced[0]))
		return nil
	}
	// The pod's mount is dead, so the pod is deleted in any case. Without force, the pod stays until its
	// kubelet has ended it.
	options := []client.DeleteOption{client.Preconditions{UID: &pod.UID}}
	if obstacle == "" {
		options = append(options, client.GracePeriodSeconds(0))
	} else {
		options = append(options, client.GracePeriodSeconds(max(*pod.Spec.TerminationGracePeriodSeconds, 1)))
		c.events.Eventf(pod, core.EventTypeWarning, "VolumeFenced",
			"the pod has lost the claim %s, but is not deleted by force: %s", claimName(fenced[0]), obstacle)
	}
	err := c.client.Delete(ctx, pod, options...)
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return nil
	}
	for _, v := range fenced {
		if err == nil {
			c.recordEvent(ctx, v, core.EventTypeWarning, "VolumeFenced",
				fmt.Sprintf("%s has lost the volume, so the pod %s is deleted", pod.Spec.NodeName, pod.Name))
		}
	}
	return err
}

// volumeOf returns the DstVolume behind a volume of a pod, or nil. isDisk is true for any kind of volume
// that a pod on another machine could also write to.
func (c *Controller) volumeOf(ctx context.Context, state *cluster, pod *core.Pod, source core.Volume) (v *api.DstVolume, isDisk bool, err error) {
	key := client.ObjectKey{Namespace: pod.Namespace}
	switch {
	case source.PersistentVolumeClaim != nil:
		key.Name = source.PersistentVolumeClaim.ClaimName
	case source.Ephemeral != nil:
		key.Name = pod.Name + "-" + source.Name
	default:
		return nil, source.ConfigMap == nil && source.Secret == nil && source.DownwardAPI == nil && source.Projected == nil &&
			source.EmptyDir == nil && source.HostPath == nil && source.Image == nil && source.CSI == nil, nil
	}
	var claim core.PersistentVolumeClaim
	var pv core.PersistentVolume
	if err := c.fresh.Get(ctx, key, &claim); err != nil || claim.Spec.VolumeName == "" {
		return nil, true, client.IgnoreNotFound(err)
	}
	if err := c.fresh.Get(ctx, client.ObjectKey{Name: claim.Spec.VolumeName}, &pv); err != nil {
		return nil, true, client.IgnoreNotFound(err)
	}
	if pv.Spec.CSI == nil || pv.Spec.CSI.Driver != api.Driver {
		return nil, true, nil
	}
	return state.volume(pv.Spec.CSI.VolumeHandle), true, nil
}
