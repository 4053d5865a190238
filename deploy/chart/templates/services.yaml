{{- $name := include "raftmq.name" . }}
# For the members themselves, which find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "raftmq.selector" . | nindent 4 }}
  ports:
    - {name: raft, port: 40911}
    - {name: admin, port: 8082}
    - {name: namesrv, port: 9876}
    {{- range $g := untilStep 1 (include "raftmq.groups" $ | int) 1 }}
    - {name: raft-{{ $g }}, port: {{ add 40911 (mul 10 $g) }}}
    {{- end }}
---
# For clients in Kubernetes. Any member serves any client.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  selector: {{- include "raftmq.selector" . | nindent 4 }}
  ports:
    - {name: namesrv, port: 9876}
    - {name: client, port: 10911}
    - {name: vip, port: 10909}
    - {name: grpc, port: 8081}
    {{- range $g := untilStep 1 (include "raftmq.groups" $ | int) 1 }}
    - {name: client-{{ $g }}, port: {{ add 10911 (mul 10 $g) }}}
    - {name: vip-{{ $g }}, port: {{ add 10909 (mul 10 $g) }}}
    {{- end }}
{{- with .Values.outside }}
{{- if .address }}
{{- $port := splitList ":" .address | last | int }}
---
# For clients outside, which find the port that they are told. Old ones also use that port - 2.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-outside
  labels: {{- include "raftmq.labels" $ | nindent 4 }}
  annotations: {{- toYaml .annotations | nindent 4 }}
spec:
  type: {{ .type }}
  selector: {{- include "raftmq.selector" $ | nindent 4 }}
  ports:
  {{- if eq .type "NodePort" }}
    - {name: namesrv, port: 9876, nodePort: {{ sub $port 35 }}}
    - {name: client, port: 10911, nodePort: {{ $port }}}
    - {name: vip, port: 10909, nodePort: {{ sub $port 2 }}}
    - {name: grpc, port: 8081, nodePort: {{ sub $port 30 }}}
    {{- range $g := untilStep 1 (include "raftmq.groups" $ | int) 1 }}
    - {name: client-{{ $g }}, port: {{ add 10911 (mul 10 $g) }}, nodePort: {{ add $port (mul 10 $g) }}}
    - {name: vip-{{ $g }}, port: {{ add 10909 (mul 10 $g) }}, nodePort: {{ add $port -2 (mul 10 $g) }}}
    {{- end }}
  {{- else }}
    - {name: namesrv, port: 9876}
    - {name: client, port: {{ $port }}, targetPort: 10911}
    - {name: vip, port: {{ sub $port 2 }}, targetPort: 10909}
    - {name: grpc, port: 8081}
    {{- range $g := untilStep 1 (include "raftmq.groups" $ | int) 1 }}
    - {name: client-{{ $g }}, port: {{ add $port (mul 10 $g) }}, targetPort: {{ add 10911 (mul 10 $g) }}}
    - {name: vip-{{ $g }}, port: {{ add $port -2 (mul 10 $g) }}, targetPort: {{ add 10909 (mul 10 $g) }}}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
