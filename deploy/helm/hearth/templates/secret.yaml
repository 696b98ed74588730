{{- if .Values.keys.clusterPem }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "hearth.keysSecret" . }}
  labels: {{- include "hearth.labels" . | nindent 4 }}
  # The volumes outlive the release, and cannot be read without these keys.
  annotations: { helm.sh/resource-policy: keep }
data:
  cluster.pem: {{ b64enc .Values.keys.clusterPem }}
{{- end }}
