# Permits a team to export services of namespace shop. An export opens a Service to every cluster of the clusterset, so permit it one
# namespace at a time:
#   kubectl -n shop create rolebinding service-exporter --role=service-exporter --group=TEAM
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: service-exporter
  namespace: shop
rules:
  - apiGroups: ["multicluster.x-k8s.io"]
    resources: ["serviceexports"]
    verbs: ["get", "list", "watch", "create", "update", "patch", "delete"]
