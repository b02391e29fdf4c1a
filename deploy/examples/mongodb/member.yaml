# One member of a MongoDB replica set that spans clusters: see deploy/manual/topics/databases.md.
apiVersion: v1
kind: Service
metadata: {name: mongo, namespace: db}
spec:
  clusterIP: None
  # A member becomes ready only after it has joined the others by name.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: mongo}
  ports:
    - {name: mongodb, port: 27017} # mongodb+srv:// looks up the SRV records of this port name.
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: mongo, namespace: db}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mongo, namespace: db}
spec:
  serviceName: mongo
  replicas: 1
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: mongo}
  template:
    metadata:
      labels: {app.kubernetes.io/name: mongo}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch}
      terminationGracePeriodSeconds: 60
      containers:
        - name: mongo
          image: mongo:8.3
          env:
            # Turns off the per-CPU caches of TCMalloc, with which mongod does not start on Linux 6.19 to 7.0.13:
            # https://jira.mongodb.org/browse/SERVER-121912
            - {name: GLIBC_TUNABLES, value: glibc.pthread.rseq=1}
          command:
            - bash
            - -euc
            - |
              # mongod refuses a key file that its group can read, as fsGroup allows.
              install -m 400 /etc/mongo/key /tmp/key
              exec mongod --replSet rs0 --keyFile /tmp/key --bind_ip_all --dbpath /data/db --quiet
          # Ready while the member is the primary or a secondary. The probe sends the command {hello: 1} as an OP_MSG,
          # because mongosh needs about a second of CPU time for each start.
          readinessProbe:
            exec:
              command:
                - bash
                - -euc
                - |
                  exec 3<> /dev/tcp/127.0.0.1/27017
                  printf '\x34\0\0\0\1\0\0\0\0\0\0\0\xdd\7\0\0\0\0\0\0\0\x1f\0\0\0\x10hello\0\1\0\0\0\2$db\0\6\0\0\0admin\0\0' >&3
                  dd bs=16k count=1 status=none <&3 | tr '\0\1' =1 | grep -qaE '(isWritablePrimary|secondary)=1'
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: 250m}
            limits: {memory: 2Gi} # mongod sizes its cache by this limit.
          volumeMounts:
            - {name: data, mountPath: /data/db}
            - {name: key, mountPath: /etc/mongo, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: key, secret: {secretName: mongo}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
