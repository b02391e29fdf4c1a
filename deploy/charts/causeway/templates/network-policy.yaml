{{- include "causeway.applyDefaults" . -}}
{{- if or .Values.networkPolicy.enabled .Values.networkPolicy.allPods }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway
  {{- include "causeway.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway
  policyTypes: [Ingress]
  ingress:
    # The other replicas and the pod of `helm test` may always connect.
    - from:
        - podSelector:
            matchExpressions:
              - {key: app.kubernetes.io/name, operator: In, values: [causeway, causeway-test]}
    - ports:
        - {protocol: TCP, port: 7300}
      {{- with .Values.networkPolicy.gossipFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports:
        - {protocol: TCP, port: 7301}
      {{- with .Values.networkPolicy.checksFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports:
        - {protocol: UDP, port: 1053}
        - {protocol: TCP, port: 1053}
      {{- with .Values.networkPolicy.dnsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if .Values.outside.enabled }}
    - ports:
        - {protocol: UDP, port: 1054}
        - {protocol: TCP, port: 1054}
      from:
        {{- with .Values.networkPolicy.outsideFrom }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        {{- range (include "causeway.config" . | fromYaml).outside.allow | toStrings | join "," | nospace | splitList "," }}
        - ipBlock: {cidr: {{ quote . }}}
        {{- end }}
        {{- end }}
    {{- end }}
    {{- if .Values.xds.enabled }}
    - ports:
        - {protocol: TCP, port: 7302}
      {{- with .Values.networkPolicy.xdsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    - ports:
        - {protocol: TCP, port: 8300}
      {{- with .Values.networkPolicy.metricsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- /* Policies add up, so egress needs its own value: with `enabled`, an upgrade would widen a user's egress policy. */}}
{{- if .Values.networkPolicy.allPods }}
---
{{ include "causeway.manifest" (list . "network-policies.yaml") | fromJsonArray | last | toYaml }}
{{- end }}
