# Limits the daemon's token to Causeway's own objects, which RBAC cannot do. It needs Kubernetes 1.30: see manual/reference/security.md.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        resources: ["services", "endpoints"]
        apiVersions: ["*"]
        operations: ["CREATE", "UPDATE", "DELETE"]
      - apiGroups: ["discovery.k8s.io"]
        resources: ["endpointslices"]
        apiVersions: ["*"]
        operations: ["CREATE", "UPDATE", "DELETE"]
      - apiGroups: ["multicluster.x-k8s.io"]
        resources: ["serviceimports", "serviceimports/status"]
        apiVersions: ["*"]
        operations: ["CREATE", "UPDATE", "DELETE"]
      - apiGroups: ["networking.istio.io"]
        resources: ["serviceentries"]
        apiVersions: ["*"]
        operations: ["CREATE", "UPDATE", "DELETE"]
  matchConditions:
    # kustomize does not change the namespace in this text. With another namespace, patch it.
    - name: daemon
      expression: request.userInfo.username == 'system:serviceaccount:causeway-system:causeway'
  variables:
    - name: kind
      expression: request.kind.kind
    - name: isDeletion
      expression: request.operation == 'DELETE'
    # The object to be written or deleted.
    - name: target
      expression: "variables.isDeletion ? dyn(oldObject) : dyn(object)"
    - name: labels
      expression: variables.target.metadata.?labels.orValue({})
    - name: ownLabel
      expression: "variables.kind == 'EndpointSlice' ? 'endpointslice.kubernetes.io/managed-by' : 'causeway.dev/managed-by'"
    - name: ownValue
      expression: "variables.kind == 'EndpointSlice' ? 'causeway.dev' : 'causeway'"
    # The Service that the object is, or belongs to.
    - name: service
      expression: >-
        variables.kind == 'EndpointSlice'
        ? variables.labels[?'kubernetes.io/service-name'].orValue('')
        : variables.target.metadata.name
    - name: isDerived
      expression: variables.service.matches('^derived-[0-9a-v]{10}$')
    # If a user has removed the label, managedFields still shows that the daemon wrote the object. The daemon restores the label.
    - name: wasOwn
      expression: >-
        dyn(oldObject).metadata.?labels[?variables.ownLabel].orValue('') == variables.ownValue ||
        dyn(oldObject).metadata.?managedFields.orValue([]).exists(entry, entry.?manager.orValue('') == 'causeway')
    # Kubernetes does not delete these objects when a derived Service loses its selector.
    - name: isLeftByKubernetes
      expression: >-
        variables.isDerived && (variables.kind == 'Endpoints' || variables.kind == 'EndpointSlice' &&
        variables.labels[?variables.ownLabel].orValue('') in
        ['endpointslice-controller.k8s.io', 'endpointslicemirroring-controller.k8s.io'])
    # If a finalizer holds a deleted slice of a derived Service, the daemon empties it.
    - name: isEmptied
      expression: >-
        request.operation == 'UPDATE' && variables.kind == 'EndpointSlice' && variables.isDerived &&
        has(dyn(oldObject).metadata.deletionTimestamp) &&
        dyn(oldObject).metadata.?labels[?'kubernetes.io/service-name'].orValue('') == variables.service
    # Slices of imports name a derived Service, or a text that no Service can have as its name.
    - name: isAttachedSlice
      expression: variables.kind == 'EndpointSlice' && !variables.isDerived && variables.service.matches('^[-a-z0-9]+$')
    - name: isProtected
      expression: >-
        request.namespace.startsWith('kube-') || request.namespace.startsWith('openshift') ||
        request.namespace == request.userInfo.username.split(':')[2] ||
        request.namespace == 'default' && variables.service == 'kubernetes'
    - name: isPermitted
      expression: >-
        has(namespaceObject.metadata.annotations) && 'causeway.dev/attachable' in namespaceObject.metadata.annotations &&
        namespaceObject.metadata.annotations['causeway.dev/attachable'].split(',').exists(name, name.trim() == variables.service)
  validations:
    - expression: >-
        request.operation == 'CREATE' || variables.wasOwn || variables.isDeletion && variables.isLeftByKubernetes ||
        variables.isEmptied
      message: The daemon may change and delete only its own objects
      reason: Forbidden
    - expression: >-
        variables.isDeletion || request.?subResource.orValue('') == 'status' ||
        variables.labels[?variables.ownLabel].orValue('') == variables.ownValue
      message: The daemon may write only objects with its managed-by label
      reason: Forbidden
    - expression: variables.kind != 'Service' || variables.isDerived
      message: The daemon may write only derived Services
      reason: Forbidden
    - expression: >-
        variables.kind != 'Service' || variables.isDeletion ||
        variables.target.spec.type == 'ClusterIP' && size(variables.target.spec.?externalIPs.orValue([])) == 0
      message: The daemon may write only Services of type ClusterIP, without externalIPs
      reason: Forbidden
    - expression: variables.isDeletion || !variables.isAttachedSlice || !variables.isProtected || variables.isPermitted
      messageExpression: >-
        'Service ' + string(variables.service) + ' is protected. To permit attaching it, add its name to the annotation ' +
        'causeway.dev/attachable of namespace ' + request.namespace
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway
spec:
  policyName: causeway
  validationActions: ["Deny"]
