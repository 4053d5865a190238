{{- define "raftmq.nameServerContainer" -}}
name: namesrv
{{ include "raftmq.container" . }}
args: [namesrv, -c, /etc/raftmq/cluster.yaml]
env: [{name: NODE_POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
ports:
  - {name: namesrv, containerPort: 9876}
  - {name: namesrv-admin, containerPort: 8083}
livenessProbe: {httpGet: {path: /healthz, port: namesrv-admin}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
readinessProbe: {httpGet: {path: "/readyz?pod", port: namesrv-admin}, periodSeconds: 2, timeoutSeconds: 3, failureThreshold: 3}
resources: {requests: {cpu: 50m, memory: 64Mi}}
volumeMounts: [{{ include "raftmq.configMount" . }}]
{{- end }}

{{- define "raftmq.memberPod" -}}
metadata:
  labels:
    {{- /* Without the chart's version, which would restart the pods. */}}
    {{- include "raftmq.selector" . | nindent 4 }}
    app.kubernetes.io/version: {{ .Values.image.tag | default .Chart.AppVersion | splitList "@" | first | trunc 63 | trimAll "-_." | quote }}
    app.kubernetes.io/managed-by: {{ .Release.Service }}
    app.kubernetes.io/part-of: raftmq
  annotations:
    raftmq/config: {{ include "raftmq.checksum" . | quote }}
    {{- with .Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- include "raftmq.pod" . | nindent 2 }}
  {{- include "raftmq.spread" (list . "raftmq.selector") | nindent 2 }}
  {{- with (.Values.tier).serviceAccountName }}
  serviceAccountName: {{ . | quote }}
  {{- end }}
  # On SIGTERM a member hands leadership over, serves clients until they have asked for the route again, then ends.
  terminationGracePeriodSeconds: 80
  containers:
    - name: broker
      {{- include "raftmq.container" . | nindent 6 }}
      args: [broker, -c, /etc/raftmq/cluster.yaml, --supervise]
      env:
        - {name: RAFTMQ_NODE, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: NODE_POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: NODE_MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: NODE_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
        - {name: XDG_CONFIG_HOME, value: /etc} # commands find /etc/raftmq/contexts.yaml
        {{- if eq (include "raftmq.namesrvAuth" .) "sign" }}
        - {name: RAFTMQ_NAMESRV_SECRET_FILE, value: /etc/raftmq/namesrv.secret}
        {{- end }}
      ports:
        - {name: client, containerPort: 10911}
        - {name: vip, containerPort: 10909}
        - {name: grpc, containerPort: 8081}
        - {name: raft, containerPort: 40911}
        - {name: admin, containerPort: 8082}
        {{- range $g := untilStep 1 (include "raftmq.declaredGroups" . | int) 1 }}
        - {name: client-{{ $g }}, containerPort: {{ add 10911 (mul 10 $g) }}}
        - {name: vip-{{ $g }}, containerPort: {{ add 10909 (mul 10 $g) }}}
        - {name: raft-{{ $g }}, containerPort: {{ add 40911 (mul 10 $g) }}}
        {{- end }}
      {{- /* Releases of 0.8 have no nameServers, and may be rendered without the version of their Kubernetes. */}}
      {{- if and .Values.nameServers (semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version) }}
      # SIGTERM closes the gRPC port. By then the Services must have dropped the pod, or its clients reconnect to it and fail.
      lifecycle: {preStop: {sleep: {seconds: 5}}}
      {{- end }}
      startupProbe: {httpGet: {path: /startupz, port: admin}, periodSeconds: 2, failureThreshold: 300} # recovery after a crash
      livenessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
      readinessProbe: {httpGet: {path: "/readyz?{{ if .Values.standby }}standby{{ else }}pod{{ end }}", port: admin}, periodSeconds: 2, timeoutSeconds: 3, failureThreshold: 3}
      resources: {{ toJson .Values.resources }}
      volumeMounts: [{name: data, mountPath: /data}, {{ include "raftmq.configMount" . }}]
    {{- if not .Values.nameServers }}
    - {{- include "raftmq.nameServerContainer" . | nindent 6 }}
    {{- end }}
  volumes:
    - {{- include "raftmq.configVolume" (list . false) | nindent 6 }}
{{- end }}

{{- /* A key of the ConfigMap that changes whenever the members' pods do. */}}
{{- define "raftmq.podsKey" -}}
pods-{{ include "raftmq.merged" (list "raftmq.memberPod" . .Values.podTemplate) | sha256sum | trunc 16 }}
{{- end -}}

apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "raftmq.name" . }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  replicas: {{ include "raftmq.nodes" . }}
  serviceName: {{ include "raftmq.name" . }}-members
  podManagementPolicy: Parallel # the group begins when all of them are there
  selector:
    matchLabels: {{- include "raftmq.selector" . | nindent 6 }}
  template: {{- include "raftmq.merged" (list "raftmq.memberPod" . .Values.podTemplate) | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
