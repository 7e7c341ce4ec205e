// SPDX-License-Identifier: GPL-2.0

package api

import (
	"crypto/sha256"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DstMachine is what an agent says about its machine. It has the name of the Node.
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:metadata:annotations="helm.sh/resource-policy=keep"
// +kubebuilder:printcolumn:name=Pool,type=string,JSONPath=`.status.pool`
// +kubebuilder:printcolumn:name=Address,type=string,JSONPath=`.status.address`
// +kubebuilder:printcolumn:name=Free,type=string,JSONPath=`.status.shownFree`
// +kubebuilder:printcolumn:name=Version,type=string,JSONPath=`.status.version`
// +kubebuilder:printcolumn:name=Key,type=string,JSONPath=`.status.key`
// +kubebuilder:printcolumn:name=New-Key,type=string,JSONPath=`.status.newKey`
// +kubebuilder:printcolumn:name=Problem,type=string,JSONPath=`.status.problem`
type DstMachine struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Status MachineStatus `json:"status,omitzero"`
}

// DstMachineList is a list of DstMachines.
// +kubebuilder:object:root=true
type DstMachineList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []DstMachine `json:"items"`
}

// PoolClass describes the pools of one class on a machine.
type PoolClass struct {
	// Name is that of "dstctl pool create --class".
	Name string `json:"name"`
	// Free is the most space that one of these pools can still reserve, in bytes.
	Free int64 `json:"free"`
}

// MachineStatus describes the pool of a machine.
type MachineStatus struct {
	// Pool is the name of the thin pool, without its group; empty if there is none.
	Pool string `json:"pool,omitempty"`
	// Address is where the pool's exports listen.
	Address string `json:"address,omitempty"`
	// Free is the space that the pool can still reserve for new copies, in bytes.
	Free int64 `json:"free,omitempty"`
	// ShownFree is Free with a unit, for "kubectl get".
	ShownFree string `json:"shownFree,omitempty"`
	// Classes are the classes that the machine's pools have.
	Classes []PoolClass `json:"classes,omitempty"`
	// BlockSize is the sector size of the pool, in bytes.
	BlockSize int64 `json:"blockSize,omitempty"`
	// Version is the version of the loaded kernel module, such as "1.0.2".
	Version string `json:"version,omitempty"`
	// Key is the checksum of the secret with which the machine authenticates itself.
	Key string `json:"key,omitempty"`
	// NewKey is the checksum of the new secret while the key is being replaced.
	NewKey string `json:"newKey,omitempty"`
	// Problem is why the machine gets no new replicas.
	Problem string `json:"problem,omitempty"`
	// PoolFailed says that the existing copies in the pool do not work, or can't be reached.
	PoolFailed bool `json:"poolFailed,omitempty"`
	// Unreachable are the machines whose pool this one can't reach.
	Unreachable []string `json:"unreachable,omitempty"`
	// Orphans are the copies in the pool that no DstVolume names. They stay until a person removes them.
	Orphans []Orphan `json:"orphans,omitempty"`
	// OrphanSnapshots are the snapshots in the pool that no DstSnapshot describes.
	OrphanSnapshots []OrphanSnapshot `json:"orphanSnapshots,omitempty"`
}

// Orphan is a copy, as its tags describe it.
type Orphan struct {
	Volume    string   `json:"volume"`
	Witness   bool     `json:"witness,omitempty"`
	Temporary bool     `json:"temporary,omitempty"`
	Identity  Identity `json:"identity"`
}

// OrphanSnapshot is the snapshot of a copy, as its tags describe it.
type OrphanSnapshot struct {
	Name    string       `json:"name"`
	Spec    SnapshotSpec `json:"spec"`
	Attempt Attempt      `json:"attempt"`
}

// MachineLabel returns the value of MachineKey. The name of a Node may be too long for a label.
func MachineLabel(machine string) string {
	if len(machine) <= 63 {
		return machine
	}
	return fmt.Sprintf("%.40s-%.8x", machine, sha256.Sum256([]byte(machine)))
}
