# In each cluster that is to prefer its local pods: then the nearest others, which stand in reserve. Every field: kubectl explain failoverpolicies.causeway.dev.spec
apiVersion: causeway.dev/v1alpha1
kind: FailoverPolicy
metadata:
  name: cart
  namespace: shop
spec:
  targetRef:
    name: cart
