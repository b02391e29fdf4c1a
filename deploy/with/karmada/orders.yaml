# Karmada's control plane serves only this version.
apiVersion: multicluster.x-k8s.io/v1alpha1
kind: ServiceExport
metadata:
  name: orders
  namespace: shop
---
# Karmada schedules each object separately. With the export in every member, the pods are exported wherever they run.
# A member that joins later gets the export only after the last step of "Join" in README.md.
apiVersion: policy.karmada.io/v1alpha1
kind: PropagationPolicy
metadata:
  name: orders-export
  namespace: shop
spec:
  resourceSelectors:
    - {apiVersion: v1, kind: Service, name: orders}
    - {apiVersion: multicluster.x-k8s.io/v1alpha1, kind: ServiceExport, name: orders}
  placement:
    # During Karmada's own failover, the old pods serve until the new ones are ready. They must stay exported for that time.
    clusterTolerations:
      - operator: Exists
---
apiVersion: policy.karmada.io/v1alpha1
kind: PropagationPolicy
metadata:
  name: orders
  namespace: shop
spec:
  resourceSelectors:
    - {apiVersion: apps/v1, kind: Deployment, name: orders}
  placement:
    clusterAffinity:
      clusterNames: [west]
