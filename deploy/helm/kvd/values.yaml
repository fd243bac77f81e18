# SPDX-License-Identifier: Apache-2.0

# Number of members: 1 to 9, or up to 64 with sharding. Three tolerate one failure, and five
# tolerate two. Before you lower it, remove the members with `kvcli member remove`. In a sharded
# cluster, run `kvcli drain` first. `helm upgrade` refuses to delete the pod of a member.
replicas: 3

sharding:
  # Number of Raft groups that a new cluster starts with. 1 means no sharding. To change a running
  # cluster, use `kvcli group add` and `kvcli group remove`.
  groups: 1
  # Members that hold each group of a new cluster. Default: 3, or all members if there are fewer.
  replicasPerGroup: null
  # A label that both the Kubernetes nodes and the pods have, such as topology.kubernetes.io/zone.
  # The pods are spread over its values, and the replicas of a group are placed in different ones.
  # Kubernetes 1.35 copies that label to pods. A pod without the label does not start.
  zoneLabel: ""

proxy:
  # Adds the Service NAME-proxy, for Redis clients that know nothing of slots.
  enabled: false

# A released chart names the image of its release. In a checkout, build deploy/Dockerfile and push it.
image:
  repository: localhost/kvd
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of image pull Secrets.
  pullSecrets: []

# Options of kvd, named as in `kvd --help` without the leading dashes.
settings:
  # Must fit resources.limits.memory. kvd logs a warning if it does not.
  max-memory: 768mi
  # For data larger than memory, set this below the memory limit, and raise
  # max-memory, which also counts the values on disk.
  # resident-memory: 1800mi

# There is no CPU limit, because throttling adds to the latency of every request.
resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

# One volume per member. Kubernetes does not let an upgrade change these values.
storage:
  size: 20Gi
  # Default: the cluster's default storage class.
  className: ""

auth:
  # A Secret with the keys "password" and "cluster-secret". If this is empty, the chart generates
  # one and keeps it across upgrades. Set it if you deploy with `helm template` or Argo CD, which
  # would generate new values each time.
  existingSecret: ""

tls:
  # Encrypts the traffic of members, Redis clients and HTTP.
  enabled: false
  # A Secret with the keys tls.crt, tls.key and ca.crt, such as cert-manager writes. The
  # certificate must cover *.NAME.NAMESPACE.svc and NAME-clients.NAMESPACE.svc, and with the
  # proxy also NAME-proxy.NAMESPACE.svc.
  existingSecret: ""

antiAffinity:
  # "required" never runs two members in one topology domain. "preferred" does so if it must.
  # "none" sets no rule.
  mode: preferred
  # Use topology.kubernetes.io/zone to spread members over zones.
  topologyKey: kubernetes.io/hostname

# Further rules, as in a pod. The rule of antiAffinity is added to them.
affinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
clusterDomain: cluster.local

# As in a container or pod, for the members. Put options of kvd into `settings` instead.
env: []
envFrom: []
volumes: []
volumeMounts: []

# An existing service account for the members.
serviceAccountName: ""
serviceAccount:
  # Creates a service account with these annotations, such as eks.amazonaws.com/role-arn.
  annotations: {}

# Settings of the Services NAME-clients and NAME-proxy: annotations, labels, type,
# loadBalancerClass, loadBalancerSourceRanges, externalTrafficPolicy, internalTrafficPolicy,
# trafficDistribution, ipFamilyPolicy and ipFamilies.
service: {}
proxyService: {}

# A small pod that allows evictions and restarts only while `kvcli member can-stop` does. It needs a
# Role. Without it, Kubernetes may stop a member during an upgrade while another one is down.
maintenance:
  enabled: true
  # Default: the members' image. Set it, with a tag, while the members run release 0.3.0 or earlier.
  image: ""
  resources:
    requests: {cpu: 10m, memory: 32Mi}
    limits: {memory: 256Mi}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 6379
  runAsGroup: 6379
  fsGroup: 6379
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# Needs the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # Labels by which your Prometheus selects ServiceMonitors.
  labels: {}

# A CronJob that saves a backup to a volume of its own. Uninstalling keeps that volume.
backup:
  enabled: false
  schedule: "17 3 * * *"
  # Number of backups to keep.
  keep: 14
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  # A PersistentVolumeClaim to use instead of the one that the chart creates.
  existingClaim: ""
  storage:
    size: 20Gi
    className: ""

restore:
  # Starts a new release from a backup in this PersistentVolumeClaim. Needs replicas=1. When the
  # member is ready, upgrade with this value cleared and with more replicas.
  fromClaim: ""
  # Default: the newest backup.
  file: ""

archive:
  # Continuous backup to s3://BUCKET/PREFIX. Put archive-region, archive-endpoint and
  # archive-retention into `settings`.
  url: ""
  # A Secret whose key "credentials" is an AWS credentials file. Without it, kvd uses the standard
  # AWS variables, such as those that EKS sets for a service account with a role.
  existingSecret: ""

standby:
  # The client addresses of the other region. A release without data becomes its standby.
  of: []
  user: standby
  # A Secret with that user's "password" and the other cluster's "ca.crt".
  existingSecret: ""
