# These policies deliver Causeway to all members. Karmada creates the namespace in the members by itself.
#
# The node ports that the control plane allocates may be in use in a member. With 0, each member allocates its own. If you
# choose a node port yourself, remove the first overrider.
apiVersion: policy.karmada.io/v1alpha1
kind: OverridePolicy
metadata:
  name: causeway-node-ports
  namespace: causeway-system
spec:
  resourceSelectors:
    - {apiVersion: v1, kind: Service, name: causeway-gossip}
  overrideRules:
    - overriders:
        plaintext:
          - {operator: add, path: /spec/ports/0/nodePort, value: 0}
          - {operator: add, path: /spec/healthCheckNodePort, value: 0}
---
apiVersion: policy.karmada.io/v1alpha1
kind: ClusterPropagationPolicy
metadata:
  name: causeway-crds
spec:
  # These CRDs belong to other projects, so Karmada must not overwrite those that a member already has.
  conflictResolution: Abort
  # Deleting a CRD in a member would delete all of its objects.
  preserveResourcesOnDeletion: true
  resourceSelectors:
    - {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, name: clusterproperties.about.k8s.io}
    - {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, name: serviceexports.multicluster.x-k8s.io}
    - {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, name: serviceimports.multicluster.x-k8s.io}
  placement:
    clusterTolerations:
      - operator: Exists
---
apiVersion: policy.karmada.io/v1alpha1
kind: ClusterPropagationPolicy
metadata:
  name: causeway
spec:
  # Karmada leaves the objects in a member that it no longer selects, so that `causeway uninstall` can drain the member first.
  preserveResourcesOnDeletion: true
  # Karmada takes over the objects that a member already has, for example when it joins again.
  conflictResolution: Overwrite
  # No Secret is selected: each member creates its own keys.
  resourceSelectors:
    - {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, name: clustersetmembers.causeway.dev}
    - {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, name: failoverpolicies.causeway.dev}
    - {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, name: causeway}
    - {apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, name: causeway}
    - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, name: causeway}
    - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, name: causeway-certificate}
    - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, name: causeway-view}
    - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, name: causeway}
    - {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRoleBinding, name: causeway-certificate}
    - {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, namespace: causeway-system}
    - {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, namespace: causeway-system}
    - {apiVersion: v1, kind: ServiceAccount, namespace: causeway-system, name: causeway}
    - {apiVersion: v1, kind: ServiceAccount, namespace: causeway-system, name: causeway-certificate}
    - {apiVersion: v1, kind: ConfigMap, namespace: causeway-system, name: causeway}
    - {apiVersion: v1, kind: Service, namespace: causeway-system}
    - {apiVersion: policy/v1, kind: PodDisruptionBudget, namespace: causeway-system}
    - {apiVersion: apps/v1, kind: Deployment, namespace: causeway-system}
  placement:
    # The daemon must stay in a member that Karmada has tainted, because the pods there still need its DNS.
    clusterTolerations:
      - operator: Exists
    replicaScheduling:
      replicaSchedulingType: Duplicated
