{{/* SPDX-License-Identifier: GPL-2.0 */}}
{{- define "dst.image" -}}
{{ .Values.image | default (printf "localhost/dst-csi:%s" .Chart.AppVersion) }}
{{- end }}

{{- define "dst.unprivileged" -}}
securityContext: {runAsUser: 65534, allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* The container of the agent, and the one that prepares its machine */}}
{{- define "dst.agent" -}}
image: {{ include "dst.image" . }}
securityContext: {privileged: true}
terminationMessagePolicy: FallbackToLogsOnError
env:
  - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
  - {name: ADDRESS, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
command:
  - dst-csi
  - agent
  - --machine=$(MACHINE)
  - --namespace={{ .Release.Namespace }}
  - --host=/host
  - --cgroup=/sys/fs/cgroup/dst-csi
volumeMounts:
  - {name: host, mountPath: /host, mountPropagation: HostToContainer}
  - {name: dev, mountPath: /dev}
  - {name: kubelet, mountPath: {{ .Values.agent.kubeletDir }}, mountPropagation: Bidirectional}
  - {name: utab, mountPath: /run/mount}
  - {name: socket, mountPath: /csi}
  - {name: key, mountPath: /key, readOnly: true}
{{- end }}
