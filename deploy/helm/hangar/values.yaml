# How to use this chart: docs/guide/kubernetes.md. Each value is checked against
# values.schema.json.

# cluster: each service in pods of its own, three copies of everything.
# single: one pod with all of Hangar, for small clusters; one copy.
mode: cluster

image:
  registry: "" # the prefix of the image names; a published chart names its own registry
  tag: "" # the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of Secrets

# What fails together: host, a machine; or zone, the machines with the same label
# topology.kubernetes.io/zone. Copies are in as many of them as there are copies.
failureDomain: host
# Let two nodes of a service share a machine: to try the chart on one, where a dead
# machine takes all copies along.
sharedHosts: false

copies: 3 # at the first start; 1 to 7
region: hangar # at the first start

# Holds the feature level during an upgrade, so that helm rollback works: 20 for release 1.3.
# 0 lets it rise, which cannot be undone.
maxFeatureLevel: 0

# Refuses helm upgrade of a cluster while a zone is down. Turn it off for an upgrade that repairs the zone.
checkBeforeUpgrade: false

# Names under which clients outside the cluster reach it, by Ingress or HTTPRoute below.
hosts:
  s3: [] # s3.example.org, and "*.s3.example.org" for buckets as subdomains
  k2v: []
  sites: [] # "*.web.example.org" for all sites, www.example.org for the bucket of that name
  console: [] # and the Admin API

ingress:
  enabled: false
  className: ""
  tls: true # with the certificates in the Secrets RELEASE-s3-tls, RELEASE-k2v-tls, …
  annotations: # what ingress-nginx has to be told; others take no notice
    nginx.ingress.kubernetes.io/proxy-body-size: "0"
    nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
    nginx.ingress.kubernetes.io/proxy-buffering: "off"
    nginx.ingress.kubernetes.io/proxy-read-timeout: "660"

httpRoute:
  parentRefs: [] # Gateways to attach to, such as {name: public, namespace: infra}

# Have S3, K2V and the Admin API speak TLS within the cluster too, with certificates of
# Hangar's own authority. What Hangar's processes say to each other is always encrypted.
tls: false

secrets:
  create: true # false: supply the Secrets yourself, see docs/reference/kubernetes.md
  renew: true # false: no CronJob; only helm upgrade renews the certificates

# Buckets and keys, as in a file for hangar apply: docs/reference/apply-file.md.
apply:
  buckets: {} # uploads: {permissions: {app: [read, write]}}
  keys: {} # app: {secret: {env: APP_SECRET}}
  secrets: [] # names of Secrets whose entries are the variables that env names
  prune: false # remove what these values created and no longer have, except buckets with data

networkPolicy:
  enabled: true
  # Who may reach the Admin API besides Hangar's own pods: entries of a NetworkPolicy's from.
  admin: []
  # Who may read /metrics and /health: everybody in the cluster if empty.
  metrics: []

podMonitor: # for the Prometheus Operator
  enabled: false
  interval: 15s
  labels: {}

# The pods of the Jobs that create secrets, the layout, buckets and keys, and that renew certificates.
jobs:
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podAnnotations: {}

# Settings of all processes, as in docs/reference/config.md. Here and in each service's env, a value may be
# {valueFrom: {secretKeyRef: …}}. Each service also takes envFrom, extraVolumes, extraVolumeMounts and
# podAnnotations, in the form of a pod's fields.
env:
  HANGAR_LOG_LEVEL: INFO

gateway:
  replicas: 2
  autoscaling: {enabled: false, min: 2, max: 10, cpuPercent: 70}
  # How long a gateway goes on serving after its pod was told to end, until everybody
  # has heard that it is going.
  drain: 10s
  # How long it then waits for running transfers. The pod's grace period follows this.
  drainTimeoutSeconds: 3600
  # A volume source for the blocks of slow clients; without one they share the 64 MiB of /dev/shm.
  # With {emptyDir: {}}, kubectl drain needs --delete-emptydir-data. With {ephemeral: …} it does not.
  spool: {}
  # With LoadBalancer or NodePort, add externalTrafficPolicy: Local to preserve client addresses.
  service: {type: ClusterIP, annotations: {}}
  env: {}
  resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 1Gi}}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

admin:
  replicas: 2
  storage: {size: 1Gi, className: ""}
  env: {}
  resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 512Mi}}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

# Daily backups: a pod runs if env has HANGAR_BACKUP_TO. HANGAR_ALERT_URL belongs in admin.env. In
# mode single, both belong in server.env. See docs/guide/backup.md.
backup:
  env: {}
  resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 1Gi}}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

nats:
  replicas: 3 # 1, 3 or 5
  storage: {size: 5Gi, className: ""}
  env: {}
  resources: {requests: {cpu: 100m, memory: 256Mi}, limits: {memory: 1Gi}}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

meta:
  replicas: 3
  storage: {size: 50Gi, className: ""}
  env: {}
  resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 2Gi}}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

blocks:
  replicas: 3
  storage: {size: 500Gi, className: ""}
  env: {}
  resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 1Gi}}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""

# The one pod of mode: single.
server:
  storage: {size: 100Gi, className: ""}
  service: {type: ClusterIP, annotations: {}}
  env: {}
  resources: {requests: {cpu: 250m, memory: 512Mi}, limits: {memory: 1Gi}}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
