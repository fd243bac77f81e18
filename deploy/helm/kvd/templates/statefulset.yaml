{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- include "kvd.validate" . -}}
{{- $name := include "kvd.name" . -}}
{{- $domain := printf "%s.%s.svc" $name .Release.Namespace -}}
{{- $scheme := .Values.tls.enabled | ternary "HTTPS" "HTTP" -}}
{{- /* `helm upgrade --reuse-values` of an older release has neither of these. */ -}}
{{- $sharding := .Values.sharding | default dict -}}
{{- $hasProxy := (.Values.proxy).enabled -}}
{{- $archive := .Values.archive | default dict -}}
{{- $hasArchiveKey := and $archive.url $archive.existingSecret -}}
{{- $standby := .Values.standby | default dict -}}
{{- $hosts := list -}}
{{- range $host := list (printf "%s-clients" $name) (printf "$(POD).%s" $name) -}}
{{- $qualified := printf "%s.%s" $host $.Release.Namespace -}}
{{- $hosts = concat $hosts (list $host $qualified (printf "%s.svc" $qualified) (printf "%s.svc.%s" $qualified $.Values.clusterDomain)) -}}
{{- end -}}
{{- $hosts = append $hosts (get .Values.settings "http-names") | compact -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "kvd.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.replicas }}
  # Bootstrap needs all initial members, so the pods must start together.
  podManagementPolicy: Parallel
  {{- if include "kvd.hasMaintenance" . }}
  # Kubernetes would stop a pod while another one is down, so the maintenance pod replaces them.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  {{- else }}
  updateStrategy: {type: RollingUpdate}
  {{- end }}
  selector:
    matchLabels: {{- include "kvd.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kvd.selector" . | nindent 8 }}
      {{- $annotations := deepCopy (.Values.podAnnotations | default dict) }}
      {{- with (.Values.serviceAccount).annotations }}
      {{- /* A cloud's webhook reads the account's annotations only when a pod is created. */}}
      {{- $_ := set $annotations "kvd.swift-raft/service-account" (toJson .) }}
      {{- end }}
      {{- with $annotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "kvd.pod" . | nindent 6 }}
      serviceAccountName: {{ empty (.Values.serviceAccount).annotations | ternary (.Values.serviceAccountName | default "default") $name | quote }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 15
      {{- $term := dict "topologyKey" .Values.antiAffinity.topologyKey "labelSelector" (dict "matchLabels" (include "kvd.selector" . | fromYaml)) }}
      {{- $affinity := deepCopy (.Values.affinity | default dict) }}
      {{- if ne .Values.antiAffinity.mode "none" }}
      {{- $field := printf "%sDuringSchedulingIgnoredDuringExecution" .Values.antiAffinity.mode }}
      {{- $rule := eq .Values.antiAffinity.mode "required" | ternary $term (dict "weight" 100 "podAffinityTerm" $term) }}
      {{- $rules := $affinity.podAntiAffinity | default dict }}
      {{- $_ := set $rules $field (append (get $rules $field | default list) $rule) }}
      {{- $_ := set $affinity "podAntiAffinity" $rules }}
      {{- end }}
      {{- with $affinity }}
      affinity: {{ toJson . }}
      {{- end }}
      {{- with $sharding.zoneLabel }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: {{ quote . }}
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {{ toJson $term.labelSelector }}
      {{- end }}
      {{- if .Values.restore.fromClaim }}
      initContainers:
        - name: restore
          {{- include "kvd.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - test -e /data/identity || kvcli snapshot restore "/backups/$0" --data-dir /data
            - {{ quote .Values.restore.file }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: backups, mountPath: /backups, readOnly: true}
      {{- end }}
      containers:
        - name: kvd
          {{- include "kvd.container" . | nindent 10 }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: MEMBERS, value: {{ include "kvd.addresses" (list . 7379) | quote }}}
            - {name: KVD_ADVERTISE_CLIENT_ADDRESS, value: "$(POD).{{ $domain }}:6379"}
            - {name: KVD_ADVERTISE_SENTINEL_ADDRESS, value: "$(POD).{{ $domain }}:26379"}
            - {name: KVD_HTTP_NAMES, value: {{ join "," $hosts | quote }}}
            - {name: KVD_CLUSTER_SECRET_FILE, value: /secrets/cluster-secret}
            - {name: KVD_PASSWORD_FILE, value: /secrets/password}
            {{- if gt (int $sharding.groups) 1 }}
            - {name: KVD_GROUPS, value: {{ int $sharding.groups | quote }}}
            {{- end }}
            {{- with $sharding.replicasPerGroup }}
            - {name: KVD_REPLICAS, value: {{ int . | quote }}}
            {{- end }}
            {{- with $sharding.zoneLabel }}
            - {name: KVD_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}}}
            {{- end }}
            {{- if $hasProxy }}
            - {name: KVD_PROXY_ADDRESS, value: "0.0.0.0:6380"}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - {name: KVD_TLS_CERT_FILE, value: /tls/tls.crt}
            - {name: KVD_TLS_KEY_FILE, value: /tls/tls.key}
            - {name: KVD_TLS_CA_CERT_FILE, value: /tls/ca.crt}
            {{- end }}
            {{- with $archive.url }}
            - {name: KVD_ARCHIVE, value: {{ quote . }}}
            {{- end }}
            {{- if $hasArchiveKey }}
            - {name: KVD_ARCHIVE_CREDENTIALS_FILE, value: /archive/credentials}
            {{- end }}
            {{- with $standby.of }}
            - {name: KVD_STANDBY_OF, value: {{ join "," . | quote }}}
            {{- end }}
            {{- if or $standby.of $standby.existingSecret }}
            - {name: KVD_STANDBY_USER, value: {{ $standby.user | default "standby" | quote }}}
            - {name: KVD_STANDBY_PASSWORD_FILE, value: /standby/password}
            - {name: KVD_STANDBY_CA_CERT_FILE, value: /standby/ca.crt}
            {{- end }}
            {{- range $setting, $value := omit .Values.settings "http-names" }}
            {{- if not (kindIs "invalid" $value) }}
            - name: KVD_{{ $setting | upper | replace "-" "_" }}
              {{- /* Helm reads YAML numbers as floats, and would print 1e+06. */}}
              value: {{ kindIs "float64" $value | ternary (int64 $value) $value | quote }}
            {{- end }}
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - {name: peers, containerPort: 7379}
            - {name: redis, containerPort: 6379}
            - {name: sentinel, containerPort: 26379}
            - {name: http, containerPort: 8080}
            {{- if $hasProxy }}
            - {name: proxy, containerPort: 6380}
            {{- end }}
          # Allows ten minutes to join or to load the data before liveness checks begin.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 300
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secrets, mountPath: /secrets, readOnly: true}
            {{- if $hasArchiveKey }}
            - {name: archive, mountPath: /archive, readOnly: true}
            {{- end }}
            {{- if $standby.existingSecret }}
            - {name: standby, mountPath: /standby, readOnly: true}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        # 288 is mode 0440.
        - name: secrets
          secret: {secretName: {{ include "kvd.authSecret" . | quote }}, defaultMode: 288}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "kvd.tlsSecret" . | quote }}, defaultMode: 288}
        {{- end }}
        {{- if $hasArchiveKey }}
        - name: archive
          secret: {secretName: {{ quote $archive.existingSecret }}, defaultMode: 288}
        {{- end }}
        {{- if or $standby.of $standby.existingSecret }}
        - name: standby
          secret: {secretName: {{ required "standby.of needs standby.existingSecret" $standby.existingSecret | quote }}, defaultMode: 288}
        {{- end }}
        {{- with .Values.restore.fromClaim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}, readOnly: true}
        {{- end }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "kvd.claim" .Values.storage | nindent 8 }}
