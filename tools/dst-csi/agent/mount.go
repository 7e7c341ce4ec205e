// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/wait"

	"dst.internal/csi/dstctl"
)

// netdev makes the host's systemd unmount a file system before it stops the network.
const netdev = "_netdev"

// isMounted returns true if path is a mount point. It does not access the file system, which may be dead
// or blocked without a quorum.
func isMounted(path string) (bool, error) {
	var stat unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, unix.AT_STATX_DONT_SYNC, 0, &stat)
	if errors.Is(err, unix.ENOENT) {
		return false, nil
	}
	if errors.Is(err, unix.EIO) {
		return true, nil
	}
	return stat.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0, err
}

// unmount detaches all mounts at a path, even if a program has files open there, and removes the
// path. The removal also detaches the copies of these mounts in containers that mount the host's /.
func unmount(path string) error {
	for {
		mounted, err := isMounted(path)
		if err != nil {
			return err
		}
		if !mounted {
			break
		}
		// Unlike the system call, the program also removes the entry with netdev from /run/mount.
		if out, err := exec.Command("umount", "--no-canonicalize", "--lazy", path).CombinedOutput(); err != nil {
			return fmt.Errorf("umount: %w: %s", err, out)
		}
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// flush stores all that the page cache has for a volume that runs here. It may wait for a quorum.
func (a *Agent) flush(live *dstctl.Volume, name string) (err error) {
	path, sync := a.mountPoint(name), unix.Syncfs
	if path == "" {
		if path, err = live.Device(); err != nil {
			return err
		}
		sync = unix.Fsync
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return sync(int(file.Fd()))
}

const (
	trimPeriod      = time.Minute
	maxTrimPeriod   = 24 * time.Hour
	trimPauseFactor = 100 // the pause after a trim is so many times its duration
)

// trim is the last trim of a file system.
type trim struct {
	writes string    // the device's count of writes before the trim
	next   time.Time // no trim begins earlier
}

// trimVolumes gives the room of deleted files back to the pools. It trims one file system at a time,
// and only those with writes since their last trim.
func (a *Agent) trimVolumes(ctx context.Context) error {
	var trims map[string]trim
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		files, _ := os.ReadDir(a.Host.Path(stageRoot))
		earlier := trims
		trims = map[string]trim{}
		for _, file := range files {
			path := a.mountPoint(file.Name())
			if path == "" {
				continue
			}
			last, known := earlier[file.Name()]
			if writes := countWrites(path); !known {
				last.next = time.Now() // not in the pod's first minute
			} else if writes != last.writes && time.Now().After(last.next) {
				took := a.trim(ctx, file.Name(), path)
				last = trim{writes, time.Now().Add(min(trimPauseFactor*took, maxTrimPeriod))}
			}
			trims[file.Name()] = last
		}
	}, trimPeriod)
	return nil
}

// countWrites returns the number of writes to the device of a file system, without its discards.
func countWrites(path string) string {
	const writes = 4 // see the kernel's block/stat.rst
	var stat unix.Statx_t
	_ = unix.Statx(unix.AT_FDCWD, path, unix.AT_STATX_DONT_SYNC, 0, &stat)
	text, _ := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", stat.Dev_major, stat.Dev_minor))
	if fields := strings.Fields(string(text)); len(fields) > writes {
		return fields[writes]
	}
	return ""
}

// trim runs fstrim, and returns its duration. An unstage interrupts it.
func (a *Agent) trim(ctx context.Context, name, path string) time.Duration {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	a.volume(name).endTrim.Store(&cancel)
	began := time.Now()
	if out, err := exec.CommandContext(ctx, "fstrim", path).CombinedOutput(); err != nil {
		slog.Info("fstrim has failed", "volume", name, "error", err, "output", string(out))
	}
	return time.Since(began)
}
