# Built from deploy/docker/Dockerfile and pushed to your registry. The tag defaults to the chart's appVersion.
image:
  repository: hearth
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# 1, 3, 5 or 7. Added pods join by themselves. Before lowering it, run `hearth cluster remove`.
replicas: 3
clusterId: hearth
# The district, which labels every metric.
group: main
# Pods whose volumes are all empty found a new cluster, unless there are backups of this clusterId. Turn it off once the cluster runs.
bootstrap: true

# cluster.pem, made by `hearth keys create`.
keys:
  # A Secret with the key cluster.pem. The default is FULLNAME-keys.
  existingSecret: ""
  # Or let the chart create that Secret: --set-file keys.clusterPem=cluster.pem
  clusterPem: ""

# Host names and addresses for the certificates, besides those of the pods and the Service.
names: []

# Further sections of node.toml, such as [outbox] or [limits]. Mount the files that they name with extraVolumes.
config: ""
extraVolumes: []
extraVolumeMounts: []
extraEnv: []

# Scheduled backups and the log archive. They are off until you set existingClaim or bucket.name.
backup:
  # A ReadWriteMany claim, because whichever pod leads writes to it.
  existingClaim: ""
  bucket:
    endpoint: ""
    name: ""
    prefix: ""
    region: ""
    virtualHost: false
    # A Secret whose key `key` has the access key's id in the first line and its secret in the second.
    existingSecret: ""
  # Further keys of [backup], such as keep_days or every_seconds.
  settings: {}

# Fills empty volumes from the backups. Needs a new clusterId.
restore:
  # The clusterId of the cluster that was lost.
  from: ""
  # The moment to restore to. The default is the latest.
  at: ""

# For 416,000 residents. They need 2.2 GB of memory, and more with models or a larger warehouse_mib;
# the trial restore of a backup takes as much again.
resources:
  requests: { cpu: "2", memory: 8Gi }
  limits: { memory: 8Gi }
# 13 million events a day take up to 190 GB a year, and the trial restore holds a second copy.
persistence:
  size: 500Gi
  storageClass: ""

# For clients: gRPC 7400, Flight SQL 7401, HTTP 7403.
# `RollingUpdate` is refused while only some pods are ready. With `OnDelete` you delete one pod after the other.
updateStrategy: RollingUpdate

service:
  type: ClusterIP
  # For the other types. `Local` keeps callers' addresses for the audit log, tokens and the network policy.
  externalTrafficPolicy: Local
  annotations: {}

networkPolicy:
  enabled: true
  # Who may reach the ports for clients. Only the pods themselves reach Raft.
  clients:
    - podSelector: { matchLabels: { hearth-client: "true" } }
    - namespaceSelector: { matchLabels: { hearth-client: "true" } }
  # Networks outside Kubernetes that may reach them too, such as the offices' browsers: [10.20.0.0/16].
  clientNetworks: []
  # Who may reach the HTTP port for metrics.
  monitoring:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } }
      podSelector: { matchLabels: { app.kubernetes.io/name: prometheus } }

# Both need the Prometheus Operator. Its selectors decide which labels they need.
serviceMonitor:
  enabled: false
  # A Secret with the keys token and ca.pem. The default is FULLNAME-metrics.
  existingSecret: ""
  interval: 15s
  labels: {}
prometheusRule:
  enabled: false
  labels: {}

# `required` keeps each pod on a machine of its own. `preferred` lets a trial run on fewer machines.
antiAffinity: required
# Pods are spread over the values of this label where possible.
zoneLabel: topology.kubernetes.io/zone
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 7400
  runAsGroup: 7400
  fsGroup: 7400
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
