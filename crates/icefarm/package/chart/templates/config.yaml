{{- $live := .Values.live }}
{{- $accounts := $live.accounts | default dict }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "icefarm.metadata" (list . "config") | nindent 2 }}
data:
  world.toml: {{ toJson .Values.cluster.world }}
  {{- /* Always there, so that running pods find the list when their node.toml begins to name it. */}}
  nodes.toml: {{ .Values.cluster.nodeList | default "nodes = []" | toJson }}
  live.toml: |
    http_admin = "{{ .Values.listen }}:8090"
    {{- include "icefarm.tomlKeys" (omit $live "http_admin" "http" "accounts") | indent 4 }}
    [http]
    {{- include "icefarm.tomlKeys" $live.http | indent 4 }}
    [accounts]
    {{- include "icefarm.tomlKeys" (omit $accounts "providers") | indent 4 }}
    {{- range $accounts.providers }}
    [[accounts.providers]]
    {{- include "icefarm.tomlKeys" . | indent 4 }}
    {{- end }}
