{{- include "causeway.applyDefaults" . -}}
{{- /* These rules concern several values, or need a better message than values.schema.json gives. */}}
{{- $config := include "causeway.config" . | fromYaml }}
{{- range list "clusterId" "clusterset" }}
  {{- if hasKey $.Values.config . }}
    {{- fail (printf "config.%s is not allowed: set the value %s" . .) }}
  {{- end }}
{{- end }}
{{- range list "gossip" "dns" "http" "checks" }}
  {{- if dig . "listen" "" $config }}
    {{- fail (printf "config.%s.listen is not allowed: the Services and readiness probes of the chart use the default port" .) }}
  {{- end }}
{{- end }}
{{- if dig "outside" "listen" "" .Values.config }}
  {{- fail "config.outside.listen is not allowed: set outside.enabled" }}
{{- end }}
{{- range list "zone" "nameServers" "namespaces" "allow" }}
  {{- if and $.Values.outside.enabled (not (get $config.outside .)) }}
    {{- fail (printf "outside.enabled needs outside.%s" .) }}
  {{- end }}
{{- end }}
{{- if dig "xds" "listen" "" .Values.config }}
  {{- fail "config.xds.listen is not allowed: set xds.enabled, which also creates the Service" }}
{{- end }}
{{- if or (dig "nodeAgent" "namespace" "" .Values.config) (get .Values.config "nodeAgent.namespace") }}
  {{- fail "config.nodeAgent.namespace is not allowed: set nodeAgent.enabled, which also creates the DaemonSet" }}
{{- end }}
{{- if and .Values.nodeAgent.enabled (eq .Release.Namespace "causeway-node-agent") }}
  {{- fail "The node agent needs namespace causeway-node-agent for itself: install the chart in another one" }}
{{- end }}
{{- if and (ne .Values.service.type "LoadBalancer") (has "auto" (toStrings $config.gossip.advertise)) }}
  {{- fail (printf "gossip.advertise must list host:port, or be empty, with service.type %s: auto needs a load balancer" .Values.service.type) }}
{{- end }}
{{- if and (eq .Values.certificate.mode "certManager") (not .Values.clusterId) }}
  {{- fail "certificate.mode certManager needs clusterId, because the id is part of the certificate" }}
{{- end }}
{{- if eq .Values.certificate.mode "certManager" }}
  {{- /* lookup finds nothing during helm template. cert-manager keeps the controller's annotations when it takes a Secret over. */}}
  {{- $annotations := lookup "v1" "Secret" .Release.Namespace "causeway-tls" | dig "metadata" "annotations" dict }}
  {{- if and (hasKey $annotations "causeway.dev/cluster") (not (hasKey $annotations "cert-manager.io/certificate-name")) }}
    {{- fail "Secret causeway-tls is from Causeway's controller, so certificate.mode certManager would disconnect this cluster: see \"Change the issuer\" in causeway docs certificates" }}
  {{- end }}
{{- end }}
{{- if contains ":" (base .Values.image.repository) }}
  {{- fail (printf "image.repository must have no tag or digest: got %s; set image.tag or image.digest" .Values.image.repository) }}
{{- end }}
