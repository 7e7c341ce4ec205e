# SPDX-License-Identifier: GPL-2.0
# Tests of ../system/alerts.yml, for "promtool test rules". Each check lists all alerts that fire at its time.
rule_files: [../system/alerts.yml]
tests:
  - name: a volume that is down for a moment needs nobody
    interval: 1m
    input_series:
      - {series: 'dst_volume_down{volume="v"}', values: 0 1 0 1 1 1 0}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{alertname="DstVolumeDown"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
  - name: a postponed resync needs a person only if it is paused
    interval: 1m
    input_series:
      - {series: 'dst_node_state{volume="v",node="1",state="outdated"}', values: 1x40}
      - {series: 'dst_node_resync_postponed{volume="v",node="1"}', values: 1x40}
      - {series: 'dst_volume_resync_paused{volume="v"}', values: 0x20 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples: [{labels: '{alertname="DstResyncStalled"}', value: 1}]
  - name: a failed disk is named at once
    input_series:
      - {series: 'dst_node_state{instance="alpha",volume="v",node="1",address="/dev/b",state="failed"}', values: 0 1}
    alert_rule_test:
      - {alertname: DstNodeFailed, eval_time: 0m}
      - alertname: DstNodeFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, instance: alpha, volume: v, node: "1", address: /dev/b, state: failed}
            exp_annotations:
              summary: Disk /dev/b of volume v on alpha has failed
              description: Run 'dstctl status v' there. It shows the commands for the repair.
  - name: a full node has its own alert, and so have writes that fail
    interval: 1m
    input_series:
      - {series: 'dst_node_state{volume="v",node="1",state="outdated"}', values: 1x8 0x3}
      - {series: 'dst_node_full{volume="v",node="1"}', values: 1x8 0x3}
      - {series: 'dst_volume_unwritable_bytes{volume="v"}', values: 0x9 4096x2}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{alertname="DstNodeFull"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{alertname="DstDataUnwritable"}', value: 1}]
  - name: a node needs a person if it is slow, or far behind
    interval: 1m
    input_series:
      - {series: 'dst_node_state{volume="v",node="1",state="outdated"}', values: 1x6 0x13}
      - {series: 'dst_node_slow{volume="v",node="1"}', values: 1x6 0x13}
      - {series: 'dst_node_lag_seconds{volume="v",node="1"}', values: 0x13 11x6}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="DstNodeSlow"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 13m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{labels: '{alertname="DstNodeSlow"}', value: 1}]
  - name: a missing node counts through all its states, until it is syncing
    interval: 1m
    input_series:
      - {series: 'dst_node_state{volume="v",node="1",address="/dev/b",state="reconnecting"}', values: 1 1 1 0x9}
      - {series: 'dst_node_state{volume="v",node="1",address="/dev/b",state="outdated"}', values: 0 0 0 1 1 1 1 0x5}
      - {series: 'dst_node_state{volume="v",node="1",address="/dev/b",state="syncing"}', values: 0x6 1x5}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{alertname="DstNodeMissing"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
  - name: a long resync is fine while it makes progress
    interval: 1m
    input_series:
      - {series: 'dst_node_state{volume="v",node="1",address="/dev/b",state="syncing"}', values: 1x120}
      - {series: 'dst_node_missing_bytes{volume="v",node="1",address="/dev/b"}', values: 1000-10x60 400x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 60m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 100m
        exp_samples: [{labels: '{alertname="DstResyncStalled"}', value: 1}]
  - name: moves are stuck only without progress; a policy that is missing for a moment needs nobody
    interval: 1m
    input_series:
      - {series: 'dst_volume_moves_stuck{volume="v"}', values: 1x40}
      - {series: 'dst_volume_move_done_bytes{volume="v"}', values: 0+10x20 200x20}
      - {series: 'dst_volume_policy_missing{volume="v"}', values: 1 1 0x8 1x8 0x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{alertname="DstPolicyMissing"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 38m
        exp_samples: [{labels: '{alertname="DstMovesStuck"}', value: 1}]
  - name: moves that are stuck for lack of room cause one alert
    interval: 1m
    input_series:
      - {series: 'dst_volume_moves_stuck{volume="v"}', values: 1x20}
      - {series: 'dst_volume_move_done_bytes{volume="v"}', values: 0x20}
      - {series: 'dst_volume_no_room_bytes{volume="v"}', values: 1048576x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{alertname="DstNoRoom"}', value: 1}]
  - name: a new kernel without the module
    interval: 1m
    input_series:
      - {series: 'dst_module_missing', values: 1x30}
      - {series: 'dst_volume_down{volume="module:dstblk"}', values: 0x20 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples: [{labels: '{alertname="DstModuleMissing"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{alertname="DstVolumeDown"}', value: 1}]
  - name: copies that differ
    interval: 1m
    input_series:
      - {series: 'dst_volume_mismatched_bytes{volume="v"}', values: 0 4096 0}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 0m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{alertname="DstCopiesDiffer"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
  - name: repaired reads are reported for an hour
    interval: 1m
    input_series:
      - {series: 'dst_volume_repaired_reads_total{volume="v"}', values: 0x5 3x90}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="DstReadsRepaired"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
  - name: repaired damage is reported for an hour, and a lack of room for checksums after one
    interval: 1m
    input_series:
      - {series: 'dst_node_checksum_repaired_bytes_total{volume="v"}', values: 0x5 4096x90}
      - {series: 'dst_node_checksums_lack_bytes{volume="v"}', values: 4096x95}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="DstNodeDamaged"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples: [{labels: '{alertname="DstNoRoomForChecksums"}', value: 1}]
  - name: a scheduled snapshot that fails once needs nobody, but one that goes on failing does
    interval: 1m
    input_series:
      - {series: 'dst_volume_schedule_failed{volume="v"}', values: 0 1 0 0 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{alertname="DstSnapshotFailed"}', value: 1}]
  - name: one outage needs nobody, but many do; so does data that can't be read
    interval: 1m
    input_series:
      - {series: 'dst_node_outages_total{volume="v"}', values: 0 1 1 1 1 1 2 3 4 5 6 6}
      - {series: 'dst_volume_unreadable_bytes{volume="v"}', values: 0 0 1048576 0x9}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{labels: '{alertname="DstDataUnreadable"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: [{labels: '{alertname="DstNodeFlapping"}', value: 1}]
  - name: lost extents need somebody until they are cleared
    interval: 1m
    input_series:
      - {series: 'dst_volume_lost_extent_bytes{volume="v"}', values: 0 1048576 1048576 0}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{alertname="DstExtentsLost"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
  - name: metrics that are no longer written
    interval: 1m
    input_series:
      - {series: 'dst_metrics_timestamp_seconds', values: 0+60x10 600x10}
      - {series: 'dst_metrics_success', values: 1x21}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples: [{labels: '{alertname="DstMetricsStale"}', value: 1}]
  - name: metrics that could not be read
    interval: 1m
    input_series:
      - {series: 'dst_metrics_timestamp_seconds', values: 0+60x10}
      - {series: 'dst_metrics_success', values: 1 0x9}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{alertname="DstMetricsStale"}', value: 1}]
  - name: a standby says that it can't take over, except during a resync, and leaves the nodes to the primary
    interval: 1m
    input_series:
      - {series: 'dst_volume_state{volume="v",state="standby"}', values: 1x40}
      - {series: 'dst_volume_failover_blocked{volume="v"}', values: 1x40}
      - {series: 'dst_node_missing_bytes{volume="v",node="1"}', values: 0x40}
      - {series: 'dst_node_state{volume="v",node="1",state="outdated"}', values: 1x6 0x33}
      - {series: 'dst_node_state{volume="v",node="1",state="syncing"}', values: 0x6 1x33}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="DstNoFailover"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
  - name: a volume that moves away and back needs nobody, unless it does so again
    interval: 1m
    input_series:
      - {series: 'dst_volume_state{volume="v",state="standby"}', values: 0 1 0 1 0}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{alertname="DstRoleFlapping"}', value: 1}]
  - name: an export of dst-serve that can't start, and one whose disk has failed a command
    interval: 1m
    input_series:
      - {series: 'dst_export_failed{export="a"}', values: 0x5 1x10}
      - {series: 'dst_export_errors_total{export="b"}', values: 0x5 3x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: [{labels: '{alertname="DstExportFails"}', value: 2}]
  - name: a pool fills, and then is full
    interval: 1m
    input_series:
      - {series: 'dst_pool_filling{pool="a"}', values: 0 1 0 0}
      - {series: 'dst_pool_down{pool="a"}', values: 0 0 1 1}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 0m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{labels: '{alertname="DstPoolFilling"}', value: 1}]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="DstPoolDown"}', value: 1}]
  - name: data or metadata that grows fast is told early, unless the copies can't fill the pool
    interval: 1m
    input_series:
      - {series: 'dst_pool_used_bytes{pool="a"}', values: 0+1x20}
      - {series: 'dst_pool_size_bytes{pool="a"}', values: 100x20}
      - {series: 'dst_pool_can_fill{pool="a"}', values: 1x20}
      - {series: 'dst_pool_used_bytes{pool="b"}', values: 0+1x20}
      - {series: 'dst_pool_size_bytes{pool="b"}', values: 100x20}
      - {series: 'dst_pool_can_fill{pool="b"}', values: 0x20}
      - {series: 'dst_pool_metadata_used_bytes{pool="c"}', values: 0+1x20}
      - {series: 'dst_pool_metadata_size_bytes{pool="c"}', values: 100x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{alertname="DstPoolFullSoon"}', value: 2}]
  - name: an asynchronous copy without a recent snapshot
    interval: 1m
    input_series:
      - {series: 'dst_volume_auto_snapshot_overdue{volume="v"}', values: 1x10}
      - {series: 'dst_volume_auto_snapshot_overdue{volume="w"}', values: 0x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="DstSnapshotOverdue"}', value: 1}]
  - name: copies that stay unfinished
    interval: 1m
    input_series:
      - {series: 'dst_pool_unready_copies{pool="a"}', values: 1x10}
      - {series: 'dst_volume_unready_copies{volume="v"}', values: 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{labels: '{alertname="DstCopyUnready"}', value: 2}]
