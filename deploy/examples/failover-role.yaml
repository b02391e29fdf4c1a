# Permits a team to decide where this cluster's traffic to the services of namespace shop goes:
#   kubectl -n shop create rolebinding failover-editor --role=failover-editor --group=TEAM
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: failover-editor
  namespace: shop
rules:
  - apiGroups: ["causeway.dev"]
    resources: ["failoverpolicies"]
    verbs: ["get", "list", "watch", "create", "update", "patch", "delete"]
