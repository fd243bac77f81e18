{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kvd.name" . }}
  labels:
    {{- include "kvd.labels" . | nindent 4 }}
    app.kubernetes.io/component: member
spec:
  clusterIP: None
  # Members must resolve each other's names before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{- include "kvd.selector" . | nindent 4 }}
  ports:
    - {name: peers, port: 7379}
    - {name: redis, port: 6379}
    - {name: sentinel, port: 26379}
    - {name: http, port: 8080}
---
{{ include "kvd.service" (list . "clients" .Values.service) }}
  ports:
    - {name: redis, port: 6379}
    - {name: sentinel, port: 26379}
    - {name: http, port: 8080}
{{- if (.Values.proxy).enabled }}
---
{{ include "kvd.service" (list . "proxy" .Values.proxyService) }}
  ports:
    - {name: redis, port: 6379, targetPort: proxy}
{{- end }}
