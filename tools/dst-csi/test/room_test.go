// SPDX-License-Identifier: GPL-2.0

//go:build machines

package test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"dst.internal/csi/api"
)

func (e *test) overwrite(s *stage, size int64) {
	e.Helper()
	e.sh("dd if=/dev/zero of=%s bs=2M count=%d oflag=direct conv=fsync status=none", s.file(), size/2/mib)
}

func (e *test) usedMiB(machine string) (used int) {
	_, err := fmt.Sscan(e.sh("on %s dstctl pool show --json | jq '.pool.used / 1048576 | floor'", machine), &used)
	e.must(err)
	return used
}

func TestSnapshotsLeaveRoomForNeighbours(t *testing.T) {
	e := begin(t)
	e.replacePool("n1", "loop_disk $m 600M")
	busy := e.use(e.provision(claim{name: "busy", fs: "block", copies: 1, size: 150 * mib}), "n1")
	other := e.use(e.provision(claim{name: "other", copies: 1}), "n1")
	e.overwrite(busy, 150*mib)
	first := e.snapshot(busy.claim, "first")
	e.overwrite(busy, 150*mib)
	_, err := control().CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "second", SourceVolumeId: busy.id})
	e.refused(err, codes.FailedPrecondition, "of room for this snapshot")
	e.overwrite(busy, 150*mib)
	e.overwrite(other, 40*mib)
	_, err = control().DeleteSnapshot(ctx, &csi.DeleteSnapshotRequest{SnapshotId: first.GetSnapshot().SnapshotId})
	e.must(err)
	e.snapshot(busy.claim, "second")
}

func TestFilledPoolIsHealthy(t *testing.T) {
	e := begin(t)
	e.replacePool("n4", "")
	c := e.provision(claim{name: "a", fs: "block"})
	replicas := e.shows(c, "healthy", time.Minute)
	e.overwrite(e.use(c, "n1"), 64*mib)
	e.overwrite(e.use(e.provision(claim{name: "large", fs: "block", copies: 1, size: 3724 * mib}), "n1"), 3724*mib)
	e.sh("on n1 dstctl pool show --json | jq -e '.pool.data_percent >= 95'")
	time.Sleep(75 * time.Second)
	e.reports([]string{"n1"}, func(s api.MachineStatus) bool { return s.Problem == "" })
	e.shows(c, "healthy", time.Second)
	e.drain(replicas[1], "")
}

func TestDeletedFilesGiveRoomBack(t *testing.T) {
	e := begin(t)
	for _, fs := range []string{"ext4", "xfs"} {
		s := e.use(e.provision(claim{name: fs, fs: fs, size: 400 * mib}), "n1")
		e.overwrite(s, 100*mib)
		full := e.usedMiB("n1")
		e.sh("rm %s", s.file())
		e.until(10*time.Minute, "the pool has its room back", func() bool {
			time.Sleep(10 * time.Second)
			return e.usedMiB("n1") < full-80
		})
	}
}

// The pools of the snapshot have no room for the restored volume, and two others are empty.
func TestRestoreIntoOtherPools(t *testing.T) {
	e := begin(t)
	for _, fs := range []string{"ext4", "shared"} {
		c := e.provision(claim{name: "a", fs: fs, size: 2100 * mib})
		records, full := e.fill(e.use(c, "n1")), e.shows(c, "healthy", time.Minute)[:2]
		restored := e.provision(claim{name: "restored", fs: fs, size: 2200 * mib, source: e.snapshot(c, "one")})
		if r := e.volume(restored).Status.Report; slices.ContainsFunc(r.Members, func(m api.Member) bool {
			return !m.Witness && slices.Contains(full, m.Machine)
		}) {
			t.Fatal("a pod could write to a pool without room:", r.Members)
		}
		s := e.use(restored, "n5")
		e.has(s, records)
		e.hasSize(s, 2200*mib)
		e.shows(restored, "healthy", 2*time.Minute)
		e.clear()
	}
}

func TestClaimsWhileOneOfThreeIsDown(t *testing.T) {
	e := begin(t)
	e.replacePool("n4", "")
	c, guest := e.provision(claim{name: "a"}), e.provision(claim{name: "guest", fs: "shared"})
	records, guestRecords := e.fill(e.use(c, "n5")), e.fill(e.use(guest, "n5"))
	snapshot, guestSnapshot := e.snapshot(c, "one"), e.snapshot(guest, "two")
	// n1 has a copy of both.
	e.powerOff("n1")
	time.Sleep(10 * time.Second)
	claims := []*claim{e.provision(claim{name: "two"}), e.provision(claim{name: "three", copies: 3}),
		e.provision(claim{name: "restored", source: snapshot}), e.provision(claim{name: "shared", fs: "shared", source: guestSnapshot}),
		e.provision(claim{name: "blank", fs: "shared"})}
	e.hasEvent("two", "it lacks its witness")
	e.hasEvent("three", "it lacks a copy")
	e.fill(e.use(claims[0], "n5"))
	e.has(e.use(claims[2], "n2"), records)
	e.has(e.use(claims[3], "n5"), guestRecords)
	e.hasEvent("blank", "it lacks its witness")
	blankRecords := e.fill(e.use(claims[4], "n5"))
	reader := e.use(claims[4], "n2")
	e.has(reader, blankRecords)
	// One copy is too few.
	e.patchNode("n2", fmt.Sprintf(`{"metadata": {"annotations": {%q: "true"}}}`, api.Evacuate))
	time.Sleep(time.Second)
	e.refused((&claim{name: "alone"}).create(), codes.ResourceExhausted, "2 machines need a pool")
	e.restore()
	for _, c := range claims {
		if replicas := e.shows(c, "healthy", 3*time.Minute); len(replicas) != 3 {
			t.Fatal(c.name, "has its replicas on", replicas)
		}
	}
	// With its third vote, the shared volume survives the loss of a copy.
	e.powerOff("n3")
	e.has(reader, blankRecords)
}

func TestRestoredGuestDiskIsShared(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a", fs: "shared"})
	records := e.fill(e.use(c, "n1"))
	restored := e.provision(claim{name: "restored", fs: "shared", source: e.snapshot(c, "one")})
	first, second := e.use(restored, "n5"), e.use(restored, "n2")
	e.has(first, records)
	e.has(second, records)
	e.shows(restored, "healthy", time.Minute)
}
