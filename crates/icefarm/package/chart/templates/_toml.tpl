{{/* Helm's toToml would write whole numbers as fractions. */}}

{{/* A document, with a line for each key. Keys that are null or an empty table are left out. */}}
{{- define "icefarm.toml" -}}
{{- range $key, $value := . }}
  {{- if kindIs "map" $value }}
    {{- range include "icefarm.toml" $value | splitList "\n" | compact }}
      {{- printf "%s.%s\n" (include "icefarm.tomlKey" $key) . }}
    {{- end }}
  {{- else if not (kindIs "invalid" $value) }}
    {{- printf "%s = %s\n" (include "icefarm.tomlKey" $key) (include "icefarm.tomlValue" $value) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "icefarm.tomlKey" -}}
{{ regexMatch "^[A-Za-z0-9_-]+$" . | ternary . (toJson .) }}
{{- end }}

{{/* A value on one line. Strings, numbers and booleans are written as in JSON. */}}
{{- define "icefarm.tomlValue" -}}
{{- if kindIs "map" . }}
  {{- include "icefarm.toml" . | splitList "\n" | compact | join ", " | printf "{ %s }" }}
{{- else if kindIs "slice" . }}
  {{- $items := list }}
  {{- range . }}
    {{- $items = include "icefarm.tomlValue" . | append $items }}
  {{- end }}
  {{- join ", " $items | printf "[%s]" }}
{{- else }}
  {{- toJson . }}
{{- end }}
{{- end }}
