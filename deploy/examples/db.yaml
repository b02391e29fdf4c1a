# Two pods with names of their own. Exported, each has a name in every cluster:
# db-0.<cluster id>.db.shop.svc.clusterset.local.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: db
  namespace: shop
  labels:
    app.kubernetes.io/name: db
spec:
  serviceName: db
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: db
  template:
    metadata:
      labels:
        app.kubernetes.io/name: db
    spec:
      containers:
        - name: db
          image: redis:8-alpine
          ports:
            - name: redis
              containerPort: 6379
          # The Pod Security Standard "restricted" requires these settings.
          securityContext:
            runAsNonRoot: true
            runAsUser: 999 # The image's user redis, which owns /data.
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
---
apiVersion: v1
kind: Service
metadata:
  name: db
  namespace: shop
  labels:
    app.kubernetes.io/name: db
spec:
  clusterIP: None
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: db
  ports:
    - name: redis
      port: 6379
      targetPort: redis
