{{- if (.Values.podMonitor).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "raftmq.name" . }}
  labels: {{ merge (include "raftmq.labels" . | fromYaml) (.Values.podMonitor.labels | default dict) | toJson }}
spec:
  selector:
    matchLabels: {{- include "raftmq.serverSelector" . | nindent 6 }}
  podMetricsEndpoints:
    {{- range list "admin" "namesrv-admin" }}
    - port: {{ . }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: raftmq} # the alert RaftmqNodeDown goes by this name
        - {action: replace, targetLabel: helm_release, replacement: {{ $.Release.Name | quote }}}
    {{- end }}
{{- end }}
{{- if (.Values.prometheusRule).enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "raftmq.name" . }}
  labels: {{ merge (include "raftmq.labels" . | fromYaml) (.Values.prometheusRule.labels | default dict) | toJson }}
spec: {{- .Files.Get "rules.yaml" | nindent 2 }}
{{- end }}
