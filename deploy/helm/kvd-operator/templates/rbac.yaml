{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $role := empty .Values.watchNamespace | ternary "ClusterRole" "Role" -}}
apiVersion: v1
kind: ServiceAccount
metadata: {name: kvd-operator}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role }}
metadata:
  name: kvd-operator
  {{- with .Values.watchNamespace }}
  namespace: {{ quote . }}
  {{- end }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [get, create, update]}
  - {apiGroups: [kvd.swift-raft], resources: [kvdclusters], verbs: [get, list, watch, patch]}
  - {apiGroups: [kvd.swift-raft], resources: [kvdclusters/status], verbs: [update]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, create, update, patch]}
  - {apiGroups: [monitoring.coreos.com], resources: [podmonitors], verbs: [get, create, update, delete]}
  - {apiGroups: [""], resources: [configmaps, services, serviceaccounts], verbs: [get, create, update]}
  - {apiGroups: [""], resources: [secrets], verbs: [get, create]}
  - {apiGroups: [""], resources: [pods], verbs: [list, watch, delete]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, patch, delete]}
  - {apiGroups: [""], resources: [events, pods/eviction], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $role }}Binding
metadata:
  name: kvd-operator
  {{- with .Values.watchNamespace }}
  namespace: {{ quote . }}
  {{- end }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $role }}, name: kvd-operator}
subjects: [{kind: ServiceAccount, name: kvd-operator, namespace: {{ quote .Release.Namespace }}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: kvd-operator-lease}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [kvd-operator], verbs: [get, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: kvd-operator-lease}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: kvd-operator-lease}
subjects: [{kind: ServiceAccount, name: kvd-operator, namespace: {{ quote .Release.Namespace }}}]
