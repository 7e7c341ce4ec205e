# SPDX-License-Identifier: GPL-2.0
apiVersion: apps/v1
kind: Deployment
metadata: {name: dst-controller, namespace: {{ .Release.Namespace }}}
spec:
  replicas: {{ .Values.controller.replicas }}
  strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
  selector: {matchLabels: &labels {app.kubernetes.io/name: dst, app.kubernetes.io/component: controller}}
  template:
    metadata: {labels: *labels}
    spec:
      serviceAccountName: dst-controller
      priorityClassName: system-cluster-critical
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      hostNetwork: {{ .Values.controller.hostNetwork }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: *labels}}]
      containers:
        # The guards run the image of the first container.
        - name: controller
          image: {{ include "dst.image" . }}
          command: [dst-csi, controller, --namespace={{ .Release.Namespace }}, --deployment=dst-controller]
          args:
            - --rebuild-after={{ .Values.controller.rebuildAfter }}
            - --format={{ .Values.volumeFormat }}
            - --metrics=:{{ .Values.controller.metricsPort }}
            {{- if not .Values.existingSecret }}
            - --secret=dst-key
            {{- end }}
          ports: [{name: metrics, containerPort: {{ .Values.controller.metricsPort }}}]
          resources: {requests: {cpu: 20m, memory: 64Mi}}
          terminationMessagePolicy: FallbackToLogsOnError
          {{- include "dst.unprivileged" . | nindent 10 }}
          volumeMounts: &socket [{name: socket, mountPath: /csi}]
        - name: provisioner
          image: {{ .Values.sidecars.provisioner }}
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=30s, --retry-interval-max=30s, --extra-create-metadata,
                 --strict-topology, --immediate-topology=false, --default-fstype=ext4,
                 --enable-capacity, --capacity-ownerref-level=2, --capacity-poll-interval=15s]
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          {{- include "dst.unprivileged" . | nindent 10 }}
          volumeMounts: *socket
        - name: resizer
          image: {{ .Values.sidecars.resizer }}
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=30s, --retry-interval-max=30s, --handle-volume-inuse-error=false]
          {{- include "dst.unprivileged" . | nindent 10 }}
          volumeMounts: *socket
        {{- if .Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1" }}
        - name: snapshotter
          image: {{ .Values.sidecars.snapshotter }}
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=30s, --retry-interval-max=30s]
          {{- include "dst.unprivileged" . | nindent 10 }}
          volumeMounts: *socket
        {{- end }}
      volumes: [{name: socket, emptyDir: {}}]
