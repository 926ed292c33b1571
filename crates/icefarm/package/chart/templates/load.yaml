{{- with .Values.load }}
{{- if .enabled }}
{{- $this := list $ "load" . }}
{{- $gateway := .gateway | default (printf "%s-public:%d" $.Release.Name (int $.Values.service.port)) }}
{{- $profile := empty .profile | ternary "/usr/local/share/icefarm/profiles/crowd.toml" "/etc/icefarm/load.toml" }}
{{- $start := empty .startAt | ternary "--prepare-only" (printf "--start-at=%s" .startAt) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
data: {{ merge (dict "load.toml" (b64enc .profile)) $.Values.cluster.operator | toJson }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot change, so other values make another one.
  name: {{ $.Release.Name }}-load-{{ list . $gateway (include "icefarm.pod" $this) $.Values.image | toJson | sha256sum | trunc 6 }}
  labels:
    {{- include "icefarm.selector" $this | nindent 4 }}
spec:
  completionMode: Indexed
  completions: {{ int .parts }}
  parallelism: {{ int .parts }}
  # A part that fails is not repeated, and does not stop the others.
  backoffLimitPerIndex: 0
  template:
    metadata:
      labels:
        {{- include "icefarm.selector" $this | nindent 8 }}
    spec:
      {{- include "icefarm.pod" $this | nindent 6 }}
      restartPolicy: Never
      containers:
        - {{- include "icefarm.container" $this | nindent 10 }}
          command: [sh, -c, 'exec icefarm-load run "$@" --part $((JOB_COMPLETION_INDEX + 1))/{{ int .parts }}', sh]
          args: {{ concat (list $profile "--json" "--out=/tmp/report" (printf "--gateway=%s" $gateway) $start) (toStrings .args) | toJson }}
          env:
            - { name: ICEFARM_CLUSTER, value: /etc/icefarm/client.toml }
          volumeMounts:
            - { name: profile, mountPath: /etc/icefarm, readOnly: true }
            - { name: scratch, mountPath: /tmp }
      volumes:
        - name: profile
          secret: { secretName: {{ $.Release.Name }}-load, defaultMode: 0440 }
        - { name: scratch, emptyDir: {} }
{{- end }}
{{- end }}
