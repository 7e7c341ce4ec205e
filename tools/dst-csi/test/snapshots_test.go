// SPDX-License-Identifier: GPL-2.0

//go:build machines

package test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"

	"dst.internal/csi/api"
)

// snapshotsRest waits until there are so many snapshots, each without a problem and on two machines that are not
// shunned. The pools must agree. It returns the machines of the first one.
func (e *test) snapshotsRest(count int, shunned ...string) []string {
	e.Helper()
	var all api.DstSnapshotList
	e.retry(8*time.Minute, func() error {
		if e.must(kube.List(ctx, &all)); len(all.Items) != count {
			return fmt.Errorf("%d snapshots", len(all.Items))
		}
		for _, s := range all.Items {
			holders := strings.Split(s.Status.Machines, ",")
			if s.Status.Problem != "" || s.Status.Copies != 2 || len(holders) != 2 ||
				slices.ContainsFunc(holders, func(m string) bool { return slices.Contains(shunned, m) }) {
				return fmt.Errorf("%s is on %q: %s", s.Name, s.Status.Machines, s.Status.Problem)
			}
		}
		return nil
	})
	if got := e.sh(`for m in n1 n2 n3 n4; do on $m dstctl pool show --json; done | jq -s '[.[] | .snapshots[], .replicas[]] | length'`); got != fmt.Sprint(2*count) {
		e.Fatal("the pools have", got, "snapshots and replicas")
	}
	return strings.Split(all.Items[0].Status.Machines, ",")
}

func (e *test) evacuate(name string) {
	e.patchNode(name, fmt.Sprintf(`{"metadata": {"annotations": {%q: "true"}}}`, api.Evacuate))
}

// In the end, no pool that has taken a snapshot still has it.
func TestSnapshotsFollow(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s := e.use(c, "n5")
	var snapshots []*csi.VolumeContentSource
	var records []int64
	w := e.write(s)
	for _, name := range []string{"one", "two"} {
		e.goesOn(w)
		records, snapshots = append(records, w.acked.Load()), append(snapshots, e.snapshot(c, name))
	}
	e.goesOn(w)
	e.must(e.end(w))
	first := e.snapshotsRest(2)

	e.replacePool(first[0], "loop_disk $m 4G")
	e.until(2*time.Minute, "the loss is shown", func() bool {
		return strings.Contains(metrics("127.0.0.1:9475"), fmt.Sprintf("volume=%q} 1", c.id))
	})
	e.snapshotsRest(2)
	e.evacuate(first[1])
	holders := e.snapshotsRest(2, first[1])

	s.leave(e)
	_, err := control().DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: c.id})
	e.must(err)
	e.evacuate(holders[0])
	e.snapshotsRest(2, first[1], holders[0])
	e.restore()
	for i, source := range snapshots {
		clone := e.use(e.provision(claim{name: fmt.Sprint("clone", i), source: source}), "n5")
		if more := e.has(clone, records[i]); records[i]+more >= w.acked.Load() {
			t.Fatal("snapshot", i, "has later writes")
		}
		e.shows(clone.claim, "healthy", time.Minute)
	}
}

func TestSnapshotIsMended(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s := e.use(c, "n5")
	records := e.fill(s)
	source, holder := e.snapshot(c, "one"), e.snapshotsRest(1)[0]
	damage := func() string { return e.sh("on %s dstctl pool show --json | jq -r .snapshots[0].damaged", holder) }
	scrub := func() string {
		e.sh("on %s dstctl snapshot scrub", holder)
		return damage()
	}
	// Other tests leave disks with groups of the same name.
	e.sh(`on %s env DM_DISABLE_UDEV=1 sh -ec 'snapshot=$(dstctl pool show --json | jq .snapshots[0])
		lv="--devices $(cat /var/tmp/machines/%[1]s.disk) $(echo $snapshot | jq -r .device[5:])" offset=$(echo $snapshot | jq -r .data_offset)
		lvchange -prw $lv; lvchange -ay -K $lv
		dd if=/dev/urandom of=$(lvs --noheadings -o lv_dm_path $lv | xargs) bs=1M seek=${offset}B count=1 oflag=direct conv=nocreat
		lvchange -an $lv; lvchange -pr $lv'`, holder)
	if got := scrub(); got == "no" || got == "all" {
		t.Fatal("the scrub finds this damage:", got)
	}
	e.until(4*time.Minute, "the snapshot is mended", func() bool { return damage() == "no" })
	if e.snapshotsRest(1); scrub() != "no" {
		t.Fatal("the scrub still finds damage:", damage())
	}
	e.has(e.use(e.provision(claim{name: "clone", source: source}), "n5"), records)
}
