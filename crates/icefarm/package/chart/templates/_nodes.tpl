{{/* The spec of a node's pod. It takes Release, Values, the `count` of pods, the `paths` of their files, and `perSecret`. */}}
{{- define "icefarm.nodePod" -}}
{{- $this := list . "node" .Values.nodes -}}
{{ include "icefarm.pod" $this }}
{{ include "icefarm.spread" $this }}
{{- /* With fewer than three nodes, no wait would help. */}}
{{- $stopWait := ternary (int .Values.nodes.stopWaitSeconds) 0 (ge (int .count) 3) }}
terminationGracePeriodSeconds: {{ ternary 1 (add 60 $stopWait) .Values.maintenance }}
containers:
  - {{- include "icefarm.container" $this | nindent 4 }}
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
    {{- include "icefarm.probes" . | nindent 4 }}
    {{- end }}
    env:
      {{- with $.Values.logFormat }}
      - { name: ICEFARM_LOG_FORMAT, value: {{ quote . }} }
      {{- end }}
      {{- if $.Values.liveSecret }}
      - { name: ICEFARM_SECRETS, value: /etc/icefarm-secrets }
      {{- end }}
      {{- with $stopWait }}
      - { name: ICEFARM_AWAIT_OK_TO_STOP, value: "{{ . }}s" }
      {{- end }}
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
  {{- $slots := untilStep 1 (div (add .count 15) 16 | mul 16 | add1 | int) 1 }}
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
        {{- range $nth, $numbers := chunk .perSecret $slots }}
        - secret:
            name: {{ $.Release.Name }}-node{{ with $nth }}-more-{{ . }}{{ end }}
            optional: true
            items:
              {{- range $numbers }}
              {{- $pod := printf "%s-node-%d" $.Release.Name . }}
              {{- range keys $.paths | sortAlpha }}
              - { key: {{ $pod }}_{{ replace "/" "_" . }}, path: {{ $pod }}/{{ . }} }
              {{- end }}
              {{- end }}
        {{- end }}
  {{- with .Values.liveSecret }}
  - name: secrets
    secret: { secretName: {{ quote . }}, defaultMode: 0440 }
  {{- end }}
{{- end }}

{{/*
Fails if a rolling update to the pods' spec with this `checksum` would stop a ready node while another is not ready. It also takes Release
and `count`. The controller replaces pods from the highest number down. It looks neither at lower numbers nor at the disruption budget.
*/}}
{{- define "icefarm.checkRollout" -}}
{{- $checksums := dict }}
{{- range $pod := (lookup "v1" "Pod" .Release.Namespace "").items }}
  {{- range $pod.status.conditions }}
    {{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}
      {{- $_ := dig "annotations" "checksum/spec" "" $pod.metadata | set $checksums $pod.metadata.name }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $unready := list }}
{{- range until .count }}
  {{- $pod := printf "%s-node-%d" $.Release.Name (add1 .) }}
  {{- if not (hasKey $checksums $pod) }}
    {{- $unready = append $unready $pod }}
  {{- else if and $unready (ne (get $checksums $pod) $.checksum) }}
    {{- $advice := "Try again when all nodes are ready, or set nodes.updateStrategy to OnDelete: see Upgrades in docs/kubernetes.md" }}
    {{- fail (printf "not ready: %s. Restarting %s too could cost shards their quorum. %s" (join ", " $unready) $pod $advice) }}
  {{- end }}
{{- end }}
{{- end }}
