{{- $this := list . "node" .Values.nodes }}
{{- $pods := include "icefarm.nodeFiles" . | fromJson }}
{{- $paths := dict }}
{{- /* A Secret holds at most 1 MiB, so each has the files of 64 pods. */}}
{{- $perSecret := 64 }}
{{- range $nth, $numbers := untilStep 1 (len $pods | add1 | int) 1 | chunk $perSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Release.Name }}-node{{ with $nth }}-more-{{ . }}{{ end }}
  labels:
    {{- include "icefarm.selector" $this | nindent 4 }}
data:
  {{- range $numbers }}
  {{- $pod := printf "%s-node-%d" $.Release.Name . }}
  {{- range $path, $content := get $pods $pod }}
  {{- $_ := set $paths $path true }}
  {{ $pod }}_{{ replace "/" "_" $path }}: {{ quote $content }}
  {{- end }}
  {{- end }}
---
{{- end }}
apiVersion: v1
kind: Service
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
spec:
  clusterIP: None
  # Nodes become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector:
    {{- include "icefarm.selector" $this | nindent 4 }}
  ports:
    - { name: quic, port: 4400, protocol: UDP }
    - { name: admin, port: 8090 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
spec:
  # Any two nodes may be the majority of a shard.
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "icefarm.selector" $this | nindent 6 }}
---
{{- $spec := include "icefarm.nodePod" (dict "Release" .Release "Values" .Values "count" (len $pods) "paths" $paths "perSecret" $perSecret) }}
{{- $checksum := fromYaml $spec | toJson | sha256sum }}
{{- $rolls := ne .Values.nodes.updateStrategy "OnDelete" }}
{{- if and $rolls (not .Values.maintenance) }}
{{- include "icefarm.checkRollout" (dict "Release" .Release "count" (len $pods) "checksum" $checksum) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "icefarm.metadata" $this | nindent 2 }}
spec:
  serviceName: {{ .Release.Name }}-node
  replicas: {{ len $pods }}
  ordinals: { start: 1 }
  # No node is ready without the others. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ quote .Values.nodes.updateStrategy }}
    {{- if $rolls }}
    # This is the default. OnDelete forbids it, and Helm removes only what it has set.
    rollingUpdate: { partition: 0 }
    {{- end }}
  minReadySeconds: {{ .Values.nodes.minReadySeconds }}
  selector:
    matchLabels:
      {{- include "icefarm.selector" $this | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "icefarm.selector" $this | nindent 8 }}
      annotations:
        checksum/spec: {{ quote $checksum }}
    spec:
      {{- $spec | nindent 6 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        {{- include "icefarm.claim" .Values.nodes | nindent 8 }}
