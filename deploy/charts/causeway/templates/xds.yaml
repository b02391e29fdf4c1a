{{- include "causeway.applyDefaults" . -}}
{{- if .Values.xds.enabled }}
# The output of `causeway xds-bootstrap` has the name and port of this Service.
apiVersion: v1
kind: Service
metadata:
  name: causeway-xds
  {{- include "causeway.metadata" . | nindent 2 }}
spec:
  selector:
    app.kubernetes.io/name: causeway
  ports:
    - name: xds
      port: 7302
      appProtocol: tcp # A sidecar must not put its own time limits on the streams.
{{- end }}
