# Disable a group if another tool installs its CRDs. Disabling a group never deletes them.

# ServiceExport and ServiceImport (multicluster.x-k8s.io)
multiCluster:
  enabled: true
# ClusterProperty (about.k8s.io)
clusterProperty:
  enabled: true
# ClusterSetMember and FailoverPolicy (causeway.dev)
causeway:
  enabled: true

# Labels of all CRDs.
commonLabels: {}
