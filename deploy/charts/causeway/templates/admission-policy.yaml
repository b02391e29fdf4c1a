{{- include "causeway.applyDefaults" . -}}
{{- /*
Returns "true" if the release has the policy. With `auto`, an upgrade keeps what the Deployment records, because a new policy could
refuse writes that worked. lookup finds nothing during helm template, which therefore cannot recognise a new installation.
*/}}
{{- define "causeway.hasAdmissionPolicy" }}
{{- $isWanted := .Values.admissionPolicy.enabled }}
{{- if eq (toString $isWanted) "auto" }}
  {{- with lookup "apps/v1" "Deployment" .Release.Namespace "causeway" }}
    {{- $isWanted = dig "annotations" "install.causeway.dev/admission-policy" "" .metadata }}
  {{- else }}
    {{- $hasKind := .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy" }}
    {{- $isWanted = and $hasKind (lookup "v1" "Namespace" "" "kube-system") }}
  {{- end }}
{{- end }}
{{- if and $isWanted (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}true{{ end }}
{{- end }}

{{- if include "causeway.hasAdmissionPolicy" . }}
{{- $account := printf ":%s:%s'" .Release.Namespace (include "causeway.serviceAccountName" .) }}
{{- range include "causeway.manifest" (list . "admission-policy.yaml") | fromJsonArray }}
{{- range .spec.matchConditions }}
  {{- $_ := set . "expression" (replace ":causeway-system:causeway'" $account .expression) }}
{{- end }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
