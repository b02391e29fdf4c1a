{{- include "causeway.applyDefaults" . -}}
{{- range $object := include "causeway.manifest" (list . "alerts.yaml") | fromJsonArray }}
{{- $values := get (dict "PodMonitor" $.Values.podMonitor "PrometheusRule" $.Values.prometheusRule) .kind }}
{{- if $values.enabled }}
  {{- $_ := mergeOverwrite (unset .metadata.labels "release") (pick $.Values.commonLabels "release") ($values.labels | default dict) }}
  {{- with $values.interval }}
    {{- $_ := set (first $object.spec.podMetricsEndpoints) "interval" . }}
  {{- end }}
  {{- with $folder := $values.runbookUrl }}
    {{- range $object.spec.groups }}
      {{- range .rules }}
        {{- with .annotations }}
          {{- $_ := set . "runbook_url" (printf "%s/%s" (trimSuffix "/" $folder) (trimPrefix "deploy/runbooks/" .runbook_url)) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
{{- if .Values.dashboards.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: causeway-dashboards
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "causeway.labelsWith" (list . .Values.dashboards.labels) | nindent 4 }}
data:
  {{- /* The sidecar of Grafana writes the dashboards of all ConfigMaps into one folder, so their names need a prefix. */}}
  {{- range $path, $_ := .Files.Glob "files/dashboards/*.json" }}
  causeway-{{ base $path }}: {{ $.Files.Get $path | quote }}
  {{- end }}
{{- end }}
