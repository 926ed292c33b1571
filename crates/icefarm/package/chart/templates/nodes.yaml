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
  minReadySeconds: {{ .Values.nodes.minReadySeconds }}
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
      terminationGracePeriodSeconds: {{ ternary 1 60 .Values.maintenance }}
      containers:
        - {{- include "icefarm.container" $this | nindent 10 }}
          {{- if .Values.maintenance }}
          command: [sleep, infinity]
          {{- else }}
          args:
            - node
            - --config=/etc/icefarm/$(POD_NAME)/node.toml
            - --listen={{ .Values.listen }}:4400
            - --listen-http={{ .Values.listen }}:8080
            - --await-founding
            - --watch-config
          {{- include "icefarm.probes" . | nindent 10 }}
          {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: ICEFARM_MACHINE
              valueFrom:
                fieldRef: { fieldPath: spec.nodeName }
            - name: ICEFARM_ZONE
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" }
          ports:
            - { name: quic, containerPort: 4400, protocol: UDP }
            - { name: http, containerPort: 8080 }
            - { name: admin, containerPort: 8090 }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: config, mountPath: /etc/icefarm, readOnly: true }
            {{- if .Values.liveSecret }}
            - { name: secrets, mountPath: /etc/icefarm-secrets, readOnly: true }
            {{- end }}
      volumes:
        {{- /* Pods that do not exist yet are listed too, up to a multiple of 16, so that adding a node seldom restarts the others. */}}
        {{- $slots := untilStep 1 (div (add (len $pods) 15) 16 | mul 16 | add1 | int) 1 }}
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap:
                  name: {{ .Release.Name }}-config
                  items:
                    - { key: world.toml, path: world.toml }
                    - { key: nodes.toml, path: nodes.toml }
                    {{- range $slots }}
                    - { key: live.toml, path: {{ $.Release.Name }}-node-{{ . }}/live.toml }
                    {{- end }}
              {{- range $nth, $numbers := chunk $perSecret $slots }}
              - secret:
                  name: {{ $.Release.Name }}-node{{ with $nth }}-more-{{ . }}{{ end }}
                  optional: true
                  items:
                    {{- range $numbers }}
                    {{- $pod := printf "%s-node-%d" $.Release.Name . }}
                    {{- range keys $paths | sortAlpha }}
                    - { key: {{ $pod }}_{{ replace "/" "_" . }}, path: {{ $pod }}/{{ . }} }
                    {{- end }}
                    {{- end }}
              {{- end }}
        {{- with .Values.liveSecret }}
        - name: secrets
          secret: { secretName: {{ quote . }}, defaultMode: 0440 }
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        {{- include "icefarm.claim" .Values.nodes | nindent 8 }}
