// SPDX-License-Identifier: GPL-2.0

package control

import (
	"maps"
	"sync"
	"time"
)

const (
	// lateTime is two renewals of a Lease. It only starts the attempts to fence: the kernel decides.
	lateTime = 4 * time.Second
	// heardTime is how long a renewal shows that the network works.
	heardTime = 3 * time.Second
)

// liveness measures for how long each agent has not renewed its Lease. It compares no clocks of
// different machines. And it counts only time in which most other agents were heard, so that an
// outage of the network or of the API server makes no machine late.
type liveness struct {
	mu       sync.Mutex
	last     time.Time
	leader   leaseState    // of the controllers' own Lease
	watched  time.Duration // in which any Lease has changed
	machines map[string]*leaseState
}

type leaseState struct {
	renewal time.Time     // as its Lease says
	heard   time.Time     // when that has changed
	silence time.Duration // that counts
	age     time.Duration // since then, whether the other agents were heard or not
}

// observe takes the time of renewal of each machine's Lease; zero if it has none. Call it
// at least once a second.
func (l *liveness) observe(now time.Time, renewals map[string]time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A controller that was not running has heard nothing.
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

// hasStaleLease returns true if a Lease is old, also in an outage of most machines. That is no reason to act against its
// machine. But nothing may be called healthy that depends on it.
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
