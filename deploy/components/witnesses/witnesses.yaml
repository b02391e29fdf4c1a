# A witness is an idle pod on each node. The daemon sends it TCP handshakes, which its kernel refuses. Needs Kubernetes 1.30.
# This policy admits the handshakes under a default deny. It names no source: a node that is slow to learn the address of a new
# daemon would look broken. Nothing listens on the port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway-witness
  namespace: causeway-system
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway-witness
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {protocol: TCP, port: 7301}
---
# The daemon finds the witnesses through the endpoints of this Service. It has no port, so proxies and meshes ignore it.
apiVersion: v1
kind: Service
metadata:
  name: causeway-witness
  namespace: causeway-system
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: causeway-witness
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: causeway-witness
  namespace: causeway-system
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-witness
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 25%
  template:
    metadata:
      labels:
        app.kubernetes.io/name: causeway-witness
        sidecar.istio.io/inject: "false"
        istio.io/dataplane-mode: none
      annotations:
        linkerd.io/inject: disabled
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 35
      nodeSelector:
        kubernetes.io/os: linux
      # Fargate and virtual nodes run no DaemonSets, so a pod would stay Pending there.
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - {key: eks.amazonaws.com/compute-type, operator: NotIn, values: [fargate]}
                  - {key: type, operator: NotIn, values: [virtual-kubelet]}
      # Exported pods can run on any node.
      tolerations:
        - operator: Exists
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: witness
          image: registry.k8s.io/pause:3.10
          lifecycle:
            # A witness must outlive its endpoint. Otherwise, its silence looks like a broken node.
            preStop:
              sleep:
                seconds: 30
          resources:
            requests:
              cpu: 1m
              memory: 8Mi
            limits:
              cpu: 100m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
