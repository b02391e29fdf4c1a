# These policies let Causeway's pods work under a default deny. They limit ports and no addresses, so they fit every cluster.
# Policies add up: if one of yours limits the same pods more narrowly, these widen it.
# The node agent uses the host's network, to which no NetworkPolicy applies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway
  namespace: causeway-system
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway
  policyTypes: [Ingress]
  ingress:
    # The other replicas and the pod of `helm test`.
    - from:
        - podSelector:
            matchExpressions:
              - {key: app.kubernetes.io/name, operator: In, values: [causeway, causeway-test]}
    # Gossip from other clusters.
    - ports:
        - {protocol: TCP, port: 7300}
    # Their health checks.
    - ports:
        - {protocol: TCP, port: 7301}
    # The cluster's DNS servers and node caches.
    - ports:
        - {protocol: UDP, port: 1053}
        - {protocol: TCP, port: 1053}
    # Metrics and the kubelet's probes.
    - ports:
        - {protocol: TCP, port: 8300}
    # The zone for outside clients, and xDS. Nothing listens here unless you turn them on.
    - ports:
        - {protocol: UDP, port: 1054}
        - {protocol: TCP, port: 1054}
        - {protocol: TCP, port: 7302}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway-egress
  namespace: causeway-system
spec:
  podSelector:
    matchExpressions:
      - key: app.kubernetes.io/name
        operator: In
        values: [causeway, causeway-certificate, causeway-joiner, causeway-test, causeway-uninstall]
  policyTypes: [Egress]
  egress:
    # All TCP ports: that of the API server differs between clusters, and the daemon checks the ports of all imported services.
    - ports:
        - {protocol: TCP}
    # The cluster's DNS. Its pods listen on 5353 in OpenShift, and on 8053 in Gardener.
    - ports:
        - {protocol: UDP, port: 53}
        - {protocol: UDP, port: 5353}
        - {protocol: UDP, port: 8053}
