# Resets dead connections on the clients' nodes: see manual/topics/node-agent.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - node-agent.yaml
patches:
  - target: {kind: Deployment, name: causeway}
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --node-agent-namespace=causeway-node-agent
