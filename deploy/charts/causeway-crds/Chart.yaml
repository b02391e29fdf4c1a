apiVersion: v2
name: causeway-crds
description: The CustomResourceDefinitions that Causeway needs. They stay when the release is uninstalled.
type: application
version: 0.15.0
appVersion: 0.15.0
kubeVersion: ">=1.25.0-0"
annotations:
  catalog.cattle.io/namespace: causeway-system
  catalog.cattle.io/release-name: causeway-crds
