# This policy uses only west and, if west fails, the clusters with a label: kubectl label clustersetmembers.causeway.dev north environment=production
apiVersion: causeway.dev/v1alpha1
kind: FailoverPolicy
metadata:
  name: orders
  namespace: shop
spec:
  targetRef:
    name: orders
  tiers:
    # This tier replaces `placement.clusters`.
    - {type: Clusters, clusters: [west]}
    # This tier replaces `placement.clusterSelector`.
    - {type: Labels, selector: {matchLabels: {environment: production}}}
  after: Nothing
