{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}

{{/* The name of the StatefulSet and its headless Service, and the prefix of all other names. */}}
{{- define "kvd.name" -}}
{{- $name := contains "kvd" .Release.Name | ternary .Release.Name (printf "%s-kvd" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) -}}
{{- fail (printf "the name %q must start with a letter, contain no dot and have at most 45 characters: choose another release name" $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* Selects the member pods, but not the backup pods. */}}
{{- define "kvd.selector" -}}
app.kubernetes.io/name: kvd
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/component: member
{{- end }}

{{- define "kvd.labels" -}}
app.kubernetes.io/name: kvd
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "kvd.authSecret" -}}
{{ .Values.auth.existingSecret | default (include "kvd.name" .) }}
{{- end }}

{{- define "kvd.tlsSecret" -}}
{{ required "tls.enabled is true: set tls.existingSecret to a Secret with tls.crt, tls.key and ca.crt" .Values.tls.existingSecret }}
{{- end }}

{{/* The addresses of all members, separated by commas. Takes (list $ PORT). */}}
{{- define "kvd.addresses" -}}
{{- $root := first . -}}
{{- $port := last . -}}
{{- $name := include "kvd.name" $root -}}
{{- range $index := until (int $root.Values.replicas) -}}
{{ if $index }},{{ end }}{{ $name }}-{{ $index }}.{{ $name }}.{{ $root.Release.Namespace }}.svc:{{ $port }}
{{- end -}}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "kvd.pod" -}}
# The variables that Kubernetes sets for Services would look like settings of kvd.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* Empty if maintenance.enabled is false. `helm upgrade --reuse-values` of an older release lacks that value. */}}
{{- define "kvd.hasMaintenance" -}}
{{ if ne (toString (.Values.maintenance).enabled) "false" }}true{{ end }}
{{- end }}

{{/* A Service's metadata and the settings in its spec. Takes (list $ SUFFIX SETTINGS). */}}
{{- define "kvd.service" -}}
{{- $root := first . -}}
{{- $settings := last . | default dict -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kvd.name" $root }}-{{ index . 1 }}
  labels: {{ merge (include "kvd.labels" $root | fromYaml) ($settings.labels | default dict) | toJson }}
  {{- with $settings.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- range $field, $value := omit $settings "labels" "annotations" }}
  {{ $field }}: {{ toJson $value }}
  {{- end }}
  selector: {{- include "kvd.selector" $root | nindent 4 }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "kvd.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* The same for a container that runs kvd-operator. */}}
{{- define "kvd.maintenanceContainer" -}}
{{- $container := include "kvd.container" . | fromYaml -}}
{{- with (.Values.maintenance).image }}{{ $_ := set $container "image" . }}{{ end -}}
{{- toYaml $container -}}
{{- end }}

{{/* The options with which a job's kvcli reaches the members. */}}
{{- define "kvd.clientArguments" -}}
- --endpoints={{ include "kvd.addresses" (list . 6379) }}
- --password-file=/secrets/password
{{- if .Values.tls.enabled }}
- --cacert=/tls/ca.crt
{{- end }}
- --timeout=30
{{- end }}

{{- define "kvd.clientMounts" -}}
- {name: secrets, mountPath: /secrets, readOnly: true}
{{- if .Values.tls.enabled }}
- {name: tls, mountPath: /tls, readOnly: true}
{{- end }}
{{- end }}

{{- define "kvd.clientVolumes" -}}
# The job gets neither the cluster secret nor the members' private key.
- name: secrets
  secret:
    secretName: {{ include "kvd.authSecret" . | quote }}
    defaultMode: 288
    items: [{key: password, path: password}]
{{- include "kvd.authorityVolume" . }}
{{- end }}

{{- define "kvd.authorityVolume" -}}
{{- if .Values.tls.enabled }}
- name: tls
  secret:
    secretName: {{ include "kvd.tlsSecret" . | quote }}
    items: [{key: ca.crt, path: ca.crt}]
{{- end }}
{{- end }}

{{/* A volume claim's spec. Takes a "storage" value. */}}
{{- define "kvd.claim" -}}
accessModes: [ReadWriteOnce]
resources: {requests: {storage: {{ quote .size }}}}
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* Rejects values with which the members could not run. */}}
{{- define "kvd.validate" -}}
{{- $managed := "^(id|data-dir|initial-cluster|join|groups|replicas|zone|.*-address|(cluster-secret|password|tls-cert|tls-key|tls-ca-cert)-file)$" -}}
{{- range $name, $_ := .Values.settings -}}
{{- if regexMatch $managed $name -}}
{{- fail (printf "settings.%s is set by the chart: remove it" $name) -}}
{{- end -}}
{{- end -}}
{{- if has (toString (get .Values.settings "tls-auth-clients")) (list "yes" "true") -}}
{{- fail "settings.tls-auth-clients cannot be yes, because the kubelet's probes have no certificate: use optional" -}}
{{- end -}}
{{- range .Values.env -}}
{{- if regexMatch "^(KVD_.*|POD|MEMBERS|PLACE)$" .name -}}
{{- fail (printf "env cannot set %s: put options of kvd into settings" .name) -}}
{{- end -}}
{{- end -}}
{{- if and .Values.serviceAccountName (.Values.serviceAccount).annotations -}}
{{- fail "set either serviceAccountName or serviceAccount.annotations" -}}
{{- end -}}
{{- $sharding := .Values.sharding | default dict -}}
{{- $isSharded := gt (int $sharding.groups) 1 -}}
{{- if and (gt (int .Values.replicas) 9) (not $isSharded) -}}
{{- fail "replicas above 9 need a sharded cluster: set sharding.groups to 2 or more" -}}
{{- end -}}
{{- if and $sharding.replicasPerGroup (not $isSharded) -}}
{{- fail "sharding.replicasPerGroup needs sharding.groups of 2 or more: a single group runs on all members" -}}
{{- end -}}
{{- /* A restored cluster takes its groups and replicas from the backup. */ -}}
{{- if and (gt (int $sharding.replicasPerGroup) (int .Values.replicas)) (not .Values.restore.fromClaim) -}}
{{- fail (printf "sharding.replicasPerGroup is %v, but there are only %v members: raise replicas" $sharding.replicasPerGroup .Values.replicas) -}}
{{- end -}}
{{- if and .Values.restore.fromClaim (ne (int .Values.replicas) 1) -}}
{{- fail "restore.fromClaim needs replicas=1: restore one member first, then clear it and add replicas" -}}
{{- end -}}
{{- end }}
