{{/*
Gives each empty key its default: Helm deletes such a key, for example `config:` with all entries commented out. Every template
calls this first, because Helm defines no order for them. files/defaults.yaml is a link to values.yaml.
*/}}
{{- define "causeway.applyDefaults" }}
{{- /* The templates share the root context, and only the first of them still sees the empty keys. */}}
{{- if not (hasKey . "warnings") }}
  {{- $_ := set . "warnings" list }}
  {{- range $key, $value := pick .Values "config" "members" }}
    {{- include "causeway.findWarnings" (list $ $key $value) }}
  {{- end }}
{{- end }}
{{- include "causeway.dropNulls" .Values }}
{{- $defaults := .Files.Get "files/defaults.yaml" | fromYaml }}
{{- /* With --reuse-values, a release from before the node agent has none of its defaults. Its resources are missing, not removed. */}}
{{- $agent := .Values.nodeAgent | default dict }}
{{- if not (dig "nodeSelector" "kubernetes.io/os" "" $agent) }}
  {{- $_ := set .Values "nodeAgent" (merge $agent (pick $defaults.nodeAgent "resources")) }}
{{- end }}
{{- include "causeway.fillDefaults" (list .Values $defaults) }}
{{- end }}

{{- define "causeway.dropNulls" }}
{{- range $key, $value := omit . "global" }}
  {{- if kindIs "invalid" $value }}
    {{- $_ := unset $ $key }}
  {{- else if kindIs "map" $value }}
    {{- include "causeway.dropNulls" $value }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The arguments are a map of values and its defaults. For the omitted keys, null removes the default, as in other charts. */}}
{{- define "causeway.fillDefaults" }}
{{- $values := first . }}
{{- range $key, $default := omit (last .) "resources" "podLabels" "labels" "advertise" }}
  {{- if not (hasKey $values $key) }}
    {{- $_ := set $values $key $default }}
  {{- else if kindIs "map" $default }}
    {{- include "causeway.fillDefaults" (list (get $values $key) $default) }}
  {{- end }}
{{- end }}
{{- end }}
