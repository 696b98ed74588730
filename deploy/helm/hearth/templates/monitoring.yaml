{{- $name := include "hearth.fullname" . }}
{{- if .Values.serviceMonitor.enabled }}
{{- $secret := .Values.serviceMonitor.existingSecret | default (printf "%s-metrics" $name) }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- merge (include "hearth.labels" . | fromYaml) .Values.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  # The rules and the dashboard expect job="hearth".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "hearth.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: http
      path: /metrics
      scheme: https
      interval: {{ .Values.serviceMonitor.interval }}
      authorization:
        credentials: { name: {{ $secret }}, key: token }
      tlsConfig:
        serverName: {{ include "hearth.serviceHost" . }}
        ca:
          secret: { name: {{ $secret }}, key: ca.pem }
{{- end }}
{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- merge (include "hearth.labels" . | fromYaml) .Values.prometheusRule.labels | toYaml | nindent 4 }}
spec: {{- .Files.Get "files/alerts.yml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
