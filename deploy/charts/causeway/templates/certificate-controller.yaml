{{- include "causeway.applyDefaults" . -}}
{{- if eq .Values.certificate.mode "own" }}
{{- range include "causeway.manifest" (list . "certificate-controller.yaml") | fromJsonArray }}
{{- if ne .kind "Deployment" }}
{{ toYaml . }}
---
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: causeway-certificate
  {{- include "causeway.metadata" . | nindent 2 }}
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-certificate
  template:
    metadata:
      labels:
        {{- include "causeway.podLabels" (list . "causeway-certificate") | nindent 8 }}
      annotations:
        {{- merge (dict "checksum/config" (include "causeway.config" . | sha256sum)) .Values.auxiliaryPods.podAnnotations | toYaml | nindent 8 }}
    spec:
      serviceAccountName: causeway-certificate
      {{- include "causeway.pod" (list . .Values.auxiliaryPods dict) | nindent 6 }}
      containers:
        - name: certificate
          {{- include "causeway.container" . | nindent 10 }}
          args: ["certificate", "--config", "/etc/causeway/daemon.yaml"]
          {{- if .Values.clusterId }}
          {{- include "causeway.clusterIdEnv" . | nindent 10 }}
          {{- end }}
          {{- include "causeway.commandResources" . | nindent 10 }}
          volumeMounts:
            - name: settings
              mountPath: /etc/causeway
      volumes:
        - name: settings
          configMap:
            name: causeway
{{- end }}
