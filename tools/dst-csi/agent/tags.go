// SPDX-License-Identifier: GPL-2.0

package agent

import (
	"maps"
	"regexp"
	"slices"
	"strconv"

	"dst.internal/csi/api"
	"dst.internal/csi/dstctl"
)

// The tags of the logical volumes have all that "dst-csi recover" needs to recreate the Kubernetes objects.

// LVM takes only these characters. All names of Kubernetes' objects and labels fit.
var isTag = regexp.MustCompile(`^[A-Za-z0-9_.+/-]{1,512}$`)

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

func tagsOf(i *api.Identity) map[string]string {
	tags := map[string]string{
		"owner": owner, "key": keyName, "pv": i.Request, "bytes": decimal(i.Size), "max_size": decimal(i.MaxSize),
		"copies": strconv.Itoa(i.Copies), "shared": strconv.FormatBool(i.Shared), "pool": i.Pool, "pool_class": i.PoolClass,
		"block_size": decimal(i.BlockSize), "zone_key": i.ZoneKey, "made": decimal(i.Time), "namespace": i.Claim.Namespace,
		"claim": i.Claim.Name, "class": i.Claim.Class, "fs": i.Claim.FSType, "access": i.Claim.Access,
	}
	maps.DeleteFunc(tags, func(_, value string) bool { return !isTag.MatchString(value) })
	return tags
}

func identityOf(lv dstctl.Copy) api.Identity {
	return api.Identity{
		Request: lv.Text("pv"), UUID: lv.Text("uuid"), Size: lv.Number("bytes"), MaxSize: lv.Number("max_size"),
		Copies: int(min(max(lv.Number("copies"), 1), api.MaxCopies)), Shared: lv.Text("shared") == "true",
		BlockSize: lv.Number("block_size"), Pool: lv.Text("pool"), ZoneKey: lv.Text("zone_key"), Time: lv.Number("made"),
		PoolClass: lv.Text("pool_class"),
		Claim: api.Claim{Namespace: lv.Text("namespace"), Name: lv.Text("claim"), Class: lv.Text("class"),
			FSType: lv.Text("fs"), Access: lv.Text("access")},
	}
}

// tagOptions returns the options of dstctl for those tags that lv lacks. lv may be nil.
func tagOptions(tags map[string]string, lv dstctl.Copy) (options []string) {
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		if tags[key] != "" && lv.Text(key) != tags[key] {
			options = append(options, "--tag="+key+"="+tags[key])
		}
	}
	return options
}

func snapshotTags(s *api.DstSnapshot) map[string]string {
	return map[string]string{"generation": decimal(s.Status.Attempt.Generation), "time": decimal(s.Status.Attempt.Time),
		"max_size": decimal(s.Spec.MaxSize), "block_size": decimal(s.Spec.BlockSize), "pool": s.Spec.Pool, "for_clone": s.Spec.Clone}
}

func orphanSnapshot(lv dstctl.Copy, machine string) api.OrphanSnapshot {
	return api.OrphanSnapshot{
		Name: lv.Text("snapshot"),
		Spec: api.SnapshotSpec{Volume: lv.Text("volume"), UUID: lv.Text("uuid"), MaxSize: lv.Number("max_size"),
			BlockSize: lv.Number("block_size"), Pool: lv.Text("pool"), PoolClass: lv.Text("pool_class"), Clone: lv.Text("for_clone"), Recovered: true},
		Attempt: api.Attempt{ID: lv.Text("id"), Generation: lv.Number("generation"), Size: lv.Number("volume_size"),
			Time: lv.Number("time"), Holders: []string{machine}, Closed: true},
	}
}
