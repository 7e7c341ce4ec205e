// SPDX-License-Identifier: GPL-2.0

package api

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DstSnapshot is a thin snapshot of each copy in sync. To delete this object destroys no data.
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:metadata:annotations="helm.sh/resource-policy=keep"
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name=Volume,type=string,JSONPath=`.spec.volume`
// +kubebuilder:printcolumn:name=Copies,type=integer,JSONPath=`.status.copies`
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name=Machines,type=string,JSONPath=`.status.machines`
// +kubebuilder:printcolumn:name=Problem,type=string,JSONPath=`.status.problem`
type DstSnapshot struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   SnapshotSpec   `json:"spec"`
	Status SnapshotStatus `json:"status,omitzero"`
}

// DstSnapshotList is a list of DstSnapshots.
// +kubebuilder:object:root=true
type DstSnapshotList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []DstSnapshot `json:"items"`
}

// SnapshotSpec names the volume of a snapshot.
type SnapshotSpec struct {
	// Volume is the name of the DstVolume, which may be deleted.
	Volume string `json:"volume"`
	// UUID is the volume's UUID.
	UUID string `json:"uuid"`
	// MaxSize is the volume's maximum size. Each clone inherits it.
	MaxSize int64 `json:"maxSize"`
	// Pool is the volume's Pool.
	Pool string `json:"pool,omitempty"`
	// PoolClass is the class of the volume's pools. A clone needs the same one.
	PoolClass string `json:"poolClass,omitempty"`
	// BlockSize is the volume's sector size. Each clone inherits it.
	BlockSize int64 `json:"blockSize,omitempty"`
	// Clone is set if the snapshot is taken only to clone a volume, and names the new DstVolume. The
	// snapshot is destroyed when the clone no longer needs it. The base of a Transfer names its own volume.
	Clone string `json:"clone,omitempty"`
	// Recovered says that "dst-csi recover" made the object from the disks. The snapshot is never taken again.
	Recovered bool `json:"recovered,omitempty"`
	// Destroy erases the snapshot.
	Destroy bool `json:"destroy,omitempty"`
}

// SnapshotStatus is the progress of a snapshot.
type SnapshotStatus struct {
	// Attempt is the latest attempt to take the snapshot. The primary's agent writes it.
	Attempt *Attempt `json:"attempt,omitempty"`
	// Parts has an entry from each agent that takes part.
	Parts map[string]Part `json:"parts,omitempty"`
	// Copies is the controller's count of the machines that have the snapshot, and whose pool works.
	Copies int `json:"copies,omitempty"`
	// Wanted is the number of copies that it is to have. The controller sets it once the snapshot is ready.
	Wanted int `json:"wanted,omitempty"`
	// Machines and Problem are the controller's summary for people.
	Machines string `json:"machines,omitempty"`
	Problem  string `json:"problem,omitempty"`
	// Transfer is the copy that is being made. The controller begins and ends it.
	Transfer *Transfer `json:"transfer,omitempty"`
	// Surplus is a machine that may erase its copy. The controller sets it while enough others are good.
	Surplus string `json:"surplus,omitempty"`
}

// Step is the next step of a Transfer.
type Step string

// The steps of a Transfer. StepExpect and StepFill are repeated until all is written.
const (
	StepDescribe Step = "describe"
	StepExpect   Step = "expect"
	StepFill     Step = "fill"
	StepAdopt    Step = "adopt"
	StepDone     Step = "done"
)

// Transfer gives a machine a copy of a snapshot, or repairs its copy. The agent whose turn it is writes it.
type Transfer struct {
	// ID is random. The replica in the pool has it, too.
	ID   string `json:"id"`
	From string `json:"from"`
	To   string `json:"to"`
	// Base is the snapshot or copy in the pool of To that the replica begins with; empty for none.
	Base string `json:"base"`
	Step Step   `json:"step"`
	// Size and Tags are from "dstctl copy describe".
	Size int64             `json:"size"`
	Tags map[string]string `json:"tags,omitempty"`
	// Address, Room, ChunkSize and Damaged are from "dstctl copy expect".
	Address   string `json:"address"`
	Room      int64  `json:"room"`
	ChunkSize int64  `json:"chunkSize"`
	Damaged   string `json:"damaged"`
	// Filled is from "dstctl copy fill".
	Filled int64 `json:"filled"`
	// Error is why a step has failed at FailedAt, in seconds since 1970. It stays until there is progress.
	Error    string `json:"error"`
	FailedAt int64  `json:"failedAt"`
	Failures int    `json:"failures"`
}

