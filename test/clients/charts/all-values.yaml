# These values enable the optional parts of the chart. Each text that begins with "my-" must appear in an object.
clusterId: my-id
clusterset: my-set
region: my-region
network: my-network
gossip: {advertise: ["my-address.example:443"], peers: ["my-peer.example:7300"]}
config: {trustDomain: my-domain.example, clusterProperties: keep, istio: {serviceEntries: write}}
certificate: {mode: certManager, issuerRef: {name: my-issuer}}
members:
  my-id: {}
  west:
    addresses: ["my-member.example:7300"]
    grants: {namespaces: [shop]}
    translatedRanges: [{from: 10.42.0.0/16, to: 10.202.0.0/16}]
image: {repository: registry.example/my-image, tag: my-tag, pullPolicy: Always}
imagePullSecrets: [{name: my-pull-secret}]
replicaCount: 3
serviceAccount: {name: my-account, annotations: {a: my-role}}
admissionPolicy: {enabled: true}
service:
  port: 443
  nodePort: 30730
  annotations: {a: my-balancer}
  loadBalancerClass: example.com/my-class
  loadBalancerSourceRanges: [198.51.100.0/24]
dns: {reverseRanges: [10.20.0.0/17, "fd00:20::/48"], service: {clusterIP: 10.96.0.53}}
outside:
  enabled: true
  zone: my-zone.example
  nameServers: [my-name-server.example]
  namespaces: [my-published-namespace]
  allow: [10.0.0.0/8]
  service: {annotations: {a: my-dns-balancer}, labels: {a: my-dns-label}, loadBalancerClass: example.com/my-dns-class}
xds: {enabled: true, allow: [10.20.0.0/16]}
podAnnotations: {a: my-pod-annotation}
podLabels: {a: my-pod-label}
priorityClassName: my-priority
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: my-affinity, labelSelector: {}}]}}
topologySpreadConstraints: [{topologyKey: my-spread, labelSelector: {}, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
nodeSelector: {a: my-node}
tolerations: [{key: my-taint, operator: Exists}]
podDisruptionBudget: {minAvailable: 50%}
networkPolicy:
  enabled: true
  allPods: true
  gossipFrom: [{podSelector: {matchLabels: {a: my-gateway}}}]
  checksFrom: [{podSelector: {matchLabels: {a: my-checker}}}]
  dnsFrom: [{podSelector: {matchLabels: {a: my-resolver}}}]
  outsideFrom: [{podSelector: {matchLabels: {a: my-dns-proxy}}}]
  xdsFrom: [{podSelector: {matchLabels: {a: my-grpc-client}}}]
  metricsFrom: [{podSelector: {matchLabels: {a: my-prometheus}}}]
openshift: {enabled: true}
podMonitor: {enabled: true, labels: {release: my-monitor}, interval: 15s}
prometheusRule: {enabled: true, labels: {release: my-rules}, runbookUrl: "https://my-wiki.example/"}
dashboards: {enabled: true, labels: {a: my-grafana}}
extraObjects:
  - {apiVersion: v1, kind: ConfigMap, metadata: {name: my-extra, namespace: "{{ .Release.Namespace }}"}}
