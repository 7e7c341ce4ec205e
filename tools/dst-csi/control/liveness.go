// SPDX-License-Identifier: GPL-2.0

package control

import (
	"maps"
	"sync"
	"time"
)

const (
	// lateTime is the silence after which a machine counts as away: two renewals of its Lease. The
	// agents then only try to fence the machine. The kernel module decides whether they succeed.
	lateTime = 4 * time.Second
	// heardTime is for how long after a renewal an agent counts as heard.
	heardTime = 3 * time.Second
)

// liveness measures for how long each agent has not renewed its Lease. It compares no clocks of
// different machines. It counts only time in which at least half of the other agents were heard, so that
// no machine counts as away because of an outage of the network or of the API server.
type liveness struct {
	mu       sync.Mutex
	last     time.Time
	leader   leaseState    // the Lease of the controllers' leader election
	watched  time.Duration // total time in which at least one Lease was being renewed
	machines map[string]*leaseState
}

type leaseState struct {
	renewal time.Time     // the Lease's renewTime, by the clock of its holder
	heard   time.Time     // when this controller saw renewal change
	silence time.Duration // time without a renewal, while enough other agents were heard
	age     time.Duration // time without a renewal, while the API server worked
}

// observe takes the time of renewal of each machine's Lease; zero if it has none. Call it
// at least once a second.
func (l *liveness) observe(now time.Time, renewals map[string]time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// Limit the step: time in which this controller did not run is no machine's silence.
	passed := min(now.Sub(l.last), time.Second)
	l.last = now
	if l.machines == nil {
		l.machines = map[string]*leaseState{}
	}
	maps.DeleteFunc(l.machines, func(name string, _ *leaseState) bool {
		_, known := renewals[name]
		return !known
	})
	heard, others := 0, 0
	for name, renewal := range renewals {
		p := l.machines[name]
		if p == nil {
			p = &leaseState{renewal: renewal}
			l.machines[name] = p
		}
		if !p.renewal.Equal(renewal) {
			*p = leaseState{renewal: renewal, heard: now}
		}
		switch {
		case now.Sub(p.heard) < heardTime:
			heard++
			others++
		case p.silence < lateTime: // machines that were lost before must not hide the next loss
			others++
		}
	}
	// While the API server pauses, nothing is known about any machine.
	if heard == 0 && now.Sub(l.leader.heard) >= heardTime {
		return
	}
	l.watched += passed
	for _, p := range l.machines {
		p.age += passed
		if now.Sub(p.heard) < heardTime {
			p.silence = now.Sub(p.heard)
		} else if heard > 0 && 2*heard >= others-1 {
			p.silence += passed
		}
	}
}

// observeLeader takes the time of renewal of the controllers' Lease. Call it before observe.
func (l *liveness) observeLeader(now, renewal time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.leader.renewal.Equal(renewal) {
		l.leader = leaseState{renewal: renewal, heard: now}
	}
}

// hasWatchedEnough returns false while a machine that died before this controller began may still seem to live.
func (l *liveness) hasWatchedEnough() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.watched > 2*lateTime
}

// hasStaleLease returns true if a machine's Lease is old, even during an outage of most machines. A stale Lease is
// no reason to fence or rebuild. It only keeps the machine's volumes from being shown as healthy.
func (l *liveness) hasStaleLease(machine string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.machines[machine]
	return p != nil && p.age >= 2*lateTime
}

// wasHeard returns true if this controller has seen a renewal of the machine's Lease.
func (l *liveness) wasHeard(machine string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.machines[machine]
	return p != nil && !p.heard.IsZero()
}

// silence returns for how long a machine is known to be silent.
func (l *liveness) silence(machine string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.machines[machine]; p != nil {
		return p.silence
	}
	return 0
}
