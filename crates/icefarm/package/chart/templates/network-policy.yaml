{{- with .Values.networkPolicy }}
{{- if .enabled }}
{{- $release := dict "matchLabels" (dict "app.kubernetes.io/name" "icefarm" "app.kubernetes.io/instance" $.Release.Name) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "icefarm.metadata" (list $ "private") | nindent 2 }}
spec:
  podSelector: {{ toJson $release }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {{ toJson $release }}
    {{- /* A rule with an empty `from` would admit everybody. */}}
    {{- with .adminFrom }}
    - from: {{ toJson . }}
      ports: [{ port: 8090, protocol: TCP }]
    {{- end }}
    {{- with .quicFrom }}
    - from: {{ toJson . }}
      ports: [{ port: 4400, protocol: UDP }]
    {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "icefarm.metadata" (list $ "public") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "icefarm.publicSelector" $ | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 8080, protocol: TCP }]
{{- end }}
{{- end }}
