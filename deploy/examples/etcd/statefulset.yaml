# An etcd of three members that knows only names in cluster.local. deploy/manual/topics/move.md moves it to another cluster.
apiVersion: v1
kind: Service
metadata: {name: etcd, namespace: db}
spec:
  clusterIP: None
  # A member needs the names of the others before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: etcd}
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: etcd, namespace: db}
spec:
  serviceName: etcd
  replicas: 3
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: etcd}
  template:
    metadata:
      labels: {app.kubernetes.io/name: etcd}
    spec:
      enableServiceLinks: false # etcd would read their variables, which begin with ETCD_.
      containers:
        - name: etcd
          image: gcr.io/etcd-development/etcd:v3.6.8
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: ZONE, value: etcd.db.svc.cluster.local}
          command:
            - /usr/local/bin/etcd
            - --name=$(POD)
            - --data-dir=/var/lib/etcd/$(POD)
            - --initial-cluster=etcd-0=https://etcd-0.$(ZONE):2380,etcd-1=https://etcd-1.$(ZONE):2380,etcd-2=https://etcd-2.$(ZONE):2380
            - --listen-peer-urls=https://0.0.0.0:2380
            - --initial-advertise-peer-urls=https://$(POD).$(ZONE):2380
            - --peer-client-cert-auth
            - --peer-cert-file=/etc/etcd/tls.crt
            - --peer-key-file=/etc/etcd/tls.key
            - --peer-trusted-ca-file=/etc/etcd/ca.crt
            - --listen-client-urls=https://0.0.0.0:2379
            - --advertise-client-urls=https://$(POD).$(ZONE):2379
            - --client-cert-auth
            - --cert-file=/etc/etcd/tls.crt
            - --key-file=/etc/etcd/tls.key
            - --trusted-ca-file=/etc/etcd/ca.crt
            - --listen-metrics-urls=http://0.0.0.0:2381
          readinessProbe:
            httpGet: {path: /readyz, port: 2381}
            periodSeconds: 2
          resources:
            requests: {cpu: 100m}
          volumeMounts:
            - {name: data, mountPath: /var/lib/etcd}
            - {name: tls, mountPath: /etc/etcd, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: etcd}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
