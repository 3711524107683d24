# docs/operate/helm.md explains how the cluster starts, scales and recovers.

# Number of members. 3 survive the loss of one, 5 of two. 0 pauses the cluster.
replicaCount: 3

# Further members without a vote, behind the Service NAME-replica. See docs/operate/replicas.md.
readReplicaCount: 0

image:
  # Where you have pushed the image.
  repository: plinth
  # The chart's appVersion if empty.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The name of the StatefulSet and the Service; RELEASE-plinth if empty. It is part of the members' URLs, as are
# clusterDomain and tls.peer.enabled, so these three cannot change after the installation.
fullnameOverride: ""
clusterDomain: cluster.local

# With a password, authentication is on before the first client is served. Later changes of it have no effect.
auth:
  rootPassword: ""
  existingSecret: ""
  existingSecretKey: root-password

# Each secret has the keys tls.crt, tls.key and ca.crt. Members reload them when they change.
tls:
  client:
    enabled: false
    existingSecret: ""
    # Clients must show a certificate from the CA in ca.crt.
    requireCertificate: false
  peer:
    enabled: false
    existingSecret: ""
  # Issues the certificates for which there is no existingSecret.
  certManager:
    enabled: false
    # For example {name: my-ca, kind: ClusterIssuer}. Members then tell each other from clients by a name in their
    # certificate. If empty, the chart creates one CA for clients and one for peers.
    issuerRef: {}

# Further stores on the same members. A Job creates or updates them after each installation and upgrade. It never deletes
# one: a keyspace that leaves this list keeps its data, but loses its port in the Services and its names in the
# certificate. Each needs a port, serverNames or clientNames.
keyspaces: []
#  - name: events
#    # Adding or removing a port restarts the pods one by one.
#    port: 2479
#    # 2GiB for a new keyspace if left out.
#    quota: 4GiB
#  - name: shop
#    # TLS server names that lead to it on port 2379. They need tls.client.enabled, and DNS records of your own.
#    serverNames: [shop.db.example]
#    # Admits only certificates with these common names. They need tls.client.requireCertificate.
#    clientNames: [shop-apiserver]
#    # Like networkPolicy.clientsFrom, which is the default: who may reach its port, or 2379 if it has none.
#    clientsFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}]

# Once a keyspace has names of a kind, the main store admits only these. The chart adds the names of its Services and of
# the Job's certificate. The lists replace names that were set by hand.
mainStore:
  serverNames: []
  clientNames: []

# The Job logs in with the root password, so keep that secret current.
keyspaceJob:
  # With tls.client.requireCertificate, the secret with its certificate. If empty, cert-manager issues one, or else the
  # Job uses tls.client.existingSecret.
  existingSecret: ""
  # The common name of that certificate. Needed with client names, unless the chart has it issued.
  clientName: ""
  # Goes on even if that shuts connected clients out of the main store.
  force: false
  # How long it repeats what fails, for example while the pods start.
  timeoutSeconds: 600
  podLabels: {}
  podAnnotations: {}
  resources:
    requests:
      cpu: 100m
      memory: 128Mi
    limits:
      memory: 512Mi

persistence:
  # Room for the database, a copy of it during a defragmentation, the log, and the files of one former member.
  # The same again for each keyspace.
  size: 8Gi
  # The cluster's default if empty.
  storageClass: ""

# Repairs damaged files, defragments, and lifts the space alarm.
autopilot: true

backup:
  # s3://BUCKET/PREFIX, or file:///backup/FOLDER together with existingClaim. No backup if empty.
  url: ""
  # A secret with variables such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  credentialsSecret: ""
  # A secret whose key "key" encrypts the backup.
  encryptionSecret: ""
  # A ReadWriteMany claim, which all pods mount at /backup.
  existingClaim: ""
  # Lets the first pod found an empty cluster although url has a backup, or cannot be read. Otherwise that pod waits.
  startEmpty: false
  # Restores the main store and all keyspaces from the backup, instead of founding an empty cluster. It does nothing while
  # the ConfigMap names a cluster, or the first pod has a member. See "With the Helm chart" in docs/operate/disaster.md.
  restore:
    enabled: false
    # A time with a zone, such as 2026-12-24T18:00:00Z. The newest state if empty. Clear it and extraArgs after the restore.
    toTime: ""
    # How far the revisions move ahead, so that clients read everything again.
    bumpRevision: 1000000000
    # More flags of plinth util backup restore, for example --history=NAME or --skip-keyspace=NAME.
    extraArgs: []

# History is kept until a client compacts it, unless retention is set, for example to 1h.
autoCompaction:
  mode: periodic
  retention: ""

# More flags of the server, for example --quota-backend-bytes=4294967296.
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

resources:
  requests:
    cpu: 250m
    memory: 512Mi
  limits:
    memory: 1Gi

# The long start leaves time to wait for the other pods.
startupProbe:
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 900
livenessProbe:
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 6
readinessProbe:
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 3

# A restarted voter warms up, and is ready only once it is warm, unless no other voter is. An update then takes up to two
# minutes more for each pod, so raise the timeout of helm's --wait.
waitForWarmUp: false

# A deleted pod stops at once, unless the quorum needs it. Then it keeps running for up to this time.
terminationGracePeriodSeconds: 1800

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

# soft prefers a node for each member, hard demands it, none does neither. affinity replaces it.
podAntiAffinity: soft
affinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

serviceAccount:
  # For example eks.amazonaws.com/role-arn, for a backup.url with credentials=web-identity.
  annotations: {}

# OpenShift chooses the user and the groups, so the ids 65532 are left out there. auto asks the cluster.
openShift: auto
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

service:
  # NodePort and LoadBalancer need networkPolicy.clientsFrom, with an ipBlock for their clients.
  type: ClusterIP
  annotations: {}

# Lets only members reach the peer port, on which users and passwords do not apply. Policies add up, so a namespace's
# default deny does not stop those who are admitted here.
networkPolicy:
  enabled: true
  # Who may reach the client port and the metrics port, as in the field "from" of a NetworkPolicy. For example
  # [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: shop}}}]. If empty, all pods of this namespace.
  clientsFrom: []
  metricsFrom: []

# Needs the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
