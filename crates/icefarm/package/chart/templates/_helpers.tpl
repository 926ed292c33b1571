{{/* The templates that take a list expect the root context, and then a component's name. */}}

{{- define "icefarm.selector" -}}
app.kubernetes.io/name: icefarm
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ index . 1 }}
{{- end }}

{{/* The pods that serve the players. */}}
{{- define "icefarm.publicSelector" -}}
{{ include "icefarm.selector" (list . (ternary "node" "gateway" (empty .Values.gateways.replicas))) }}
{{- end }}

{{- define "icefarm.metadata" -}}
name: {{ (first .).Release.Name }}-{{ index . 1 }}
labels:
  {{- include "icefarm.selector" . | nindent 2 }}
{{- end }}

{{/* What all pods share. The third item is the component's values. */}}
{{- define "icefarm.pod" -}}
{{- $values := (first .).Values -}}
automountServiceAccountToken: false
{{- /* A release called icefarm would otherwise get variables that the program takes for its own. */}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- with $values.user }}
  runAsUser: {{ int64 . }}
  runAsGroup: {{ int64 . }}
  fsGroup: {{ int64 . }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
imagePullSecrets: {{ toJson $values.imagePullSecrets }}
nodeSelector: {{ toJson (index . 2).nodeSelector }}
tolerations: {{ toJson (index . 2).tolerations }}
{{- end }}

{{/* What all containers share. The third item is the component's values. */}}
{{- define "icefarm.container" -}}
name: {{ index . 1 }}
image: {{ required "set image to REPOSITORY:TAG" (first .).Values.image | quote }}
resources: {{ toJson (index . 2).resources }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "icefarm.spread" -}}
{{- $zone := "topology.kubernetes.io/zone" }}
{{- $selector := dict "matchLabels" (include "icefarm.selector" . | fromYaml) | toJson }}
{{- $spread := printf "labelSelector: %s" $selector }}
{{- $avoid := $spread }}
{{- /* A Deployment places new pods while the old ones run, so only those of the new revision may count. A StatefulSet deletes first. */}}
{{- if eq (index . 1) "gateway" }}
  {{- $spread = printf "%s, matchLabelKeys: [pod-template-hash]" $spread }}
  {{- if semverCompare ">=1.31.0-0" (first .).Capabilities.KubeVersion.Version }}
    {{- $avoid = $spread }}
  {{- end }}
{{- end -}}
topologySpreadConstraints:
  - { topologyKey: kubernetes.io/hostname, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway, {{ $spread }} }
{{- if eq (first .).Values.zoneSpread "ScheduleAnyway" }}
{{- /* A second constraint would switch the first off on machines without a zone: the scheduler ignores those that lack any key. */}}
affinity:
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - { weight: 100, podAffinityTerm: { topologyKey: {{ $zone }}, {{ $avoid }} } }
{{- else }}
  - { topologyKey: {{ $zone }}, maxSkew: 1, whenUnsatisfiable: {{ quote (first .).Values.zoneSpread }}, {{ $spread }} }
{{- end }}
{{- end }}

{{/* The operators' port needs no token, and is plain HTTP whatever the public one speaks. */}}
{{- define "icefarm.probes" -}}
{{- /* A node answers only after its recovery, which may take long on a large disk. */ -}}
startupProbe:
  httpGet: { path: /healthz, port: admin }
  periodSeconds: 2
  failureThreshold: 900
{{- /* Not /readyz: a restart does not bring back a lost quorum. */}}
livenessProbe:
  httpGet: { path: /healthz, port: admin }
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: { path: /readyz, port: admin }
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 3
{{- end }}

{{/* The spec of a claim, from a component's values. */}}
{{- define "icefarm.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: { storage: {{ quote .storage }} }
{{- end }}

{{/* The archive's keys, from the archiver's values: the variable that names them, their mount, and their volume. */}}
{{- define "icefarm.keyVariable" -}}
{{- $files := required "archiver.keyFiles names no file" (join ":/etc/icefarm-keys/" .keyFiles) -}}
- { name: ICEFARM_KEY_FILE, value: {{ print "/etc/icefarm-keys/" $files | quote }} }
{{- end }}

{{- define "icefarm.keyMount" -}}
- { name: keys, mountPath: /etc/icefarm-keys, readOnly: true }
{{- end }}

{{- define "icefarm.keyVolume" -}}
- { name: keys, secret: { secretName: {{ quote .keySecret }}, defaultMode: 0440 } }
{{- end }}

{{/* The files of the nodes by the names of their pods, as JSON. Fails unless the addresses are those of the StatefulSet's pods. */}}
{{- define "icefarm.nodeFiles" -}}
{{- $set := printf "%s-node" .Release.Name }}
{{- $nodes := required "pass the output of `icefarm cluster helm-values DIR` with --values" .Values.cluster.nodes }}
{{- $pods := dict }}
{{- range $address, $files := $nodes }}
  {{- if regexMatch (printf "^%s-[0-9]+\\.%s(\\..+)?:4400$" $set $set) $address }}
    {{- $_ := set $pods (regexFind (printf "^%s-[0-9]+" $set) $address) $files }}
  {{- end }}
{{- end }}
{{- range $index := until (len $nodes) }}
  {{- $pod := printf "%s-%d" $set (add1 $index) }}
  {{- if not (hasKey $pods $pod) }}
    {{- fail (printf "no node has the address %s.%s:4400; the cluster's folder has %s" $pod $set (keys $nodes | sortAlpha | join ", ")) }}
  {{- end }}
{{- end }}
{{- toJson $pods }}
{{- end }}
