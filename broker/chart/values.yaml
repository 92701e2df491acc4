# docs/operate/kubernetes.md of Highwater has the steps. The pod NAME-0 is node 1, and so on.

# One node, or at least three. Raise it to grow the cluster. Before you lower it, run `highwater cluster remove`.
replicaCount: 3

image:
  repository: highwater
  # The default is the chart's appVersion.
  tag: ""
  # Takes the place of the tag, as in sha256:...
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

nameOverride: ""
fullnameOverride: ""
commonLabels: {}
clusterDomain: cluster.local

# Settings of the nodes by their full names, as in `num.partitions: 6` or --set 'settings.num\.partitions=6'. They are plain text:
# secrets and $(VARIABLES) go into extraEnv. The chart adds `cluster.balance: auto`, and its services as `http.hosts`.
settings: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The values under `global` of a parent chart do not count. Kubernetes does not let a StatefulSet change these later.
persistence:
  size: 100Gi
  # Empty for the default class, and "-" for volumes without a class.
  storageClass: ""

# A node sizes its buffers by its memory limit. The rest is page cache, from which consumers read.
resources:
  requests:
    cpu: 500m
    memory: 1Gi

# TLS, logins and ACLs. All nodes share one certificate, which is also the administrator's.
tls:
  enabled: false
  # A secret with ca.crt, tls.crt and tls.key. The default is NAME-tls.
  secretName: ""
  # Lets cert-manager write that secret, as in {name: highwater-ca, kind: Issuer}.
  issuerRef: {}
  # Further names in the certificate of cert-manager.
  extraDnsNames: []

# For tiered storage and backups.
bucket:
  # s3://NAME/PREFIX, or file:///PATH with existingClaim.
  url: ""
  region: ""
  # The URL of a server other than AWS.
  endpoint: ""
  # A secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Without it, the role of the service account counts.
  existingSecret: ""
  # A claim with the access mode ReadWriteMany.
  existingClaim: ""
  # 0 for no backups.
  backupEverySeconds: 0

# Gives each pod a service for clients outside Kubernetes.
external:
  enabled: false
  # LoadBalancer or NodePort.
  type: LoadBalancer
  # Clients reach each pod as POD.DOMAIN. With NodePort and without TLS it may be empty: they then get the address of its host.
  domain: ""
  # The port of all load balancers.
  port: 9094
  # The node port of the first pod. The others count up from it.
  firstNodePort: 31092
  annotations: {}
  loadBalancerSourceRanges: []
  # Without TLS, everybody who reaches these services may read and delete everything.
  allowWithoutTls: false

service:
  annotations: {}

serviceAccount:
  create: false
  name: ""
  annotations: {}

# Both need the Prometheus operator. Their labels must match its selectors.
metrics:
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}

podDisruptionBudget:
  enabled: true

# How long a pod that has to stop waits for another one that is down or behind. Its grace period is 90 s longer.
stopWaitSeconds: 300

# hard puts each pod on another host. soft lets them share hosts if there are too few.
podAntiAffinityPreset: hard
# Added to that rule. A podAntiAffinity replaces it.
affinity: {}
# The default spreads the pods over zones where that is possible.
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ""

podLabels: {}
podAnnotations:
  prometheus.io/scrape: "true"
  prometheus.io/port: "8080"

# The job that runs before each upgrade. A sidecar that never ends would make it fail.
resizeJob:
  podLabels: {}
  podAnnotations: {}

# Leaves out the three ids below, which OpenShift chooses itself.
openShift: false
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
