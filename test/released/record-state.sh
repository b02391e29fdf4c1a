#!/usr/bin/env bash
# Creates the objects that are recorded in the folder of a release. Run it in a checkout of that release, with `npm start -- --keep-state` running:
#   KUBECONFIG=.causeway/kubeconfig bash record-state.sh
# Then end the demo with Ctrl-C; .causeway/CLUSTER/state.json contains the objects of each API server. Continue with record-isolation.sh.
set -euo pipefail

for name in orders db; do kubectl --context east apply -f "deploy/examples/$name-export.yaml"; done
for cluster in east west north; do kubectl --context $cluster apply -f deploy/examples/cart-failover.yaml; done

# Several ports, protocols and families; session affinity; exported metadata.
kubectl --context east apply -f - <<'END'
apiVersion: v1
kind: Service
metadata: {name: dual, namespace: shop}
spec:
  sessionAffinity: ClientIP
  trafficDistribution: PreferClose
  ipFamilyPolicy: PreferDualStack
  selector: {app.kubernetes.io/name: cart}
  ports:
    - {name: dns, port: 53, protocol: UDP, targetPort: 5353}
    - {name: dns-tcp, port: 53, protocol: TCP, targetPort: 5353}
    - {name: web, port: 80, targetPort: http, appProtocol: kubernetes.io/h2c}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: dual, namespace: shop}
spec: {exportedLabels: {team: shop}, exportedAnnotations: {example.com/contact: shop@example.com}}
END

# More endpoints than one EndpointSlice holds.
slice() {
  printf '%s\n' --- 'apiVersion: discovery.k8s.io/v1' 'kind: EndpointSlice' \
    "metadata: {name: many-$1, namespace: shop, labels: {kubernetes.io/service-name: many}}" \
    'addressType: IPv4' 'ports: [{name: http, port: 8080}]' 'endpoints:'
  for host in $(seq 60); do echo "- {addresses: [10.20.9$1.$host], conditions: {ready: true}, zone: eu-c}"; done
}
{
  printf '%s\n' 'apiVersion: v1' 'kind: Service' 'metadata: {name: many, namespace: shop}' \
    'spec: {ports: [{name: http, port: 80, targetPort: 8080}]}'
  slice 1
  slice 2
  printf '%s\n' --- 'apiVersion: multicluster.x-k8s.io/v1beta1' 'kind: ServiceExport' 'metadata: {name: many, namespace: shop}'
} | kubectl --context west apply -f -

# A policy with tiers, and an administrator's settings on ClusterSetMembers.
kubectl --context north apply -f - <<'END'
apiVersion: causeway.dev/v1alpha1
kind: FailoverPolicy
metadata: {name: eu-first, namespace: shop}
spec:
  targetRef: {selector: {matchLabels: {team: shop}}}
  tiers: [{type: Clusters, clusters: [east]}, {type: Regions, regions: [eu]}]
  hold: {initialSeconds: 10, maxSeconds: 60}
END
kubectl --context north patch csm west --type merge -p '{"spec":{"drain":{"reason":"upgrade"}}}'
kubectl --context north patch csm east --type merge -p '{"spec":{"weight":50,"grants":{"namespaces":["shop"]}}}'
kubectl --context east patch csm west --type merge -p '{"spec":{"pinned":true}}'

# An attached Service, and a policy with one tier. The API server adds the default of panicPercent.
kubectl --context east -n shop annotate service cart causeway.dev/attach=cart
kubectl --context north -n shop patch failoverpolicy cart --type merge -p '{"spec":{"tiers":[{"type":"Clusters","clusters":["east","west"]}]}}'

# Terms: the primary of ledger has moved to west, the term of queue is cleared, and mail has only the consent of east.
for cluster in east west; do
  for name in ledger queue mail; do
    printf '%s\n' --- 'apiVersion: v1' 'kind: Service' "metadata: {name: $name, namespace: shop}" \
      'spec: {selector: {app.kubernetes.io/name: cart}, ports: [{name: http, port: 80, targetPort: http}]}' \
      --- 'apiVersion: multicluster.x-k8s.io/v1beta1' 'kind: ServiceExport' "metadata: {name: $name, namespace: shop}"
  done | kubectl --context $cluster apply -f -
  sleep 3
done
promote() { src/cli/causeway promote "$@" --contexts east,west,north --force --yes; }
promote shop/ledger --to east
promote shop/ledger --to west
promote shop/queue --to west
promote shop/queue --clear
kubectl --context east -n shop annotate serviceexport mail causeway.dev/term=0

