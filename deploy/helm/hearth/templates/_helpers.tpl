{{/* A StatefulSet's name may have 52 characters. */}}
{{- define "hearth.fullname" -}}
{{- contains "hearth" .Release.Name | ternary .Release.Name (printf "%s-hearth" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "hearth.selector" -}}
app.kubernetes.io/name: hearth
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "hearth.labels" -}}
{{ include "hearth.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version }}
{{- end -}}

{{- define "hearth.serviceHost" -}}
{{ include "hearth.fullname" . }}.{{ .Release.Namespace }}.svc
{{- end -}}

{{- define "hearth.keysSecret" -}}
{{ .Values.keys.existingSecret | default (printf "%s-keys" (include "hearth.fullname" .)) }}
{{- end -}}

{{/* Takes the root context and a pod's ordinal. */}}
{{- define "hearth.podHost" -}}
{{- $root := first . -}}
{{- $name := include "hearth.fullname" $root -}}
{{ $name }}-{{ last . }}.{{ $name }}-nodes.{{ $root.Release.Namespace }}.svc
{{- end -}}

{{/* Takes the root context, a pod's ordinal and the cluster's id. */}}
{{- define "hearth.nodeToml" -}}
{{- $root := first . -}}
{{- $ordinal := index . 1 -}}
{{- $values := $root.Values -}}
{{- $name := include "hearth.fullname" $root -}}
{{- $service := include "hearth.serviceHost" $root -}}
{{- $own := include "hearth.podHost" (list $root $ordinal) -}}
[node]
id = {{ add1 $ordinal }}
group = {{ toJson $values.group }}
cluster_id = {{ toJson (last .) }}
dir = "/var/lib/hearth"

[listen]
grpc = "0.0.0.0:7400"
flight = "0.0.0.0:7401"
raft = "0.0.0.0:7402"
http = "0.0.0.0:7403"

[cluster]
bootstrap = {{ and $values.bootstrap (not $values.restore.from) }}
members = [
{{- range $member := until (int $values.replicas) }}
{{- $host := include "hearth.podHost" (list $root $member) }}
    { id = {{ add1 $member }}, grpc = "{{ $host }}:7400", flight = "{{ $host }}:7401", raft = "{{ $host }}:7402", http = "{{ $host }}:7403" },
{{- end }}
]

[security]
tls = "on"
sign_in = true
seal = true
cluster_file = "/etc/hearth/keys/cluster.pem"
names = {{ concat (list $own $name (trimSuffix ".svc" $service) $service (printf "%s.cluster.local" $service)) $values.names | toJson }}
{{- with $values.backup }}
{{- if or .existingClaim .bucket.name }}

[backup]
{{- if .existingClaim }}
dir = "/backups"
{{- end }}
{{- range $key, $value := .settings }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end }}
{{- if .bucket.name }}

[backup.bucket]
endpoint = {{ required "backup.bucket.endpoint is missing" .bucket.endpoint | toJson }}
name = {{ toJson .bucket.name }}
{{- with .bucket.prefix }}
prefix = {{ toJson . }}
{{- end }}
region = {{ required "backup.bucket.region is missing" .bucket.region | toJson }}
virtual_host = {{ .bucket.virtualHost }}
key_file = "/etc/hearth/bucket/key"
{{- end }}
{{- end }}
{{- with $values.config }}

{{ trim . }}
{{- end }}
{{- end -}}

{{/* Refuses values that contradict each other or would have no effect. */}}
{{- define "hearth.validate" -}}
{{- with .Values -}}
{{- $backups := or .backup.existingClaim .backup.bucket.name -}}
{{- if and .keys.existingSecret .keys.clusterPem -}}
{{- fail "set keys.existingSecret or keys.clusterPem, not both" -}}
{{- else if and .backup.existingClaim .backup.bucket.name -}}
{{- fail "set backup.existingClaim or backup.bucket.name, not both" -}}
{{- else if and (or .backup.bucket.endpoint .backup.bucket.existingSecret) (not .backup.bucket.name) -}}
{{- fail "backup.bucket.name is missing" -}}
{{- else if and (or .backup.settings .restore.from) (not $backups) -}}
{{- fail "backup.settings and restore.from need backup.existingClaim or backup.bucket.name" -}}
{{- else if and .restore.at (not .restore.from) -}}
{{- fail "restore.at needs restore.from" -}}
{{- else if eq .restore.from .clusterId -}}
{{- fail "a restored cluster needs a clusterId other than restore.from" -}}
{{- end -}}
{{- end -}}
{{- end -}}
