{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "kvd.name" . }}
  labels:
    {{- include "kvd.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # Selects the headless Service, which also lists the members that are not ready.
  selector:
    matchLabels: {{- include "kvd.selector" . | nindent 6 }}
  endpoints:
    - port: http
      path: /metrics
      interval: {{ quote .Values.serviceMonitor.interval }}
      relabelings:
        - {action: replace, targetLabel: kvd_cluster, replacement: {{ include "kvd.name" . }}}
      authorization:
        type: Bearer
        credentials: {name: {{ include "kvd.authSecret" . | quote }}, key: password}
      {{- if .Values.tls.enabled }}
      scheme: https
      tlsConfig:
        serverName: {{ include "kvd.name" . }}-clients.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ include "kvd.tlsSecret" . | quote }}, key: ca.crt}
      {{- end }}
{{- end }}
