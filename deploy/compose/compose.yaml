# A whole cluster on one machine: three NATS servers, three zones with a
# metadata and a block node each, gateways behind a balancer, two admins.
# Start it with `docker compose up -d`, and configure it in .env and
# compose.override.yaml: see docs/reference/compose.md.
#
# Services that serve requests depend only on the secrets, and wait for each other by themselves. So
# `docker compose up -d SERVICE` replaces nothing else, and needs no --no-deps. With that flag, some
# versions of Compose record another configuration, and replace the container at the next `up`.
name: hangar

# Containers have no capabilities, and write only to their volume.
x-hardened: &hardened
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  user: "${HANGAR_UID:-65532}:${HANGAR_UID:-65532}"
  restart: unless-stopped
  networks: [inside]
  stop_grace_period: 60s
  labels: &labels {hangar.deployment: compose} # tells them from other applications in the project
  logging: &logging {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-hangar: &hangar
  <<: *hardened
  image: "${HANGAR_IMAGE:-hangar-cluster}:${HANGAR_TAG:-latest}" # the service "secrets" pulls or builds it
  pull_policy: never

# These run as root, because the secrets belong partly to the operator and partly to HANGAR_UID.
x-operator: &operator
  <<: *hangar
  user: "0:0"
  cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
  restart: "no"
  volumes: ["${HANGAR_SECRETS:-./secrets}:/secrets"]

x-environment: &environment
  HANGAR_NATS_CA: /etc/hangar/ca.crt
  HANGAR_NATS_PASSWORD_FILE: /etc/hangar/nats.password
  HANGAR_LOG_FORMAT: "${HANGAR_LOG_FORMAT:-json}"

x-nats: &nats
  <<: *hangar
  extends: {file: settings.yaml, service: nats}
  depends_on: &secrets {secrets: {condition: service_completed_successfully}}
  command: [nats, --data, /data, --listen, "0.0.0.0:4222"]
  healthcheck: {test: [CMD, /hangar, health, "http://127.0.0.1:3905/health"], interval: 5s, timeout: 6s, retries: 20}

x-nats-environment: &nats-environment
  HANGAR_NATS_USERS: /etc/hangar/users.conf
  HANGAR_NATS_CERT: /etc/hangar/tls.crt
  HANGAR_NATS_KEY: /etc/hangar/tls.key
  HANGAR_LOG_FORMAT: "${HANGAR_LOG_FORMAT:-json}"
  HANGAR_NATS_CLUSTER_LISTEN: 0.0.0.0:6222
  HANGAR_NATS_CLUSTER_CA: /etc/hangar/ca.crt
  HANGAR_NATS_CLUSTER_SECRET_FILE: /etc/hangar/cluster.secret
  HANGAR_NATS_ROUTES: nats-1:6222,nats-2:6222,nats-3:6222
  HANGAR_NATS_QUIET: "false" # no line lies between them

x-health: &health {interval: 15s, timeout: 6s, retries: 3, start_period: 60s}

x-meta: &meta
  extends: {file: storage.yaml, service: meta-node}
  depends_on: *secrets

x-blocks: &blocks
  extends: {file: storage.yaml, service: blocks-node}
  depends_on: *secrets

x-admin: &admin
  <<: *hangar
  extends: {file: settings.yaml, service: admin}
  entrypoint: [/admin]
  networks: [inside, outside]
  extra_hosts: &host ["host.docker.internal:${HANGAR_HOST_ADDRESS:-host-gateway}"]
  labels: {<<: *labels, hangar.files: "${HANGAR_ADMIN_FILES:-}"} # a checksum, which make up sets
  healthcheck: {<<: *health, test: [CMD, /admin, health]}
  depends_on: *secrets

x-admin-environment: &admin-environment
  <<: *environment
  OTEL_EXPORTER_OTLP_ENDPOINT: "${OTEL_EXPORTER_OTLP_ENDPOINT:-http://otel-collector:4318}" # see storage.yaml
  HANGAR_NATS_USER: admin
  HANGAR_NATS_INBOX: _INBOX_admin
  HANGAR_NATS_CONTROL_USER: control
  HANGAR_NATS_CONTROL_PASSWORD_FILE: /etc/hangar/control.password
  HANGAR_NATS_CONTROL_INBOX: _INBOX_control
  HANGAR_ADMIN_TOKEN_FILE: /etc/hangar/admin.token
  HANGAR_ADMIN_TLS_CERT: /etc/hangar/tls.crt
  HANGAR_ADMIN_TLS_KEY: /etc/hangar/tls.key
  HANGAR_CONSOLE_S3_URL: "${HANGAR_CONSOLE_S3_URL:-https://${HANGAR_S3_BIND:-127.0.0.1}:${HANGAR_S3_PORT:-3900}}" # for share links
  HANGAR_CONTROL_REPLICAS: "3"
  HANGAR_REPLICATION_FACTOR: "${HANGAR_REPLICATION_FACTOR:-3}"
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
  # Fails if an existing cluster would start on empty volumes. Its log says how to continue.
  check-volumes:
    <<: *hardened
    image: &haproxy "${HANGAR_BALANCER_IMAGE:-haproxy:3.2}" # for its shell
    user: "0:0"
    cap_add: [DAC_OVERRIDE]
    restart: "no"
    entrypoint: [bash, /check-volumes.sh, "${COMPOSE_PROJECT_NAME:-hangar}"]
    environment: [HANGAR_START_EMPTY, PLACEMENT_SAVED, REQUIRE_SECRETS]
    volumes: ["./check-volumes.sh:/check-volumes.sh:ro", "admin-1:/data:ro", "${HANGAR_SECRETS:-./secrets}:/secrets"]

  # Creates the missing certificates and passwords, and exits.
  secrets:
    <<: *operator
    depends_on: {check-volumes: {condition: service_completed_successfully}}
    pull_policy: if_not_present # Compose 1.29 rejects the synonym "missing"
    build:
      context: ../..
      dockerfile: deploy/compose/Dockerfile
      args:
        GO_IMAGE: "${HANGAR_GO_IMAGE:-golang:1.27.3}"
        BASE_IMAGE: "${HANGAR_BASE_IMAGE:-scratch}"
        UID: "${HANGAR_UID:-65532}"
        GOPROXY:
        VERSION: "${BUILD_VERSION:-}"
    entrypoint: [/hangar, init, secrets, --data, /secrets, --owner, "${HANGAR_UID:-65532}",
      --host, "${HANGAR_HOSTS:-localhost}", --region, "${HANGAR_REGION:-hangar}",
      --host, "${HANGAR_S3_BIND:-localhost},${HANGAR_ADMIN_BIND:-localhost},${HANGAR_ZONE_HOSTS:-localhost}",
      --nats-host, "${HANGAR_ZONE_HOSTS:-localhost}",
      --s3, "https://${HANGAR_S3_BIND:-127.0.0.1}:${HANGAR_S3_PORT:-3900}",
      --k2v, "https://${HANGAR_S3_BIND:-127.0.0.1}:${HANGAR_K2V_PORT:-3904}",
      --admin, "https://${HANGAR_ADMIN_BIND:-127.0.0.1}:${HANGAR_ADMIN_PORT:-3903},https://${HANGAR_ADMIN_BIND:-127.0.0.1}:${HANGAR_ADMIN2_PORT:-3913}"]

  # Creates the first layout and access key, and exits when S3 responds.
  layout:
    <<: *operator
    command: [init, cluster, --data, /secrets, --endpoint, &admins "https://admin-1:3903,https://admin-2:3903", --s3, "https://balancer:3900", --disks, --quiet]
    depends_on: [nats-1, nats-2, nats-3, meta-1, meta-2, meta-3, blocks-1, blocks-2, blocks-3, admin-1, gateway, balancer]

  # Renews the certificates before they expire.
  renew:
    <<: *operator
    restart: unless-stopped
    command: [init, renew, --data, /secrets, --watch]
    depends_on: *secrets

  # The command line: docker compose exec cli hangar status
  cli:
    <<: *operator
    restart: unless-stopped
    command: [init, idle]
    environment: &cli
      PATH: /
      HANGAR_ADMIN_ENDPOINT: *admins
      HANGAR_CLI_DATA_DIR: /secrets
      HANGAR_HOST_DATA_DIR: "${HANGAR_SECRETS:-secrets}"
      PWD: "${PWD:-.}"
    networks: [inside, outside]
    depends_on: *secrets

  # The same in a container of its own, for long jobs and for mounts: docker compose run --rm hangar status
  hangar:
    <<: *operator
    profiles: [cli]
    environment: *cli
    networks: [inside, outside]

  nats-1:
    <<: *nats
    hostname: nats-1
    environment: {<<: *nats-environment, HANGAR_NATS_NAME: nats-1}
    volumes: ["${DATA_NATS_1:-nats-1}:/data", "${HANGAR_SECRETS:-./secrets}/nats:/etc/hangar:ro"]
  nats-2:
    <<: *nats
    hostname: nats-2
    environment: {<<: *nats-environment, HANGAR_NATS_NAME: nats-2}
    volumes: ["${DATA_NATS_2:-nats-2}:/data", "${HANGAR_SECRETS:-./secrets}/nats:/etc/hangar:ro"]
  nats-3:
    <<: *nats
    hostname: nats-3
    environment: {<<: *nats-environment, HANGAR_NATS_NAME: nats-3}
    volumes: ["${DATA_NATS_3:-nats-3}:/data", "${HANGAR_SECRETS:-./secrets}/nats:/etc/hangar:ro"]

  meta-1:
    <<: *meta
    hostname: meta-1
    environment: {HANGAR_ZONE: zone-1, HANGAR_NATS_URL: "nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222"}
    volumes: ["${DATA_META_1:-meta-1}:/data", "${HANGAR_SECRETS:-./secrets}/meta:/etc/hangar:ro"]
  meta-2:
    <<: *meta
    hostname: meta-2
    environment: {HANGAR_ZONE: zone-2, HANGAR_NATS_URL: "nats://nats-2:4222,nats://nats-3:4222,nats://nats-1:4222"}
    volumes: ["${DATA_META_2:-meta-2}:/data", "${HANGAR_SECRETS:-./secrets}/meta:/etc/hangar:ro"]
  meta-3:
    <<: *meta
    hostname: meta-3
    environment: {HANGAR_ZONE: zone-3, HANGAR_NATS_URL: "nats://nats-3:4222,nats://nats-1:4222,nats://nats-2:4222"}
    volumes: ["${DATA_META_3:-meta-3}:/data", "${HANGAR_SECRETS:-./secrets}/meta:/etc/hangar:ro"]

  blocks-1:
    <<: *blocks
    hostname: blocks-1
    environment: {HANGAR_ZONE: zone-1, HANGAR_NATS_URL: "nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222"}
    volumes: ["${DATA_BLOCKS_1:-blocks-1}:/data", "${HANGAR_SECRETS:-./secrets}/blocks:/etc/hangar:ro"]
  blocks-2:
    <<: *blocks
    hostname: blocks-2
    environment: {HANGAR_ZONE: zone-2, HANGAR_NATS_URL: "nats://nats-2:4222,nats://nats-3:4222,nats://nats-1:4222"}
    volumes: ["${DATA_BLOCKS_2:-blocks-2}:/data", "${HANGAR_SECRETS:-./secrets}/blocks:/etc/hangar:ro"]
  blocks-3:
    <<: *blocks
    hostname: blocks-3
    environment: {HANGAR_ZONE: zone-3, HANGAR_NATS_URL: "nats://nats-3:4222,nats://nats-1:4222,nats://nats-2:4222"}
    volumes: ["${DATA_BLOCKS_3:-blocks-3}:/data", "${HANGAR_SECRETS:-./secrets}/blocks:/etc/hangar:ro"]

  admin-1:
    <<: *admin
    hostname: admin-1
    environment: {<<: *admin-environment, HANGAR_ZONE: zone-1, HANGAR_NATS_URL: "nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222"}
    volumes:
      - "admin-1:/data"
      - "${HANGAR_SECRETS:-./secrets}/admin:/etc/hangar:ro"
      - &public "${HANGAR_SECRETS:-./secrets}/balancer:/secrets/balancer:ro" # for HANGAR_ADMIN_PUBLIC_CERT
      - &shared "${HANGAR_SECRETS:-./secrets}/shared:/secrets/shared:ro"
    ports: ["${HANGAR_ADMIN_BIND:-127.0.0.1}:${HANGAR_ADMIN_PORT:-3903}:3903"]
  admin-2:
    <<: *admin
    hostname: admin-2
    environment: {<<: *admin-environment, HANGAR_ZONE: zone-2, HANGAR_NATS_URL: "nats://nats-2:4222,nats://nats-3:4222,nats://nats-1:4222"}
    volumes: ["admin-2:/data", "${HANGAR_SECRETS:-./secrets}/admin:/etc/hangar:ro", *public, *shared]
    ports: ["${HANGAR_ADMIN_BIND:-127.0.0.1}:${HANGAR_ADMIN2_PORT:-3913}:3903"]

  # Idle without HANGAR_BACKUP_TO: see docs/guide/backup.md. Its dependency makes
  # `docker compose up -d` wait until the cluster serves.
  backup:
    <<: *hangar
    extends: {file: settings.yaml, service: backup}
    command: [autobackup, --optional, --endpoint, *admins, --ca, /etc/hangar/ca.crt]
    depends_on: {layout: {condition: service_completed_successfully}}
    networks: [inside, outside]
    extra_hosts: *host
    labels: {<<: *labels, hangar.files: "${HANGAR_BACKUP_FILES:-}"}
    environment:
      HANGAR_ADMIN_TOKEN_FILE: /etc/hangar/admin.token
      # Not AWS_*, which in the operator's shell usually name this cluster.
      AWS_ENDPOINT_URL: "${BACKUP_ENDPOINT_URL:-}"
      AWS_REGION: "${BACKUP_REGION:-}"
      AWS_ACCESS_KEY_ID: "${BACKUP_ACCESS_KEY_ID:-}"
      AWS_SECRET_ACCESS_KEY: "${BACKUP_SECRET_ACCESS_KEY:-}"
    volumes: ["${HANGAR_SECRETS:-./secrets}/admin:/etc/hangar:ro", *shared, "${BACKUP_MOUNT:-/dev/null}:${BACKUP_MOUNT:-/unused}"]

  gateway:
    <<: *hangar
    extends: {file: settings.yaml, service: gateway}
    entrypoint: [/gateway]
    environment:
      <<: *environment
      HANGAR_NATS_USER: gateway
      HANGAR_NATS_INBOX: _INBOX_gateway
      HANGAR_NATS_URL: "nats://nats-1:4222,nats://nats-2:4222,nats://nats-3:4222"
      HANGAR_TLS_CERT: /etc/hangar/tls.crt
      HANGAR_TLS_KEY: /etc/hangar/tls.key
      HANGAR_TRUSTED_PROXIES: "${HANGAR_PROXY_NETWORK:-10.239.39}.2,${HANGAR_TRUSTED_PROXIES:-}"
      HANGAR_PROXY_TLS_HEADER: "${HANGAR_PROXY_TLS_HEADER:-X-Forwarded-TLS-Version}"
      HANGAR_S3_DRAIN: "${HANGAR_S3_DRAIN:-4s}"
      HANGAR_S3_DRAIN_TIMEOUT: "${HANGAR_S3_DRAIN_TIMEOUT:-1h}"
      HANGAR_TLS_PROXY: "${HANGAR_PROXY_NETWORK:-10.239.39}.2:3900"
      HANGAR_SPOOL_DIR: /data
      # An address, because Docker would look up the name of an absent collector in the public DNS.
      OTEL_OPTIONAL_COLLECTOR: "${HANGAR_PROXY_NETWORK:-10.239.39}.3:4318"
      HANGAR_COMPOSE_SERVICE: gateway # replicas cannot have a hostname each; needs nsswitch.conf
    volumes: ["${HANGAR_SECRETS:-./secrets}/gateway:/etc/hangar:ro", *shared, /data, "./nsswitch.conf:/etc/nsswitch.conf:ro"]
    networks: {inside: {}, outside: {}, proxy: {aliases: [proxied-gateway]}}
    extra_hosts: *host
    labels: {<<: *labels, hangar.files: "${HANGAR_GATEWAY_FILES:-}"}
    healthcheck: {<<: *health, test: [CMD, /gateway, health]}
    depends_on: *secrets
    stop_grace_period: 24h # beyond HANGAR_S3_DRAIN_TIMEOUT; a gateway that hangs at its stop exits by itself
    scale: "${HANGAR_GATEWAYS:-2}"

  # Any change here replaces the container, and Docker cannot hand a published port to its successor.
  # So upgrades leave it running, and it reads new versions of its files at its next start.
  balancer:
    <<: *hardened
    image: *haproxy
    entrypoint: [bash, /etc/haproxy/haproxy.sh, run]
    depends_on: *secrets
    labels: {<<: *labels, hangar.files: "293758203"} # change it only if an older haproxy.cfg cannot serve
    stop_signal: SIGUSR1 # lets running requests finish
    networks: {inside: {}, outside: {}, proxy: {ipv4_address: "${HANGAR_PROXY_NETWORK:-10.239.39}.2"}}
    # Keep volumes and ports sorted by target. Compose 1 sorts them once there is a second file, and
    # would take the new order for a change that needs a new container.
    volumes: ["${HANGAR_SECRETS:-./secrets}/balancer:/etc/hangar:ro", "./haproxy.cfg:/etc/haproxy/haproxy.cfg:ro", "./haproxy.sh:/etc/haproxy/haproxy.sh:ro"]
    healthcheck: {<<: *health, test: [CMD, bash, /etc/haproxy/haproxy.sh, health]}
    ports:
      - "${HANGAR_S3_BIND:-127.0.0.1}:${HANGAR_S3_PORT:-3900}:3900"
      - "${HANGAR_JOIN_BIND:-127.0.0.1}:${HANGAR_JOIN_PORT:-3901}:3901"
      - "${HANGAR_WEB_BIND:-127.0.0.1}:${HANGAR_WEB_PORT:-3902}:3902"
      - "${HANGAR_S3_BIND:-127.0.0.1}:${HANGAR_K2V_PORT:-3904}:3904"

  # `make restore-control` runs it once, with the others stopped.
  restore:
    <<: *hangar
    profiles: [restore]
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
      - "${DATA_META_1:-meta-1}:/copies/meta-1:ro"
      - "${DATA_META_2:-meta-2}:/copies/meta-2:ro"
      - "${DATA_META_3:-meta-3}:/copies/meta-3:ro"
      - "${DATA_BLOCKS_1:-blocks-1}:/copies/blocks-1:ro"
      - "${DATA_BLOCKS_2:-blocks-2}:/copies/blocks-2:ro"
      - "${DATA_BLOCKS_3:-blocks-3}:/copies/blocks-3:ro"
      - "${HANGAR_SECRETS:-./secrets}/admin:/etc/hangar:ro"
    depends_on:
      nats-1: {condition: service_healthy}
      nats-2: {condition: service_healthy}
      nats-3: {condition: service_healthy}

  # `make up OBSERVE=yes` starts these too: public images, which read what is in
  # deploy/observability. `make observe-test` tries them.
  otel-collector:
    <<: *watcher
    labels: {<<: *labels, hangar.files: "${HANGAR_COLLECTOR_FILES:-}"}
    image: "${HANGAR_COLLECTOR_IMAGE:-otel/opentelemetry-collector-contrib:0.165.0}"
    command: ["--config=/etc/otel/config.yaml"]
    networks: {inside: {}, proxy: {ipv4_address: "${HANGAR_PROXY_NETWORK:-10.239.39}.3"}}
    volumes: ["../observability/otel-collector.yaml:/etc/otel/config.yaml:ro"]
  jaeger:
    <<: *watcher
    labels: {<<: *labels, hangar.files: "${HANGAR_JAEGER_FILES:-}"}
    image: "${HANGAR_JAEGER_IMAGE:-jaegertracing/jaeger:2.12.0}"
    command: ["--config=/etc/jaeger/config.yaml"]
    environment: {OTEL_TRACES_SAMPLER: always_off} # of itself
    ports: ["127.0.0.1:${HANGAR_JAEGER_PORT:-16686}:16686"]
    volumes: ["../observability/jaeger.yaml:/etc/jaeger/config.yaml:ro"]
  prometheus:
    <<: *watcher
    labels: {<<: *labels, hangar.files: "${HANGAR_PROMETHEUS_FILES:-}"}
    image: "${HANGAR_PROMETHEUS_IMAGE:-prom/prometheus:v3.16.0}"
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus, --enable-feature=exemplar-storage]
    ports: ["127.0.0.1:${HANGAR_PROMETHEUS_PORT:-9090}:9090"]
    volumes: ["../observability:/etc/prometheus:ro", "prometheus:/prometheus"]
  grafana:
    <<: *watcher
    labels: {<<: *labels, hangar.files: "${HANGAR_GRAFANA_FILES:-}"}
    image: "${HANGAR_GRAFANA_IMAGE:-grafana/grafana:12.0.2}"
    read_only: false # this one alone was never tried
    ports: ["127.0.0.1:${HANGAR_GRAFANA_PORT:-3000}:3000"]
    volumes: ["../observability/grafana/provisioning:/etc/grafana/provisioning:ro", "../observability/dashboards:/var/lib/grafana/dashboards:ro", "grafana:/var/lib/grafana"]

networks:
  # Nobody outside reaches it, and nothing in it reaches out.
  inside: {internal: true}
  outside: {}
  # Gives the balancer a fixed address, the only one whose X-Forwarded-For the gateways trust.
  proxy:
    internal: true
    ipam:
      config: [{subnet: "${HANGAR_PROXY_NETWORK:-10.239.39}.0/24", ip_range: "${HANGAR_PROXY_NETWORK:-10.239.39}.128/25"}]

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
