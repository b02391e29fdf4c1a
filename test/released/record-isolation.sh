#!/usr/bin/env bash
# Creates the objects of east-isolated.json.gz. Save the results of record-state.sh, start the demo again with --keep-state, and run:
#   KUBECONFIG=.causeway/kubeconfig bash record-isolation.sh
# Then end the demo at once, because the isolation ends after 20 s. The objects are in .causeway/east/state.json.
set -euo pipefail

pod() { # CLUSTER NAME ADDRESS READY
  printf '%s\n' 'apiVersion: discovery.k8s.io/v1' 'kind: EndpointSlice' \
    "metadata: {name: $2, namespace: shop, labels: {kubernetes.io/service-name: $2}}" 'addressType: IPv4' \
    'ports: [{name: http, port: 8080}]' "endpoints: [{addresses: [$3], conditions: {ready: $4}}]" | kubectl --context "$1" apply -f -
  sleep 3
}
wait_for() { # PEER STATE
  until [ "$(kubectl --context east get csm "$1" -o 'jsonpath={.status.verdict}')" = "$2" ]; do sleep 1; done
}
for peer in west north; do wait_for $peer connected; done

# The clients of two services in east prefer west, with Freeze. One of them has left west for a hold.
subnet=70
for name in frozen held; do
  pod east $name 10.10.$((subnet += 1)).1 true
  pod west $name 10.20.$subnet.1 true
  for cluster in east west; do
    printf '%s\n' 'apiVersion: v1' 'kind: Service' "metadata: {name: $name, namespace: shop}" 'spec: {ports: [{name: http, port: 80}]}' \
      --- 'apiVersion: multicluster.x-k8s.io/v1beta1' 'kind: ServiceExport' "metadata: {name: $name, namespace: shop}" |
      kubectl --context $cluster apply -f -
  done
  kubectl --context east apply -f - <<END
apiVersion: causeway.dev/v1alpha1
kind: FailoverPolicy
metadata: {name: $name, namespace: shop}
spec:
  targetRef: {name: $name}
  mode: ActivePassive
  onIsolation: Freeze
  tiers: [{type: Clusters, clusters: [west]}, {type: OwnCluster}]
  hold: {initialSeconds: 3600, maxSeconds: 3600}
END
done
sleep 5
pod west held 10.20.72.1 false
pod west held 10.20.72.1 true

# All links fail, and then north returns. So the states of the peers alone no longer show the isolation.
rm .causeway/links/*
for peer in west north; do wait_for $peer unreachable; done
sleep 40 # Failures are stored at an interval.
touch .causeway/links/east-north
wait_for north connected
