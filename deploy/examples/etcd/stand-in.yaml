# A pod that takes the place of a member while deploy/manual/topics/move.md tests the way to a cluster that has none yet.
# Give it the labels and ports of your members, so that their NetworkPolicies apply to it.
apiVersion: v1
kind: Pod
metadata:
  name: stand-in
  namespace: db
  labels: {app.kubernetes.io/name: etcd, stand-in: pod}
spec:
  hostname: pod
  subdomain: stand-in
  # Nothing sets this condition, so only a Service with publishNotReadyAddresses can use the pod.
  readinessGates: [{conditionType: causeway.dev/never-ready}]
  terminationGracePeriodSeconds: 1
  containers:
    - name: client
      image: busybox:1.37
      command: [sh, -c, "while nc -l -p 2379 || sleep 1; do :; done"]
      ports: [{name: client, containerPort: 2379}]
    - name: peer
      image: busybox:1.37
      command: [sh, -c, "while nc -l -p 2380 || sleep 1; do :; done"]
      ports: [{name: peer, containerPort: 2380}]
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: stand-in, namespace: db}
---
# The old cluster needs only this Service.
apiVersion: v1
kind: Service
metadata:
  name: stand-in
  namespace: db
  labels: {stand-in: service}
  annotations: {causeway.dev/attach: stand-in, causeway.dev/attach-mode: all-pods}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {stand-in: pod}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
