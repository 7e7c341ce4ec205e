// SPDX-License-Identifier: GPL-2.0

package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

// Recover recreates the objects for what the agents have found in their pools: DstVolumes, DstSnapshots,
// PersistentVolumes, claims and their namespaces. It prints its progress to out. It changes no data, and
// can be repeated. c must not have a cache.
func Recover(ctx context.Context, c client.Client, out io.Writer) error {
	var machines api.DstMachineList
	if err := c.List(ctx, &machines); err != nil {
		return err
	}
	fmt.Fprintf(out, "%d machines have reported\n", len(machines.Items))
	var err error
	for _, m := range machines.Items {
		for _, orphan := range m.Status.Orphans {
			err = errors.Join(err, recoverReplica(ctx, c, m.Name, orphan))
		}
	}
	err = errors.Join(err, recoverSnapshots(ctx, c, machines.Items, out))
	var volumes api.DstVolumeList
	if err := c.List(ctx, &volumes); err != nil {
		return err
	}
	// The newest volume goes first, and gets the claim. An older one for the same claim name was
	// retained from a deleted claim.
	slices.SortFunc(volumes.Items, func(x, y api.DstVolume) int { return cmp.Compare(y.Spec.Time, x.Spec.Time) })
	for i := range volumes.Items {
		if v := &volumes.Items[i]; v.Spec.Recovered && !v.Spec.Destroy {
			err = errors.Join(err, recoverClaim(ctx, c, v, out))
		}
	}
	return err
}

func recoverReplica(ctx context.Context, c client.Client, machine string, orphan api.Orphan) error {
	replica := api.Replica{Machine: machine, Witness: orphan.Witness, Temporary: orphan.Temporary}
	if replica.Temporary {
		replica.Phase = api.Leaving
	}
	for {
		v := new(api.DstVolume)
		err := c.Get(ctx, client.ObjectKey{Name: orphan.Volume}, v)
		if apierrors.IsNotFound(err) {
			v.Name, v.Labels = orphan.Volume, map[string]string{requestKey: nameFor("k", orphan.Identity.Request)}
			v.Spec = api.VolumeSpec{Identity: orphan.Identity, Replicas: []api.Replica{replica}, Recovered: true}
			return c.Create(ctx, v)
		}
		if err != nil || !v.Spec.Recovered || v.Spec.Destroy || v.ReplicaOn(machine) != nil {
			return err
		}
		if v.Spec.UUID != orphan.Identity.UUID {
			return fmt.Errorf("%s has a copy of another volume that is called %s, too. See 'dstctl pool show' there", machine, v.Name)
		}
		v.Spec.Replicas = append(v.Spec.Replicas, replica)
		v.Spec.Size = max(v.Spec.Size, orphan.Identity.Size)
		if err := c.Update(ctx, v); !apierrors.IsConflict(err) {
			return err
		}
	}
}

