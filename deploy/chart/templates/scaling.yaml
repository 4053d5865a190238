{{- /* With the value nodes, one job empties the pods that an upgrade will delete, and another fills the new ones. Both do nothing if the number stays. */}}
{{- $name := include "raftmq.name" . }}
{{- $nodes := .Values.nodes | default 0 | int }}
{{- $replicas := int .Values.replicas }}
{{- $config := lookup "v1" "ConfigMap" .Release.Namespace $name | default dict }}
{{- $running := dig "metadata" "annotations" "raftmq/nodes" "0" $config | int }}
{{- if and (not $nodes) (gt $running $replicas) }}
{{- fail "set nodes to the value of replicas before you unset it, so that the members leave the other pods" }}
{{- end }}
{{- if $nodes }}
{{- if lt $nodes $replicas }}
{{- fail "nodes must be at least replicas" }}
{{- else if .Values.outside.address }}
{{- fail "nodes cannot be combined with outside.address: clients must reach each pod" }}
{{- else if not (dig "admin" "allow" "" .Values.config) }}
{{- fail "nodes needs config.admin.allow with the pod network, from which the jobs send their requests" }}
{{- else if and $config (not $running) (gt $nodes $replicas) }}
{{- fail "upgrade with nodes equal to replicas first, and raise it when all pods have restarted" }}
{{- end }}
{{- end }}
{{- /* The upgrade that first sets nodes has no jobs: nothing moves, and the running pods would refuse them, as they lack config.admin.allow. */}}
{{- if and $nodes (not .Values.standby) (or $running (not $config)) }}
{{- $adds := list }}
{{- $remove := list "node" "remove" "--all-except" }}
{{- range $i := until $nodes }}
{{- $node := printf "%s-%d" $name $i }}
{{- $remove = append $remove $node }}
{{- if ge $i $replicas }}
{{- $adds = append $adds (list "node" "add" $node "--host" (include "raftmq.host" (list $ $i))) }}
{{- end }}
{{- end }}
{{- range $job := list (dict "name" "shrink" "hook" "pre-upgrade" "last" $remove) (dict "name" "grow" "hook" "post-install,post-upgrade" "last" (list "cluster" "balance")) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $job.name }}
  labels: {{- include "raftmq.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $job.hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    spec: # without the labels of the release, which would put the pod behind its services
      restartPolicy: Never
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, runAsUser: 10911, runAsGroup: 10911, seccompProfile: {type: RuntimeDefault}}
      imagePullSecrets: {{- toYaml $.Values.image.pullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml $.Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml $.Values.tolerations | nindent 8 }}
      {{- range $kind, $commands := dict "initContainers" $adds "containers" (list $job.last) }}
      {{- if $commands }}
      {{ $kind }}:
        {{- range $i, $args := $commands }}
        - name: {{ index $args 1 }}-{{ $i }}
          image: {{ include "raftmq.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          args: {{ concat $args (list "-n" (printf "%s.%s.svc:9876" $name $.Release.Namespace) "--timeout" "10m") | toJson }}
          env: {{ $.Values.scalingEnv | default list | toJson }}
          securityContext: {{- include "raftmq.confined" $ | nindent 12 }}
        {{- end }}
      {{- end }}
      {{- end }}
{{- end }}
{{- end }}
