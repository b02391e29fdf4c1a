{{- include "causeway.applyDefaults" . -}}
{{- $witnesses := .Values.witnesses }}
{{- if $witnesses.enabled }}
{{- if semverCompare "<1.30.0-0" .Capabilities.KubeVersion.Version }}
  {{- fail (printf "witnesses.enabled needs Kubernetes 1.30 or newer: found %s" .Capabilities.KubeVersion.Version) }}
{{- end }}
{{- range include "causeway.manifest" (list . "witnesses.yaml") | fromJsonArray }}
{{- if eq .kind "DaemonSet" }}
  {{- $pod := .spec.template }}
  {{- $_ := set $pod.metadata "labels" (include "causeway.podLabels" (list $ .metadata.name) | fromYaml) }}
  {{- $_ := set $pod.metadata "annotations" $.Values.auxiliaryPods.podAnnotations }}
  {{- range $key, $value := merge (pick $witnesses "affinity" "priorityClassName") (pick $.Values "imagePullSecrets") }}
    {{- if $value }}{{ $_ := set $pod.spec $key $value }}{{ end }}
  {{- end }}
  {{- $_ := mergeOverwrite $pod.spec.securityContext $.Values.podSecurityContext }}
  {{- $_ := mergeOverwrite (first $pod.spec.containers) (pick $witnesses "image" "resources") (pick $.Values "securityContext") }}
{{- end }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
