# One cluster's part of a Kafka that spans clusters: see deploy/manual/topics/databases.md, which replaces CLUSTER_ID, FIRST_NODE_ID and VOTERS.
apiVersion: v1
kind: Service
metadata: {name: kafka, namespace: kafka}
spec:
  clusterIP: None
  # A broker becomes ready only after the controllers have found each other by name.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: kafka}
  ports:
    - {name: broker, port: 9092}
    - {name: controller, port: 9093}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: kafka, namespace: kafka}
---
# Leads a client's first connection to a ready broker.
apiVersion: v1
kind: Service
metadata: {name: bootstrap, namespace: kafka}
spec:
  selector: {app.kubernetes.io/name: kafka}
  ports:
    - {name: broker, port: 9092}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: bootstrap, namespace: kafka}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: kafka, namespace: kafka}
spec:
  serviceName: kafka
  replicas: 1 # The first pod is a controller and a broker. Further pods are only brokers.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: kafka}
  template:
    metadata:
      labels: {app.kubernetes.io/name: kafka}
    spec:
      securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, fsGroupChangePolicy: OnRootMismatch}
      terminationGracePeriodSeconds: 60
      containers:
        - name: kafka
          image: apache/kafka:4.4.0
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: HOST, value: $(POD).CLUSTER_ID.kafka.kafka.svc.clusterset.local}
            # The same in all clusters. `kafka-storage.sh random-uuid` prints an id for another Kafka.
            - {name: STORAGE_ID, value: c2hhcmVkLWJ5LXRocmVlIQ}
            # By default, Java keeps the address of a replaced pod for 30 s.
            - {name: KAFKA_OPTS, value: -Dsun.net.inetaddr.ttl=5}
          command:
            - bash
            - -euc
            - |
              ordinal=${POD##*-}
              roles=broker
              listeners=PLAINTEXT://:9092
              if [ $ordinal = 0 ]; then
                roles+=,controller
                listeners+=,CONTROLLER://:9093
              fi
              cat > /tmp/server.properties <<END
              node.id=$((FIRST_NODE_ID + ordinal))
              process.roles=$roles
              listeners=$listeners
              advertised.listeners=${listeners//:\/\//://$HOST}
              controller.listener.names=CONTROLLER
              controller.quorum.voters=VOTERS
              broker.rack=CLUSTER_ID
              default.replication.factor=3
              min.insync.replicas=2
              log.dirs=/var/lib/kafka/data/log
              END
              /opt/kafka/bin/kafka-storage.sh format --ignore-formatted --cluster-id=$STORAGE_ID --config /tmp/server.properties
              exec /opt/kafka/bin/kafka-server-start.sh /tmp/server.properties
          # A broker opens this port only after the controllers have accepted it.
          readinessProbe:
            tcpSocket: {port: 9092}
            periodSeconds: 2
          resources:
            requests: {cpu: 250m, memory: 1536Mi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 10Gi}}
