// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"dst.internal/csi/dstctl"
)

const (
	keyName = "kubernetes"
	keyPath = "/etc/dst/keys/" + keyName
	owner   = "kubernetes" // the tag of the driver's copies
)

// Prepare loads the module, the policy and the key, and exports the driver's copies. It needs no
// API server, so that the other machines get their copies back while that is down.
func Prepare(c *Config) error {
	if _, stderr, err := c.Host.Exec("modprobe", "dstblk"); err != nil {
		return fmt.Errorf("this machine lacks the module dstblk. Install dst-dkms, and the headers of its kernel: %w: %s", err, stderr)
	}
	if _, stderr, err := c.Host.Exec("dstctl", "version"); err != nil {
		return fmt.Errorf("this machine lacks dstctl. Install dst-tools: %w: %s", err, stderr)
	}
	if err := c.installKey(); err != nil {
		return fmt.Errorf("can't install the key for TLS: %w", err)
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

// A new key would end all connections. So one that the host has stays, even if the Secret is new.
func (c *Config) installKey() error {
	if c.KeyFile == "" {
		return nil
	}
	key, err := os.ReadFile(c.KeyFile)
	if err != nil {
		return err
	}
	path := c.Host.Path(keyPath)
	if _, err = os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		err = writeDurably(path, append(bytes.TrimSpace(key), '\n'))
	}
	if err != nil {
		return err
	}
	return c.Host.Run("key", "load")
}

func writeDurably(path string, data []byte) error {
	folder := filepath.Dir(path)
	if err := errors.Join(os.MkdirAll(filepath.Dir(folder), 0o755), os.MkdirAll(folder, 0o700)); err != nil {
		return err
	}
	// Each file in the folder itself counts as a key.
	file, err := os.CreateTemp(filepath.Dir(folder), "key.")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	_, err = file.Write(data)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), path)
}

// keyProblem returns why a pool is not protected as the settings ask, or "".
func (c *Config) keyProblem(pool *dstctl.Pool) string {
	if c.KeyFile == "" {
		return ""
	}
	wanted, _ := os.ReadFile(c.KeyFile)
	own, _ := os.ReadFile(c.Host.Path(keyPath))
	if !bytes.Equal(bytes.TrimSpace(wanted), bytes.TrimSpace(own)) {
		return keyPath + " differs from the Secret. See 'Replace the key' in the guide"
	}
	if pool != nil && pool.Pool.Key != keyName {
		return "the pool does not use TLS with the driver's key. Repeat 'dstctl pool create' with --key " + keyName
	}
	return ""
}
