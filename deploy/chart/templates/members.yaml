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
  template:
    metadata:
      labels: {{- include "raftmq.labels" . | nindent 8 }}
      annotations:
        raftmq/config: {{ include "raftmq.cluster" . | sha256sum }} # another file restarts the members one after the other
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      {{- with (.Values.tier).serviceAccountName }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      # On SIGTERM a member hands leadership over, serves clients until they have asked for the route again, then ends.
      terminationGracePeriodSeconds: 80
      securityContext:
        runAsNonRoot: true
        runAsUser: 10911
        runAsGroup: 10911
        fsGroup: 10911
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      imagePullSecrets: {{- toYaml .Values.image.pullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "raftmq.selector" . | nindent 14 }}
      containers:
        - name: broker
          image: {{ include "raftmq.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [broker, -c, /etc/raftmq/cluster.yaml, --supervise]
          env:
            - name: RAFTMQ_NODE
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- if eq (include "raftmq.namesrvAuth" .) "sign" }}
            - {name: RAFTMQ_NAMESRV_SECRET_FILE, value: /etc/raftmq/namesrv.secret}
            {{- end }}
          ports:
            - {name: client, containerPort: 10911}
            - {name: vip, containerPort: 10909}
            - {name: grpc, containerPort: 8081}
            - {name: raft, containerPort: 40911}
            - {name: admin, containerPort: 8082}
            {{- range $g := untilStep 1 (include "raftmq.groups" $ | int) 1 }}
            - {name: client-{{ $g }}, containerPort: {{ add 10911 (mul 10 $g) }}}
            - {name: vip-{{ $g }}, containerPort: {{ add 10909 (mul 10 $g) }}}
            - {name: raft-{{ $g }}, containerPort: {{ add 40911 (mul 10 $g) }}}
            {{- end }}
          startupProbe: {httpGet: {path: /startupz, port: admin}, periodSeconds: 2, failureThreshold: 300} # recovery after a crash
          livenessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: {{ if .Values.standby }}"/readyz?standby"{{ else }}/readyz{{ end }}, port: admin}, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "raftmq.confined" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/raftmq, readOnly: true}
        - name: namesrv
          image: {{ include "raftmq.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [namesrv, -c, /etc/raftmq/cluster.yaml]
          ports:
            - {name: namesrv, containerPort: 9876}
            - {name: namesrv-admin, containerPort: 8083}
          livenessProbe: {httpGet: {path: /healthz, port: namesrv-admin}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: namesrv-admin}, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2}
          resources: {requests: {cpu: 50m, memory: 64Mi}}
          securityContext: {{- include "raftmq.confined" . | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/raftmq, readOnly: true}
      volumes:
        - name: config
          projected:
            defaultMode: 0440
            sources:
              - configMap: {name: {{ include "raftmq.name" . }}}
              - secret: {name: {{ include "raftmq.secret" . }}}
              {{- if and (.Values.tier).bucket (or (not (.Values.tier).credentials) (.Values.tier).caKey) }}
              - secret:
                  name: {{ required "tier.bucket needs tier.secretName" .Values.tier.secretName }}
                  items:
                    {{- if not .Values.tier.credentials }}
                    - {key: access_key, path: tier/access_key}
                    - {key: secret_key, path: tier/secret_key}
                    {{- end }}
                    {{- with .Values.tier.caKey }}
                    - {key: {{ . | quote }}, path: tier/ca.pem}
                    {{- end }}
              {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
