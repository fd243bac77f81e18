# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: kvd-operator
description: Runs kvd clusters from KvdCluster resources
type: application
kubeVersion: ">=1.30.0-0"
keywords: [database, key-value, operator, raft, redis]
# packaging/release replaces both with the version of the release.
version: 0.0.0-dev
appVersion: dev
