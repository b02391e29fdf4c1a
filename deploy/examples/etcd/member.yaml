# One member of an etcd that spans clusters: see deploy/manual/topics/databases.md, which replaces CLUSTER_ID and MEMBERS.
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
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: etcd, namespace: db}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: etcd, namespace: db}
spec:
  serviceName: etcd
  replicas: 1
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
            - {name: HOST, value: $(POD).CLUSTER_ID.etcd.db.svc.clusterset.local}
          command:
            - /usr/local/bin/etcd
            - --name=$(POD).CLUSTER_ID
            - --data-dir=/var/lib/etcd/data
            - --initial-cluster=MEMBERS
            - --listen-peer-urls=https://0.0.0.0:2380
            - --initial-advertise-peer-urls=https://$(HOST):2380
            - --peer-client-cert-auth
            - --peer-cert-file=/etc/etcd/tls.crt
            - --peer-key-file=/etc/etcd/tls.key
            - --peer-trusted-ca-file=/etc/etcd/ca.crt
            - --listen-client-urls=https://0.0.0.0:2379
            - --advertise-client-urls=https://$(HOST):2379
            - --client-cert-auth
            - --cert-file=/etc/etcd/tls.crt
            - --key-file=/etc/etcd/tls.key
            - --trusted-ca-file=/etc/etcd/ca.crt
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
