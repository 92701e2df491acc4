# docs/operate/kubernetes.md of Highwater has the steps. The pod NAME-0 is node 1, and so on.

# One node, or at least three. Raise it to grow the cluster, which restarts no pod. Before you lower it, run `highwater cluster remove`.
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

# What `highwater apply` creates and changes after each install and upgrade: topics, users, acls, quotas, limits, subscriptions and the
# other tables of its file. A password_file, secret_file or value_file is SECRET/KEY, a key of a secret in this namespace.
declared: {}
#  topics:
#    orders: {partitions: 6, settings: {retention.ms: 7d}}
#  users:
#    shop: {password_file: passwords/shop}
#  acls:
#    - {user: shop, allow: produce, "on": ["topic:orders"]}
# Deletes all of these kinds that `declared` does not name, as in [acls, quotas]. With `topics`, that includes their records.
prune: []

# Each runs `highwater archive` in a Deployment of one pod.
archivers: {}
#  orders:
#    topic: orders               # the default is the archiver's name
#    to: s3://lake/orders        # or a folder, at which existingClaim is mounted
#    args: [--every, 1m]
#    user: archiver              # with TLS
#    passwordSecret: passwords/archiver    # SECRET/KEY
#    existingSecret: lake-keys   # its keys become variables, such as AWS_ACCESS_KEY_ID
#    existingClaim: ""
#    serviceAccountName: ""
#    resources: {requests: {cpu: 100m, memory: 512Mi}}

# Further objects of the release. One that is written as text may use templates, as in {{ .Release.Name }}.
extraObjects: []

# The values under `global` of a parent chart do not count. Kubernetes does not let a StatefulSet change these later.
persistence:
  size: 100Gi
  # Empty for the default class, and "-" for volumes without a class.
  storageClass: ""

# A node sizes its caches and buffers by its memory limit, or else by its request. The rest is page cache, from which consumers read.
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

# Publishes the console, the HTTP API and the schema registry. With tls.enabled, the controller has to reach the pods by HTTPS.
ingress:
  enabled: false
  host: ""
  className: ""
  annotations: {}
  serviceAnnotations: {}
  # A secret with the certificate that browsers get. Without it, the controller's own counts.
  tlsSecretName: ""
  # Without tls.enabled there are no logins, and the setting http.open says what every visitor may do.
  allowWithoutTls: false

# Single sign-on by OpenID Connect. It needs tls.enabled. `settings` has the rest, such as sso.scopes, and wins over these.
sso:
  enabled: false
  issuer: ""
  # Where the provider has its keys.
  jwksUrl: ""
  # Also the audience that tokens must have.
  clientId: ""
  # SECRET/KEY, if the client has a secret.
  clientSecret: ""
  # Where browsers reach the console, without /console. The default is https:// and ingress.host.
  url: ""
  groupsClaim: ""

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
    # With TLS, metrics have the names of topics and groups only if Prometheus logs in. Set SECRET/KEY of its password, and let
    # `declared` create the user with `describe` on `cluster`.
    passwordSecret: ""
    user: prometheus
    labels: {}
  prometheusRule:
    enabled: false
    labels: {}

podDisruptionBudget:
  enabled: true

# How long a pod that has to stop waits for another one that is down or behind. Its grace period is 90 s longer.
stopWaitSeconds: 300

# Lets an upgrade restart pods although the cluster cannot spare one. Writes may then stop, so set it for one upgrade only.
allowUnsafeRestart: false

# Makes a label of each pod's host its node.rack. The service account of the pods gets a ClusterRole to read hosts.
rack:
  enabled: false
  label: topology.kubernetes.io/zone
  # Lets consumers that set client.rack read from a replica in their own zone. It implies `enabled`.
  readFromFollowers: false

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

# For the pods of all jobs of the chart. A sidecar that never ends would make them fail.
resizeJob:
  podLabels: {}
  podAnnotations: {}

# The job that deletes broken pods after a change of values. Turn it off if you may not create a Role, and delete such pods yourself.
repairJob:
  enabled: true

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
