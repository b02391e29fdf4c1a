{{- include "causeway.applyDefaults" . -}}
apiVersion: v1
kind: Pod
metadata:
  name: causeway-test
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "causeway.labelsWith" (list . (include "causeway.podLabels" (list . "causeway-test") | fromYaml)) | nindent 4 }}
  annotations:
    {{- with omit .Values.auxiliaryPods.podAnnotations "helm.sh/hook" "helm.sh/hook-delete-policy" }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    helm.sh/hook: test
    # The pod stays, so that `helm test --logs` can read its log.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "causeway.pod" (list . .Values.auxiliaryPods dict) | nindent 2 }}
  containers:
    - name: check
      {{- include "causeway.container" . | nindent 6 }}
      args:
        - check
        - --in-cluster
        - --daemon-namespace={{ .Release.Namespace }}
        - --only=daemon,dns
        - --fail-on=critical
        # CoreDNS can take two minutes to load a changed Corefile.
        - --timeout=150s
      {{- include "causeway.commandResources" . | nindent 6 }}
