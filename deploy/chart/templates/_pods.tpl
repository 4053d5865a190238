{{- /* What the pods of members, NameServers and the job have in common. */}}
{{- define "raftmq.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}
  {{- $user := .Values.userID | default 10911 }}
  {{- if not (kindIs "string" $user) }}
  runAsUser: {{ int64 $user }}
  runAsGroup: {{ int64 $user }}
  fsGroup: {{ int64 $user }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}

{{- define "raftmq.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "raftmq.configMount" -}}
{name: config, mountPath: /etc/raftmq, readOnly: true}
{{- end }}

{{- /* The volume with the cluster file and what that refers to; takes the root, and whether a pod may start without them. */}}
{{- define "raftmq.configVolume" -}}
{{- $optional := last . }}
{{- with first . -}}
name: config
projected:
  defaultMode: 288 # 0440
  sources:
    - configMap: {name: {{ include "raftmq.name" . }}, optional: {{ $optional }}}
    - secret: {name: {{ include "raftmq.secret" . | quote }}, optional: {{ $optional }}}
    {{- with (.Values.tls).secretName }}
    - secret:
        name: {{ . | quote }}
        optional: {{ $optional }}
        items: [{key: tls.crt, path: tls/tls.crt}, {key: tls.key, path: tls/tls.key}, {key: ca.crt, path: tls/ca.crt}]
    {{- end }}
    {{- if and (.Values.tier).bucket (or (not (.Values.tier).credentials) (.Values.tier).caKey) }}
    - secret:
        name: {{ required "tier.bucket needs tier.secretName" .Values.tier.secretName | quote }}
        optional: {{ $optional }}
        items:
          {{- if not .Values.tier.credentials }}
          - {key: access_key, path: tier/access_key}
          - {key: secret_key, path: tier/secret_key}
          {{- end }}
          {{- with .Values.tier.caKey }}
          - {key: {{ . | quote }}, path: tier/ca.pem}
          {{- end }}
    {{- end }}
{{- end }}
{{- end }}

{{- /* Spreads pods over machines and zones; takes the root and the name of their selector. */}}
{{- define "raftmq.spread" -}}
{{- $selector := include (last .) (first .) | fromYaml | toJson -}}
topologySpreadConstraints:
  {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - {maxSkew: 1, topologyKey: {{ . }}, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {{ $selector }}}}
  {{- end }}
affinity:
  podAntiAffinity:
    {{- $machine := printf "{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: %s}}" $selector }}
    {{- if (first .).Values.onePodPerMachine }}
    requiredDuringSchedulingIgnoredDuringExecution: [{{ $machine }}]
    {{- else }}
    {{- /* The scheduler ignores the constraints above on machines without a zone. */}}
    preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ $machine }}}]
    {{- end }}
{{- end }}
