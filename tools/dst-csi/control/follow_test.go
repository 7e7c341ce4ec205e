// SPDX-License-Identifier: GPL-2.0

package control

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dst.internal/csi/api"
)

// obey does at once what the agents are told to do. It returns true if there was something.
func obey(t *testing.T, c *cluster) (changed bool) {
	for i := range c.snapshots {
		s := &c.snapshots[i]
		if tr := s.Status.Transfer; tr != nil {
			if !c.has(s, tr.From) || !c.machine(tr.To).hasPool() || c.hasGood(s, tr.To) {
				t.Fatalf("a transfer that can't work or is not needed: %+v", s.Status)
			}
			s.Status.Parts[tr.To], tr.Step, changed = s.Status.Parts[tr.From], api.StepDone, true
		}
		if name := s.Status.Surplus; name != "" {
			s.Status.Parts[name], changed = api.Part{ID: "id", State: api.PartLost}, true
			if countGood(c, s) < 2 {
				t.Fatalf("%s has erased a copy that is needed: %+v", name, s.Status)
			}
		}
	}
	return changed
}

func countGood(c *cluster, s *api.DstSnapshot) (n int) {
	for name := range c.machines {
		n += boolToInt(c.hasGood(s, name))
	}
	return n
}

// withSnapshots returns five machines. The first two have the snapshots of a deleted volume.
func withSnapshots(count int) *cluster {
	c, ready := clusterOf(1<<40, 1<<40, 1<<40, 1<<40, 1<<40), api.Part{ID: "id", State: api.PartReady, Copies: 2}
	for n := range count {
		c.snapshots = append(c.snapshots, api.DstSnapshot{Name: fmt.Sprint(n), Spec: api.SnapshotSpec{Volume: "v", UUID: "u", MaxSize: leastMaxSize},
			Status: api.SnapshotStatus{Parts: map[string]api.Part{"n0": ready, "n1": ready},
				Attempt: &api.Attempt{ID: "id", Generation: int64(n), Size: 1 << 30, Holders: []string{"n0", "n1"}, Closed: true}}})
	}
	return c
}

func follow(c *cluster) { c.histories(time.Minute)["u"].follow() }

func TestDrainWaitsForTheLastCopyOfASnapshot(t *testing.T) {
	c := withSnapshots(1)
	c.machine("n0").cordoned, c.machine("n1").cordoned = true, true
	if needed := c.planDrains(nil); len(needed["n0"]) > 0 || !slices.Equal(needed["n1"], []string{"snapshot 0"}) {
		t.Fatal(needed)
	}
}

func TestForgottenMachineReturnsWithTheLastCopy(t *testing.T) {
	c := withSnapshots(1)
	s := &c.snapshots[0]
	s.Status.Attempt.Holders, c.machine("n1").PoolFailed = []string{"n1"}, true
	if follow(c); s.Status.Wanted != 2 || s.Status.Surplus != "" || s.Status.Transfer == nil || s.Status.Transfer.From != "n0" {
		t.Fatalf("%+v", s.Status)
	}
}

func TestStuckTransferGoesElsewhere(t *testing.T) {
	c := withSnapshots(1)
	s := &c.snapshots[0]
	c.machine("n1").evacuate = true
	follow(c)
	first := s.Status.Transfer
	first.Error, first.Failures = "no room", 4
	if follow(c); s.Status.Transfer.To == first.To || s.Status.Transfer.From == first.From {
		t.Fatalf("%+v after %+v", s.Status.Transfer, first)
	}
}

func TestDeletedSnapshotsHoldUpNoTransfer(t *testing.T) {
	c := withSnapshots(1 + 3*rebuildsPerMachine)
	for i := range c.snapshots[1:] {
		c.snapshots[i+1].Spec.Destroy, c.snapshots[i+1].Status.Transfer = true, &api.Transfer{To: fmt.Sprint("n", 2+i%3)}
	}
	c.machine("n1").PoolFailed = true
	if follow(c); c.snapshots[0].Status.Transfer == nil {
		t.Fatal(c.snapshots[0].Status.Problem)
	}
}

func TestSnapshotsOfADeletedVolumeSurviveSingleFailures(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		c := withSnapshots(1 + random.IntN(4))
		for range 10 {
			for _, m := range c.machines {
				m.evacuate, m.silence, m.PoolFailed = false, 0, false
			}
			m, s := c.machine(fmt.Sprint("n", random.IntN(5))), &c.snapshots[random.IntN(len(c.snapshots))]
			switch part := s.Status.Parts[m.name]; random.IntN(5) {
			case 0:
				m.evacuate = true
			case 1:
				m.silence = time.Hour
			case 2:
				m.PoolFailed = true
			case 3:
				part.State, part.Unusable = api.PartLost, part.State == api.PartReady && random.IntN(2) == 0
				s.Status.Parts[m.name] = part
			case 4:
				part.Damaged = true
				s.Status.Parts[m.name] = part
			}
			for round := 0; ; round++ {
				if follow(c); !obey(t, c) {
					break
				} else if round == 50 {
					t.Fatal("seed", seed, "does not come to rest")
				}
			}
			for i := range c.snapshots {
				s := &c.snapshots[i]
				if countGood(c, s) != 2 || s.Status.Problem != "" || (m.evacuate && slices.Contains(s.Status.Attempt.Holders, m.name)) {
					t.Fatalf("seed %d, after a fault of %+v: %+v", seed, m, s.Status)
				}
			}
		}
	}
}
