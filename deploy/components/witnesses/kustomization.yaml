# Lets the daemon find a node whose pod network has failed: see manual/topics/witnesses.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - witnesses.yaml
