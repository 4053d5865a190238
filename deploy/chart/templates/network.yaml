{{- if (.Values.networkPolicy).enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "raftmq.name" . }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "raftmq.serverSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/instance: {{ .Release.Name | quote }}}
            matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [raftmq, raftmq-namesrv, raftmq-job]}]
    - from: {{ .Values.networkPolicy.clients | default list | toJson }}
      ports:
        - {port: 9876}
        - {port: 8081}
        {{- range $g := until 9 }}{{/* a broker group serves until it is retired, whatever the value groups says */}}
        - {port: {{ add 10911 (mul 10 $g) }}}
        - {port: {{ add 10909 (mul 10 $g) }}}
        {{- end }}
    {{- with .Values.networkPolicy.admins }}
    - from: {{ toJson . }}
      ports: [{port: 8082}, {port: 8083}]
    {{- end }}
{{- end }}
