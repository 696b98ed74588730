{{- include "hearth.validate" . -}}
{{- $name := include "hearth.fullname" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "hearth.labels" . | nindent 4 }}
data:
  {{- range $ordinal := until (int .Values.replicas) }}
  {{ $name }}-{{ $ordinal }}.toml: |
    {{- include "hearth.nodeToml" (list $ $ordinal $.Values.clusterId) | nindent 4 }}
  {{- end }}
  {{- with .Values.restore.from }}
  restore.toml: |
    {{- include "hearth.nodeToml" (list $ 0 .) | nindent 4 }}
  {{- end }}
  start.sh: |
    set -eu
    umask 077
    # The volume is empty, a restore into it was cut off, or the node has refused to found a cluster beside backups.
    if [ ! -d /var/lib/hearth/raft ] || [ -e /var/lib/hearth/restoring ] || [ -e /var/lib/hearth/unfounded ]; then
    {{- if .Values.restore.from }}
      # Once a restored cluster serves, a pod with a new volume copies from its peers instead.
      if [ "$POD_NAME" = {{ $name }}-0 ] &&
        ! curl --fail --silent --max-time 5 --noproxy '*' --cacert /etc/hearth/keys/cluster.pem \
          'https://{{ include "hearth.serviceHost" . }}:7403/readyz?for=hazards'; then
        cat /etc/hearth/config/restore.toml > /tmp/restore.toml
        hearth backup restore --config /tmp/restore.toml --new-cluster-id {{ squote .Values.clusterId }}
          {{- with .Values.restore.at }} --at {{ squote . }}{{ end }}
      fi
    {{- end }}
      # If a cluster exists that has no member at this address, the node joins it.
      touch /var/lib/hearth/joining
    fi
    exec hearth serve --config "/etc/hearth/config/$POD_NAME.toml" --rebuild
