// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

// To assemble a volume is the only way in which the driver locks it, or fences another machine. The
// driver never uses --takeover, --overwrite or "dstctl volume recover".

const (
	silenceSeconds = "10" // seconds for which most replicas must have heard no writer
	// After an outage of the network, no replica has heard the primary, although it may be alive. A live
	// primary reconnects within a second or two. So before an assembly that would fence it, dry runs
	// must have reached a quorum for this long.
	stableQuorumTime = 6 * time.Second
)

var errQuorumNotStable = &dstctl.Error{Code: dstctl.Busy, Text: "its last user may still return"}

// startFile returns the file in the host's /run that says that the agent has started a volume. The agent
// does not stop a volume without this file, because a person may have started it for a repair.
func (a *Agent) startFile(name string) string { return a.stageFile(name) + ".started" }

func (a *Agent) hasStarted(name string) bool {
	_, err := os.Stat(a.startFile(name))
	return err == nil
}

// runStartCommand runs a command of "dstctl volume" that starts a volume here.
func (a *Agent) runStartCommand(verb, name string, args ...string) error {
	had := a.hasStarted(name)
	if err := os.WriteFile(a.startFile(name), nil, 0o600); err != nil {
		return err
	}
	err := a.Host.Run(append([]string{"volume", verb, name}, args...)...)
	if err != nil && !had {
		_ = os.Remove(a.startFile(name))
	}
	return err
}

// runStopCommand runs "dstctl volume stop".
func (a *Agent) runStopCommand(name string, options ...string) error {
	err := a.Host.Run(append([]string{"volume", "stop", name}, options...)...)
	if err == nil {
		_ = os.Remove(a.startFile(name))
	}
	return err
}

// locationOf returns the argument of dstctl by which this machine reaches the replica on a machine;
// empty if the replica has no export.
func (a *Agent) locationOf(v *api.DstVolume, machine string) string {
	c := v.Status.Copies[machine]
	if c.Address == "" || c.Gone {
		return ""
	}
	if machine == a.Machine {
		return "export:" + api.CopyName(v.Name, v.Spec.UUID)
	}
	return c.Address
}

// seeds returns the locations of the replicas, the likeliest to answer first. One seed is enough to
// assemble a volume, because its superblock names the other replicas.
func (a *Agent) seeds(vol *volume, v *api.DstVolume) (locations []string) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	rank := func(replica api.Replica) int {
		_, used := v.Status.Users[replica.Machine]
		var m api.DstMachine
		switch {
		case a.client.Get(ctx, client.ObjectKey{Name: replica.Machine}, &m) == nil && m.Status.PoolFailed:
			return 4
		case a.locationOf(v, replica.Machine) == vol.seed:
			return 0
		case replica.Machine == a.Machine:
			return 1
		case !used && v.Status.Report.IsInSync(replica.Machine):
			return 2
		}
		return 3
	}
	for _, replica := range slices.SortedStableFunc(slices.Values(v.Spec.Replicas), func(x, y api.Replica) int { return rank(x) - rank(y) }) {
		if location := a.locationOf(v, replica.Machine); location != "" && replica.Phase != api.Removed {
			locations = append(locations, location)
		}
	}
	return locations
}

// withSeed calls run with each seed in turn, until the command succeeds or finds the volume busy.
func (a *Agent) withSeed(vol *volume, v *api.DstVolume, run func(seed string) error) error {
	var first error = &dstctl.Error{Code: dstctl.NoNode, Text: "no agent has reported a replica"}
	for _, seed := range a.seeds(vol, v) {
		err := run(seed)
		if err == nil || dstctl.Code(err) == dstctl.Busy {
			vol.seed = seed
			return err
		}
		// A blank replica or a former member gives NoNode. Prefer any other error, which says more.
		if dstctl.Code(first) == dstctl.NoNode {
			first = err
		}
	}
	return first
}

// hasStableQuorum records the result of an assembly or a dry run that has just ended. It returns true if
// such attempts have reached a quorum without a gap for span. The time that an attempt itself takes, for
// example on a hung disk, is not a gap.
func (vol *volume) hasStableQuorum(err error, began time.Time, span time.Duration) bool {
	now := time.Now()
	if err != nil && dstctl.Code(err) != dstctl.Busy {
		vol.quorumLastSeen = time.Time{}
		return false
	}
	if began.Sub(vol.quorumLastSeen) > stableQuorumTime {
		vol.quorumSince = now
	}
	vol.quorumLastSeen = now
	return now.Sub(vol.quorumSince) >= span
}

