{{- /* For clients in Kubernetes. Any member serves any client. */}}
{{- define "raftmq.service" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftmq.name" . }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  selector: {{- include "raftmq.serverSelector" . | nindent 4 }}
  ports:
    - {name: namesrv, port: 9876, targetPort: namesrv}
    - {name: grpc, port: 8081, targetPort: grpc}
    - {name: client, port: 10911, targetPort: client}
    - {name: vip, port: 10909, targetPort: vip}
    {{- range $g := untilStep 1 (include "raftmq.declaredGroups" . | int) 1 }}
    - {name: client-{{ $g }}, port: {{ add 10911 (mul 10 $g) }}, targetPort: client-{{ $g }}}
    - {name: vip-{{ $g }}, port: {{ add 10909 (mul 10 $g) }}, targetPort: vip-{{ $g }}}
    {{- end }}
{{- end }}

{{- /* For clients outside, which find the port that they are told. Old ones also use that port - 2. */}}
{{- define "raftmq.outsideService" -}}
{{- $port := splitList ":" .Values.outside.address | last | int -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftmq.name" . }}-outside
  labels: {{- include "raftmq.labels" . | nindent 4 }}
  annotations: {{ toJson .Values.outside.annotations | replace "{host}" (splitList ":" .Values.outside.address | first) }}
spec:
  type: {{ .Values.outside.type }}
  {{- if .Values.outside.perPod }}
  externalTrafficPolicy: Local # the NameServers choose their answer by the client's address
  {{- end }}
  selector: {{- include "raftmq.serverSelector" . | nindent 4 }}
  ports:
  {{- if eq .Values.outside.type "NodePort" }}
    - {name: namesrv, port: 9876, targetPort: namesrv, nodePort: {{ sub $port 35 }}}
    - {name: grpc, port: 8081, targetPort: grpc, nodePort: {{ sub $port 30 }}}
    - {name: client, port: 10911, targetPort: client, nodePort: {{ $port }}}
    - {name: vip, port: 10909, targetPort: vip, nodePort: {{ sub $port 2 }}}
    {{- range $g := untilStep 1 (include "raftmq.groups" . | int) 1 }}
    - {name: client-{{ $g }}, port: {{ add 10911 (mul 10 $g) }}, targetPort: client-{{ $g }}, nodePort: {{ add $port (mul 10 $g) }}}
    - {name: vip-{{ $g }}, port: {{ add 10909 (mul 10 $g) }}, targetPort: vip-{{ $g }}, nodePort: {{ add $port -2 (mul 10 $g) }}}
    {{- end }}
  {{- else }}
    - {name: namesrv, port: 9876, targetPort: namesrv}
    - {name: grpc, port: 8081, targetPort: grpc}
    - {name: client, port: {{ $port }}, targetPort: client}
    - {name: vip, port: {{ sub $port 2 }}, targetPort: vip}
    {{- range $g := untilStep 1 (include "raftmq.groups" . | int) 1 }}
    - {name: client-{{ $g }}, port: {{ add $port (mul 10 $g) }}, targetPort: client-{{ $g }}}
    - {name: vip-{{ $g }}, port: {{ add $port -2 (mul 10 $g) }}, targetPort: vip-{{ $g }}}
    {{- end }}
  {{- end }}
{{- end }}

{{- /* For clients outside that the NameServers send to one pod; takes the root and the pod's number. */}}
{{- define "raftmq.podService" -}}
{{- $root := first . }}
{{- $pod := printf "%s-%d" (include "raftmq.name" $root) (last .) }}
{{- $address := include "raftmq.podOutside" . | splitList ":" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-outside
  labels: {{- include "raftmq.labels" $root | nindent 4 }}
  annotations: {{ toJson $root.Values.outside.annotations | replace "{host}" (first $address) }}
spec:
  type: {{ $root.Values.outside.type }}
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ $pod }}}
  ports:
    {{- range $g := until (include "raftmq.groups" $root | int) }}
    {{- range $kind, $shift := dict "client" (mul 10 $g) "vip" (add -2 (mul 10 $g)) }}
    {{- $port := add (last $address | int) $shift }}
    - name: {{ $kind }}{{ if $g }}-{{ $g }}{{ end }}
      port: {{ $port }}
      targetPort: {{ add 10911 $shift }}
      {{- if eq $root.Values.outside.type "NodePort" }}
      nodePort: {{ $port }}
      {{- end }}
    {{- end }}
    {{- end }}
{{- end -}}

# For the members themselves, which find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftmq.name" . }}-members
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "raftmq.selector" . | nindent 4 }}
  ports:
    - {name: raft, port: 40911}
    - {name: admin, port: 8082}
    {{- if not .Values.nameServers }}
    - {name: namesrv, port: 9876}
    {{- end }}
    {{- range $g := untilStep 1 (include "raftmq.declaredGroups" . | int) 1 }}
    - {name: raft-{{ $g }}, port: {{ add 40911 (mul 10 $g) }}}
    {{- end }}
---
{{ include "raftmq.merged" (list "raftmq.service" . .Values.service) }}
{{- if .Values.outside.address }}
---
{{ include "raftmq.merged" (list "raftmq.outsideService" . .Values.outside.service) }}
{{- range $i := until (ternary (include "raftmq.nodes" . | int) 0 (.Values.outside.perPod | default false)) }}
---
{{ include "raftmq.merged" (list "raftmq.podService" (list $ $i) $.Values.outside.podService) }}
{{- end }}
{{- end }}
