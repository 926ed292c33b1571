{{- if .Values.gateways.replicas }}
{{- $this := list . "gateway" .Values.gateways }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
data:
  {{- range $path, $content := .Values.cluster.gateway }}
  {{ replace "/" "_" $path }}: {{ quote $content }}
  {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
spec:
  # The others must have room for the players who are handed over.
  maxUnavailable: 25%
  selector:
    matchLabels:
      {{- include "icefarm.selector" $this | nindent 6 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
spec:
  replicas: {{ .Values.gateways.replicas }}
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 25% }
  selector:
    matchLabels:
      {{- include "icefarm.selector" $this | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "icefarm.selector" $this | nindent 8 }}
    spec:
      {{- include "icefarm.pod" $this | nindent 6 }}
      {{- include "icefarm.spread" $this | nindent 6 }}
      terminationGracePeriodSeconds: 60
      containers:
        - {{- include "icefarm.container" $this | nindent 10 }}
          args:
            - gateway
            - --config=/etc/icefarm/gateway.toml
            - --http=$(POD_NAME):8080
            - --listen-http={{ .Values.listen }}:8080
            - --watch-config
          {{- include "icefarm.probes" . | nindent 10 }}
          env:
            {{- with $.Values.logFormat }}
            - { name: ICEFARM_LOG_FORMAT, value: {{ quote . }} }
            {{- end }}
            {{- if $.Values.liveSecret }}
            - { name: ICEFARM_SECRETS, value: /etc/icefarm-secrets }
            {{- end }}
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: admin, containerPort: 8090 }
          volumeMounts:
            - { name: config, mountPath: /etc/icefarm, readOnly: true }
            {{- if .Values.liveSecret }}
            - { name: secrets, mountPath: /etc/icefarm-secrets, readOnly: true }
            {{- end }}
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap:
                  name: {{ .Release.Name }}-config
                  items:
                    - { key: live.toml, path: live.toml }
              - secret:
                  name: {{ .Release.Name }}-gateway
                  items:
                    {{- range keys (.Values.cluster.gateway | default dict) | sortAlpha }}
                    - { key: {{ replace "/" "_" . }}, path: {{ . }} }
                    {{- end }}
        {{- with .Values.liveSecret }}
        - name: secrets
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
{{- end }}
