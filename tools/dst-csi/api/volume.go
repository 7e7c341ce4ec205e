// SPDX-License-Identifier: GPL-2.0

package api

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// DstVolume is a volume of DST. To delete this object destroys no data.
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:metadata:annotations="helm.sh/resource-policy=keep"
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name=Namespace,type=string,JSONPath=`.spec.claim.namespace`
// +kubebuilder:printcolumn:name=Claim,type=string,JSONPath=`.spec.claim.name`
// +kubebuilder:printcolumn:name=Size,type=string,JSONPath=`.status.shown.size`
// +kubebuilder:printcolumn:name=Health,type=string,JSONPath=`.status.shown.health`
// +kubebuilder:printcolumn:name=Used on,type=string,JSONPath=`.status.shown.users`
// +kubebuilder:printcolumn:name=Replicas,type=string,JSONPath=`.status.shown.replicas`
// +kubebuilder:printcolumn:name=Format,type=string,JSONPath=`.status.report.format`,priority=1
// +kubebuilder:printcolumn:name=Problem,type=string,JSONPath=`.status.shown.problem`
type DstVolume struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	Spec   VolumeSpec   `json:"spec"`
	Status VolumeStatus `json:"status,omitzero"`
}

// DstVolumeList is a list of DstVolumes.
// +kubebuilder:object:root=true
type DstVolumeList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`

	Items []DstVolume `json:"items"`
}

// VolumeSpec is the desired state of a volume.
type VolumeSpec struct {
	Identity `json:",inline"`

	// Replicas are the machines with a copy or a witness.
	Replicas []Replica `json:"replicas"`
	// Source is the snapshot that a clone begins with.
	Source *Source `json:"source,omitempty"`
	// Recovered says that "dst-csi recover" made the object from the disks, which may have data.
	Recovered bool `json:"recovered,omitempty"`
	// Destroy erases all data. Only DeleteVolume sets it, or a creation that gives up.
	Destroy bool `json:"destroy,omitempty"`
}

// MaxCopies is the largest value of Identity.Copies.
const MaxCopies = 3

// Identity is the part of a spec that each copy has in its tags.
type Identity struct {
	// Request is the name that CreateVolume was given, which is the name of the PersistentVolume.
	Request string `json:"request"`
	// UUID is the volume's UUID in the superblocks.
	UUID string `json:"uuid"`
	// Size is in bytes.
	Size int64 `json:"size"`
	// MaxSize is the size to which the volume can grow, in bytes.
	MaxSize int64 `json:"maxSize"`
	// BlockSize is the volume's sector size, in bytes. A pool with larger sectors can't have a copy.
	BlockSize int64 `json:"blockSize,omitempty"`
	// Copies is the number of replicas with data. A volume with two copies also gets a witness.
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=3
	Copies int `json:"copies"`
	// Shared says that several machines may use the volume at once.
	Shared bool `json:"shared,omitempty"`
	// Pool is the name of the thin pools that may have its replicas; empty for any.
	Pool string `json:"pool,omitempty"`
	// PoolClass is the class of the pools that may have its data; empty for the class of each machine's first pool.
	PoolClass string `json:"poolClass,omitempty"`
	// ZoneKey is the label of a Node that names its zone.
	ZoneKey string `json:"zoneKey,omitempty"`
	// Claim is the PersistentVolumeClaim for which the volume was created.
	Claim Claim `json:"claim,omitzero"`
	// Time is when the volume was created, in seconds since 1970.
	Time int64 `json:"time"`
}

// Claim has what it takes to make a PersistentVolumeClaim again.
type Claim struct {
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	// Class is the name of the StorageClass.
	Class string `json:"class,omitempty"`
	// FSType is the file system; empty for raw block.
	FSType string `json:"fsType,omitempty"`
	// Access is the access mode.
	Access string `json:"access,omitempty"`
}

// Phase says how far the removal of a replica has come.
// +kubebuilder:validation:Enum=Leaving;Removed
type Phase string

// The phases of a replica, in their order.
const (
	Wanted  Phase = ""
	Leaving Phase = "Leaving" // another replica replaces it
	Removed Phase = "Removed" // no longer a member, and the others are in sync. Its agent erases it
)

// Replica is a copy or a witness.
type Replica struct {
	Machine string `json:"machine"`
	Witness bool   `json:"witness,omitempty"`
	// Cloned says that the replica is created from the source snapshot on its machine.
	Cloned bool `json:"cloned,omitempty"`
	// Twin counts the cloned replicas before this one whose part of the snapshot is from the same node.
	Twin int `json:"twin,omitempty"`
	// Temporary says that this cloned replica is only the source from which the other copies are synced,
	// because its pool has no room for the volume. Its phase is never Wanted, and no pod gets the volume
	// while it is a member.
	Temporary bool  `json:"temporary,omitempty"`
	Phase     Phase `json:"phase,omitempty"`
}

// Source is the snapshot of a clone.
type Source struct {
	// Snapshot is the name of the DstSnapshot.
	Snapshot string `json:"snapshot"`
	// Copy is the snapshot's name in the pools.
	Copy string `json:"copy"`
	// Numbers are the node numbers of the cloned replicas in the origin, such as "0,1".
	Numbers string `json:"numbers"`
	// Origin is what the request has named: a snapshot or a volume.
	Origin string `json:"origin"`
}

// VolumeStatus says what is known of a volume.
type VolumeStatus struct {
	// Report is the latest report from a primary's agent. The first report shows that the volume was created.
	Report *Report `json:"report,omitempty"`
	// Error is why the primary's agent can't start the volume or change it.
	Error string `json:"error,omitempty"`
	// Formatted is set by an agent before the first use.
	Formatted bool `json:"formatted,omitempty"`
	// Copies has an entry from the agent of each replica.
	Copies map[string]Copy `json:"copies,omitempty"`
	// Users has an entry from each agent that stages the volume.
	Users map[string]Use `json:"users,omitempty"`
	// Fenced has the Use.Token of each machine that has lost the volume. The agent that fenced the
	// machine writes it, or the machine's own agent.
	Fenced map[string]string `json:"fenced,omitempty"`
	// Suspect is set by the controller while the agents are to fence the machine that uses the volume.
	Suspect bool `json:"suspect,omitempty"`
	// IdlePrimary is the machine that the controller has chosen to run the volume while no pod uses it,
	// for example for a resync or a snapshot.
	IdlePrimary string `json:"idlePrimary,omitempty"`
	// Upgrade names a release. The controller sets it while the volume is to get that release's newest format.
	Upgrade string `json:"upgrade,omitempty"`
	// Shown is the controller's summary for people.
	Shown Shown `json:"shown,omitzero"`
}

// Copy is the logical volume of a replica.
type Copy struct {
	// Address is the address of the copy's export; empty until the copy was first exported.
	Address string `json:"address"`
	// Size is the largest volume size that the copy can hold, in bytes.
	Size int64 `json:"size"`
	// Gone says that the copy was erased, as the spec asks.
	Gone bool `json:"gone"`
	// Error is why the copy does not match the spec.
	Error string `json:"error"`
}

// Use is the state of a volume on one machine, from NodeStageVolume to NodeUnstageVolume.
type Use struct {
	// Token is random, and new each time the volume is staged.
	Token string `json:"token"`
	// Running says that the machine has got the volume. Otherwise it still waits for it.
	Running bool `json:"running"`
	// Stalled says that the volume has had no quorum on this machine for a minute.
	Stalled bool `json:"stalled"`
}

// Report is what "dstctl status" says on the primary.
type Report struct {
	Primary string `json:"primary"`
	// Stopped says that the volume no longer runs there, so the report may be out of date.
	Stopped bool `json:"stopped"`
	// Format is the oldest release that can run the volume, such as "1.0".
	Format string `json:"format"`
	// NewestFor is the primary's release, such as "1.2", if that release has no newer format for the volume.
	NewestFor string `json:"newestFor,omitempty"`
	// Generation is the generation of the volume's membership record. It orders the reports of different
	// primaries.
	Generation int64 `json:"generation"`
	// Size is in bytes.
	Size int64 `json:"size"`
	// Health is healthy, degraded or down.
	Health string `json:"health"`
	// Problem is the first sentence of the first problem that dstctl reports.
	Problem string   `json:"problem"`
	Members []Member `json:"members"`
	// Busy says that the volume moves data, or scrubs.
	Busy bool `json:"busy"`
	// Scrubbed is when the last scrub has ended, in seconds since 1970; or 0.
	Scrubbed int64 `json:"scrubbed"`
}

// Member is a node that the superblocks name.
type Member struct {
	// Machine is empty if no agent has reported the member's address.
	Machine string `json:"machine"`
	Witness bool   `json:"witness"`
	// State is as in "dstctl node show".
	State string `json:"state"`
}

// The states of a member that the driver acts on.
const (
	InSync  = "in-sync" // it works, and has all its data
	Syncing = "syncing" // it works, and gets what it lacks
)

// Shown has the columns of "kubectl get".
type Shown struct {
	Size     string `json:"size"`
	Health   string `json:"health"`
	Users    string `json:"users"`
	Replicas string `json:"replicas"`
	Problem  string `json:"problem"`
}

// CopyName returns the name of each copy of a volume, in its pool and as an export.
func CopyName(volume, uuid string) string { return volume + "-" + uuid[:min(8, len(uuid))] }

// Created returns true if the volume exists on its disks, and so may have data.
func (v *DstVolume) Created() bool { return v.Status.Report != nil || v.Spec.Recovered }

// ReplicaOn returns the replica of a machine, or nil.
func (v *DstVolume) ReplicaOn(machine string) *Replica {
	i := slices.IndexFunc(v.Spec.Replicas, func(replica Replica) bool { return replica.Machine == machine })
	if i < 0 {
		return nil
	}
	return &v.Spec.Replicas[i]
}

// Wants returns true if a machine has a replica that is to stay.
func (v *DstVolume) Wants(machine string) bool {
	replica := v.ReplicaOn(machine)
	return replica != nil && replica.Phase == Wanted
}

// Witnesses has the number of witnesses for each number of copies. The agent and the controller
// get it from dstctl when they start.
var Witnesses []int

// Count returns the number of witnesses, or of copies, that the volume is to have.
func (i *Identity) Count(witness bool) int {
	if witness {
		return Witnesses[i.Copies]
	}
	return i.Copies
}

// Member returns the member on a machine, or nil. The report may be nil.
func (r *Report) Member(machine string) *Member {
	for i := 0; r != nil && i < len(r.Members); i++ {
		if r.Members[i].Machine == machine {
			return &r.Members[i]
		}
	}
	return nil
}

// IsInSync returns true if the member on a machine is in sync as of this report, which may be nil.
func (r *Report) IsInSync(machine string) bool {
	m := r.Member(machine)
	return m != nil && m.State == InSync
}

// Copies returns the number of members with data, in any state.
func (r *Report) Copies() (n int) {
	for _, m := range r.Members {
		if !m.Witness {
			n++
		}
	}
	return n
}

// Works returns true if the member, which may be nil, is in sync or syncing.
func (m *Member) Works() bool { return m != nil && (m.State == InSync || m.State == Syncing) }

// IsSettled returns true if each wanted replica is in sync. The volume may still lack replicas.
func (v *DstVolume) IsSettled(r *Report) bool {
	return !slices.ContainsFunc(v.Spec.Replicas, func(replica Replica) bool { return replica.Phase == Wanted && !r.IsInSync(replica.Machine) })
}

// IsComplete returns true if the volume has all the replicas that it is to have, each in sync.
func (v *DstVolume) IsComplete(r *Report) bool {
	found := map[bool]int{}
	for _, replica := range v.Spec.Replicas {
		if replica.Phase == Wanted && r.IsInSync(replica.Machine) {
			found[replica.Witness]++
		}
	}
	return found[false] >= v.Spec.Count(false) && found[true] >= v.Spec.Count(true)
}

// IsFenced returns true if a machine has staged the volume, and has lost it.
func (v *DstVolume) IsFenced(machine string) bool {
	use := v.Status.Users[machine]
	return use.Running && v.Status.Fenced[machine] == use.Token
}

// Users returns the machines that have the volume or wait for it, sorted by name. It omits fenced machines.
func (v *DstVolume) Users() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.Status.Users)), v.IsFenced)
}

// Writers returns those users that have got the volume.
func (v *DstVolume) Writers() []string {
	return slices.DeleteFunc(v.Users(), func(m string) bool { return !v.Status.Users[m].Running })
}

const scrubPeriod = 30 * 24 * time.Hour

// ScrubIsDue returns true if the copies were not compared for a month, and can be.
func (v *DstVolume) ScrubIsDue(r *Report, now time.Time) bool {
	return v.Spec.Copies > 1 && v.IsComplete(r) &&
		now.Sub(time.Unix(max(r.Scrubbed, v.Spec.Time), 0)) > scrubPeriod
}

// MinorRelease returns "1.2" for "1.2.3".
func MinorRelease(release string) string {
	parts := strings.SplitN(release, ".", 3)
	return strings.Join(parts[:min(len(parts), 2)], ".")
}

var figures = regexp.MustCompile(`\b[0-9][0-9.:]*( ?(s|min|h|d|days?|%|[KMGT]i?B?)\b)?`)

// SameProblem returns true if two texts differ only in their numbers, such as an age.
func SameProblem(x, y string) bool {
	return figures.ReplaceAllString(x, "") == figures.ReplaceAllString(y, "")
}
