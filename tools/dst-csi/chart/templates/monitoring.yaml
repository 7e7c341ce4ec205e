# SPDX-License-Identifier: GPL-2.0
{{- if .Values.monitoring }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {name: dst, namespace: {{ .Release.Namespace }}}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: dst}}
  podMetricsEndpoints:
    - port: metrics
      path: /metrics/dst
      relabelings: [{sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: instance}]
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {name: dst, namespace: {{ .Release.Namespace }}}
spec:
  groups:
    {{- concat (.Files.Get "alerts.yml" | fromYaml).groups (.Files.Get "driver-alerts.yml" | fromYaml).groups | toYaml | nindent 4 }}
{{- end }}
