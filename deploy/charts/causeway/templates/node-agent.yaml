{{- include "causeway.applyDefaults" . -}}
{{- $agent := .Values.nodeAgent }}
{{- if $agent.enabled }}
{{- range include "causeway.manifest" (list . "node-agent.yaml") | fromJsonArray }}
{{- if eq .kind "DaemonSet" }}
  {{- $pod := .spec.template }}
  {{- $_ := set $pod.metadata "labels" (include "causeway.podLabels" (list $ .metadata.name) | fromYaml) }}
  {{- $_ := set $pod.metadata "annotations" $.Values.auxiliaryPods.podAnnotations }}
  {{- range $key, $value := merge (pick $agent "nodeSelector" "affinity" "priorityClassName") (pick $.Values "imagePullSecrets") }}
    {{- if $value }}{{ $_ := set $pod.spec $key $value }}{{ end }}
  {{- end }}
  {{- $container := first $pod.spec.containers }}
  {{- $_ := mergeOverwrite $container (omit (include "causeway.container" $ | fromYaml) "securityContext") }}
  {{- $_ := set $container "resources" ($agent.resources | default dict) }}
{{- end }}
{{- if or (ne .kind "Namespace") $agent.createNamespace }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
{{- end }}
