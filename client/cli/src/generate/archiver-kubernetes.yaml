# Printed by `highwater generate archiver kubernetes`.
# #if secrets
# Create the secret first, from a file with <secrets>: #if secrets
#   kubectl -n <namespace> create secret generic <name> --from-env-file <name>.env #if secrets
# #if tls
# Create the secret for TLS first, from a directory with ca.crt, and with tls.crt and tls.key if they are the login: #if tls
#   kubectl -n <namespace> create secret generic <name>-tls --from-file DIRECTORY #if tls
# #if folder
# Create the volume claim <name> first. Readers of the table must mount it at <folder>, too. #if folder
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "<name>"
  namespace: "<namespace>"
  labels: { app.kubernetes.io/name: highwater-archiver, app.kubernetes.io/instance: "<name>" }
spec:
  replicas: 1
  # A volume may allow only one pod at a time.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: highwater-archiver, app.kubernetes.io/instance: "<name>" }
  template:
    metadata:
      labels: { app.kubernetes.io/name: highwater-archiver, app.kubernetes.io/instance: "<name>" }
    spec:
      # A stop commits what has been read.
      terminationGracePeriodSeconds: 90
      serviceAccountName: "<account>" #if account
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: archiver
          image: "<image>"
          args: [<command>]
          env: #if default-bootstrap
            - { name: HIGHWATER_BOOTSTRAP, value: "highwater.<namespace>.svc:9092" } #if default-bootstrap
          envFrom: #if secrets
            - secretRef: { name: "<name>" } #if secrets
          resources:
            requests: { cpu: 100m, memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts: #if volumes
            - { name: table, mountPath: "<folder>" } #if folder
            - { name: tls, mountPath: "<tls>", readOnly: true } #if tls
      volumes: #if volumes
        - name: table #if folder
          persistentVolumeClaim: { claimName: "<name>" } #if folder
        - name: tls #if tls
          secret: { secretName: "<name>-tls", defaultMode: 288 } # 0440 #if tls
