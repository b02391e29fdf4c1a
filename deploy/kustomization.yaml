# This base has the objects of `causeway manifests`. An overlay adds the image and the cluster id: see manual/topics/install-options.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - crds/about.k8s.io_clusterproperties.yaml
  - crds/causeway.dev_clustersetmembers.yaml
  - crds/causeway.dev_failoverpolicies.yaml
  - crds/multicluster.x-k8s.io_serviceexports.yaml
  - crds/multicluster.x-k8s.io_serviceimports.yaml
  - rbac.yaml
  - replicas.yaml
  - dns/service.yaml
  - daemon.yaml
  - certificate-controller.yaml
patches:
  # Flux and Argo CD must not prune these: revocations would go with the CRDs, and the cluster's keys with the namespace.
  - target:
      kind: CustomResourceDefinition|Namespace
    patch: |
      kind: any
      metadata:
        name: any
        annotations:
          argocd.argoproj.io/sync-options: Prune=false,Delete=false
          kustomize.toolkit.fluxcd.io/prune: disabled
