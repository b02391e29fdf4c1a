{{- include "causeway.applyDefaults" . -}}
{{- /* helm template does not print the notes. */ -}}
{{ range .warnings -}}
# WARNING: {{ . }}
{{ end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: causeway
  {{- include "causeway.metadata" . | nindent 2 }}
data:
  daemon.yaml: |
    {{- include "causeway.config" . | nindent 4 }}
{{- if .Values.clusterId }}
---
# The API server refuses a change of this ConfigMap, so the pods keep the id of their certificate with every deployment tool.
# It stays after an uninstallation, as the cluster's keys do.
apiVersion: v1
kind: ConfigMap
metadata:
  name: causeway-cluster-id
  {{- include "causeway.metadata" . | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
immutable: true
data:
  clusterId: {{ .Values.clusterId | quote }}
{{- end }}
