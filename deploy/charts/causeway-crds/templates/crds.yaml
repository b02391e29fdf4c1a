{{- /* The CRDs are templates, because Helm never upgrades those in a folder crds/. Deleting one would delete all its objects. */}}
{{- $keep := dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false,Delete=false" }}
{{- $groups := dict "multicluster.x-k8s.io" .Values.multiCluster "about.k8s.io" .Values.clusterProperty "causeway.dev" .Values.causeway }}
{{- range $path, $_ := .Files.Glob "files/*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- /* An empty key means the default. */}}
{{- if ne (get $groups $crd.spec.group | default dict | dig "enabled" true | toString) "false" }}
{{- with $.Values.commonLabels }}{{ $_ := merge $crd (dict "metadata" (dict "labels" .)) }}{{ end }}
---
{{ merge $crd (dict "metadata" (dict "annotations" $keep)) | toYaml }}
{{- end }}
{{- else }}
{{- fail "files/ has no CRDs: use the packaged chart, or a complete clone with symbolic links" }}
{{- end }}
