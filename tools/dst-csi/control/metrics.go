// SPDX-License-Identifier: GPL-2.0

package control

import (
	"fmt"
	"net/http"
)

// ServeHTTP serves what no agent can know: the health of volumes that run nowhere, and lost machines.
func (c *Controller) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	state, err := c.readCluster(request.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	family := func(name, help string) { fmt.Fprintf(w, "# HELP %s %s\n# TYPE %[1]s gauge\n", name, help) }
	family("dst_csi_machine_away", "1 if its agent does not renew its Lease")
	for name, m := range state.machines {
		fmt.Fprintf(w, "dst_csi_machine_away{machine=%q} %d\n", name, boolToInt(m.mayBeAway()))
	}
	family("dst_csi_machine_problem", "1 if 'kubectl get dstmachines' shows a problem")
	for name, m := range state.machines {
		fmt.Fprintf(w, "dst_csi_machine_problem{machine=%q} %d\n", name, boolToInt(m.Problem != ""))
	}
	if !c.liveness.hasWatchedEnough() {
		return
	}
	family("dst_csi_volume_health", "1 for the health that 'kubectl get dstvolumes' shows")
	for i := range state.volumes {
		v := &state.volumes[i]
		health, _ := state.assessHealth(v)
		fmt.Fprintf(w, "dst_csi_volume_health{volume=%q,claim_namespace=%q,claim=%q,health=%q} 1\n",
			v.Name, v.Spec.Claim.Namespace, v.Spec.Claim.Name, health)
	}
	family("dst_csi_snapshot_problem", "1 if 'kubectl get dstsnapshots' shows a problem")
	for _, s := range state.snapshots {
		fmt.Fprintf(w, "dst_csi_snapshot_problem{snapshot=%q,volume=%q} %d\n", s.Name, s.Spec.Volume,
			boolToInt(s.Status.Problem != "" && !s.Spec.Destroy))
	}
}
