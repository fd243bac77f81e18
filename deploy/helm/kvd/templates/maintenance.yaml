{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if include "kvd.hasMaintenance" . -}}
{{- $set := include "kvd.name" . -}}
{{- $name := printf "%s-maintenance" $set -}}
{{- $pods := list -}}
{{- range until (int .Values.replicas) }}{{ $pods = append $pods (printf "%s-%d" $set .) }}{{ end -}}
{{- $selector := dict "app.kubernetes.io/name" "kvd-maintenance" "app.kubernetes.io/instance" .Release.Name -}}
# Asks kvd whether a member may stop. It keeps the disruption budget closed while one may not, and
# replaces outdated pods one at a time.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "kvd.labels" . | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  progressDeadlineSeconds: 3600
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ toJson $selector }}
      annotations:
        # A new pod for each change of the members, so that `helm upgrade --wait` waits for their rollout.
        kvd.swift-raft/members: {{ include (print .Template.BasePath "/statefulset.yaml") . | sha256sum }}
    spec:
      {{- include "kvd.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity: {nodeAffinity: {{ toJson . }}}
      {{- end }}
      containers:
        - name: maintenance
          {{- include "kvd.maintenanceContainer" . | nindent 10 }}
          command: [kvd-operator, --statefulset, {{ $set }}]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          # It is ready while all members are ready and up to date.
          readinessProbe:
            exec: {command: [test, -e, /tmp/rolled-out]}
            periodSeconds: 2
            failureThreshold: 1
          resources: {{ (.Values.maintenance).resources | default (dict "requests" (dict "cpu" "10m" "memory" "32Mi")) | toJson }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- include "kvd.clientMounts" . | nindent 12 }}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 16Mi}}
        - name: secrets
          secret:
            secretName: {{ include "kvd.authSecret" . | quote }}
            defaultMode: 288
            optional: true
            items:
              {{- range list "password" "previous-password" "operator-user" "operator-password" }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
        {{- include "kvd.authorityVolume" . | nindent 8 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "kvd.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "kvd.labels" . | nindent 4 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $set }}], verbs: [get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [{{ $set }}], verbs: [get, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [delete]}
  - {apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create]}
  - {apiGroups: [""], resources: [events], verbs: [create]}
  # It deletes its own Deployment when the operator adopts the release.
  - {apiGroups: [apps], resources: [deployments], resourceNames: [{{ $name }}], verbs: [delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "kvd.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}]
{{- end }}
