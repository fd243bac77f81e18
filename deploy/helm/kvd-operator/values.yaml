# SPDX-License-Identifier: Apache-2.0

# A released chart names the image of its release. In a checkout, build deploy/Dockerfile and push it.
image:
  repository: localhost/kvd
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of image pull Secrets.
  pullSecrets: []

# Limits the operator and its permissions to one namespace. Default: all namespaces.
watchNamespace: ""

# One pod leads. Another takes over when the leader has been silent for leaseSeconds.
replicas: 1
leaseSeconds: 30

resources:
  requests: {cpu: 10m, memory: 32Mi}
  limits: {memory: 256Mi}

nodeSelector: {}
tolerations: []

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 6379
  runAsGroup: 6379
  fsGroup: 6379
  seccompProfile: {type: RuntimeDefault}
