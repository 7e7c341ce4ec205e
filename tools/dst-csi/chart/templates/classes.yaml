# SPDX-License-Identifier: GPL-2.0
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: csi.dst.internal}
spec:
  # DST itself keeps a second machine from a volume, so no attachment can get stuck.
  attachRequired: false
  storageCapacity: true
  fsGroupPolicy: File
{{- with .Values.storageClass }}
{{- if .name }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ .name }}
  annotations: {storageclass.kubernetes.io/is-default-class: {{ .isDefault | quote }}}
provisioner: csi.dst.internal
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
reclaimPolicy: {{ .reclaimPolicy }}
parameters: {copies: {{ .copies | quote }}, csi.storage.k8s.io/fstype: {{ .fsType }}}
{{- if $.Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1" }}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: {{ .name }}
  annotations: {snapshot.storage.kubernetes.io/is-default-class: "true"}
driver: csi.dst.internal
deletionPolicy: Delete
{{- end }}
{{- end }}
{{- end }}
