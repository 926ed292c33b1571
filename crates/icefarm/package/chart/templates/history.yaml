{{- with .Values.history }}
{{- if .replicas }}
{{- if and (gt (int .replicas) 1) (not .databaseSecret) }}
{{- fail "more than one of history.replicas needs history.databaseSecret: each would keep a feed of its own" }}
{{- end }}
{{- $this := list $ "history" . }}
# The service opens no port, so it has no probes. The nodes report whether it works.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
spec:
  serviceName: {{ $.Release.Name }}-history
  replicas: {{ .replicas }}
  podManagementPolicy: Parallel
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
      containers:
        - {{- include "icefarm.container" $this | nindent 10 }}
          args:
            - history
            - --data=/data
            {{- if .webhooksSecret }}
            - --webhooks=/etc/icefarm-secrets/webhooks.toml
            {{- end }}
            {{- range .args }}
            - {{ quote . }}
            {{- end }}
          env:
            {{- with $.Values.logFormat }}
            - { name: ICEFARM_LOG_FORMAT, value: {{ quote . }} }
            {{- end }}
            - { name: ICEFARM_CLUSTER, value: /etc/icefarm/client.toml }
            {{- with .databaseSecret }}
            - name: ICEFARM_DATABASE
              valueFrom:
                secretKeyRef: { name: {{ quote . }}, key: {{ $.Values.history.databaseSecretKey | default "url" | quote }} }
            {{- end }}
            {{- if .databaseCaSecret }}
            - { name: PGSSLMODE, value: verify-full }
            - { name: PGSSLROOTCERT, value: /etc/icefarm-database/ca.crt }
            {{- end }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: profile, mountPath: /etc/icefarm, readOnly: true }
            {{- if .webhooksSecret }}
            - { name: webhooks, mountPath: /etc/icefarm-secrets, readOnly: true }
            {{- end }}
            {{- if .databaseCaSecret }}
            - { name: database, mountPath: /etc/icefarm-database, readOnly: true }
            {{- end }}
      volumes:
        - name: profile
          secret: { secretName: {{ $.Release.Name }}-services, defaultMode: 0440 }
        {{- with .webhooksSecret }}
        - name: webhooks
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
        {{- with .databaseCaSecret }}
        # The Secret may hold the authority's key too.
        - name: database
          secret: { secretName: {{ quote . }}, defaultMode: 0440, items: [{ key: ca.crt, path: ca.crt }] }
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        {{- include "icefarm.claim" . | nindent 8 }}
{{- end }}
{{- end }}
