# SPDX-License-Identifier: GPL-2.0
# Each workload notes in /tmp/shared of the VM what was acknowledged to it. There is no network for pods.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: writer}
spec:
  selector: {matchLabels: {app: writer}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: dst, accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
  template:
    metadata: {labels: {app: writer}}
    spec:
      hostNetwork: true
      terminationGracePeriodSeconds: 1
      volumes: [{name: shared, hostPath: {path: /tmp/shared}}]
      containers:
        - name: writer
          image: localhost/pause:0
          env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          volumeMounts: [{name: data, mountPath: /data}, {name: shared, mountPath: /shared}]
          command: [/usr/bin/sh, -c]
          args:
            - |
              n=$(tail -n 1 /data/log)
              while n=$((n + 1)) && echo $n >> /data/log && sync /data/log; do
                read -r now _ < /proc/uptime
                echo "$now $NODE $n" >> /shared/writer
                sleep 0.25
              done
              exec sleep inf
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: postgres}
spec:
  selector: {matchLabels: {app: postgres}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: dst, accessModes: [ReadWriteOncePod], resources: {requests: {storage: 300Mi}}}
  template:
    metadata: {labels: {app: postgres}}
    spec:
      hostNetwork: true
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 65534, fsGroup: 65534, fsGroupChangePolicy: OnRootMismatch}
      # So that each failure hits both.
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: writer}}}]
      volumes: [{name: shared, hostPath: {path: /tmp/shared}}]
      containers:
        - name: postgres
          image: localhost/postgres:0
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: PATH, value: "/usr/lib/postgresql/17/bin:/usr/bin"}
            - {name: PGDATA, value: /data/db}
            - {name: PGHOST, value: /tmp}
            - {name: PGDATABASE, value: postgres}
          volumeMounts: [{name: data, mountPath: /data}, {name: shared, mountPath: /shared}]
          command: [/usr/bin/sh, -c]
          args:
            - |
              [ -e /data/db ] || { rm -rf /data/new && initdb -k --locale C /data/new && mv /data/new /data/db && sync /data; }
              rm -f /data/db/postmaster.pid
              pg_ctl start -t 600 -o '-h "" -k /tmp -c shared_buffers=16MB'
              psql -c 'CREATE TABLE IF NOT EXISTS log (n serial PRIMARY KEY)'
              while echo 'INSERT INTO log DEFAULT VALUES RETURNING n;'; do sleep 0.5; done | psql -qtA -v ON_ERROR_STOP=1 |
                while read -r n && read -r now _ < /proc/uptime; do echo "$now $NODE $n" >> /shared/postgres; done
              exec sleep inf
