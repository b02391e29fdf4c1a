# Limits what the daemon's token may write. It needs Kubernetes 1.30.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - admission-policy.yaml
