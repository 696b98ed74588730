apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "hearth.fullname" . }}
  labels: {{- include "hearth.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "hearth.selector" . | nindent 6 }}
