{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- $name := include "kvd.name" . -}}
{{- $current := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) | int -}}
{{- if gt $current (int .Values.replicas) -}}
# Fails the upgrade before it deletes a pod that is still a member, and may hold replicas.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale-down
  labels: {{- include "kvd.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 240
  template:
    metadata:
      labels:
        {{- include "kvd.labels" . | nindent 8 }}
        app.kubernetes.io/component: scale-down
    spec:
      {{- include "kvd.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: check
          {{- include "kvd.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - |
              members=$(kvcli "$@" member list) || exit 1
              for number in {{ untilStep (int .Values.replicas) $current 1 | join " " }}; do
                pod={{ $name }}-$number
                case $members in *"$pod.{{ $name }}.{{ .Release.Namespace }}.svc:7379"*)
                  echo "$pod is still a member: run kvcli drain ID if the cluster is sharded, then kvcli member remove ID" >&2
                  exit 1
                esac
              done
            - check
          args: {{- include "kvd.clientArguments" . | nindent 12 }}
          resources: {requests: {cpu: 50m, memory: 64Mi}}
          volumeMounts: {{- include "kvd.clientMounts" . | nindent 12 }}
      volumes: {{- include "kvd.clientVolumes" . | nindent 8 }}
{{- end }}
