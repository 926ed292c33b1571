# docs/kubernetes.md has the commands.

# The output of `icefarm cluster helm-values`. It also determines the number of nodes. Plan a node for each 22,000 players online, and 8 to
# 16 shards for each node: 90 nodes and 1,024 shards for two million players. See docs/sizing.md.
cluster: {}

# An image of the release archive's Containerfile, as REPOSITORY:TAG.
image: ""
imagePullSecrets: []
# The user, group and fsGroup of all pods. With null, the platform must assign them.
user: 10001
# Where nodes and gateways listen: "[::]" if pods have IPv6 addresses.
listen: 0.0.0.0
# With "json", each line of a log is a JSON object.
logFormat: ""

# live.toml of all nodes and gateways: see docs/reference/configuration.md. The chart sets http_admin. A key here overrides
# the one that `icefarm admin settings` has stored.
live:
  http:
    # Pages know only the Service's address.
    tell_nodes: false
    # Load balancers need this long to forget a pod that stops.
    drain_s: 5
  accounts: {}
# A Secret with the files that `live` names, such as a provider's secret: `live` itself goes into a ConfigMap. The files are in
# /etc/icefarm-secrets. Stored settings name them without that folder.
liveSecret: ""

# With DoNotSchedule, nodes and gateways stay pending rather than crowd into a zone. Every machine then needs the label
# topology.kubernetes.io/zone.
zoneSpread: ScheduleAnyway

# The pods of the nodes and the archiver only sleep, so that their volumes can be filled or copied. Delete the nodes' pods after
# applying it: in a rolling update, each would wait for a quorum.
maintenance: false

nodes:
  storage: 20Gi
  storageClass: ""
  # With OnDelete, a pod gets a new image or spec only when you evict or delete it.
  updateStrategy: RollingUpdate
  # A rolling update waits this long after each node is ready, while leadership evens out. Kubernetes before 1.34 ignores it.
  minReadySeconds: 10
  # A pod that is told to stop goes on for up to this long, while a quorum needs it because other nodes are down.
  stopWaitSeconds: 240
  resources:
    requests: { cpu: "1", memory: 2Gi }
    limits: { memory: 2Gi }
  nodeSelector: {}
  tolerations: []

gateways:
  # With 0, the nodes serve the players. With limits of 4 cores and 8Gi, plan a gateway for each 50,000 players online.
  replicas: 2
  resources:
    requests: { cpu: 500m, memory: 1Gi }
    limits: { memory: 1Gi }
  nodeSelector: {}
  tolerations: []

service:
  type: ClusterIP
  port: 80
  annotations: {}

ingress:
  # Without a host there is no Ingress.
  host: ""
  className: ""
  tlsSecret: ""
  # Has the HAProxy Kubernetes Ingress Controller send neighbours to the same gateway. The retired ingress-nginx must define $icefarm_area
  # first, as in docs/kubernetes.md, or all requests go to one gateway.
  byArea: false
  annotations: {}

# Closes all ports but the players' to everything outside the release. Outgoing connections stay open.
networkPolicy:
  enabled: false
  # Who else may reach metrics and the console (TCP 8090), as the `from` of a rule. For Prometheus in the namespace `monitoring`:
  # [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } } }]
  adminFrom: []
  # Who else may reach the nodes over QUIC (UDP 4400), such as programs with the Rust SDK.
  quicFrom: []

history:
  # More than one needs a database.
  replicas: 1
  # A Secret, and its key that has the value of --database.
  databaseSecret: ""
  databaseSecretKey: url
  # A Secret whose key `ca.crt` has the authority of the database's certificate. It makes sslmode=verify-full the default.
  databaseCaSecret: ""
  # A Secret with the key `webhooks.toml`.
  webhooksSecret: ""
  # More arguments of `icefarm history`.
  args: []
  storage: 20Gi
  storageClass: ""
  resources:
    requests: { cpu: 250m, memory: 1Gi }
    limits: { memory: 1Gi }
  nodeSelector: {}
  tolerations: []

archiver:
  enabled: true
  # s3://BUCKET/PREFIX. Without it, the archive is /data/archive on a volume, which is lost with the Kubernetes cluster.
  target: ""
  # A Secret with the AWS_ variables.
  environmentSecret: ""
  # A Secret with files from `icefarm admin backup keygen`. Without it, the archive is not encrypted.
  keySecret: ""
  # The keys of that Secret. The first file encrypts; the others are earlier ones, which only decrypt.
  keyFiles: [backup.key]
  # More arguments of `icefarm admin backup create`.
  args: []
  # How far back the archive must reach, such as 7d. A CronJob deletes what is older. Without it, nothing is deleted.
  keep: ""
  pruneSchedule: "17 3 * * *"
  storage: 50Gi
  storageClass: ""
  resources:
    requests: { cpu: 100m, memory: 512Mi }
    limits: { memory: 2Gi }
  nodeSelector: {}
  tolerations: []

# A pod for the command line. Only it and the pods of `load` have the operator's token.
admin:
  enabled: true
  resources:
    requests: { cpu: 10m, memory: 32Mi }
  nodeSelector: {}
  tolerations: []

# A load test, as an indexed Job with one generator in each pod. See docs/load-testing.md.
load:
  enabled: false
  parts: 1
  # When the players begin, as 2030-01-31T18:00:00Z. Without it, the Job only prepares them.
  startAt: ""
  # The text of a profile (`--set-file load.profile=FILE`); by default crowd.toml.
  profile: ""
  # Where players connect; by default the public Service.
  gateway: ""
  # Further arguments of `icefarm-load run`, such as [--players=1000000, --warm-up=10m].
  args: []
  resources:
    requests: { cpu: "1", memory: 1Gi }
  nodeSelector: {}
  tolerations: []

# PodMonitors and the alert rules, for the Prometheus Operator.
monitoring:
  enabled: false
  # The labels by which your Prometheus selects them.
  labels: {}
