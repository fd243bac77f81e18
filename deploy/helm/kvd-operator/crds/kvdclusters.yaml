# SPDX-License-Identifier: Apache-2.0
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: kvdclusters.kvd.swift-raft
spec:
  group: kvd.swift-raft
  scope: Namespaced
  names: {kind: KvdCluster, plural: kvdclusters, singular: kvdcluster, shortNames: [kvd]}
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale: {specReplicasPath: .spec.nodes, statusReplicasPath: .status.nodes}
      additionalPrinterColumns:
        - {name: Nodes, type: integer, jsonPath: .spec.nodes}
        - {name: Ready, type: integer, jsonPath: .status.readyNodes}
        - {name: Groups, type: integer, jsonPath: .status.groups}
        - {name: Replicas, type: integer, jsonPath: .status.replicasPerGroup}
        - {name: Version, type: string, jsonPath: .status.version}
        - {name: Status, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].reason'}
        - {name: Warnings, type: string, jsonPath: .status.warnings}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Role, type: string, priority: 1, jsonPath: .status.role}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[?(@.type=="Ready")].message'}
      schema:
        openAPIV3Schema:
          description: A kvd cluster, with one pod and one volume for each node.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.matches('^[a-z][a-z0-9-]{0,44}$')
              message: the name must start with a letter, contain no dot and have at most 45 characters
          properties:
            spec:
              description: The desired state.
              type: object
              required: [image]
              x-kubernetes-validations:
                - rule: "!has(self.replicasPerGroup) || self.replicasPerGroup <= self.nodes"
                  message: replicasPerGroup cannot exceed nodes
                - rule: has(self.tlsSecret) == has(oldSelf.tlsSecret)
                  message: TLS cannot be turned on or off in a running cluster
                - rule: "!has(self.restore) || has(oldSelf.restore)"
                  message: restore applies only to a new KvdCluster
                - rule: "!has(self.restore) || !has(self.standby) || !has(self.standby.of)"
                  message: a standby copies its primary, so remove restore or standby.of
                - rule: "!has(self.serviceAccount) || !has(self.serviceAccountName)"
                  message: set either serviceAccount or serviceAccountName
              properties:
                image:
                  description: The image that deploy/Dockerfile builds. Changing it starts a rolling upgrade.
                  type: string
                  pattern: '^\S+$'
                imagePullPolicy:
                  description: As in a pod.
                  type: string
                  enum: [Always, IfNotPresent, Never]
                  default: IfNotPresent
                imagePullSecrets:
                  description: As in a pod.
                  type: array
                  items: {type: object, required: [name], properties: {name: {type: string}}}
                nodes:
                  description: The number of kvd processes. More than 9 need a sharded cluster.
                  type: integer
                  minimum: 1
                  maximum: 64
                  default: 3
                groups:
                  description: >-
                    The number of data groups. With 2 or more, a new cluster is sharded. If you omit
                    it, a new cluster is unsharded, and an existing one keeps its groups.
                  type: integer
                  minimum: 1
                  maximum: 256
                replicasPerGroup:
                  description: >-
                    The nodes that hold each group of a sharded cluster. If you omit it, a new cluster
                    has up to 3, and gets more as it grows to 3 nodes. Otherwise the number is kept.
                  type: integer
                  minimum: 1
                  maximum: 7
                zoneLabel:
                  description: >-
                    A label that both the Kubernetes nodes and the pods have, such as
                    topology.kubernetes.io/zone. Pods and replicas are spread over its values.
                  type: string
                  pattern: '^[A-Za-z0-9][A-Za-z0-9./_-]*$'
                storage:
                  description: The volume of each node.
                  type: object
                  default: {}
                  x-kubernetes-validations:
                    - rule: has(self.className) == has(oldSelf.className) && (!has(self.className) || self.className == oldSelf.className)
                      message: className cannot change
                  properties:
                    size:
                      description: It can grow if the storage class allows that, but not shrink.
                      type: string
                      pattern: '^[1-9][0-9]{0,5}(\.[0-9]{1,3})?[MGT]i?$'
                      default: 20Gi
                    className:
                      description: The storage class, if not the default one.
                      type: string
                      maxLength: 253
                deletionPolicy:
                  description: What happens to the volumes when you delete this resource.
                  type: string
                  enum: [Retain, Delete]
                  default: Retain
                resources:
                  description: As in a container. The condition MemorySufficient says whether the memory limit fits the settings.
                  type: object
                  default: {requests: {cpu: 500m, memory: 2Gi}, limits: {memory: 2Gi}}
                  properties:
                    requests: &quantities
                      type: object
                      additionalProperties:
                        x-kubernetes-int-or-string: true
                        pattern: '^[0-9]+(\.[0-9]+)?([KMGTPE]i|[mkMGTPE])?$'
                    limits: *quantities
                settings:
                  description: >-
                    Options of kvd, named as in kvd --help without the leading dashes. Put true and false
                    in quotes. If you set any, also set max-memory.
                  type: object
                  default: {max-memory: 768mi}
                  maxProperties: 100
                  additionalProperties: {x-kubernetes-int-or-string: true}
                  x-kubernetes-validations:
                    - rule: "'max-memory' in self"
                      message: your settings replace the default, so include max-memory (768mi for a pod with 2Gi)
                    - rule: self.all(k, k.matches('^[a-z][a-z-]*$'))
                      message: the name of a setting has only lowercase letters and dashes
                    - rule: >-
                        self.all(k, !k.endsWith('-address') && !(k in ['id', 'config', 'data-dir',
                        'initial-cluster', 'join', 'groups', 'replicas', 'zone', 'cluster-secret-file',
                        'password-file', 'tls-cert-file', 'tls-key-file', 'tls-ca-cert-file', 'archive',
                        'standby-of']))
                      message: >-
                        the operator sets the addresses, the id, the members, the data directory, groups,
                        replicas, zone, archive, standby-of and the files of secrets
                    - rule: "!('tls-auth-clients' in self) || !(string(self['tls-auth-clients']) in ['yes', 'true'])"
                      message: the probes have no certificate, so set tls-auth-clients to optional
                authSecret:
                  description: >-
                    A Secret with the keys password and cluster-secret. If you omit it, the operator
                    generates one with the name of this resource.
                  type: string
                  pattern: &name '^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$'
                tlsSecret:
                  description: >-
                    Turns TLS on. A Secret with tls.crt, tls.key and ca.crt. The certificate must cover
                    *.NAME.NAMESPACE.svc and the Services that your clients use.
                  type: string
                  pattern: *name
                archive:
                  description: Continuous backup to an S3-compatible store.
                  type: object
                  required: [url]
                  x-kubernetes-validations: &privateCA
                    - rule: "!has(self.privateCA) || !self.privateCA || has(self.secret)"
                      message: privateCA needs a secret with ca.crt
                  properties: &archive
                    url: {description: "s3://BUCKET/PREFIX", type: string, pattern: '^s3://\S+$'}
                    secret:
                      description: >-
                        A Secret whose key credentials is an AWS credentials file. Without it, kvd uses
                        the standard AWS variables, such as those of a service account with a role.
                      type: string
                      pattern: *name
                    region: {description: Required for AWS., type: string}
                    endpoint: {description: The URL of a store other than AWS., type: string}
                    privateCA: {description: Verify the store with ca.crt of the Secret., type: boolean}
                restore:
                  description: The data that a new cluster starts with.
                  type: object
                  x-kubernetes-validations:
                    - {rule: has(self.backup) != has(self.archive), message: set either backup or archive}
                  properties:
                    backup:
                      description: A file from kvcli snapshot save.
                      type: object
                      required: [claim]
                      properties:
                        claim: {description: The PersistentVolumeClaim with the file., type: string, pattern: *name}
                        file: {description: The path in the volume. Omit it for the newest backup., type: string}
                    archive:
                      description: A continuous backup. The fields are the options of kvcli archive restore.
                      type: object
                      required: [url]
                      x-kubernetes-validations: *privateCA
                      properties:
                        <<: *archive
                        toTime: {description: Restore the writes before this time., type: string, format: date-time}
                        before: {description: Restore the writes before this position., type: string}
                        clusterId: {description: Chooses one of several histories., type: string}
                        epoch: {description: Chooses one of several histories., type: integer, minimum: 1}
                standby:
                  description: The connection to the cluster in another region. Set it in both regions.
                  type: object
                  required: [secret]
                  properties:
                    of:
                      description: The other cluster's client addresses. They make a new cluster its standby.
                      type: array
                      minItems: 1
                      items: {type: string, pattern: '^[^\s,]+:[0-9]+$'}
                    user: {description: A user with +kv.ship., type: string, default: standby}
                    secret:
                      description: A Secret with that user's password, and the other cluster's ca.crt.
                      type: string
                      pattern: *name
                adopt:
                  description: Allows the operator to take over the Helm chart's StatefulSet with this name.
                  type: boolean
                paused:
                  description: Stops the operator from changing the cluster. It still updates the status and the disruption budget.
                  type: boolean
                antiAffinity:
                  description: Keeps the pods on different Kubernetes nodes.
                  type: object
                  default: {}
                  properties:
                    mode: {type: string, enum: [required, preferred, none], default: preferred}
                    topologyKey: {type: string, default: kubernetes.io/hostname}
                affinity:
                  description: As in a pod. The rule of antiAffinity is added to it.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                nodeSelector: &strings
                  description: As in a pod.
                  type: object
                  additionalProperties: {type: string}
                podLabels: *strings
                podAnnotations: *strings
                env:
                  description: Further variables for kvd and for a restore, as in a container.
                  type: array
                  maxItems: 100
                  items:
                    type: object
                    required: [name]
                    x-kubernetes-validations:
                      - rule: "!self.name.startsWith('KVD_') && !(self.name in ['POD', 'PEERS', 'INITIAL_NODES'])"
                        message: the operator sets POD, PEERS and INITIAL_NODES, and options of kvd belong in settings
                    properties:
                      name: {type: string, minLength: 1, maxLength: 253}
                      value: {type: string}
                      valueFrom: {type: object, x-kubernetes-preserve-unknown-fields: true}
                envFrom: &objects
                  description: As in a pod or its container, for kvd and for a restore.
                  type: array
                  items: {type: object, x-kubernetes-preserve-unknown-fields: true}
                volumes: *objects
                volumeMounts: *objects
                serviceAccountName:
                  description: An existing service account for the pods.
                  type: string
                  pattern: *name
                serviceAccount:
                  description: Creates a service account with the name of this resource for the pods.
                  type: object
                  properties:
                    annotations: &annotations
                      description: As in any object.
                      type: object
                      additionalProperties: {type: string}
                service:
                  description: Settings of the Service NAME-clients, as in a Service.
                  type: object
                  properties: &service
                    annotations: *annotations
                    labels: *annotations
                    type: {type: string, enum: [ClusterIP, NodePort, LoadBalancer]}
                    loadBalancerClass: {type: string}
                    loadBalancerSourceRanges: {type: array, items: {type: string}}
                    externalTrafficPolicy: {type: string, enum: [Cluster, Local]}
                    internalTrafficPolicy: {type: string, enum: [Cluster, Local]}
                    trafficDistribution: {type: string}
                    ipFamilyPolicy: {type: string, enum: [SingleStack, PreferDualStack, RequireDualStack]}
                    ipFamilies: {type: array, items: {type: string, enum: [IPv4, IPv6]}}
                proxyService:
                  description: Settings of the Service NAME-proxy, as in a Service.
                  type: object
                  properties: *service
                podMonitor:
                  description: A PodMonitor for the Prometheus Operator.
                  type: object
                  properties:
                    enabled: {type: boolean, default: true}
                    interval: {type: string, pattern: '^([0-9]+(ms|s|m|h))+$', default: 15s}
                    labels:
                      description: The labels by which your Prometheus selects PodMonitors.
                      type: object
                      additionalProperties: {type: string}
                progressDeadlineSeconds:
                  description: A rollout counts as stalled when no new pod has become ready for this long.
                  type: integer
                  minimum: 1
                  default: 300
                priorityClassName: {description: As in a pod., type: string}
                tolerations:
                  description: As in a pod.
                  type: array
                  items:
                    type: object
                    properties:
                      key: {type: string}
                      operator: {type: string}
                      value: {type: string}
                      effect: {type: string}
                      tolerationSeconds: {type: integer}
                podSecurityContext:
                  description: Replaces the pods' securityContext.
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  default:
                    runAsNonRoot: true
                    runAsUser: 6379
                    runAsGroup: 6379
                    fsGroup: 6379
                    fsGroupChangePolicy: OnRootMismatch
                    seccompProfile: {type: RuntimeDefault}
                clusterDomain:
                  description: The DNS domain of the Kubernetes cluster.
                  type: string
                  pattern: *name
                  default: cluster.local
            status:
              description: What the operator has last observed.
              type: object
              properties:
                observedGeneration: {type: integer, format: int64}
                clusterId: {description: The id of the Raft cluster., type: string}
                nodes: {description: The number of members., type: integer}
                readyNodes: {description: The number of ready pods., type: integer}
                groups: {description: The number of data groups., type: integer}
                replicasPerGroup: {description: The number of copies of each key., type: integer}
                version: {description: The releases that the members run., type: string}
                role: {description: The state that KV.REGION STATUS reports., type: string}
                balancedLayout: {description: The zones and replica counts at the last rebalance., type: string}
                replicasFollowNodes:
                  description: True while the operator will add replicas when the cluster grows.
                  type: boolean
                warnings: {description: The reasons of the false conditions about risks., type: string}
                rollout:
                  description: The last progress of the rollout, while there is one.
                  type: object
                  properties:
                    revision: {type: string}
                    updatedNodes: {description: The number of ready pods with that revision., type: integer}
                    progressedAt: {description: In seconds since 1970., type: integer, format: int64}
                conditions:
                  description: Ready, Available, Stalled, Evictable, ArchiveHealthy, MemorySufficient and ZoneRedundant.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
