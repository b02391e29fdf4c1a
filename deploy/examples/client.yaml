# A pod from which to call the other examples, with `kubectl exec`.
apiVersion: v1
kind: Pod
metadata:
  name: client
  namespace: shop
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: client
      image: busybox:1.37
      command: [sleep, "86400"]
      # The Pod Security Standard "restricted" requires these settings.
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
        seccompProfile: {type: RuntimeDefault}
