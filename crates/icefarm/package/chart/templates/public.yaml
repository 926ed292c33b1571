{{- $this := list . "public" }}
apiVersion: v1
kind: Service
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  {{- if ne .Values.service.type "ClusterIP" }}
  # Rate limits need the players' own addresses.
  externalTrafficPolicy: Local
  {{- end }}
  selector:
    {{- include "icefarm.publicSelector" . | nindent 4 }}
  ports:
    - { name: http, port: {{ .Values.service.port }}, targetPort: http }
{{- with .Values.ingress }}
{{- if .host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
  {{- $annotations := .annotations }}
  {{- if .byArea }}
  {{- $byArea := dict
    "haproxy.org/load-balance" "url_param area"
    "haproxy.org/backend-config-snippet" "hash-type consistent\nhash-balance-factor 125\noption redispatch 1\n"
    "nginx.ingress.kubernetes.io/upstream-hash-by" "$icefarm_area"
  }}
  {{- $annotations = merge (dict) (.annotations | default dict) $byArea }}
  {{- end }}
  annotations: {{ toJson $annotations }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .tlsSecret }}
  tls:
    - { hosts: [{{ quote .host }}], secretName: {{ quote .tlsSecret }} }
  {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: { name: {{ $.Release.Name }}-public, port: { name: http } }
{{- end }}
{{- end }}
