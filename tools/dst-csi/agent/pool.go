// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync/atomic"
	"time"

	"dst.internal/csi/dstctl"
)

const (
	poolPeriod  = time.Minute // between two readings of a pool that nothing changes
	poolFile    = "/etc/dst/pool.json"
	fullPercent = 95 // dstctl creates no copy in a pool that is this full, if the pool can run out of space
)

var errNoPool = errors.New("this machine has no pool")

// poolState is one reading of the pool.
type poolState struct {
	dstctl.Pool // empty after an error
	err         error
	exports     map[string]export // by the name of a copy
	readAt      time.Time
	suspending  atomic.Bool // see suspendHungExports
}

type export struct {
	Name      string
	Suspended bool
}

func (p *poolState) isExported(name string) bool { return p.exports[name].Name != "" }

// listError returns why the lists may lack the copy with this name or one of its snapshots, or nil.
func (p *poolState) listError(name string) error {
	if unreadable := p.Hides(name); unreadable != nil {
		return errors.New(unreadable.Error)
	}
	if p.err == errNoPool {
		return nil
	}
	return p.err
}

// poolFault has the errors of the last changes to a pool. They are the only sign of a disk that can be
// read, but not written.
type poolFault struct {
	create    error // of the last new copy
	createdAt time.Time
	write     error // of the last test write
	writtenAt time.Time
}

// problem returns why the pool gets no new replicas, or "". failed says that its copies do not work.
func (p *poolState) problem(fault *poolFault) (text string, failed bool) {
	const advice = ". See 'dstctl status' and the kernel's log on this machine"
	switch pool := p.Pool.Pool; {
	case p.err == errNoPool:
		return "", false
	case p.err != nil:
		return p.err.Error(), true
	case pool.Fault == "out_of_data":
		return "the pool is full, so writes fail" + advice, true
	case pool.Fault != "" || pool.NeedsCheck:
		return "the pool can't write its metadata" + advice, true
	case fault.write != nil:
		return "the pool's disk fails writes" + advice, true
	case (pool.CanFill && pool.DataPercent >= fullPercent) || pool.MetadataPercent >= fullPercent:
		return "the pool is nearly full. Add a disk with 'dstctl pool add'", false
	case fault.create != nil && time.Since(fault.createdAt) < poolPeriod:
		return "the pool can't make a copy: " + fault.create.Error(), false
	}
	return "", false
}

// readPool reads the pool, and tells the controller about it. That takes long if a disk hangs.
func (a *Agent) readPool(ctx context.Context) *poolState {
	a.poolMu.Lock()
	defer a.poolMu.Unlock()
	p := &poolState{exports: map[string]export{}, readAt: time.Now()}
	var exports []export
	if _, err := os.Stat(a.Host.Path(poolFile)); errors.Is(err, fs.ErrNotExist) {
		p.err = errNoPool
	} else if p.err = a.Host.Query(&exports, "export", "list"); p.err == nil {
		p.err = a.Host.Query(&p.Pool, "pool", "show")
	}
	for _, e := range exports {
		p.exports[e.Name] = e
	}
	a.pool.Store(p)
	a.publish(ctx)
	return p
}

// recentPool returns the last reading of the pool. It reads again if that is old, or if a person has
// changed the pool's settings.
func (a *Agent) recentPool(ctx context.Context) *poolState {
	p := a.pool.Load()
	info, err := os.Stat(a.Host.Path(poolFile))
	if p != nil && time.Since(p.readAt) < poolPeriod && (err != nil) == (p.err == errNoPool) && (err != nil || info.ModTime().Before(p.readAt)) {
		return p
	}
	var version struct {
		Running string `json:"running_module"`
	}
	if a.Host.Query(&version, "version") == nil {
		a.version.Store(&version.Running)
	}
	return a.readPool(ctx)
}

// wakePool makes runPoolLoop look at all copies soon.
func (a *Agent) wakePool() {
	select {
	case a.poolWake <- struct{}{}:
	default:
	}
}

// runPoolLoop is the only loop that changes copies. No mount and no fence ever waits for it.
func (a *Agent) runPoolLoop(ctx context.Context) error {
	failures := map[string]failure{}
	for ctx.Err() == nil {
		if a.reconcileCopies(ctx, a.recentPool(ctx), failures) {
			a.readPool(ctx)
			continue
		}
		time.Sleep(time.Second / 20) // collects the changes of many volumes
		select {
		case <-a.poolWake:
		case <-time.After(retryPeriod):
		case <-ctx.Done():
		}
	}
	return nil
}