# north reaches the pods of east at another range.
kubectl --context north patch csm east --type merge -p '{"spec":{"translatedRanges":[{"from":"10.10.0.0/16","to":"10.201.0.0/16"}]}}'

restart_with() { # CLUSTER SETTING VALUE
  sed -i "/^$2:/d" ".causeway/$1/daemon.yaml"
  echo "$2: $3" >> ".causeway/$1/daemon.yaml"
  kill "$(grep 'daemon starting' ".causeway/$1/daemon.log" | tail -n 1 | sed -E 's/.*"pid":([0-9]+).*/\1/')"
  sleep 20
}

# east serves outside clients, and north loses the only node of a second zone.
printf '%s\n' 'apiVersion: v1' 'kind: Node' \
  'metadata: {name: north-2, labels: {topology.kubernetes.io/region: us, topology.kubernetes.io/zone: us-b}}' |
  kubectl --context north apply -f -
restart_with east outside \
  "{listen: '127.0.0.1:0', zone: global.example.com, nameServers: [ns.example.com], namespaces: [shop], allow: [127.0.0.0/8]}"
kubectl --context north delete node north-2

# The nodes of west are in two regions.
printf '%s\n' 'apiVersion: v1' 'kind: Node' 'metadata: {name: west-far, labels: {topology.kubernetes.io/region: ap}}' |
  kubectl --context west apply -f -

# In east: a return of search with one of six pods, and the hold of stock after a failure. West drains drafts, and pauses its checks.
pods() { # CLUSTER NAME NETWORK READY…
  local cluster=$1 name=$2 network=$3 host=0
  shift 3
  {
    printf '%s\n' 'apiVersion: discovery.k8s.io/v1' 'kind: EndpointSlice' \
      "metadata: {name: $name, namespace: shop, labels: {kubernetes.io/service-name: $name}}" \
      'addressType: IPv4' 'ports: [{name: http, port: 8080}]' 'endpoints:'
    for ready in "$@"; do echo "- {addresses: [$network.$((host += 1))], conditions: {ready: $ready}}"; done
  } | kubectl --context "$cluster" apply -f -
  sleep 3
}
subnet=80
for name in search stock drafts; do
  for cluster in east west; do
    printf '%s\n' 'apiVersion: v1' 'kind: Service' "metadata: {name: $name, namespace: shop}" 'spec: {ports: [{name: http, port: 80}]}' \
      --- 'apiVersion: multicluster.x-k8s.io/v1beta1' 'kind: ServiceExport' "metadata: {name: $name, namespace: shop}" |
      kubectl --context $cluster apply -f -
  done
  pods east $name 10.10.$((subnet += 1)) true true true true true true
  pods west $name 10.20.$subnet true true true true true true
done
for cluster in east west; do
  kubectl --context $cluster -n shop patch serviceexport search --type merge -p '{"spec":{"exportedAnnotations":{"dns.causeway.dev/outside":"Pods"}}}'
done
policy() {
  printf '%s\n' 'apiVersion: causeway.dev/v1alpha1' 'kind: FailoverPolicy' "metadata: {name: $1, namespace: shop}" \
    "spec: {targetRef: {name: $1}, hold: {$2}}" | kubectl --context east apply -f -
  sleep 3
}
policy search 'returnSeconds: 36000'
policy stock 'initialSeconds: 3600, maxSeconds: 3600'
pods east search 10.10.81
pods east search 10.10.81 true
pods east stock 10.10.82 false false false false false false
pods east stock 10.10.82 true true true true true true
src/cli/causeway drain west --service shop/drafts --contexts east,west,north --yes
kubectl --context west patch csm west --type merge -p '{"spec":{"pause":{"reason":"a test of the upgrade"}}}'

# Attached names: north has a headless Service for db in each mode.
for mode in all-pods local-first; do
  printf '%s\n' --- 'apiVersion: v1' 'kind: Service' \
    "metadata: {name: db-$mode, namespace: shop, annotations: {causeway.dev/attach: db, causeway.dev/attach-mode: $mode}}" \
    "spec: {clusterIP: None, ports: $(kubectl --context east -n shop get service db -o 'jsonpath={.spec.ports}')}"
done | kubectl --context north apply -f -

# Results of the path check, which connects only to loopback addresses in the demo. At the end, north advertises a closed port.
restart_with_checks() { restart_with "$1" checks "{listen: '127.0.0.1:$2', advertise: ['127.0.0.1:$3']}"; }
restart_with_checks east 9301 9301
restart_with_checks west 9302 9302
restart_with_checks north 9303 9303
sleep 40
restart_with_checks north 9303 9304
sleep 40 # Numbers in the members' status are written every 30 s.
