// SPDX-License-Identifier: GPL-2.0

package dstctl

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

// Volume is a volume that runs or stands by on this machine. Sizes are in bytes.
type Volume struct {
	UUID         string
	State        string
	Reason       string
	Size         int64
	Written      int64
	Major, Minor int
	Generation   int64
	Shared       bool
	Client       bool
	Standbys     int
	Moving       bool
	HasVotes     bool  `json:"has_votes"`
	LeastCopies  int   `json:"least_copies"`
	QuiesceMS    int   `json:"quiesce_ms"`
	ScrubDone    int64 `json:"scrub_done"`
	ScrubTotal   int64 `json:"scrub_total"`
	LastScrub    int64 `json:"last_scrub_time"`
	Nodes        []Node
	Format       string
	Upgradable   bool
	Release      string // of the module here
	Health       string
	Problems     []struct{ Text string }
}

// Node is a member of a Volume.
type Node struct {
	Index   int
	Where   string
	State   string
	Witness bool
	Leaving bool
}

// IsPrimary returns true if the volume, which may be nil, runs here.
func (v *Volume) IsPrimary() bool { return v != nil && v.State != "standby" && v.State != "fenced" }

// Serves returns true if this machine is the primary, with a quorum and a copy in sync.
func (v *Volume) Serves() bool { return v.IsPrimary() && v.HasVotes && v.LeastCopies > 0 }

// Device returns the path of the block device.
func (v *Volume) Device() (string, error) {
	link, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", v.Major, v.Minor))
	if err != nil {
		return "", fmt.Errorf("the volume has no device yet: %w", err)
	}
	return "/dev/" + filepath.Base(link), nil
}

// Show returns a volume of this machine, or nil if it has none of that name. It reads no disk.
func (h *Host) Show(name string) (*Volume, error) {
	v := new(Volume)
	err := h.Query(v, "volume", "show", name)
	if Code(err) == NotFound {
		return nil, nil
	}
	return v, err
}

// Pool is the pool of this machine, with its logical volumes.
type Pool struct {
	Pool struct {
		Thin, Listen, Fault string
		Free                int64
		ByClassOnly         bool  `json:"by_class_only"`
		BlockSize           int64 `json:"block_size"`
		CanFill             bool  `json:"can_fill"`
		NeedsCheck          bool  `json:"needs_check"`
		DataPercent         int   `json:"data_percent"`
		MetadataPercent     int   `json:"metadata_percent"`
	}
	Pools []struct {
		Class, Fault string
		Free         int64
	}
	// Unreadable are those of several pools whose copies and snapshots are missing here.
	Unreadable        []UnreadablePool
	Copies, Snapshots []Copy
	// Replicas are the snapshots that are still being filled.
	Replicas []Copy
}

// UnreadablePool is a pool that has failed, on a machine with another one that works.
type UnreadablePool struct {
	Error     string
	Hangs     bool
	LastNames map[string]bool `json:"last_names"` // nil if it is unknown what the pool had
}

// Hides returns the unreadable pool that may have the copy with this name, or nil.
func (p *Pool) Hides(name string) *UnreadablePool {
	for i, pool := range p.Unreadable {
		if (pool.LastNames == nil || pool.LastNames[name]) && Find(p.Copies, name) == nil {
			return &p.Unreadable[i]
		}
	}
	return nil
}

// FreeByClass returns, for each class, the bytes of the largest copy that one of its pools can take.
func (p *Pool) FreeByClass() (free map[string]int64) {
	for _, pool := range p.Pools {
		if pool.Class == "" || pool.Fault != "" {
			continue
		}
		if free == nil {
			free = map[string]int64{}
		}
		free[pool.Class] = max(free[pool.Class], pool.Free)
	}
	return free
}

// AddressOf returns the address at which other machines reach a copy.
func (p *Pool) AddressOf(c Copy) string {
	return p.Pool.Listen + "/" + c.Text("name") + "?key=" + c.Text("key")
}

// Copy is a copy or a snapshot in a pool: its "name", its "size" and its tags.
type Copy map[string]any

// Text returns a tag; empty if there is none.
func (c Copy) Text(key string) string {
	text, _ := c[key].(string)
	return text
}

// Number returns a tag or the size; 0 if there is none.
func (c Copy) Number(key string) int64 {
	if number, ok := c[key].(float64); ok {
		return int64(number)
	}
	number, _ := strconv.ParseInt(c.Text(key), 10, 64)
	return number
}

// IsDamage returns true if the tag "damaged" of a snapshot names bad blocks.
func IsDamage(tag string) bool { return tag != "" && tag != "no" }

// Find returns the entry with this name, or nil.
func Find(all []Copy, name string) Copy {
	for _, c := range all {
		if c.Text("name") == name {
			return c
		}
	}
	return nil
}
