// SPDX-License-Identifier: GPL-2.0

package dstctl

import (
	"bytes"
	"fmt"
	"os/exec"

	"k8s.io/utils/lru"
)

// Needs is what a volume needs in the pools. Sizes are in bytes.
type Needs struct {
	Size         int64
	CopyBytes    int64 `json:"copy_bytes"`
	WitnessBytes int64 `json:"witness_bytes"`
	Witnesses    int
}

// answers has the Needs for the latest options. The controller repeats its questions each second.
var answers = lru.New(4096)

// ask runs "dstctl copy size" from $PATH. The controller has no host, and an agent's may have an older release.
func ask(options ...string) (needs Needs, err error) {
	key := fmt.Sprint(options)
	if known, ok := answers.Get(key); ok {
		return known.(Needs), nil
	}
	var stderr bytes.Buffer
	cmd := exec.Command("dstctl", append([]string{"copy", "size", "--json"}, options...)...)
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err = decode(&needs, "copy size", stdout, stderr.Bytes(), err); err == nil {
		answers.Add(key, needs)
	}
	return needs, err
}

// NeedsOf returns the bytes of the replicas of a volume. Either size may be 0, because the tags of a
// copy can lack it.
func NeedsOf(size, maxSize int64) (Needs, error) {
	options := []string{fmt.Sprint("--size=", max(size, 1<<20))}
	if maxSize > 0 {
		options = append(options, fmt.Sprint("--max-size=", maxSize))
	}
	return ask(options...)
}

// LargestVolume returns the size of the largest volume whose copy fits into room, or 0.
func LargestVolume(room, maxSize int64) (int64, error) {
	needs, err := ask(fmt.Sprint("--room=", room), fmt.Sprint("--max-size=", maxSize))
	return needs.Size, err
}

// Witnesses returns the number of witnesses for each number of copies, up to maxCopies.
func Witnesses(maxCopies int) ([]int, error) {
	witnesses := make([]int, maxCopies+1)
	for copies := 1; copies <= maxCopies; copies++ {
		needs, err := ask("--size=1G", fmt.Sprint("--copies=", copies))
		if err != nil {
			return nil, err
		}
		witnesses[copies] = needs.Witnesses
	}
	return witnesses, nil
}
