# A whole cluster on one machine: three NATS servers, three zones with a
# metadata and a block node each, gateways behind a balancer, two admins.
# `make up` makes the secrets, builds the images and starts it: see
# docs/operations/compose.md.
# What every container has in common: no rights, no writes but to its volume.
x-hardened: &hardened
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  user: "${HANGAR_UID:-65532}:${HANGAR_UID:-65532}"
  restart: unless-stopped
  networks: [inside]
  stop_grace_period: 60s
  logging: &logging {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-environment: &environment
  HANGAR_NATS_CA: /etc/hangar/ca.crt
  HANGAR_NATS_PASSWORD_FILE: /etc/hangar/nats.password
  HANGAR_LOG_LEVEL: "${HANGAR_LOG_LEVEL:-INFO}"
  HANGAR_LOG_FORMAT: json
  OTEL_EXPORTER_OTLP_ENDPOINT: "${OTEL_EXPORTER_OTLP_ENDPOINT:-}"

x-nats: &nats
  <<: *hardened
  image: "hangar-nats:${HANGAR_TAG:-latest}"
  build: &nats-build {context: "${HANGAR_IMAGES:-../../bin/images}", target: nats, args: {UID: "${HANGAR_UID:-65532}"}}
  command: [nats, --data, /data, --listen, "0.0.0.0:4222"]
  healthcheck: {test: [CMD, /hangar, health, "http://127.0.0.1:3905/health"], interval: 3s, timeout: 6s, retries: 20}

x-nats-environment: &nats-environment
  HANGAR_NATS_USERS: /etc/hangar/users.conf
  HANGAR_NATS_CERT: /etc/hangar/tls.crt
  HANGAR_NATS_KEY: /etc/hangar/tls.key
  HANGAR_LOG_FORMAT: json
  HANGAR_NATS_CLUSTER_LISTEN: 0.0.0.0:6222
  HANGAR_NATS_CLUSTER_CA: /etc/hangar/ca.crt
  HANGAR_NATS_CLUSTER_SECRET_FILE: /etc/hangar/cluster.secret
  HANGAR_NATS_ROUTES: nats-1:6222,nats-2:6222,nats-3:6222
  HANGAR_NATS_QUIET: "false" # no line lies between them

x-health: &health {interval: 15s, timeout: 6s, retries: 3, start_period: 60s}

x-meta: &meta
  <<: *hardened
  image: "hangar-meta:${HANGAR_TAG:-latest}"
  build: {context: "${HANGAR_IMAGES:-../../bin/images}", target: meta, args: {UID: "${HANGAR_UID:-65532}"}}
  healthcheck: {<<: *health, test: [CMD, /meta, health]}
  depends_on: &brokers
    nats-1: {condition: service_healthy}
    nats-2: {condition: service_healthy}
    nats-3: {condition: service_healthy}

x-meta-environment: &meta-environment
  <<: *environment
  HANGAR_DATA_DIR: /data
  HANGAR_NATS_USER: meta
  HANGAR_NATS_INBOX: _INBOX_meta

x-blocks: &blocks
  <<: *hardened
  image: "hangar-blocks:${HANGAR_TAG:-latest}"
  build: {context: "${HANGAR_IMAGES:-../../bin/images}", target: blocks, args: {UID: "${HANGAR_UID:-65532}"}}
  healthcheck: {<<: *health, test: [CMD, /blocks, health]}
  depends_on: *brokers

x-blocks-environment: &blocks-environment
  <<: *environment
  HANGAR_DATA_DIR: /data
  HANGAR_NATS_USER: blocks
  HANGAR_NATS_INBOX: _INBOX_blocks

x-admin: &admin
  <<: *hardened
  image: "hangar-admin:${HANGAR_TAG:-latest}"
  build: {context: "${HANGAR_IMAGES:-../../bin/images}", target: admin, args: {UID: "${HANGAR_UID:-65532}"}}
  networks: [inside, outside]
  healthcheck: {<<: *health, test: [CMD, /admin, health]}
  depends_on: *brokers

x-admin-environment: &admin-environment
  <<: *environment
  HANGAR_NATS_USER: admin
  HANGAR_NATS_INBOX: _INBOX_admin
  HANGAR_NATS_CONTROL_USER: control
  HANGAR_NATS_CONTROL_PASSWORD_FILE: /etc/hangar/control.password
  HANGAR_NATS_CONTROL_INBOX: _INBOX_control
  HANGAR_ADMIN_TOKEN_FILE: /etc/hangar/admin.token
  HANGAR_ADMIN_TLS_CERT: /etc/hangar/tls.crt
  HANGAR_ADMIN_TLS_KEY: /etc/hangar/tls.key
  HANGAR_CONSOLE_S3_URL: "https://${HANGAR_S3_HOST:-127.0.0.1}:${HANGAR_S3_PORT:-3900}" # for share links
  HANGAR_ALERT_URL: # names without a value are passed on from .env
  HANGAR_ALERT_DELAY:
  HANGAR_HEARTBEAT_URL:
  HANGAR_CONTROL_REPLICAS: "3"
  HANGAR_REPLICATION_FACTOR: "3"
  HANGAR_DATA_DIR: /data

# Those that watch have users of their own.
x-watcher: &watcher
  profiles: [observability]
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped
  networks: [inside, outside]
  logging: *logging

services:
  nats-1:
    <<: *nats
    hostname: nats-1
    environment: {<<: *nats-environment, HANGAR_NATS_NAME: nats-1}
    volumes: ["nats-1:/data", "${HANGAR_SECRETS:-./secrets}/nats:/etc/hangar:ro"]
  nats-2:
    <<: *nats
    hostname: nats-2
    environment: {<<: *nats-environment, HANGAR_NATS_NAME: nats-2}
    volumes: ["nats-2:/data", "${HANGAR_SECRETS:-./secrets}/nats:/etc/hangar:ro"]
  nats-3:
    <<: *nats
    hostname: nats-3
    environment: {<<: *nats-environment, HANGAR_NATS_NAME: nats-3}
    volumes: ["nats-3:/data", "${HANGAR_SECRETS:-./secrets}/nats:/etc/hangar:ro"]

  meta-1:
    <<: *meta
    hostname: meta-1
    environment: {<<: *meta-environment, HANGAR_ZONE: zone-1, HANGAR_NATS_URL: "nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222"}
    volumes: ["meta-1:/data", "${HANGAR_SECRETS:-./secrets}/meta:/etc/hangar:ro"]
  meta-2:
    <<: *meta
    hostname: meta-2
    environment: {<<: *meta-environment, HANGAR_ZONE: zone-2, HANGAR_NATS_URL: "nats://nats-2:4222,nats://nats-3:4222,nats://nats-1:4222"}
    volumes: ["meta-2:/data", "${HANGAR_SECRETS:-./secrets}/meta:/etc/hangar:ro"]
  meta-3:
    <<: *meta
    hostname: meta-3
    environment: {<<: *meta-environment, HANGAR_ZONE: zone-3, HANGAR_NATS_URL: "nats://nats-3:4222,nats://nats-1:4222,nats://nats-2:4222"}
    volumes: ["meta-3:/data", "${HANGAR_SECRETS:-./secrets}/meta:/etc/hangar:ro"]

  blocks-1:
    <<: *blocks
    hostname: blocks-1
    environment: {<<: *blocks-environment, HANGAR_ZONE: zone-1, HANGAR_NATS_URL: "nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222"}
    volumes: ["blocks-1:/data", "${HANGAR_SECRETS:-./secrets}/blocks:/etc/hangar:ro"]
  blocks-2:
    <<: *blocks
    hostname: blocks-2
    environment: {<<: *blocks-environment, HANGAR_ZONE: zone-2, HANGAR_NATS_URL: "nats://nats-2:4222,nats://nats-3:4222,nats://nats-1:4222"}
    volumes: ["blocks-2:/data", "${HANGAR_SECRETS:-./secrets}/blocks:/etc/hangar:ro"]
  blocks-3:
    <<: *blocks
    hostname: blocks-3
    environment: {<<: *blocks-environment, HANGAR_ZONE: zone-3, HANGAR_NATS_URL: "nats://nats-3:4222,nats://nats-1:4222,nats://nats-2:4222"}
    volumes: ["blocks-3:/data", "${HANGAR_SECRETS:-./secrets}/blocks:/etc/hangar:ro"]

  admin-1:
    <<: *admin
    hostname: admin-1
    environment: {<<: *admin-environment, HANGAR_ZONE: zone-1, HANGAR_NATS_URL: "nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222"}
    volumes: ["admin-1:/data", "${HANGAR_SECRETS:-./secrets}/admin:/etc/hangar:ro"]
    ports: ["127.0.0.1:${HANGAR_ADMIN_PORT:-3903}:3903"]
  admin-2:
    <<: *admin
    hostname: admin-2
    environment: {<<: *admin-environment, HANGAR_ZONE: zone-2, HANGAR_NATS_URL: "nats://nats-2:4222,nats://nats-3:4222,nats://nats-1:4222"}
    volumes: ["admin-2:/data", "${HANGAR_SECRETS:-./secrets}/admin:/etc/hangar:ro"]
    ports: ["127.0.0.1:${HANGAR_ADMIN2_PORT:-3913}:3903"]

  # cluster.sh starts this if .env has HANGAR_BACKUP_TO: see docs/operations/scheduled-backups.md.
  backup:
    <<: *hardened
    profiles: [backup]
    image: "hangar-nats:${HANGAR_TAG:-latest}"
    command: [autobackup, --endpoint, "https://admin-1:3903", --ca, /etc/hangar/ca.crt]
    networks: [inside, outside]
    environment:
      HANGAR_ADMIN_TOKEN_FILE: /etc/hangar/admin.token
      HANGAR_BACKUP_TO:
      HANGAR_BACKUP_KEEP:
      HANGAR_BACKUP_KEY_FILE:
      HANGAR_MAINTENANCE_WINDOW:
      # Not AWS_*, which in the operator's shell usually name this cluster.
      AWS_ENDPOINT_URL: "${BACKUP_ENDPOINT_URL:-}"
      AWS_REGION: "${BACKUP_REGION:-}"
      AWS_ACCESS_KEY_ID: "${BACKUP_ACCESS_KEY_ID:-}"
      AWS_SECRET_ACCESS_KEY: "${BACKUP_SECRET_ACCESS_KEY:-}"
    volumes: ["${HANGAR_SECRETS:-./secrets}/admin:/etc/hangar:ro", "${BACKUP_MOUNT:-/dev/null}:${BACKUP_MOUNT:-/unused}"]

  gateway:
    <<: *hardened
    image: "hangar-gateway:${HANGAR_TAG:-latest}"
    build: {context: "${HANGAR_IMAGES:-../../bin/images}", target: gateway, args: {UID: "${HANGAR_UID:-65532}"}}
    environment:
      <<: *environment
      HANGAR_NATS_USER: gateway
      HANGAR_NATS_INBOX: _INBOX_gateway
      HANGAR_NATS_URL: "nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222"
      HANGAR_TLS_CERT: /etc/hangar/tls.crt
      HANGAR_TLS_KEY: /etc/hangar/tls.key
      HANGAR_S3_DRAIN: 4s
      HANGAR_SPOOL_DIR: /data
      HANGAR_COMPOSE_SERVICE: gateway # replicas cannot have a hostname each; needs nsswitch.conf
    volumes: ["${HANGAR_SECRETS:-./secrets}/gateway:/etc/hangar:ro", /data, "./nsswitch.conf:/etc/nsswitch.conf:ro"]
    healthcheck: {<<: *health, test: [CMD, /gateway, health]}
    depends_on: *brokers
    scale: "${HANGAR_GATEWAYS:-2}"

  balancer:
    <<: *hardened
    image: "hangar-balancer:${HANGAR_TAG:-latest}"
    build: {context: "${HANGAR_IMAGES:-../../bin/images}", target: balancer, args: {UID: "${HANGAR_UID:-65532}", BALANCER: "${HANGAR_BALANCER_IMAGE:-scratch}"}}
    command: [-W, -db, -f, /etc/haproxy/haproxy.cfg] # a master that reads all anew on SIGUSR2
    labels: {hangar.files: "${HANGAR_BALANCER_FILES:-}"} # see cluster.sh
    stop_signal: SIGUSR1 # finish what is under way; as process 1 HAProxy does not even hear SIGTERM
    networks: [inside, outside]
    volumes: ["./haproxy.cfg:/etc/haproxy/haproxy.cfg:ro", "${HANGAR_SECRETS:-./secrets}/balancer:/etc/hangar:ro"]
    healthcheck: {<<: *health, test: [CMD, /gateway, health, "http://127.0.0.1:3905/health"]}
    ports:
      - "${HANGAR_S3_BIND:-127.0.0.1}:${HANGAR_S3_PORT:-3900}:3900"
      - "${HANGAR_S3_BIND:-127.0.0.1}:${HANGAR_K2V_PORT:-3904}:3904"
      - "${HANGAR_JOIN_BIND:-127.0.0.1}:${HANGAR_JOIN_PORT:-3901}:3901"

  # `make restore-control` runs it once, with the others stopped.
  restore:
    <<: *hardened
    profiles: [restore]
    image: "hangar-nats:${HANGAR_TAG:-latest}"
    restart: "no"
    command: [control, restore, --nats, "nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222",
      /copies/admin-1/control.export, /copies/admin-2/control.export,
      /copies/meta-1/control.export, /copies/meta-2/control.export, /copies/meta-3/control.export,
      /copies/blocks-1/control.export, /copies/blocks-2/control.export, /copies/blocks-3/control.export]
    environment:
      HANGAR_NATS_USER: control
      HANGAR_NATS_PASSWORD_FILE: /etc/hangar/control.password
      HANGAR_NATS_INBOX: _INBOX_control
      HANGAR_NATS_CA: /etc/hangar/ca.crt
    volumes:
      - "admin-1:/copies/admin-1:ro"
      - "admin-2:/copies/admin-2:ro"
      - "meta-1:/copies/meta-1:ro"
      - "meta-2:/copies/meta-2:ro"
      - "meta-3:/copies/meta-3:ro"
      - "blocks-1:/copies/blocks-1:ro"
      - "blocks-2:/copies/blocks-2:ro"
      - "blocks-3:/copies/blocks-3:ro"
      - "${HANGAR_SECRETS:-./secrets}/admin:/etc/hangar:ro"
    depends_on: *brokers

  # `make up OBSERVE=yes` starts these too: public images, which read what is in
  # deploy/observability. `make observe-test` tries them.
  otel-collector:
    <<: *watcher
    image: otel/opentelemetry-collector-contrib:0.128.0
    command: ["--config=/etc/otel/config.yaml"]
    networks: [inside]
    volumes: ["../observability/otel-collector.yaml:/etc/otel/config.yaml:ro"]
  jaeger:
    <<: *watcher
    image: jaegertracing/jaeger:2.13.0
    command: ["--config=/etc/jaeger/config.yaml"]
    environment: {OTEL_TRACES_SAMPLER: always_off} # of itself
    ports: ["127.0.0.1:${HANGAR_JAEGER_PORT:-16686}:16686"]
    volumes: ["../observability/jaeger.yaml:/etc/jaeger/config.yaml:ro"]
  prometheus:
    <<: *watcher
    image: prom/prometheus:v3.16.0
    ports: ["127.0.0.1:${HANGAR_PROMETHEUS_PORT:-9090}:9090"]
    volumes: ["../observability:/etc/prometheus:ro", "prometheus:/prometheus"]
  grafana:
    <<: *watcher
    image: grafana/grafana:12.0.2
    read_only: false # this one alone was never tried
    ports: ["127.0.0.1:${HANGAR_GRAFANA_PORT:-3000}:3000"]
    volumes: ["../observability/grafana/provisioning:/etc/grafana/provisioning:ro", "../observability/dashboards:/var/lib/grafana/dashboards:ro", "grafana:/var/lib/grafana"]

networks:
  # Nobody outside reaches it, and nothing in it reaches out.
  inside: {internal: true}
  outside: {}

volumes:
  nats-1: {}
  nats-2: {}
  nats-3: {}
  meta-1: {}
  meta-2: {}
  meta-3: {}
  blocks-1: {}
  blocks-2: {}
  blocks-3: {}
  admin-1: {}
  admin-2: {}
  prometheus: {}
  grafana: {}
