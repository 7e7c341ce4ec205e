// SPDX-License-Identifier: GPL-2.0

// Package api has the objects through which the controller and the agents talk. A machine is a
// Kubernetes Node, and a replica is the copy or the witness that a volume has on a machine.
//
// The controller writes each spec. Each field of a status has one writer, which its comment names. Only
// the superblocks decide which copy is up to date, so a wrong object can't give a volume two writers.
//
// +kubebuilder:object:generate=true
// +groupName=dst.internal
// +versionName=v1
package api

//go:generate go run sigs.k8s.io/controller-tools/cmd/controller-gen@v0.23.0 object crd paths=. output:crd:dir=../chart/templates/crds

import (
	"context"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// The names that users see.
const (
	Group  = "dst.internal"
	Driver = "csi." + Group
	// MachineKey is the topology label of a Node. It also labels the machine's Lease and its guard pod.
	MachineKey = Group + "/machine"
	// AgentKey is the topology label of all volumes. A Node has it, with "true", while its agent runs.
	AgentKey = Group + "/agent"
	// FencedTaint keeps pods away from a machine whose volumes were fenced.
	FencedTaint = Group + "/fenced"
	// KeepPod is an annotation of a pod. With "true", the driver never deletes it.
	KeepPod = Group + "/keep-pod"
	// Evacuate is an annotation of a Node. With "true", its copies move to other machines.
	Evacuate = Group + "/evacuate"
)

// Scheme returns the built-in types of Kubernetes and the types of this package.
func Scheme() *runtime.Scheme {
	version := schema.GroupVersion{Group: Group, Version: "v1"}
	scheme.Scheme.AddKnownTypes(version, &DstVolume{}, &DstVolumeList{}, &DstSnapshot{},
		&DstSnapshotList{}, &DstMachine{}, &DstMachineList{})
	metav1.AddToGroupVersion(scheme.Scheme, version)
	return scheme.Scheme
}

// Fields is a JSON merge patch. A nil value removes its key.
// +kubebuilder:object:generate=false
type Fields = map[string]any

// PatchStatus changes some fields of the status, and updates object. It fails if the object was deleted
// and another one was created with the same name.
func PatchStatus(ctx context.Context, c client.Client, object client.Object, status Fields) error {
	return patch(ctx, c, object, Fields{"uid": object.GetUID()}, status)
}

// PatchStatusOnce is like PatchStatus, but fails if anything has changed since object was read.
func PatchStatusOnce(ctx context.Context, c client.Client, object client.Object, status Fields) error {
	return patch(ctx, c, object, Fields{"resourceVersion": object.GetResourceVersion()}, status)
}

func patch(ctx context.Context, c client.Client, object client.Object, meta, status Fields) error {
	data, err := json.Marshal(Fields{"metadata": meta, "status": status})
	if err != nil {
		return err
	}
	return c.Status().Patch(ctx, object, client.RawPatch(types.MergePatchType, data))
}
