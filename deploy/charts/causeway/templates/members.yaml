{{- include "causeway.applyDefaults" . -}}
{{- /* The daemon creates the ClusterSetMember of its own cluster, and Helm would refuse to adopt it. */}}
{{- range $name, $spec := omit .Values.members .Values.clusterId }}
---
apiVersion: causeway.dev/v1alpha1
kind: ClusterSetMember
metadata:
  name: {{ quote $name }}
  labels:
    {{- include "causeway.labels" $ | nindent 4 }}
spec:
  {{- toYaml $spec | nindent 2 }}
{{- end }}