// otherWriterTokens returns the tokens of the other machines that have got a volume which is not shared.
func (a *Agent) otherWriterTokens(v *api.DstVolume) api.Fields {
	tokens := api.Fields{}
	for _, machine := range v.Writers() {
		if machine != a.Machine && !v.Spec.Shared {
			tokens[machine] = v.Status.Users[machine].Token
		}
	}
	return tokens
}

// tryAssemble tries once to assemble a volume here. If that would fence a machine, it fails until
// repeated calls have seen a quorum for stableQuorumTime plus delay. It returns the tokens of the
// machines that it has fenced, for Status.Fenced.
func (a *Agent) tryAssemble(vol *volume, v *api.DstVolume, delay time.Duration) (api.Fields, error) {
	fenced := a.otherWriterTokens(v)
	if began := time.Now(); len(fenced) > 0 {
		err := a.withSeed(vol, v, func(seed string) error {
			return a.Host.Query(nil, "volume", "assemble", v.Name, seed, "--if-silent", silenceSeconds, "--dry-run")
		})
		if !vol.hasStableQuorum(err, began, stableQuorumTime+delay) && err == nil {
			err = errQuorumNotStable
		}
		if err != nil {
			return nil, err
		}
	}
	vol.stalledSince = time.Time{}
	return fenced, a.withSeed(vol, v, func(seed string) error {
		return a.runStartCommand("assemble", v.Name, seed, "--if-silent", silenceSeconds)
	})
}

// explainRefusal turns dstctl's refusal to assemble a volume into a message for the users of the driver.
func (a *Agent) explainRefusal(v *api.DstVolume, err error) error {
	others := slices.DeleteFunc(v.Writers(), func(m string) bool { return m == a.Machine })
	var machines []string
	for _, replica := range v.Spec.Replicas {
		machines = append(machines, replica.Machine)
	}
	where := strings.Join(machines, ", ")
	switch dstctl.Code(err) {
	case dstctl.Busy:
		if len(others) > 0 {
			return fmt.Errorf("it is in use on %s", strings.Join(others, ", "))
		}
		if r := v.Status.Report; r != nil {
			return fmt.Errorf("another machine has it, or had it less than 10 s ago. The last one to report was %s", r.Primary)
		}
		return errors.New("another machine has it, or had it less than 10 s ago")
	case dstctl.NoQuorum, dstctl.NoNode:
		return fmt.Errorf("%s reaches too few of its machines. Bring back more than half of %s", a.Machine, where)
	case dstctl.NoCopy:
		return fmt.Errorf("%s reaches no copy with the latest data. Bring back the others of %s", a.Machine, where)
	case dstctl.SplitBrain:
		return errors.New("split brain: a person has started it without a quorum. See 'Repairs' in DST's manual")
	}
	return err
}

// create creates the volume on its new copies. It does not pass --overwrite, so it can't harm a volume
// that exists already, even if v is out of date.
func (a *Agent) create(v *api.DstVolume) error {
	var copies, all []string
	for _, replica := range v.Spec.Replicas {
		location := a.locationOf(v, replica.Machine)
		switch {
		case v.Spec.Source != nil && !replica.Cloned:
		case location == "":
			return errWaiting
		case replica.Witness:
			copies, all = append(copies, "--witness="+location), append(all, location)
		default:
			copies, all = append(copies, location), append(all, location)
		}
	}
	var err error
	if v.Spec.Source == nil {
		args := []string{"--uuid", v.Spec.UUID, "--policy", "mirror",
			"--size", decimal(v.Spec.Size), "--max-size", decimal(v.Spec.MaxSize),
			"--block-size", decimal(v.Spec.BlockSize)}
		if v.Spec.Shared {
			args = append(args, "--shared", "--failover", silenceSeconds)
		}
		if err = a.runStartCommand("create", v.Name, append(args, copies...)...); err == nil {
			return nil
		}
	}
	// Assemble a clone, or a volume that an earlier try has created. Name all replicas, because cloned
	// ones do not know each other's addresses yet.
	if second := a.runStartCommand("assemble", v.Name, all...); second == nil || err == nil {
		return second
	}
	return err
}
