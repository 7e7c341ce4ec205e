// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"fmt"
	"log/slog"

	"dst.internal/csi/dstctl"
)

const owner = "kubernetes" // the tag of the driver's copies

// Prepare loads the module, the policy and the key, and exports the driver's copies. It needs no
// API server, so that the other machines get their copies back while that is down.
func Prepare(c *Config) error {
	if _, stderr, err := c.Host.Exec("modprobe", "dstblk"); err != nil {
		return fmt.Errorf("this machine lacks the module dstblk. Install dst-dkms, and the headers of its kernel: %w: %s", err, stderr)
	}
	if _, stderr, err := c.Host.Exec("dstctl", "version"); err != nil {
		return fmt.Errorf("this machine lacks dstctl. Install dst-tools: %w: %s", err, stderr)
	}
	if _, err := c.syncKey(nil, nil); err != nil {
		return err
	}
	pool := new(dstctl.Pool)
	if err := c.Host.Query(pool, "pool", "show"); err != nil {
		slog.Info("no copies to export", "reason", err)
		return nil
	}
	var exports []struct{ Name string }
	if err := c.Host.Query(&exports, "export", "list"); err != nil {
		return err
	}
	exported := map[string]bool{}
	for _, e := range exports {
		exported[e.Name] = true
	}
	for _, lv := range pool.Copies {
		// One bad copy must not keep the others away. Its error is logged, and is reported later.
		if lv.Text("owner") == owner && !exported[lv.Text("name")] {
			_ = c.export(lv)
		}
	}
	return nil
}

// export activates and exports a copy that exists.
func (c *Config) export(lv dstctl.Copy) error {
	args := []string{"copy", "create", lv.Text("volume"), "--uuid", lv.Text("uuid"),
		"--size", number(lv.Number("size")), "--tag=owner=" + owner}
	if lv.Text("role") == "witness" {
		args = append(args, "--witness")
	}
	return c.Host.Run(args...)
}
