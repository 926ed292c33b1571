{{- with .Values.archiver }}
{{- if .enabled }}
{{- $this := list $ "archiver" . }}
{{- if not .target }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  {{- include "icefarm.claim" . | nindent 2 }}
---
{{- end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector:
    matchLabels:
      {{- include "icefarm.selector" $this | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "icefarm.selector" $this | nindent 8 }}
    spec:
      {{- include "icefarm.pod" $this | nindent 6 }}
      containers:
        - {{- include "icefarm.container" $this | nindent 10 }}
          {{- if $.Values.maintenance }}
          command: [sleep, infinity]
          {{- else }}
          args: {{ concat (list "admin" "backup" "create" (.target | default "/data/archive") "--follow") (toStrings .args) | toJson }}
          {{- end }}
          env:
            {{- with $.Values.logFormat }}
            - { name: ICEFARM_LOG_FORMAT, value: {{ quote . }} }
            {{- end }}
            - { name: ICEFARM_CLUSTER, value: /etc/icefarm/client.toml }
            {{- if .keySecret }}
            {{- include "icefarm.keyVariable" . | nindent 12 }}
            {{- end }}
          {{- with .environmentSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: profile, mountPath: /etc/icefarm, readOnly: true }
            - { name: scratch, mountPath: /tmp }
            {{- if .keySecret }}
            {{- include "icefarm.keyMount" . | nindent 12 }}
            {{- end }}
      volumes:
        - name: data
          {{- if .target }}
          emptyDir: {}
          {{- else }}
          persistentVolumeClaim: { claimName: {{ $.Release.Name }}-archiver }
          {{- end }}
        - name: profile
          secret: { secretName: {{ $.Release.Name }}-services, defaultMode: 0440 }
        # `admin backup verify` restores the world there.
        - { name: scratch, emptyDir: {} }
        {{- if .keySecret }}
        {{- include "icefarm.keyVolume" . | nindent 8 }}
        {{- end }}
{{- end }}
{{- end }}
