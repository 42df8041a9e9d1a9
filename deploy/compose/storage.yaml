# The common configuration of storage nodes. Each node extends it with a name, a zone and its volumes.
# Compose 2.29.0 crashes on volumes in this file.
x-node: &node
  image: "${HANGAR_IMAGE:-hangar-cluster}:${HANGAR_TAG:-latest}"
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  user: "${HANGAR_UID:-65532}:${HANGAR_UID:-65532}"
  restart: unless-stopped
  stop_grace_period: 60s
  networks: [inside, outside] # a trace collector may be on another machine
  extra_hosts: ["host.docker.internal:${HANGAR_HOST_ADDRESS:-host-gateway}"]
  labels: {hangar.deployment: compose}
  logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-environment: &environment
  HANGAR_DATA_DIR: /data
  HANGAR_NATS_URL: "nats://nats-3:4222,nats://nats-1:4222,nats://nats-2:4222"
  HANGAR_NATS_CA: /etc/hangar/ca.crt
  HANGAR_NATS_PASSWORD_FILE: /etc/hangar/nats.password
  HANGAR_LOG_FORMAT: "${HANGAR_LOG_FORMAT:-json}"
  # Only gateways begin traces, and only while the collector runs. So other services may always name it.
  OTEL_EXPORTER_OTLP_ENDPOINT: "${OTEL_EXPORTER_OTLP_ENDPOINT:-http://otel-collector:4318}"

x-health: &health {interval: 15s, timeout: 6s, retries: 3, start_period: 60s}

services:
  meta-node:
    <<: *node
    extends: {file: settings.yaml, service: meta}
    entrypoint: [/meta]
    environment: {<<: *environment, HANGAR_NATS_USER: meta, HANGAR_NATS_INBOX: _INBOX_meta}
    healthcheck: {<<: *health, test: [CMD, /meta, health]}

  blocks-node:
    <<: *node
    extends: {file: settings.yaml, service: blocks}
    entrypoint: [/blocks]
    environment: {<<: *environment, HANGAR_NATS_USER: blocks, HANGAR_NATS_INBOX: _INBOX_blocks}
    healthcheck: {<<: *health, test: [CMD, /blocks, health]}