// IsStuck returns true if the transfer, which may be nil, fails again and again.
func (t *Transfer) IsStuck() bool { return t != nil && t.Error != "" && t.Failures >= 4 }

// IsTurnOf returns true if a machine has the next step of the transfer, which may be nil.
func (t *Transfer) IsTurnOf(machine string) bool {
	if t == nil || t.Step == StepDone {
		return false
	}
	if t.Step == StepExpect || t.Step == StepAdopt {
		return machine == t.To
	}
	return machine == t.From
}

// Attempt is one try to take a snapshot, during one quiesce of the volume.
type Attempt struct {
	// ID has 8 hexadecimal digits. It is a part of the names in the pools.
	ID string `json:"id"`
	// Generation is the volume's generation during the quiesce.
	Generation int64 `json:"generation"`
	// Size is the size of the volume, in bytes.
	Size int64 `json:"size"`
	// Time is in seconds since 1970.
	Time int64 `json:"time"`
	// Holders are the machines that are to take the snapshot. Once Closed is set, they are those that took it.
	// Once the snapshot is ready, the controller adds and removes machines.
	Holders []string `json:"holders"`
	// Closed says that the quiesce has ended.
	Closed bool `json:"closed"`
}

// PartState is the state of a Part.
type PartState string

// The states of a Part.
const (
	PartTaken  PartState = "taken"
	PartReady  PartState = "ready"  // its superblock is from the quiesce
	PartFailed PartState = "failed" // see its Error
	PartLost   PartState = "lost"   // the snapshot is ready, but the pool does not have it
	PartGone   PartState = "gone"   // it was erased, as the spec asks
)

// Part is the snapshot of one copy.
type Part struct {
	// ID is the ID of the attempt that took this part.
	ID    string    `json:"id"`
	State PartState `json:"state"`
	// Node is the copy's node number in the volume, as dstctl shows it.
	Node  string `json:"node"`
	Error string `json:"error"`
	// NoRoom says that the pool has refused the snapshot for lack of room.
	NoRoom bool `json:"noRoom"`
	// Damaged says that a scrub or a transfer has found bad blocks in it.
	// +optional
	Damaged bool `json:"damaged"`
	// Unusable says that the pool may still have this lost part, but can't read it.
	// +optional
	Unusable bool `json:"unusable"`
	// Copies is the number of copies that the volume had.
	// +optional
	Copies int `json:"copies"`
}

// StateOn returns the state of the last attempt on a machine; empty if the machine has not begun that attempt.
func (s *DstSnapshot) StateOn(machine string) PartState {
	if part := s.Status.Parts[machine]; s.Status.Attempt != nil && part.ID == s.Status.Attempt.ID {
		return part.State
	}
	return ""
}

// holdersWithRoom returns the holders of the last attempt, without those whose pool has no room for it.
func (s *DstSnapshot) holdersWithRoom() []string {
	return slices.DeleteFunc(slices.Clone(s.Status.Attempt.Holders), s.LacksRoomOn)
}

// LacksRoomOn returns true if the pool of a machine has refused the last attempt for lack of room.
func (s *DstSnapshot) LacksRoomOn(machine string) bool {
	return s.StateOn(machine) == PartFailed && s.Status.Parts[machine].NoRoom
}

// IsReady returns true if the snapshot's point in time is fixed. A ready snapshot is never taken again.
func (s *DstSnapshot) IsReady() bool {
	return s.Status.Wanted > 0 || (s.MayBecomeReady() && !slices.ContainsFunc(s.holdersWithRoom(), func(m string) bool {
		return s.StateOn(m) != PartReady && s.StateOn(m) != PartLost
	}))
}

// IsBase returns true if the snapshot only serves a Transfer of another one.
func (s *DstSnapshot) IsBase() bool { return s.Spec.Clone == s.Spec.Volume }

// MayBecomeReady returns true if the last attempt has ended, and no holder has found it unusable.
func (s *DstSnapshot) MayBecomeReady() bool {
	a := s.Status.Attempt
	return a != nil && a.Closed && len(s.holdersWithRoom()) > 0 &&
		!slices.ContainsFunc(s.holdersWithRoom(), func(m string) bool { return s.StateOn(m) == PartFailed })
}

// IsPending returns true if a primary is still to take the snapshot.
func (s *DstSnapshot) IsPending() bool { return !s.IsReady() && !s.Spec.Destroy && !s.Spec.Recovered }

// CopyName returns the name of the last attempt in the pools.
func (s *DstSnapshot) CopyName() string {
	return CopyName(s.Spec.Volume, s.Spec.UUID) + "+" + s.Status.Attempt.ID
}
