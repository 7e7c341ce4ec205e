# SPDX-License-Identifier: GPL-2.0
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: dst-agent, namespace: {{ .Release.Namespace }}}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: dst, app.kubernetes.io/component: agent}}
  template:
    metadata: {labels: {app.kubernetes.io/name: dst, app.kubernetes.io/component: agent}}
    spec:
      serviceAccountName: dst-agent
      priorityClassName: system-node-critical
      tolerations: [{operator: Exists}]
      nodeSelector: {{ toJson .Values.agent.nodeSelector }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      # The exports belong to the host's network. LVM waits for udev through a semaphore, and must outlive the pod.
      hostNetwork: true
      hostIPC: true
      hostPID: true
      initContainers:
        # tlshd finds keys only if one is loaded before it starts.
        - name: prepare
          {{- include "dst.agent" . | nindent 10 }}
          args: [--prepare]
      containers:
        - name: agent
          {{- include "dst.agent" . | nindent 10 }}
          args: ["--metrics=[$(ADDRESS)]:{{ .Values.agent.metricsPort }}"]
          ports: [{name: metrics, containerPort: {{ .Values.agent.metricsPort }}}]
          resources: {requests: {cpu: 20m, memory: 64Mi}}
          livenessProbe:
            httpGet: {host: 127.0.0.1, port: {{ .Values.agent.healthPort }}, path: /healthz}
            initialDelaySeconds: 60
            periodSeconds: 30
            timeoutSeconds: 10
            failureThreshold: 5
        {{- if .Values.tlshd }}
        - name: tlshd
          image: {{ include "dst.image" . }}
          command: [tlshd, --stderr]
          securityContext: {privileged: true}
          resources: {requests: {cpu: 5m, memory: 16Mi}}
        {{- end }}
        - name: registrar
          image: {{ .Values.sidecars.registrar }}
          args: [--csi-address=/csi/csi.sock, "--kubelet-registration-path={{ .Values.agent.kubeletDir }}/plugins/csi.dst.internal/csi.sock"]
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: socket, mountPath: /csi}, {name: registry, mountPath: /registration}]
        - name: liveness-probe
          image: {{ .Values.sidecars.livenessProbe }}
          args: [--csi-address=/csi/csi.sock, "--http-endpoint=127.0.0.1:{{ .Values.agent.healthPort }}"]
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: socket, mountPath: /csi}]
      volumes:
        - {name: host, hostPath: {path: /}}
        - {name: dev, hostPath: {path: /dev}}
        - {name: kubelet, hostPath: {path: {{ .Values.agent.kubeletDir }}}}
        - {name: socket, hostPath: {path: {{ .Values.agent.kubeletDir }}/plugins/csi.dst.internal, type: DirectoryOrCreate}}
        - {name: registry, hostPath: {path: {{ .Values.agent.kubeletDir }}/plugins_registry}}
        # libmount tells the host's systemd there that a mount needs the network.
        - {name: utab, hostPath: {path: /run/mount, type: DirectoryOrCreate}}
        - name: key
          projected:
            defaultMode: 0400
            sources:
              {{- if .Values.existingSecret }}
              - secret: {name: {{ .Values.existingSecret }}, items: [{key: key, path: key}]}
              {{- else }}
              # The pod starts when the controller has set this entry.
              - secret: {name: dst-key, items: [{key: default, path: default}]}
              - secret: {name: dst-key, items: [{key: key, path: key}], optional: true}
              {{- end }}
