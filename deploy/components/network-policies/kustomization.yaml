# Lets Causeway's pods work under a default deny: see manual/topics/network-policies.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - network-policies.yaml
