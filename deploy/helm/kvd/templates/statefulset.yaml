{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- include "kvd.validate" . -}}
{{- $name := include "kvd.name" . -}}
{{- $domain := printf "%s.%s.svc" $name .Release.Namespace -}}
{{- $scheme := .Values.tls.enabled | ternary "HTTPS" "HTTP" -}}
{{- /* `helm upgrade --reuse-values` of an older release has neither of these. */ -}}
{{- $sharding := .Values.sharding | default dict -}}
{{- $hasProxy := (.Values.proxy).enabled -}}
{{- $archive := .Values.archive | default dict -}}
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
  selector:
    matchLabels: {{- include "kvd.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kvd.selector" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      {{- include "kvd.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: 15
      {{- $term := dict "topologyKey" .Values.antiAffinity.topologyKey "labelSelector" (dict "matchLabels" (include "kvd.selector" . | fromYaml)) }}
      {{- if eq .Values.antiAffinity.mode "required" }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 12 }}
      {{- else if eq .Values.antiAffinity.mode "preferred" }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- toYaml $term | nindent 16 }}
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
            {{- if $archive.url }}
            - {name: archive, mountPath: /archive, readOnly: true}
            {{- end }}
            {{- if $standby.existingSecret }}
            - {name: standby, mountPath: /standby, readOnly: true}
            {{- end }}
            {{- if .Values.tls.enabled }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        # 288 is mode 0440.
        - name: secrets
          secret: {secretName: {{ include "kvd.authSecret" . | quote }}, defaultMode: 288}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret: {secretName: {{ include "kvd.tlsSecret" . | quote }}, defaultMode: 288}
        {{- end }}
        {{- if $archive.url }}
        - name: archive
          secret: {secretName: {{ required "archive.url needs archive.existingSecret" $archive.existingSecret | quote }}, defaultMode: 288}
        {{- end }}
        {{- if or $standby.of $standby.existingSecret }}
        - name: standby
          secret: {secretName: {{ required "standby.of needs standby.existingSecret" $standby.existingSecret | quote }}, defaultMode: 288}
        {{- end }}
        {{- with .Values.restore.fromClaim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote . }}, readOnly: true}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "kvd.claim" .Values.storage | nindent 8 }}
