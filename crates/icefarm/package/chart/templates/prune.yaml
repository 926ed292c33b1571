{{- with .Values.archiver }}
{{- if and .enabled .keep }}
{{- $this := list $ "prune" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
spec:
  schedule: {{ quote .pruneSchedule }}
  concurrencyPolicy: Forbid
  # The archive may be in the middle of a copy or a restore.
  suspend: {{ $.Values.maintenance }}
  jobTemplate:
    spec:
      backoffLimit: 2
      template:
        metadata:
          labels:
            {{- include "icefarm.selector" $this | nindent 12 }}
        spec:
          {{- include "icefarm.pod" $this | nindent 10 }}
          restartPolicy: Never
          containers:
            - {{- include "icefarm.container" $this | nindent 14 }}
              args: {{ list "admin" "backup" "prune" (.target | default "/data/archive") (print "--keep=" .keep) | toJson }}
              {{- with .environmentSecret }}
              envFrom:
                - secretRef: { name: {{ quote . }} }
              {{- end }}
              {{- if .keySecret }}
              env:
                {{- include "icefarm.keyVariable" . | nindent 16 }}
              {{- end }}
          {{- if or .keySecret (not .target) }}
              volumeMounts:
                {{- if not .target }}
                - { name: data, mountPath: /data }
                {{- end }}
                {{- if .keySecret }}
                {{- include "icefarm.keyMount" . | nindent 16 }}
                {{- end }}
          volumes:
            {{- if not .target }}
            - name: data
              persistentVolumeClaim: { claimName: {{ $.Release.Name }}-archiver }
            {{- end }}
            {{- if .keySecret }}
            {{- include "icefarm.keyVolume" . | nindent 12 }}
            {{- end }}
          {{- end }}
          {{- if not .target }}
          # The volume is attached to one machine at a time.
          affinity:
            podAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels:
                      {{- include "icefarm.selector" (list $ "archiver") | nindent 22 }}
          {{- end }}
{{- end }}
{{- end }}
