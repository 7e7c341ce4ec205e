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

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"dst.internal/csi/api"
)

// A machine may renew its Lease although a firewall or a broken link hides its pool. That pool would soon be the
// emptiest, and be chosen for each new copy. So each agent reports which pools it can't reach.

const (
	probePeriod = 30 * time.Second // for a pool that has answered
	probeTime   = 4 * time.Second
)

// probeAddress returns false if a pool has a TCP address, and its machine does not answer there. A pool without
// copies does not listen, so a TCP reset counts as an answer. A firewall's ICMP error does not, although connect
// reports both as ECONNREFUSED. Only the socket's error queue tells them apart; see IP_RECVERR in ip(7).
func probeAddress(ctx context.Context, address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Port() == "" || strings.Contains(u.Scheme, "vsock") {
		return true
	}
	var sockets []int // duplicates, because the dialer closes a socket that fails
	dialer := net.Dialer{Timeout: probeTime, FallbackDelay: -1, Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_RECVERR, 1)
			_ = unix.SetsockoptInt(int(fd), unix.SOL_IPV6, unix.IPV6_RECVERR, 1) // fails for IPv4
			if socket, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0); err == nil {
				sockets = append(sockets, socket)
			}
		})
	}}
	conn, err := dialer.DialContext(ctx, "tcp", u.Host)
	reset := errors.Is(err, syscall.ECONNREFUSED) && !slices.ContainsFunc(sockets, hasICMPError)
	for _, socket := range sockets {
		unix.Close(socket)
	}
	if err == nil {
		conn.Close()
	}
	return err == nil || reset
}

func hasICMPError(socket int) bool {
	_, _, err := unix.Recvfrom(socket, make([]byte, 1), unix.MSG_ERRQUEUE)
	return err == nil
}

// probePools keeps a.unreachable up to date. It updates the DstMachine at once if that list changes, or
// if the result of isUnreachable does.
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
					if !probeAddress(ctx, m.Status.Address) {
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
