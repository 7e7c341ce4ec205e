// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

// A machine may renew its Lease although a firewall or a broken link hides its pool. It would soon have
// the emptiest pool, and get each new copy. So each agent says which pools it can't reach.

const (
	probePeriod = 30 * time.Second // for a pool that has answered
	probeTime   = 4 * time.Second
)

// answers returns false if a pool's address is one of TCP, and nothing answers there. A pool without
// copies does not listen, so a refusal counts as an answer.
func answers(ctx context.Context, address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Port() == "" || strings.Contains(u.Scheme, "vsock") {
		return true
	}
	conn, err := (&net.Dialer{Timeout: probeTime}).DialContext(ctx, "tcp", u.Host)
	if err == nil {
		conn.Close()
	}
	return err == nil || errors.Is(err, syscall.ECONNREFUSED)
}

// probePools keeps a.unreachable true. It also reports at once if the others' view of this pool changes.
func (a *Agent) probePools(ctx context.Context) error {
	var probedAt time.Time
	var seen string
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		var machines api.DstMachineList
		if a.client.List(ctx, &machines, client.UnsafeDisableDeepCopy) != nil {
			return
		}
		before, all := *a.unreachable.Load(), time.Since(probedAt) >= probePeriod
		if all {
			probedAt = time.Now()
		}
		silent := make([]string, len(machines.Items))
		var probes sync.WaitGroup
		for i, m := range machines.Items {
			if m.Name != a.Machine && (all || slices.Contains(before, m.Name)) {
				probes.Go(func() {
					if !answers(ctx, m.Status.Address) {
						silent[i] = m.Name
					}
				})
			}
		}
		probes.Wait()
		silent = slices.Sorted(slices.Values(slices.DeleteFunc(silent, func(name string) bool { return name == "" })))
		a.unreachable.Store(&silent)
		if now := fmt.Sprint(silent, a.isUnreachable(ctx)); now != seen {
			seen = now
			a.publish(ctx)
		}
	}, time.Second)
	return nil
}

// isUnreachable returns true if most other machines with a pool can't reach the pool here. Machines
// without a pool have no vote, because they may not be on the storage network at all.
func (a *Agent) isUnreachable(ctx context.Context) bool {
	var machines api.DstMachineList
	_ = a.client.List(ctx, &machines, client.UnsafeDisableDeepCopy) // an empty list shows no problem
	votes := 0
	for _, m := range machines.Items {
		switch {
		case m.Name == a.Machine || (m.Status.Address == "" && !m.Status.PoolFailed):
		case slices.Contains(m.Status.Unreachable, a.Machine):
			votes++
		default:
			votes--
		}
	}
	return votes > 0
}