func recoverSnapshots(ctx context.Context, c client.Client, machines []api.DstMachine, out io.Writer) (err error) {
	latest := map[string]api.OrphanSnapshot{}
	for _, m := range machines {
		for _, orphan := range m.Status.OrphanSnapshots {
			if known, ok := latest[orphan.Name]; ok && known.Attempt.ID == orphan.Attempt.ID {
				known.Attempt.Holders = append(slices.Clone(known.Attempt.Holders), m.Name)
				latest[orphan.Name] = known
			} else if !ok || known.Attempt.Generation < orphan.Attempt.Generation {
				latest[orphan.Name] = orphan
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		s := &api.DstSnapshot{Name: name, Spec: latest[name].Spec}
		failed := errors.Join(client.IgnoreAlreadyExists(c.Create(ctx, s)), c.Get(ctx, client.ObjectKeyFromObject(s), s))
		if failed == nil && s.Spec.Recovered && s.Status.Attempt == nil {
			failed = api.PatchStatus(ctx, c, s, api.Fields{"attempt": latest[name].Attempt})
			fmt.Fprintf(out, "snapshot %s of volume %s is back\n", name, s.Spec.Volume)
		}
		err = errors.Join(err, failed)
	}
	return err
}

// recoverClaim makes the PersistentVolume and the claim of a volume.
func recoverClaim(ctx context.Context, c client.Client, v *api.DstVolume, out io.Writer) error {
	pv, claim := objectsFor(v)
	old := new(core.PersistentVolumeClaim)
	if claim.Name != "" {
		if err := c.Get(ctx, client.ObjectKeyFromObject(claim), old); client.IgnoreNotFound(err) != nil {
			return err
		}
	}
	// A new claim with that name may have a new volume by now. Only a person can choose between them.
	taken := old.Spec.VolumeName != "" && old.Spec.VolumeName != pv.Name
	err := c.Create(ctx, pv)
	if client.IgnoreAlreadyExists(err) != nil {
		return fmt.Errorf("volume %s: %w", v.Name, err)
	}
	if taken || claim.Name == "" {
		fmt.Fprintf(out, "%s: back as the PersistentVolume %s, without a claim. Another volume has its name\n", claimName(v), pv.Name)
		return nil
	}
	// An earlier run has recovered this claim. Do not create it again: a person may have deleted it since.
	if err != nil && c.Get(ctx, client.ObjectKeyFromObject(pv), pv) == nil && (pv.Spec.ClaimRef == nil || pv.Spec.ClaimRef.UID != "") {
		return nil
	}
	err = errors.Join(client.IgnoreAlreadyExists(c.Create(ctx, &core.Namespace{Name: claim.Namespace})),
		client.IgnoreAlreadyExists(c.Create(ctx, claim)))
	if err == nil {
		fmt.Fprintf(out, "%s: back, %s, with %d of its %d copies\n", claimName(v), quantity(v.Spec.Size),
			countWanted(v.Spec.Replicas, false), v.Spec.Copies)
	}
	return err
}

// objectsFor returns the PersistentVolume and the claim of a volume. The disks do not record the reclaim
// policy, so it is Retain, which is the safe one.
func objectsFor(v *api.DstVolume) (*core.PersistentVolume, *core.PersistentVolumeClaim) {
	c, mode, access := v.Spec.Claim, core.PersistentVolumeFilesystem, core.ReadWriteOnce
	if c.FSType == "" {
		mode = core.PersistentVolumeBlock
	}
	if v.Spec.Shared {
		access = core.ReadWriteMany
	}
	modes := []core.PersistentVolumeAccessMode{cmp.Or(core.PersistentVolumeAccessMode(c.Access), access)}
	size := core.ResourceList{core.ResourceStorage: *resource.NewQuantity(v.Spec.Size, resource.BinarySI)}
	pv := &core.PersistentVolume{
		Name:        cmp.Or(v.Spec.Request, v.Name),
		Annotations: map[string]string{"pv.kubernetes.io/provisioned-by": api.Driver},
		Spec: core.PersistentVolumeSpec{
			Capacity: size, AccessModes: modes, VolumeMode: &mode, StorageClassName: c.Class,
			PersistentVolumeReclaimPolicy: core.PersistentVolumeReclaimRetain,
			NodeAffinity: &core.VolumeNodeAffinity{Required: &core.NodeSelector{NodeSelectorTerms: []core.NodeSelectorTerm{{
				MatchExpressions: []core.NodeSelectorRequirement{{Key: api.AgentKey, Operator: core.NodeSelectorOpIn, Values: []string{"true"}}}}}}},
			// ClaimRef keeps other claims from binding the volume.
			ClaimRef: &core.ObjectReference{Namespace: cmp.Or(c.Namespace, "default"), Name: cmp.Or(c.Name, v.Name)},
			PersistentVolumeSource: core.PersistentVolumeSource{
				CSI: &core.CSIPersistentVolumeSource{Driver: api.Driver, VolumeHandle: v.Name, FSType: c.FSType}},
		}}
	return pv, &core.PersistentVolumeClaim{
		Namespace: c.Namespace, Name: c.Name,
		Spec: core.PersistentVolumeClaimSpec{AccessModes: modes, VolumeMode: &mode, StorageClassName: &c.Class, VolumeName: pv.Name,
			Resources: core.VolumeResourceRequirements{Requests: size}}}
}
