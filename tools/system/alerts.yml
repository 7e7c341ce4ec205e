# SPDX-License-Identifier: GPL-2.0
# Alert rules for Prometheus, for the metrics of "dstctl metrics". Add this file to rule_files.
groups:
  - name: dst
    rules:
      - alert: DstVolumeDown
        # A machine whose copy is suspended or cut off can't know that the volume runs elsewhere.
        expr: >-
          dst_volume_down == 1 unless on (instance, volume) (
          (dst_volume_info and on (instance, volume) dst_volume_copy_unused == 1) and on (uuid)
          (dst_volume_info and on (instance, volume) dst_volume_state{state=~"active|degraded"} == 1))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} does not serve requests"
          description: "Run 'dstctl status {{ $labels.volume }}' there. It says why, and what to do."

      - alert: DstNodeFailed
        expr: dst_node_state{state="failed"} == 1 or dst_node_wants_replacement == 1
        labels: {severity: critical}
        annotations:
          summary: "Disk {{ $labels.address }} of volume {{ $labels.volume }} on {{ $labels.instance }} has failed"
          description: "Run 'dstctl status {{ $labels.volume }}' there. It shows the commands for the repair."

      - alert: DstNodeFull
        expr: dst_node_full == 1
        labels: {severity: critical}
        annotations:
          summary: "Disk {{ $labels.address }} of volume {{ $labels.volume }} on {{ $labels.instance }} has no space left"
          description: "Free space in its pool or its file system, or enlarge that. DST notices it by itself."

      # A node that is syncing needs nobody. A failed, full or slow one has its own alert. Only the primary reports a node.
      - alert: DstNodeMissing
        expr: >-
          sum without (state) (dst_node_state{state!~"in-sync|syncing|write-behind|failed"}) == 1
          unless dst_node_resync_postponed == 1
          unless dst_node_full == 1
          unless dst_node_slow == 1
          unless on (instance, volume) dst_volume_state{state="standby"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} lacks node {{ $labels.node }} ({{ $labels.address }})"
          description: "Run 'dstctl status {{ $labels.volume }}' there. It says why, and what to do."

      - alert: DstNodeSlow
        expr: >-
          dst_node_lag_seconds > 10 or dst_node_slow == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} ({{ $labels.address }}) of volume {{ $labels.volume }} on {{ $labels.instance }} can't keep up"
          description: "It lacks the latest writes, or writes wait for it. Check its link and its disk."

      - alert: DstPacketLoss
        expr: >-
          dst_node_packet_loss_ratio >= 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The link from {{ $labels.instance }} to node {{ $labels.node }} ({{ $labels.address }}) of volume {{ $labels.volume }} loses packets"
          description: "Check the network cards, cables and switches. If all links of that machine lose packets, move the volume away."

      - alert: DstNoFailover
        expr: >-
          dst_volume_failover_blocked == 1 unless on (instance, volume) dst_node_state{state="syncing"} == 1
          unless on (instance, volume) dst_node_resync_postponed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} can't fail over"
          description: "Run 'dstctl status {{ $labels.volume }}' there. It says why, and what to do."

      - alert: DstRoleFlapping
        expr: changes(dst_volume_state{state="standby"}[1h]) >= 4
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} changes its primary again and again"
          description: "Its services restart each time. 'journalctl' there shows a lost quorum or a failed service."

      - alert: DstNodeFlapping
        expr: increase(dst_node_outages_total[30m]) >= 5
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} loses node {{ $labels.node }} ({{ $labels.address }}) again and again"
          description: "Writes wait at each outage. Check its link and its disk."

      - alert: DstExtentsLost
        expr: dst_volume_lost_extent_bytes > 0
        labels: {severity: critical}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} has extents of which no copy is left"
          description: "Run 'dstctl status {{ $labels.volume }}' there."

      - alert: DstDataUnreadable
        expr: dst_volume_unreadable_bytes > 0
        labels: {severity: critical}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} has sectors that no copy can read"
          description: "Run 'dstctl status {{ $labels.volume }}' there."

      - alert: DstDataUnwritable
        expr: dst_volume_unwritable_bytes > 0
        labels: {severity: critical}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} has sectors that can't be written"
          description: "Run 'dstctl status {{ $labels.volume }}' there."

      - alert: DstResyncStalled
        expr: >-
          dst_node_missing_bytes >= dst_node_missing_bytes offset 15m and ignoring (state) dst_node_state{state="syncing"} == 1
          unless on (instance, volume) dst_volume_state{state="standby"} == 1
          unless on (instance, volume) dst_volume_resync_deferred == 1
          or dst_node_resync_postponed == 1 and on (instance, volume) dst_volume_resync_paused == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The resync of {{ $labels.address }} in volume {{ $labels.volume }} on {{ $labels.instance }} makes no progress"
          description: "It may be paused, or the source may have sectors that can't be read. Run 'dstctl status' there."

      - alert: DstPolicyMissing
        expr: dst_volume_policy_missing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} lacks its policy"
          description: "No data moves, and nothing heals. Run 'dstctl status {{ $labels.volume }}' there."

      # DKMS needs some minutes for a new kernel. If the running kernel lacks the module, DstVolumeDown tells it.
      - alert: DstModuleMissing
        expr: dst_module_missing == 1 unless on (instance) dst_volume_down{volume="module:dstblk"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "After its next reboot, {{ $labels.instance }} would lack the module of DST"
          description: "No volume or export would start. Run 'dstctl status' there before you reboot it."

      - alert: DstNoRoom
        expr: dst_volume_no_room_bytes > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} lacks room to heal or to move its data"
          description: "Add a node. 'dstctl status {{ $labels.volume }}' there says how much data waits."

      - alert: DstMovesStuck
        expr: dst_volume_moves_stuck == 1 and changes(dst_volume_move_done_bytes[5m]) == 0 unless dst_volume_no_room_bytes > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} can't move its data"
          description: "A node may be away, or have bad sectors. Run 'dstctl status {{ $labels.volume }}' there."

      - alert: DstPaused
        expr: dst_volume_resync_paused == 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "The resyncs and moves of volume {{ $labels.volume }} on {{ $labels.instance }} have been paused for a day"
          description: "Nothing heals. 'dstctl volume set {{ $labels.volume }} --resync resume' on the primary ends the pause."

      - alert: DstCopiesDiffer
        expr: dst_volume_mismatched_bytes > 0
        labels: {severity: critical}
        annotations:
          summary: "The copies of volume {{ $labels.volume }} on {{ $labels.instance }} differ"
          description: "A scrub has found this. Run 'dstctl status {{ $labels.volume }}' there."

      - alert: DstReadsRepaired
        expr: increase(dst_volume_repaired_reads_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "A disk of volume {{ $labels.volume }} on {{ $labels.instance }} had bad sectors"
          description: "DST has repaired them. 'dstctl node show {{ $labels.volume }}' counts the errors of each disk."

      - alert: DstNodeDamaged
        expr: increase(dst_node_checksum_repaired_bytes_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Disk {{ $labels.address }} of volume {{ $labels.volume }} on {{ $labels.instance }} has returned wrong data"
          description: "DST has repaired it. Run 'dstctl volume scrub {{ $labels.volume }}' there. Replace the disk if the repairs go on."

      - alert: DstSnapshotFailed
        expr: dst_volume_schedule_failed == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The scheduled snapshot of volume {{ $labels.volume }} on {{ $labels.instance }} has failed"
          description: "'dstctl status {{ $labels.volume }}' there says why. DST tries again each minute."

      - alert: DstNoRoomForChecksums
        expr: dst_node_checksums_lack_bytes > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Disk {{ $labels.address }} of volume {{ $labels.volume }} on {{ $labels.instance }} is too small for the checksums"
          description: "Damage may go unnoticed. 'dstctl status {{ $labels.volume }}' there says how much to add."

      - alert: DstScrubOverdue
        expr: time() - (dst_volume_last_scrub_timestamp_seconds > 0) > 72 * 86400
        labels: {severity: warning}
        annotations:
          summary: "Volume {{ $labels.volume }} on {{ $labels.instance }} has missed two monthly scrubs"
          description: "Check dst-scrub.timer there, or run 'dstctl volume scrub {{ $labels.volume }}'."

      - alert: DstExportFails
        expr: dst_export_failed == 1 or increase(dst_export_lost_caches_total[1h]) > 0 or increase(dst_export_errors_total[1h]) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "dst-serve on {{ $labels.instance }} has trouble with export {{ $labels.export }}"
          description: "It can't open, write or flush its disk, or can't listen. Run 'dstctl status' there."

      - alert: DstPoolDown
        expr: dst_pool_down == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Pool {{ $labels.pool }} on {{ $labels.instance }} is full, or does not work"
          description: "Run 'dstctl status' there. It says why, and what to do."

      - alert: DstPoolFilling
        expr: dst_pool_filling == 1
        labels: {severity: warning}
        annotations:
          summary: "Pool {{ $labels.pool }} on {{ $labels.instance }} has little space left for data or metadata"
          description: "Run 'dstctl status' there. It says what runs out, and what to do."

      - alert: DstPoolFullSoon
        expr: >-
          (predict_linear(dst_pool_used_bytes[1h], 4 * 3600) > dst_pool_size_bytes and dst_pool_can_fill == 1
          or predict_linear(dst_pool_metadata_used_bytes[1h], 4 * 3600) > dst_pool_metadata_size_bytes)
          unless dst_pool_down == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "At this rate, pool {{ $labels.pool }} on {{ $labels.instance }} is full within four hours"
          description: "Writes fail then. 'dstctl pool add' there gives it another disk."

      - alert: DstCopyUnready
        expr: dst_pool_unready_copies > 0 or dst_volume_unready_copies > 0 unless dst_volume_down == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A copy in the pool on {{ $labels.instance }} is unfinished, or can't be used"
          description: "Its volume may not start at the next boot. Run 'dstctl status' there."

      - alert: DstSnapshotOverdue
        expr: dst_volume_auto_snapshot_overdue == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The asynchronous copy of {{ $labels.volume }} on {{ $labels.instance }} has no recent snapshot"
          description: "During a resync, that site can start only from its snapshot. Run 'dstctl status' there."

      - alert: DstMetricsStale
        expr: dst_metrics_success == 0 or time() - dst_metrics_timestamp_seconds > 300
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The metrics of DST on {{ $labels.instance }} are not current"
          description: "No other alert of DST works there. Check dst-metrics.timer and dst-metrics.service."
