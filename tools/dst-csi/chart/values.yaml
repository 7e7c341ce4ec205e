# SPDX-License-Identifier: GPL-2.0
# The settings of the chart. docs/user/kubernetes.md explains them.

# The image from "make image", in a registry of yours or on each machine. Default: localhost/dst-csi:VERSION.
image: ""
imagePullSecrets: []
sidecars:
  provisioner: registry.k8s.io/sig-storage/csi-provisioner:v6.4.1
  resizer: registry.k8s.io/sig-storage/csi-resizer:v2.3.1
  snapshotter: registry.k8s.io/sig-storage/csi-snapshotter:v8.7.1
  registrar: registry.k8s.io/sig-storage/csi-node-driver-registrar:v2.18.1
  livenessProbe: registry.k8s.io/sig-storage/livenessprobe:v2.20.1

# The key of all volumes: 64 hexadecimal digits. A new value replaces the key while the volumes run.
# Default: the controller generates one, and keeps it in the Secret dst-key.
key: ""
# In place of that, the name of your own Secret in the driver's namespace, with the entry "key".
existingSecret: ""
# A release, such as "1.1". Once all machines run it, each volume gets the newest format that it knows.
# That can't be undone.
volumeFormat: "1.0"
# Runs tlshd beside each agent. Only pools with --tls need it: the traffic is encrypted without it.
tlshd: false

storageClass:
  # An empty name makes no class.
  name: dst
  copies: 2
  fsType: ext4
  reclaimPolicy: Delete
  isDefault: false

controller:
  replicas: 2
  # A copy or a witness that has not worked for so long is rebuilt on another machine.
  # In minutes or hours, such as 30m or 24h.
  rebuildAfter: 10m
  hostNetwork: false
  metricsPort: 9475

agent:
  # All machines with a pool, or with pods that use DST, need an agent.
  nodeSelector: {}
  kubeletDir: /var/lib/kubelet
  metricsPort: 9473
  healthPort: 9474

# Makes a PodMonitor and a PrometheusRule for the Prometheus Operator.
monitoring: false
