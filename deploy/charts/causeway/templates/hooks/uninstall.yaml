{{- include "causeway.applyDefaults" . -}}
{{- /*
Before Helm deletes anything, the Job moves traffic away, withdraws the exports, stops the daemon, and deletes the Services that the
daemon created. Its permissions exist only during the uninstallation.
*/}}
{{- define "causeway.uninstallMetadata" -}}
name: causeway-uninstall
labels:
  {{- include "causeway.labels" . | nindent 2 }}
annotations:
  helm.sh/hook: pre-delete
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: {{ quote .Release.Namespace }}
  {{- include "causeway.uninstallMetadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "causeway.uninstallMetadata" . | nindent 2 }}
rules:
  - apiGroups: ["causeway.dev"]
    resources: [clustersetmembers]
    verbs: [list, patch]
  - apiGroups: ["causeway.dev"]
    resources: [failoverpolicies]
    verbs: [list]
  - apiGroups: ["causeway.dev"]
    resources: [clustersetmembers/status, failoverpolicies/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [services]
    verbs: [list, delete]
  - apiGroups: ["discovery.k8s.io"]
    resources: [endpointslices]
    verbs: [list, delete]
  - apiGroups: ["multicluster.x-k8s.io"]
    resources: [serviceimports]
    verbs: [list, delete]
  - apiGroups: ["apps"]
    resources: [deployments]
    resourceNames: [causeway]
    verbs: [get, delete]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [coredns, coredns-custom, rke2-coredns-rke2-coredns]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  {{- include "causeway.uninstallMetadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: causeway-uninstall}
subjects:
  - kind: ServiceAccount
    name: causeway-uninstall
    namespace: {{ quote .Release.Namespace }}
---
apiVersion: batch/v1
kind: Job
metadata:
  namespace: {{ quote .Release.Namespace }}
  {{- include "causeway.uninstallMetadata" . | nindent 2 }}
    helm.sh/hook-weight: "1"
spec:
  backoffLimit: 3
  template:
    metadata:
      labels:
        {{- include "causeway.podLabels" (list . "causeway-uninstall") | nindent 8 }}
      {{- with .Values.auxiliaryPods.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      serviceAccountName: causeway-uninstall
      {{- include "causeway.pod" (list . .Values.auxiliaryPods dict) | nindent 6 }}
      containers:
        - name: uninstall
          {{- include "causeway.container" . | nindent 10 }}
          args: ["uninstall", "--yes", "--hook", "--drain", {{ quote .Values.uninstall.drainSeconds }}]
          {{- include "causeway.commandResources" . | nindent 10 }}
