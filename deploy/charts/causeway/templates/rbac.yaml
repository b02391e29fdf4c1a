{{- include "causeway.applyDefaults" . -}}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "causeway.serviceAccountName" . | quote }}
  {{- include "causeway.metadata" . | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{- $files := list "rbac.yaml" }}
{{- if eq (get .Values.config "clusterProperties") "keep" }}
  {{- $files = append $files "cluster-properties.yaml" }}
{{- end }}
{{- if eq (dig "istio" "serviceEntries" "" .Values.config) "write" }}
  {{- $files = append $files "istio-rbac.yaml" }}
{{- end }}
{{- if .Values.openshift.enabled }}
  {{- $files = append $files "openshift.yaml" }}
{{- end }}
{{- range $files }}
{{- range include "causeway.manifest" (list $ .) | fromJsonArray }}
{{- if contains "Role" .kind }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
{{- end }}
