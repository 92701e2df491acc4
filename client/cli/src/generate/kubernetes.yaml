# Printed by `highwater generate kubernetes`. Clients in the cluster connect to <name>.<namespace>.svc:9092.
# The pod <name>-0 is node 1, and so on. docs/operate/kubernetes.md of Highwater says how to grow and shrink the cluster.
# #if tls
# Create the certificate first. All nodes share it, and it is also the administrator's: #if tls
#   highwater certificates tls --nodes <name>.<namespace>.svc --host <hosts> #if tls
#   kubectl -n <namespace> create secret generic <name>-tls --from-file tls/<name>.<namespace>.svc #if tls
# #if keys
# Create the secret for the bucket first, from a file with the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=...: #if keys
#   kubectl -n <namespace> create secret generic <name>-bucket --from-env-file bucket.env #if keys
# #if folder
# Create the volume claim <name>-bucket first, with the access mode ReadWriteMany. All pods share it as their bucket. #if folder
---
# The list is not in the pod template, so that a further node restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: "<name>-nodes"
  namespace: "<namespace>"
  labels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
data:
  hosts: "<hosts>"
---
# Gives each pod a name. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: "<name>-nodes"
  namespace: "<namespace>"
  labels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
  ports:
    - { name: kafka, port: 9092, targetPort: kafka, appProtocol: tcp }
    - { name: peer, port: 9093, targetPort: peer, appProtocol: tcp }
    - { name: http, port: 8080, targetPort: http }
---
# The first address of clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: "<name>"
  namespace: "<namespace>"
  labels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
spec:
  selector: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
  ports:
    - { name: kafka, port: 9092, targetPort: kafka, appProtocol: tcp }
    - { name: http, port: 8080, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "<name>"
  namespace: "<namespace>"
  labels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: "<name>"
  namespace: "<namespace>"
  labels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
spec:
  replicas: <nodes>
  serviceName: "<name>-nodes"
  # No node is ready before a majority runs.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector:
    matchLabels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
  template:
    metadata:
      labels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8080" }
    spec:
      # The hook may wait for 300 s. The stop then transfers leaderships and flushes all logs.
      terminationGracePeriodSeconds: 390
      serviceAccountName: "<account>" #if account
      automountServiceAccountToken: false
      # A service named "kafka" would set variables that look like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          <apart>
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: highwater, app.kubernetes.io/instance: "<name>" }
      containers:
        - name: highwater
          image: "<image>"
          args: [serve]
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            # A variable of its own, because server-side apply cannot turn the value of another tool into a reference.
            - name: NODE_LIST
              valueFrom: { configMapKeyRef: { name: "<name>-nodes", key: hosts } }
            # A node finds itself in this list by its host name. Its id is its position.
            - name: HIGHWATER_NODES
              value: "$(NODE_LIST)"
            # Without a limit, a node would plan with the memory of the host.
            - name: POD_MEMORY_REQUEST
              valueFrom: { resourceFieldRef: { resource: requests.memory, divisor: "1" } }
            - name: HIGHWATER_NODE__ADVERTISE
              value: "$(POD_NAME).<name>-nodes.<namespace>.svc:9092"<bucket>
            - name: HIGHWATER_TLS #if tls
              value: /run/tls #if tls
          envFrom: #if keys
            - secretRef: { name: "<name>-bucket" } #if keys
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: peer, containerPort: 9093 }
            - { name: http, containerPort: 8080 }
          # A rollout goes on while another pod is down, so each pod waits for that one itself.
          lifecycle:
            preStop:
              exec: { command: [highwater, health, --may-stop, 300s] }
          # Rollouts and evictions take the next pod once this one is ready.
          readinessProbe:
            httpGet: { path: /caught-up, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          # The node answers this during a long recovery, too.
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # Most of the memory is page cache, from which consumers read.
          resources:
            requests: { cpu: 500m, memory: 1Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/highwater }
            - { name: tls, mountPath: /run/tls, readOnly: true } #if tls
            - { name: bucket, mountPath: "<folder>" } #if folder
      volumes: #if volumes
        - name: bucket #if folder
          persistentVolumeClaim: { claimName: "<name>-bucket" } #if folder
        - name: tls #if tls
          secret: { secretName: "<name>-tls", defaultMode: 288 } # 0440 #if tls
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]<class>
        resources:
          requests: { storage: <storage> }
