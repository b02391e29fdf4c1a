{{- include "causeway.applyDefaults" . -}}
{{- if eq .Values.certificate.mode "certManager" }}
{{- $certificate := include "causeway.manifest" (list . "certificate.yaml") | fromJsonArray | first }}
{{- $domain := .Values.config.trustDomain | default "causeway.dev" }}
{{- $uri := printf "spiffe://%s/clusterset/%s/cluster/%s" $domain .Values.clusterset .Values.clusterId }}
{{- $_ := set $certificate.spec "uris" (list $uri) }}
{{- if .Values.certificate.issuerRef.name }}
{{- $_ := set $certificate.spec "issuerRef" .Values.certificate.issuerRef }}
{{- else }}
{{- range include "causeway.manifest" (list . "issuer.yaml") | replace "CLUSTER_ID" .Values.clusterId | fromJsonArray }}
{{ toYaml . }}
---
{{- end }}
{{- end }}
{{ toYaml $certificate }}
{{- end }}
