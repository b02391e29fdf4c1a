# One PostgreSQL server: see deploy/manual/topics/databases.md, which replaces FIRST_ROLE with primary or standby.
apiVersion: v1
kind: Service
metadata: {name: db, namespace: shop}
spec:
  selector: {app.kubernetes.io/name: db}
  ports:
    - {name: postgresql, port: 5432}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: db, namespace: shop}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: shop}
spec:
  serviceName: db
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: db}
  template:
    metadata:
      labels: {app.kubernetes.io/name: db}
    spec:
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch}
      containers:
        - name: postgresql
          image: postgres:15-bookworm
          env:
            - {name: PGDATA, value: /var/lib/postgresql/data/db}
            - {name: PGHOST, value: 127.0.0.1}
            - {name: PGUSER, value: postgres}
            - name: PGPASSWORD
              valueFrom: {secretKeyRef: {name: db, key: password}}
          command:
            - bash
            - -euc
            - |
              if [ -s "$PGDATA/PG_VERSION" ]; then
                echo "Using the existing data"
              elif [ FIRST_ROLE = primary ]; then
                initdb --auth=scram-sha-256 --pwfile=<(echo "$PGPASSWORD")
                printf 'host %s all all scram-sha-256\n' all replication >> "$PGDATA/pg_hba.conf"
              else
                until pg_basebackup --host=db.shop.svc.clusterset.local --pgdata="$PGDATA" --checkpoint=fast --write-recovery-conf; do sleep 2; done
              fi
              exec postgres -c listen_addresses='*' -c unix_socket_directories=''
          readinessProbe:
            exec: {command: [pg_isready]}
            periodSeconds: 2
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql/data}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
