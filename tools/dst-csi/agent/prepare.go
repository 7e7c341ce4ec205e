// SPDX-License-Identifier: GPL-2.0

package agent

import "fmt"

const owner = "kubernetes" // the tag of the driver's copies

// Prepare loads the module and the key. It needs no API server, and reads no disk.
func Prepare(c *Config) error {
	if _, stderr, err := c.Host.Exec("modprobe", "dstblk"); err != nil {
		return fmt.Errorf("this machine lacks the module dstblk. Install dst-dkms, and the headers of its kernel: %w: %s", err, stderr)
	}
	if _, stderr, err := c.Host.Exec("dstctl", "version"); err != nil {
		return fmt.Errorf("this machine lacks dstctl. Install dst-tools: %w: %s", err, stderr)
	}
	_, err := c.syncKey(nil, nil)
	return err
}
