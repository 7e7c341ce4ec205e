// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"dst.internal/csi/api"
)

// All copies of the driver use one key, whose file may list several secrets. A machine authenticates itself with
// the first secret, and accepts all of them. A replacement has three steps: accept the new secret, authenticate
// with it, and drop the others. An agent takes a step only when all DstMachines show the step before.

const (
	keyName    = "kubernetes"
	keyPath    = "/etc/dst/keys/" + keyName
	maxSecrets = 8
	keyAdvice  = "To give all machines a new key, run 'helm upgrade' with a new value for 'key', or change your own Secret"
)

var secretPattern = regexp.MustCompile(`\b[0-9a-f]{64}\b`)

// keyState is what the module has loaded.
type keyState struct {
	secrets     []string
	key, newKey string // as in api.MachineStatus
	problem     string
}

// checksum returns what "dstctl key load" prints: the secret_id of docs/dev/protocol.md.
func checksum(secret string) string {
	raw, _ := hex.DecodeString(secret)
	mac := hmac.New(sha256.New, raw)
	mac.Write([]byte("id"))
	return fmt.Sprintf("%08x", binary.LittleEndian.Uint32(mac.Sum(nil))|1)
}

func readSecrets(path string) ([]string, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return secretPattern.FindAllString(strings.ToLower(string(text)), maxSecrets), err
}

// wantedSecret returns the secret in the Secret, or "" if it is invalid. A person sets the entry "key", and the
// controller sets the entry "default". Only "key" may replace a secret that the machine has. After a loss of etcd,
// "default" is newly generated, and no DstMachines say which machines a replacement must wait for.
func (c *Config) wantedSecret() (secret string, replace bool) {
	path := filepath.Join(c.Secret, "key")
	if _, err := os.Stat(path); err != nil {
		path = filepath.Join(c.Secret, "default")
	}
	if secrets, _ := readSecrets(path); len(secrets) == 1 {
		return secrets[0], filepath.Base(path) == "key"
	}
	return "", false
}

// findWithout returns a machine that neither has the key with this checksum nor changes to it, or "".
func findWithout(machines []api.DstMachine, sum string) string {
	for _, m := range machines {
		if cmp.Or(m.Status.NewKey, m.Status.Key) != sum {
			return m.Name
		}
	}
	return ""
}

// nextSecrets returns the secrets of this machine after the next step that is safe.
func (c *Config) nextSecrets(own []string, wanted string, machines []api.DstMachine) []string {
	sum, at := checksum(wanted), slices.Index(own, wanted)
	// If the list does not show this machine's first step yet, it may be as old as an earlier replacement.
	current := slices.ContainsFunc(machines, func(m api.DstMachine) bool { return m.Name == c.Machine && m.Status.NewKey == sum })
	switch {
	case at < 0:
		return slices.Concat(own[:min(len(own), maxSecrets-1)], []string{wanted})
	case !current || findWithout(machines, sum) != "":
		return own
	case slices.ContainsFunc(machines, func(m api.DstMachine) bool { return m.Status.Key != sum }):
		return slices.Concat([]string{wanted}, own[:at], own[at+1:])
	}
	return []string{wanted}
}

// syncKey takes the next step of a replacement in the key file, and loads the file unless the module has it.
func (c *Config) syncKey(loaded []string, machines []api.DstMachine) (*keyState, error) {
	const invalid = "the entry 'key' of the driver's Secret must have 64 hexadecimal digits. " + keyAdvice
	wanted, replace := c.wantedSecret()
	own, err := readSecrets(c.Host.Path(keyPath))
	if err != nil || (wanted == "" && own == nil) {
		return nil, cmp.Or(err, errors.New(invalid))
	}
	if next := c.nextSecrets(own, wanted, machines); (replace || own == nil) && !slices.Equal(next, own) {
		own, err = next, writeDurably(c.Host.Path(keyPath), strings.Join(next, "\n")+"\n")
	}
	if err == nil && !slices.Equal(own, loaded) {
		err = c.Host.Run("key", "load", keyName)
	}
	if err != nil {
		return nil, fmt.Errorf("can't install %s: %w", keyPath, err)
	}
	s := &keyState{secrets: own, key: checksum(own[0])}
	switch {
	case wanted == "":
		s.problem = invalid
	case replace && len(own) > 1:
		s.newKey = checksum(wanted)
	case own[0] != wanted:
		s.problem = fmt.Sprintf("this machine has the key %s, but the driver's Secret has %s. %s", s.key, checksum(wanted), keyAdvice)
	default:
		s.problem = missingOldKeyProblem(machines, s.key)
	}
	return s, nil
}

// missingOldKeyProblem returns the problem of a machine that has joined during a replacement, or "".
// Such a machine has only the new secret, so machines that still use the old one can't reach it.
func missingOldKeyProblem(machines []api.DstMachine, sum string) string {
	late := findWithout(machines, sum)
	for _, m := range machines {
		if late != "" && m.Status.NewKey == sum && m.Status.Key != sum {
			return fmt.Sprintf("this machine lacks the old key, which %s uses until %s has the new one. "+
				"Start the agent of %[2]s, or delete its DstMachine", m.Name, late)
		}
	}
	return ""
}

// reconcileKey applies changes of the Secret. The next update of the DstMachine shows the result.
func (a *Agent) reconcileKey(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leasePeriod)
	defer cancel()
	var machines api.DstMachineList
	_ = a.client.List(ctx, &machines) // with an empty list, a replacement waits
	last := a.key.Load()
	state, err := a.syncKey(last.secrets, machines.Items)
	if err != nil {
		// It is unknown which secrets the module has now. Report no checksum, so that the other machines wait.
		state = &keyState{problem: err.Error()}
	}
	a.key.Store(state)
}

func writeDurably(path, text string) error {
	parent := filepath.Dir(path)
	if err := errors.Join(os.MkdirAll(filepath.Dir(parent), 0o755), os.MkdirAll(parent, 0o700)); err != nil {
		return err
	}
	// dstctl does not take a file whose name begins with a dot for a key.
	file, err := os.CreateTemp(parent, ".")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	_, err = file.WriteString(text)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	folder, err := os.Open(parent)
	if err != nil {
		return err
	}
	return errors.Join(os.Rename(file.Name(), path), folder.Sync(), folder.Close())
}
