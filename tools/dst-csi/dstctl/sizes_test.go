// SPDX-License-Identifier: GPL-2.0

package dstctl

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// These tests need dstctl in $PATH. selftests/kubernetes/virtual provides it, without a module or a pool.

const mib, tib = 1 << 20, 1 << 40

func TestWitnesses(t *testing.T) {
	if got, err := Witnesses(5); err != nil || !slices.Equal(got[1:], []int{0, 1, 0, 1, 0}) {
		t.Fatal(got, err)
	}
}

// docs/user/limits.md: the metadata has 65 MiB, and the checksums a thousandth. That is rounded up to a whole MiB.
func TestNeeds(t *testing.T) {
	for _, size := range []int64{1 << 30, tib} {
		needs, err := NeedsOf(size, 8*tib)
		more := needs.CopyBytes - size - size/1000
		if err != nil || needs.WitnessBytes != 66*mib || more < 64*mib || more > 68*mib {
			t.Errorf("%d bytes need %+v: %v", size, needs, err)
		}
	}
	if needs, err := NeedsOf(0, 0); err != nil || needs.WitnessBytes != 66*mib {
		t.Errorf("without its sizes, a volume needs %+v: %v", needs, err)
	}
}

func TestLargestVolumeFitsExactly(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 100 {
		room := 1 + random.Int64N(1<<(24+random.IntN(24)))
		size, err := LargestVolume(room, 256*tib)
		fits, _ := NeedsOf(size, 256*tib)
		next, _ := NeedsOf(size+mib, 256*tib)
		if err != nil || (size > 0 && fits.CopyBytes > room) || next.CopyBytes <= room {
			t.Fatalf("room for %d: %+v fits, and %+v does not: %v", room, fits, next, err)
		}
	}
	if size, err := LargestVolume(8*tib, 4*tib); size != 4*tib {
		t.Fatal("a volume that can grow to 4T has", size, err)
	}
}

func TestBadQuestions(t *testing.T) {
	for options, text := range map[string]string{
		"":                        "either --size or --room",
		"--size=1G --room=1G":     "either --size or --room",
		"--size=x":                "--size",
		"--room=-1":               "--room",
		"--size=5E":               "less than 4E",
		"--size=2G --max-size=1G": "larger than --max-size",
		"--size=1G --copies=0":    "from 1 to 16",
	} {
		if _, err := ask(strings.Fields(options)...); Code(err) != "usage" || !strings.Contains(err.Error(), text) {
			t.Errorf("%q: %v", options, err)
		}
	}
}
