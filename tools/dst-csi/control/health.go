// SPDX-License-Identifier: GPL-2.0

package control

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/resource"

	"dst.internal/csi/api"
)

const (
	// restartTime is for how long a silent agent is assumed to be restarting.
	restartTime = time.Minute
	// restarting is the prefix of a volume's problem during restartTime. Such a problem makes no Event.
	restarting = "waiting for the agent of "
)

// needsWarning returns true if a summary is worth a warning on the claim.
func needsWarning(s api.Shown) bool {
	return s.Problem != "" && !strings.HasPrefix(s.Problem, restarting)
}

// silenceText returns the problem text for machines of a volume whose agents are silent.
func (c *cluster) silenceText(v *api.DstVolume, names []string) string {
	r := v.Status.Report
	if r.Health == "healthy" && !slices.ContainsFunc(names, func(name string) bool {
		m := c.machine(name)
		return m.deleted || !m.isAway() || m.silence >= restartTime || v.IsFenced(name)
	}) {
		return restarting + strings.Join(names, ", ")
	}
	return "no word from " + strings.Join(names, ", ")
}

// knownProblems returns the problems of a volume that the agents report, and the machines that are
// silent or have no working pool.
func (c *cluster) knownProblems(v *api.DstVolume) (texts, absent []string) {
	var silent []string
	for _, replica := range v.Spec.Replicas {
		m, isMember := c.machine(replica.Machine), v.Status.Report.Member(replica.Machine) != nil
		switch text := v.Status.Copies[replica.Machine].Error; {
		case !isMember && replica.Phase != api.Wanted:
		case m.mayBeAway():
			if v.Status.Report != nil && c.mayBeDown(v, replica.Machine) {
				silent = append(silent, replica.Machine)
			}
		case m.PoolFailed || (m.Address == "" && isMember):
			texts = append(texts, replica.Machine+": "+cmp.Or(m.Problem, "it has no pool"))
			absent = append(absent, replica.Machine)
		case text != "" && replica.Phase == api.Wanted:
			texts = append(texts, replica.Machine+": "+text)
		}
	}
	if v.Status.Error != "" {
		texts = append(texts, v.Status.Error)
	}
	if len(silent) > 0 {
		texts = append(texts, c.silenceText(v, silent))
	}
	return texts, append(absent, silent...)
}

// missingReplicaText returns the problem text for a volume with fewer replicas than its class asks for, or "".
func missingReplicaText(spec *api.VolumeSpec) string {
	switch {
	case countWanted(spec.Replicas, false) < spec.Count(false):
		return "it lacks a copy, until another machine has a pool with room"
	case countWanted(spec.Replicas, true) < spec.Count(true):
		return "it lacks its witness, until a third machine has a pool with room"
	}
	return ""
}

// assessHealth returns the health of a volume, and its problems. The last report may be older than an
// outage, so the state of the machines counts too.
func (c *cluster) assessHealth(v *api.DstVolume) (health, problem string) {
	r, missing := v.Status.Report, missingReplicaText(&v.Spec)
	texts, absent := c.knownProblems(v)
	problem = strings.Join(texts, "; ")
	switch {
	case v.Spec.Destroy:
		return "deleting", problem
	case r == nil && v.Spec.Recovered:
		return "unknown", problem
	case r == nil:
		return "creating", problem
	case r.Health == "down" || (len(absent) > 0 && !c.hasCurrentReport(v) && !staysAvailable(v, func(m string) bool { return slices.Contains(absent, m) })) ||
		!slices.ContainsFunc(r.Members, func(m api.Member) bool { return !m.Witness && m.State == api.InSync }):
		return "down", cmp.Or(problem, r.Problem)
	case problem == "" && r.Health != "healthy" && missing != "":
		return "degraded", strings.TrimSuffix(missing+"; "+r.Problem, "; ")
	case problem != "" || r.Health != "healthy":
		return "degraded", cmp.Or(problem, r.Problem)
	case c.isSuspect(v):
		return "degraded", c.silenceText(v, v.Writers())
	case missing != "":
		return "degraded", missing
	case !v.IsComplete(r):
		return "degraded", cmp.Or(r.Problem, "a new copy or witness is not in sync yet")
	}
	return r.Health, ""
}

// summarize returns the summary of a volume.
func (c *cluster) summarize(v *api.DstVolume, rebuildAfter time.Duration) api.Shown {
	var replicas []string
	s := api.Shown{Size: quantity(v.Spec.Size), Users: strings.Join(v.Writers(), ",")}
	s.Health, s.Problem = c.assessHealth(v)
	for _, replica := range v.Spec.Replicas {
		switch {
		case replica.Phase != api.Wanted:
			replicas = append(replicas, replica.Machine+"(leaving)")
		case replica.Witness:
			replicas = append(replicas, replica.Machine+"(witness)")
		default:
			replicas = append(replicas, replica.Machine)
		}
		if s.Health == "degraded" && replica.Phase == api.Wanted && c.whyReplace(v, replica, rebuildAfter) != "" && c.chooseMachine(&v.Spec, replica.Witness, "", nil) == "" {
			s.Problem += "; no other machine can take the replica of " + replica.Machine
		}
	}
	s.Replicas = strings.Join(replicas, ",")
	return s
}

func quantity(bytes int64) string { return resource.NewQuantity(bytes, resource.BinarySI).String() }
