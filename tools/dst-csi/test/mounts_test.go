// SPDX-License-Identifier: GPL-2.0

//go:build machines

package test

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
)

// A log collector has mounted the host's /. A scanner has a file of the pod open, or its device.
func TestPodMovesAwayFromOtherPrograms(t *testing.T) {
	e := begin(t)
	for _, fs := range []string{"ext4", "block"} {
		s := e.use(e.provision(claim{name: fs, fs: fs}), "n1")
		collector := exec.Command("nsenter", "-t", pidOf("n1"), "-m", "unshare", "--mount", "--propagation", "private", "sleep", "infinity")
		e.must(collector.Start())
		defer func() { _ = collector.Process.Kill(); _ = collector.Wait() }()
		e.must(os.WriteFile(s.file(), nil, 0o600))
		scanned, err := os.Open(s.file())
		e.must(err)
		defer scanned.Close()
		time.Sleep(time.Second)
		// Nothing syncs this.
		e.must(os.WriteFile(s.file(), record(0), 0o600))
		s.leave(e)
		e.has(e.use(s.claim, "n2"), 1)
		e.shows(s.claim, "healthy", time.Minute)
	}
}

func TestMountsNeedTheNetwork(t *testing.T) {
	e := begin(t)
	s := e.use(e.provision(claim{name: "a"}), "n1")
	e.sh("for path in %s %s; do on n1 findmnt --mtab -no OPTIONS $path | grep _netdev; done", s.staging(), s.target())
	s.leave(e)
	if left := e.sh("grep -s %s /run/mount/utab || :", s.target()); left != "" {
		t.Fatal("libmount still has", left)
	}
}

// The clones of XFS have the uuid of their origin, and run on its machine.
func TestClonesHaveClosedFiles(t *testing.T) {
	e := begin(t)
	for _, fs := range []string{"ext4", "xfs"} {
		s := e.use(e.provision(claim{name: fs, fs: fs, size: 320 * mib}), "n1")
		e.must(os.WriteFile(s.file(), record(0), 0o600))
		clone := e.use(e.provision(claim{name: fs + "-clone", fs: fs, size: 500 * mib, source: &csi.VolumeContentSource{
			Type: &csi.VolumeContentSource_Volume{Volume: &csi.VolumeContentSource_VolumeSource{VolumeId: s.id}}}}), "n1")
		e.has(clone, 1)
		e.hasSize(clone, 500*mib)
	}
}

func TestFileSystemIsChecked(t *testing.T) {
	e := begin(t)
	c := e.provision(claim{name: "a"})
	s := e.use(c, "n1")
	records := e.fill(s)
	e.sh(`echo test > /sys/fs/ext4/$(basename "$(on n1 findmnt -no SOURCE %s)")/trigger_fs_error; sleep 2`, s.target())
	s.leave(e)
	s = e.use(c, "n2")
	e.grow(s, 400*mib)
	e.has(s, records)
	s.leave(e)
	// The guide's repair, around damage that only a person may repair.
	byHand := func(command string) {
		e.sh("on n1 dstctl volume assemble %s; sleep 20; device=$(device_of n1 %[1]s); %s; on n1 dstctl volume stop %[1]s", c.id, command)
	}
	e.shows(c, "healthy", time.Minute)
	byHand(`printf '%s\n' 'unlink data' 'ssv state 2' | debugfs -w -f - $device`)
	_, err := c.tryOn("n2")
	e.refused(err, codes.FailedPrecondition, "has not passed its check")
	time.Sleep(5 * time.Second)
	byHand("e2fsck -fy $device || [ $? = 1 ]")
	e.sh("ls /proc/%s/root%s/lost+found/*", pidOf("n2"), e.use(c, "n2").target())
}
