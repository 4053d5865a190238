{{- /* The name of all objects. A dot would make it no name of a node. */}}
{{- define "raftmq.name" -}}
{{ .Release.Name | replace "." "-" }}
{{- end }}

{{- /* The number of broker groups. helm upgrade --reuse-values leaves the value unset in a release from before it existed. */}}
{{- define "raftmq.groups" -}}
{{ .Values.groups | default 1 }}
{{- end }}

{{- /* The number of pods. */}}
{{- define "raftmq.nodes" -}}
{{ .Values.nodes | default .Values.replicas }}
{{- end }}

{{- /* The host name of a pod; takes the root and the pod's number. */}}
{{- define "raftmq.host" -}}
{{- $name := include "raftmq.name" (first .) }}
{{- printf "%s-%d.%s-members.%s.svc" $name (last .) $name (first .).Release.Namespace }}
{{- end }}

{{- define "raftmq.selector" -}}
app.kubernetes.io/name: raftmq
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "raftmq.labels" -}}
{{ include "raftmq.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "raftmq.secret" -}}
{{ .Values.secretName | default (include "raftmq.name" .) }}
{{- end }}

{{- /*
How namesrv.secret is used: none, sign, require, or custom if config.namesrv names a secret of its own. A NameServer that requires signatures refuses the brokers
that have not restarted yet, so an upgrade never moves to require by itself. The ConfigMap records the mode of the running release.
*/}}
{{- define "raftmq.namesrvAuth" -}}
{{- $own := .Values.config.namesrv | default dict }}
{{- $running := dig "metadata" "annotations" "raftmq/namesrv-auth" "" (lookup "v1" "ConfigMap" .Release.Namespace (include "raftmq.name" .) | default dict) }}
{{- if or $own.secret $own.secret_file }}custom
{{- else if .Values.namesrvAuth }}{{ .Values.namesrvAuth }}
{{- else if and .Values.secretName (not (dig "data" "namesrv.secret" "" (lookup "v1" "Secret" .Release.Namespace .Values.secretName | default dict))) }}none
{{- else if or .Release.IsInstall (eq $running "require") }}require
{{- else }}sign
{{- end }}
{{- end }}

{{- /*
The cluster file. Members find each other by the names of their pods. Clients are told one address for all, unless the value nodes is set.
No listen address may contain a pod's name, which rules out the peer key admin: when a pod starts, DNS still lacks its name or has its previous address.
*/}}
{{- define "raftmq.cluster" -}}
{{- $name := include "raftmq.name" . }}
{{- $hosts := list }}
{{- $namesrvs := list }}
{{- $join := list }}
{{- range $i := until (include "raftmq.nodes" . | int) }}
{{- $host := include "raftmq.host" (list $ $i) }}
{{- if lt $i (int $.Values.replicas) }}
{{- $hosts = append $hosts $host }}
{{- end }}
{{- $join = append $join (printf "%s:40911" $host) }}
{{- $namesrvs = append $namesrvs (printf "%s:9876" $host) }}
{{- end }}
{{- $brokers := list }}
{{- range $g := until (include "raftmq.groups" . | int) }}
{{- $shift := mul 10 $g }}
{{- $inside := printf "%s.%s.svc:%d" $name $.Release.Namespace (add 10911 $shift) }}
{{- $client := $inside }}
{{- with $.Values.outside.address }}
{{- $client = printf "%s:%d" (splitList ":" . | first) (add (splitList ":" . | last | int) $shift) }}
{{- end }}
{{- $peers := list }}
{{- range $i, $host := $hosts }}
{{- $peer := dict "id" (printf "%s-%d" $name $i) "raft" (printf "%s:%d" $host (add 40911 $shift)) "client" $client "client_listen" (printf ":%d" (add 10911 $shift)) }}
{{- if $.Values.nodes }}
{{- $_ := set $peer "client" (printf "%s:%d" $host (add 10911 $shift)) }}
{{- end }}
{{- if and $.Values.outside.address $.Values.outside.podNetwork }}
{{- $_ := set $peer "client_views" (dict $.Values.outside.podNetwork $inside) }}
{{- end }}
{{- $peers = append $peers $peer }}
{{- end }}
{{- $broker := mergeOverwrite (dict "name" "RaftNode00" "peer" $peers "raft" (dict "secret_file" "raft.secret")) (deepCopy $.Values.broker) }}
{{- if $g }}
{{- $_ := set $broker "name" (printf "RaftNode%02d" $g) }}
{{- end }}
{{- $brokers = append $brokers $broker }}
{{- end }}
{{- $own := dict "data_dir" "/data" "namesrv" (dict "listen" ":9876" "admin_listen" ":8083" "addrs" $namesrvs) "admin" (dict "listen" ":8082" "token_file" "admin.token") "broker" $brokers }}
{{- if .Values.nodes }}
{{- $_ := set $own "join" $join }}
{{- end }}
{{- if eq (include "raftmq.namesrvAuth" .) "require" }}
{{- $_ := set $own.namesrv "secret_file" "namesrv.secret" }}
{{- end }}
{{- if (.Values.tier).bucket }}
{{- $t := .Values.tier }}
{{- $tier := dict "bucket" $t.bucket "endpoint" (required "tier.bucket needs tier.endpoint" $t.endpoint) "region" (required "tier.bucket needs tier.region" $t.region) }}
{{- $_ := set $tier "prefix" ($t.prefix | default (printf "%s/%s" .Release.Namespace $name)) }}
{{- $_ := set $tier "backup" ($t.backup | default false) }}
{{- if $t.credentials }}
{{- $_ := set $tier "credentials" $t.credentials }}
{{- else }}
{{- $_ := set $tier "access_key_file" "tier/access_key" }}
{{- $_ := set $tier "secret_key_file" "tier/secret_key" }}
{{- end }}
{{- if $t.caKey }}
{{- $_ := set $tier "ca_file" "tier/ca.pem" }}
{{- end }}
{{- $_ := set $own "tier" $tier }}
{{- end }}
{{- if .Values.standby }}
{{- if not (and (.Values.tier).bucket (.Values.tier).prefix) }}
{{- fail "standby needs the tier values of the cluster that it stands in for, including tier.prefix, which is NAMESPACE/RELEASE by default" }}
{{- else if gt (include "raftmq.nodes" . | int) (int .Values.replicas) }}
{{- fail "a standby has as many nodes as replicas; raise nodes after the promotion" }}
{{- end }}
{{- $_ := set $own "bootstrap" false }}
{{- end }}
{{- mergeOverwrite $own (deepCopy .Values.config) | toYaml }}
{{- end }}

{{- define "raftmq.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end }}

{{- define "raftmq.confined" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
