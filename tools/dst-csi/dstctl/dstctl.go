// SPDX-License-Identifier: GPL-2.0

// Package dstctl runs the host's own dstctl, because only that one matches the host's module and LVM.
// Only questions about sizes go to the dstctl of the driver's image.
package dstctl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// The codes of refusals that the driver acts on. See "Let a program move a volume" in the manual.
const (
	Busy       = "EBUSY"
	NoQuorum   = "EAGAIN"
	NoNode     = "ENODEV"
	NoCopy     = "ENODATA"
	SplitBrain = "ENOTUNIQ"
	NotFound   = "ENOENT"
	Hangs      = "ETIMEDOUT"
	NoRoom     = "ENOSPC"
	Stale      = "ESTALE"
)

// Error is a refusal of dstctl.
type Error struct {
	Code string `json:"code"`
	// Text may advise commands that are not for the users of the driver.
	Text string `json:"error"`
}

// Error returns what is wrong, without the advice that follows it.
func (e *Error) Error() string { return FirstSentence(e.Text) }

// FirstSentence returns a message of dstctl without its advice.
func FirstSentence(text string) string {
	first, _, _ := strings.Cut(text, ". ")
	return first
}

// Code returns the code of a refusal; empty for nil and for other errors.
func Code(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

// Host is the machine of this agent.
type Host struct {
	// Root is where the host's root file system is mounted.
	Root string
	// Cgroup is a folder below Root: the cgroup in which the host's programs run; empty for the agent's own. In
	// the agent's cgroup, the end of the pod could kill an LVM command, and leave a copy suspended.
	Cgroup string
}

// Path returns the path at which the agent finds a file of the host.
func (h *Host) Path(name string) string { return filepath.Join(h.Root, name) }

func (h *Host) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/usr/bin/env", append([]string{program}, args...)...)
	// With DST_IS_STEP, dstctl never asks another machine.
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C", "DST_IS_STEP=1"}
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Setsid: true}
	if h.Root != "/" {
		cmd.SysProcAttr.Chroot = h.Root
	}
	return cmd
}

// Exec runs a program of the host, and returns its output. Nothing interrupts it.
func (h *Host) Exec(program string, args ...string) (stdout, stderr []byte, err error) {
	var out, errs bytes.Buffer
	cmd := h.command(context.Background(), program, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if h.Cgroup != "" {
		if err := os.MkdirAll(h.Path(h.Cgroup), 0o755); err != nil {
			return nil, nil, err
		}
		folder, err := os.Open(h.Path(h.Cgroup))
		if err != nil {
			return nil, nil, err
		}
		defer folder.Close()
		cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, int(folder.Fd())
	}
	err = cmd.Run()
	return out.Bytes(), errs.Bytes(), err
}

// Query runs dstctl with --json, and decodes its output into result, unless that is nil.
func (h *Host) Query(result any, args ...string) error {
	stdout, stderr, err := h.Exec("dstctl", append(args, "--json")...)
	return decode(result, args[0], stdout, stderr, err)
}

// decode returns the refusal of a command that has ended with err, or else decodes its output.
func decode(result any, command string, stdout, stderr []byte, err error) error {
	for line := range bytes.Lines(stderr) {
		if refusal := new(Error); err != nil && json.Unmarshal(line, refusal) == nil &&
			refusal.Code != "warning" {
			return refusal
		}
	}
	if err != nil {
		return fmt.Errorf("dstctl %s: %w: %s", command, err, bytes.TrimSpace(stderr))
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(stdout, result)
}

// Run runs a command of dstctl that changes something, and logs it with the whole of its error.
func (h *Host) Run(args ...string) error {
	err := h.Query(nil, args...)
	if refusal, ok := errors.AsType[*Error](err); ok {
		slog.Info("dstctl has refused", "args", strings.Join(args, " "), "code", refusal.Code, "text", refusal.Text)
	} else {
		slog.Info("dstctl", "args", strings.Join(args, " "), "error", err)
	}
	return err
}

// Watch calls changed with the name of a volume of this machine whenever the state of that volume, or
// of one of its nodes, changes. It returns when ctx ends, or when "dstctl events" does.
func (h *Host) Watch(ctx context.Context, changed func(volume string)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := h.command(ctx, "dstctl", "events", "--json")
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	for events := json.NewDecoder(out); err == nil; {
		var event struct{ Kind, Name string }
		if err = events.Decode(&event); event.Kind == "volume" || event.Kind == "node" {
			changed(event.Name)
		}
	}
	cancel()
	return errors.Join(err, cmd.Wait())
}
