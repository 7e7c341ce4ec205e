# SPDX-License-Identifier: GPL-2.0
# Tests of ../system/alerts.yml that cover months. With one evaluation a minute they would take long.
rule_files: [../system/alerts.yml]
evaluation_interval: 1d
tests:
  - name: an old scrub is overdue, and a new volume is not
    interval: 1d
    input_series:
      - {series: 'dst_volume_last_scrub_timestamp_seconds{volume="v"}', values: 1x80}
      - {series: 'dst_volume_last_scrub_timestamp_seconds{volume="new"}', values: 0x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70d
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 73d
        exp_samples: [{labels: '{alertname="DstScrubOverdue"}', value: 1}]
  - name: a pause was forgotten
    interval: 1d
    input_series:
      - {series: 'dst_volume_resync_paused{volume="v"}', values: 0 1 1}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1d
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2d
        exp_samples: [{labels: '{alertname="DstPaused"}', value: 1}]
