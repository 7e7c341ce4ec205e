// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

// signature returns the type of what a device has; empty if it has nothing that blkid knows.
func signature(device string) (string, error) {
	file, err := os.Open(device)
	if err != nil {
		return "", err
	}
	defer file.Close()
	// Read the device first, because blkid gives the same result for a blank device and for an unreadable one.
	if _, err := io.CopyN(io.Discard, file, 1<<20); err != nil {
		return "", fmt.Errorf("can't read the start of the volume: %w", err)
	}
	out, err := exec.Command("blkid", "-p", "-o", "value", "-s", "TYPE", "-s", "PTTYPE", device).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 2 {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("blkid: %w", err)
	}
	return strings.Join(strings.Fields(string(out)), ", "), nil
}

// mayHaveData returns true if a user may have written to the volume. v must have been read after this
// machine got the volume.
func mayHaveData(v *api.DstVolume, live *dstctl.Volume) bool {
	return live.Written > 0 && (v.Status.Formatted || v.Spec.Recovered || v.Spec.Source != nil)
}

// formatIfBlank gives a volume its file system, if it never had data. fsType is empty for raw block.
func (a *Agent) formatIfBlank(ctx context.Context, v *api.DstVolume, live *dstctl.Volume, device, fsType string) error {
	if fsType != "" {
		found, err := signature(device)
		switch {
		case err != nil:
			return err
		case found == "" && !mayHaveData(v, live):
			if err := mkfs(device, fsType); err != nil {
				return err
			}
		case found == "":
			return status.Errorf(codes.FailedPrecondition,
				"volume %s has data, but no file system. The driver does not format it. Check it with fsck, or restore it", v.Name)
		case found == "xfs" && fsType == found && !mayHaveData(v, live) && isUnfinishedXFS(device):
			if err := mkfs(device, fsType); err != nil {
				return err
			}
		case found != fsType:
			return status.Errorf(codes.FailedPrecondition, "volume %s has %s, not %s", v.Name, found, fsType)
		}
	}
	if v.Status.Formatted {
		return nil
	}
	return api.PatchStatus(ctx, a.client, v, api.Fields{"formatted": true})
}

// isUnfinishedXFS returns true if mkfs.xfs was interrupted. mkfs.xfs writes the signature first, and
// clears sb_inprogress last. The kernel does not mount a file system with that flag.
func isUnfinishedXFS(device string) bool {
	const inProgress = 126
	file, err := os.Open(device)
	if err != nil {
		return false
	}
	defer file.Close()
	var flag [1]byte
	_, err = file.ReadAt(flag[:], inProgress)
	return err == nil && flag[0] != 0
}

func mkfs(device, fsType string) error {
	// A small volume may grow, so it gets the block size and the inode ratio of a large file system.
	args := []string{"-q", "-F", "-m0", "-T", "default", "-b", "4096", device}
	if fsType == "xfs" {
		args = []string{"-q", "-f", device}
	}
	if out, err := exec.Command("mkfs."+fsType, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("mkfs.%s: %w: %s", fsType, err, out)
	}
	return nil
}

// checkExt4 repairs what is safe to repair, as a boot does. That is quick unless the kernel has noted
// an error. XFS checks itself when it is mounted.
func checkExt4(name, device string) error {
	const corrected = 1 | 2 // bits of the exit status
	out, err := exec.Command("e2fsck", "-p", device).CombinedOutput()
	exit, ended := errors.AsType[*exec.ExitError](err)
	if err == nil {
		return nil
	}
	slog.Info("e2fsck", "volume", name, "error", err, "output", string(out))
	if ended && exit.ExitCode()&^corrected == 0 {
		return nil
	}
	first, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n\n")
	return status.Errorf(codes.FailedPrecondition, "the file system of volume %s has not passed its check, so it is not mounted. "+
		"See 'Repair a file system' in DST's guide to Kubernetes. e2fsck: %v: %.300s", name, err, first)
}
