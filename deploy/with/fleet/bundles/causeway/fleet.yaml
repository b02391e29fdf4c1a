name: causeway
defaultNamespace: causeway-system
dependsOn:
  - name: causeway-crds
# By default, Fleet would restart the daemons of all clusters together.
rolloutStrategy:
  maxUnavailable: 1
helm:
  releaseName: causeway
  # Fleet reads `valuesFiles` only if the chart is named.
  chart: .
  valuesFiles: [members.yaml]
  values:
    # Without `quote`, a label such as 01 would become a number.
    clusterId: ${ get .ClusterLabels "causeway.dev/cluster-id" | default .ClusterName | quote }
    clusterset: ${ get .ClusterLabels "causeway.dev/clusterset" | quote }
    region: ${ get .ClusterLabels "topology.kubernetes.io/region" | quote }
    network: ${ get .ClusterLabels "causeway.dev/network" | quote }
    # Fleet sets no timeout for the uninstallation, which Helm 4 treats as 30 s.
    uninstall:
      drainSeconds: 10
    image:
      repository: REGISTRY/causeway
