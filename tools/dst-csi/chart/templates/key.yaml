# SPDX-License-Identifier: GPL-2.0
{{- if and .Values.key .Values.existingSecret }}{{ fail "set the value 'key' or 'existingSecret', but not both" }}{{ end }}
{{- if not .Values.existingSecret }}
# The controller adds the entry "default": a copy of "key", or else a random key.
apiVersion: v1
kind: Secret
metadata: {name: dst-key, namespace: {{ .Release.Namespace }}, annotations: {helm.sh/resource-policy: keep}}
data: { {{- with .Values.key }}key: {{ b64enc . }}{{ end -}} }
{{- end }}
