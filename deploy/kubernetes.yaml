# SPDX-License-Identifier: Apache-2.0
# Three members with a password and without TLS. The Helm chart in helm/kvd has more options.
# Set both "image" fields below to an image that your nodes can pull, then:
#
#   kubectl create secret generic kvd \
#       --from-literal=cluster-secret="$(openssl rand -hex 32)" \
#       --from-literal=password="$(openssl rand -hex 16)"
#   kubectl apply -f deploy/kubernetes.yaml
apiVersion: v1
kind: Service
metadata: {name: kvd, labels: {app: kvd}}
spec:
  clusterIP: None
  # Members must resolve each other's names before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app: kvd}
  ports:
    - {name: peers, port: 7379}
    - {name: redis, port: 6379}
    - {name: sentinel, port: 26379}
    - {name: http, port: 8080}
---
apiVersion: v1
kind: Service
metadata: {name: kvd-clients, labels: {app: kvd}}
spec:
  selector: {app: kvd}
  ports: [{name: redis, port: 6379}, {name: sentinel, port: 26379}, {name: http, port: 8080}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: kvd}
spec:
  # kvd-maintenance sets maxUnavailable: 1 while every member may stop, and otherwise 0.
  selector: {matchLabels: {app: kvd}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kvd}
spec:
  serviceName: kvd
  replicas: 3
  # Bootstrap needs all initial members, so the pods must start together.
  podManagementPolicy: Parallel
  # Kubernetes would stop a pod while another one is down, so kvd-maintenance replaces them.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  selector: {matchLabels: {app: kvd}}
  template:
    metadata: {labels: {app: kvd, app.kubernetes.io/name: kvd}}
    spec:
      terminationGracePeriodSeconds: 15
      automountServiceAccountToken: false
      # The variables that Kubernetes sets for Services would look like settings of kvd.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 6379
        runAsGroup: 6379
        fsGroup: 6379
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                labelSelector: {matchLabels: {app: kvd}}
                topologyKey: kubernetes.io/hostname
      containers:
        - name: kvd
          image: localhost/kvd:dev
          imagePullPolicy: IfNotPresent
          env:
            - {name: MEMBERS, value: "kvd-0.kvd:7379,kvd-1.kvd:7379,kvd-2.kvd:7379"}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            # Sentinel and Cluster clients get these addresses, so they must resolve in any namespace.
            - {name: KVD_ADVERTISE_CLIENT_ADDRESS, value: "$(POD).kvd.$(NAMESPACE).svc:6379"}
            - {name: KVD_ADVERTISE_SENTINEL_ADDRESS, value: "$(POD).kvd.$(NAMESPACE).svc:26379"}
            - name: KVD_HTTP_NAMES
              value: "kvd-clients,kvd-clients.$(NAMESPACE),kvd-clients.$(NAMESPACE).svc,\
                kvd-clients.$(NAMESPACE).svc.cluster.local,$(POD).kvd,$(POD).kvd.$(NAMESPACE).svc"
            - {name: KVD_CLUSTER_SECRET_FILE, value: /secrets/cluster-secret}
            - {name: KVD_PASSWORD_FILE, value: /secrets/password}
          ports:
            - {name: peers, containerPort: 7379}
            - {name: redis, containerPort: 6379}
            - {name: sentinel, containerPort: 26379}
            - {name: http, containerPort: 8080}
          # Allows ten minutes to join or to load the data before liveness checks begin.
          startupProbe: {httpGet: {path: /livez, port: http}, periodSeconds: 2, failureThreshold: 300}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2}
          livenessProbe: {httpGet: {path: /livez, port: http}, timeoutSeconds: 5, failureThreshold: 6}
          # If you add a memory limit, also set KVD_MAX_MEMORY.
          resources: {requests: {cpu: 500m, memory: 1Gi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secrets, mountPath: /secrets, readOnly: true}
      # 288 is mode 0440.
      volumes: [{name: secrets, secret: {secretName: kvd, defaultMode: 288}}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
---
# Asks kvd whether a member may stop. It keeps the disruption budget closed while one may not, and
# replaces outdated pods one at a time. Its log says what it waits for.
apiVersion: apps/v1
kind: Deployment
metadata: {name: kvd-maintenance}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {app: kvd-maintenance}}
  template:
    metadata: {labels: {app: kvd-maintenance}}
    spec:
      serviceAccountName: kvd-maintenance
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 6379
        runAsGroup: 6379
        fsGroup: 6379
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: maintenance
          image: localhost/kvd:dev
          imagePullPolicy: IfNotPresent
          command: [kvd-operator, --statefulset, kvd]
          env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          # It is ready while all members are ready and up to date.
          readinessProbe: {exec: {command: [test, -e, /tmp/rolled-out]}, periodSeconds: 2, failureThreshold: 1}
          resources: {requests: {cpu: 10m, memory: 32Mi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: secrets, mountPath: /secrets, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 16Mi}}
        - name: secrets
          secret:
            secretName: kvd
            defaultMode: 288
            optional: true
            items: [{key: password, path: password}, {key: previous-password, path: previous-password}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: kvd-maintenance}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: kvd-maintenance}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [kvd], verbs: [get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [kvd], verbs: [get, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  # If you add members, add their pods to these two rules.
  - {apiGroups: [""], resources: [pods], resourceNames: [kvd-0, kvd-1, kvd-2], verbs: [delete]}
  - {apiGroups: [""], resources: [pods/eviction], resourceNames: [kvd-0, kvd-1, kvd-2], verbs: [create]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: kvd-maintenance}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: kvd-maintenance}
subjects: [{kind: ServiceAccount, name: kvd-maintenance}]
