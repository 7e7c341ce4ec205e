# SPDX-License-Identifier: GPL-2.0
{{- $old := lookup "v1" "Secret" .Release.Namespace "dst-key" }}
{{- $key := .Values.key | default (dig "data" "key" "" $old | b64dec | trim) | default (randBytes 64 | sha256sum) }}
{{- if not (regexMatch "^[0-9a-f]{64}$" $key) }}{{ fail "the value 'key' needs 64 digits from 0 to f" }}{{ end }}
apiVersion: v1
kind: Secret
metadata: {name: dst-key, namespace: {{ .Release.Namespace }}, annotations: {helm.sh/resource-policy: keep}}
data:
  key: {{ $key | b64enc }}
  # Only a key that a person has set replaces that of the machines.
  replace: {{ if .Values.key }}{{ b64enc "true" }}{{ else }}{{ dig "data" "replace" (b64enc "false") $old }}{{ end }}
