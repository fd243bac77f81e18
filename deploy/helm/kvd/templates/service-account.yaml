{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- with (.Values.serviceAccount).annotations -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kvd.name" $ }}
  labels: {{- include "kvd.labels" $ | nindent 4 }}
  annotations: {{ toJson . }}
{{- end }}
