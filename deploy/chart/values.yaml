# Each pod runs a member of every broker group, and a NameServer. Clients in Kubernetes use NAMESRV_ADDR=RELEASE.NAMESPACE.svc:9876.

replicas: 3 # members: 1, 3, 5 or 7

# Broker groups, 1 to 9. With 3, each of three pods leads one. Each further one has the client, VIP and Raft ports of the one before it plus 10, also in
# outside.address. Never lower this in a running release: the messages of the removed broker groups become unreachable.
groups: 1

# Pods, if the release is to grow and shrink: at least replicas. helm upgrade then moves members to new pods, and off the pods that go. Clients are told the
# addresses of pods, so outside.address cannot be used. config.admin.allow must include the pod network. 0: as many as replicas, each with all broker groups.
nodes: 0
scalingEnv: [] # of the jobs that move members, e.g. ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY of a super user, from a Secret

image:
  repository: raftmq # in your registry
  tag: ""            # the version of the chart if empty
  pullPolicy: IfNotPresent
  pullSecrets: []    # [{name: my-registry}]

storage:
  size: 20Gi
  class: "" # the default one if empty

# Clients outside of Kubernetes reach the group through a service of their own.
outside:
  address: ""    # what all clients are told, e.g. mq.example.com:10911; empty: there are none outside
  podNetwork: "" # e.g. 10.244.0.0/16: clients from there are told the service inside
  type: LoadBalancer # or NodePort, with address: NODE:30911
  annotations: {}

# An S3 bucket for old messages (docs/tier.md). Further keys of the tier block go into config, e.g. {tier: {local_retention: 1h}}.
tier:
  bucket: ""     # empty: no tier
  endpoint: ""   # e.g. https://s3.eu-west-1.amazonaws.com
  region: ""     # us-east-1 for a server without regions
  prefix: ""     # NAMESPACE/RELEASE if empty. To restore into another release, set it to that of the old one
  backup: false  # also upload the newest log entries every 10 s
  secretName: "" # a Secret of yours with access_key and secret_key
  caKey: ""      # the key of a CA bundle in that Secret, if a private CA signs the endpoint's certificate
  credentials: ""        # web-identity or instance-role, instead of the keys in that Secret
  serviceAccountName: "" # a ServiceAccount of yours that is bound to the role

# The pods stay empty until raftmq cluster promote restores the cluster of tier.prefix onto them (docs/standby.md). They count as ready while they wait.
# After a promotion, upgrade with standby=false and config.bootstrap=false.
standby: false

config: {} # keys of the cluster file (docs/configuration.md), e.g. {log: {level: debug}}
broker: {} # keys of every broker block, e.g. {store: {retention: 7d}, topic: {auto_create: true}}

secretName: "" # a Secret of yours with raft.secret, namesrv.secret and admin.token; empty: one is made, and outlives the release

# How namesrv.secret is used. require: NameServers refuse unsigned broker registrations. sign: brokers sign, NameServers do not check yet. none: not at all.
# Empty: require for a new release and for one that requires it already, sign for other upgrades, none if the Secret of secretName lacks the key.
# Set it explicitly with tools that render the chart without access to the cluster (helm template, Argo CD). A running release goes to sign first, then to require.
namesrvAuth: ""

resources:
  requests: {cpu: 500m, memory: 1Gi}
podAnnotations: {}
nodeSelector: {}
tolerations: []
