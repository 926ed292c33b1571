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
    {{- include "icefarm.toml" (omit (.Values.live | default dict) "http_admin") | trim | nindent 4 }}
