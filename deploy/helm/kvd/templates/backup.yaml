{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.backup.enabled -}}
{{- $name := printf "%s-backup" (include "kvd.name" .) -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "kvd.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # A stuck job would block all later backups.
      activeDeadlineSeconds: 21600
      template:
        metadata:
          labels:
            {{- include "kvd.labels" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "kvd.pod" . | nindent 10 }}
          automountServiceAccountToken: false
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "kvd.container" . | nindent 14 }}
              command: [kvcli]
              args:
                {{- include "kvd.clientArguments" . | nindent 16 }}
                - snapshot
                - save
                - /backups/
                - --keep
                - {{ int .Values.backup.keep | quote }}
              resources: {{ toJson .Values.backup.resources }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- include "kvd.clientMounts" . | nindent 16 }}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ .Values.backup.existingClaim | default $name | quote }}}
            {{- include "kvd.clientVolumes" . | nindent 12 }}
{{- if not .Values.backup.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- include "kvd.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec: {{- include "kvd.claim" .Values.backup.storage | nindent 2 }}
{{- if ne (dig "status" "phase" "" (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $name)) "Bound" }}
---
# Many storage classes bind a claim only when a pod uses it, and `helm install --wait` waits for that.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot change, so other values give another name.
  name: {{ include "kvd.name" . }}-bind-{{ list .Values .Chart.Version | toJson | sha256sum | trunc 8 }}
  labels: {{- include "kvd.labels" . | nindent 4 }}
spec:
  template:
    metadata:
      labels:
        {{- include "kvd.labels" . | nindent 8 }}
        app.kubernetes.io/component: backup
    spec:
      {{- include "kvd.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: bind
          {{- include "kvd.container" . | nindent 10 }}
          command: [test, -w, /backups]
          resources: {{ toJson .Values.backup.resources }}
          volumeMounts: [{name: backups, mountPath: /backups}]
      volumes: [{name: backups, persistentVolumeClaim: {claimName: {{ $name }}}}]
{{- end }}
{{- end }}
{{- end }}
