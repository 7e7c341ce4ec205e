# SPDX-License-Identifier: GPL-2.0
# Alerts for what only the controller knows. alerts.yml has those of each machine.
groups:
  - name: dst-csi
    rules:
      - alert: DstMachineAway
        expr: max by (machine) (dst_csi_machine_away) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The DST agent of {{ $labels.machine }} does not answer"
      - alert: DstMachineProblem
        expr: max by (machine) (dst_csi_machine_problem) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.machine }} gets no new copies. See 'kubectl get dstmachines'"
      - alert: DstClaimDegraded
        expr: max by (volume, claim_namespace, claim) (dst_csi_volume_health{health=~"degraded|unknown"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The claim {{ $labels.claim_namespace }}/{{ $labels.claim }} is degraded. See 'kubectl get dstvolumes'"
      - alert: DstClaimDown
        expr: max by (volume, claim_namespace, claim) (dst_csi_volume_health{health="down"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The claim {{ $labels.claim_namespace }}/{{ $labels.claim }} can't be used. See 'kubectl get dstvolumes'"
      - alert: DstClaimSnapshotDegraded
        expr: max by (volume) (dst_csi_snapshot_problem) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A snapshot of the volume {{ $labels.volume }} lacks a good copy. See 'kubectl get dstsnapshots'"
