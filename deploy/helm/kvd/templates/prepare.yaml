{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $set := include "kvd.name" . -}}
{{- $current := lookup "apps/v1" "StatefulSet" .Release.Namespace $set -}}
{{- if and (include "kvd.hasMaintenance" .) (dig "spec" "updateStrategy" "rollingUpdate" nil $current) -}}
{{- $name := printf "%s-prepare" $set -}}
{{- $annotations := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" -}}
{{- $metadata := dict "name" $name "labels" (include "kvd.labels" . | fromYaml) "annotations" $annotations -}}
# A release of an earlier chart has default rollingUpdate settings. They are invalid with OnDelete,
# and Helm's server-side apply cannot remove them.
apiVersion: v1
kind: ServiceAccount
metadata: {{ toJson $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{ toJson $metadata }}
rules: [{apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ $set }}], verbs: [patch]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}]
---
{{- $_ := set $annotations "helm.sh/hook-weight" "1" }}
apiVersion: batch/v1
kind: Job
metadata: {{ toJson $metadata }}
spec:
  backoffLimit: 3
  activeDeadlineSeconds: 240
  template:
    spec:
      {{- include "kvd.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      containers:
        - name: prepare
          {{- include "kvd.maintenanceContainer" . | nindent 10 }}
          command: [kvd-operator, --prepare, {{ $set }}]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          resources: {requests: {cpu: 10m, memory: 32Mi}}
{{- end }}
