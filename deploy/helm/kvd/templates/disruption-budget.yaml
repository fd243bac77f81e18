{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "kvd.name" . }}
  labels: {{- include "kvd.labels" . | nindent 4 }}
spec:
  {{- if include "kvd.hasMaintenance" . }}
  # The maintenance pod sets maxUnavailable: 1 while every member may stop, and otherwise 0.
  {{- else }}
  maxUnavailable: 1
  {{- end }}
  selector:
    matchLabels: {{- include "kvd.selector" . | nindent 6 }}
