# One zone of a cluster on three hosts. Every host adds this file to compose.yaml, and runs the services
# nats-1, meta-1, blocks-1 and admin-1 for its zone. On the second host, .env has:
#
#   COMPOSE_FILE=compose.yaml:zone.yaml
#   HANGAR_ZONE_HOSTS=10.0.0.1,10.0.0.2,10.0.0.3
#   HANGAR_HOST_ZONE=2
#   ZONE_SUFFIX=host2           of the nodes' names
#   ZONE_ADDRESS=10.0.0.2       of this host, for the others
#   ZONE_LISTEN=10.0.0.2        differs behind NAT; make up then takes it from HANGAR_ZONE_BIND
#   ZONE_PEER_A=10.0.0.1
#   ZONE_PEER_B=10.0.0.3
#   ZONE_COLLECTOR=10.0.0.1     all spans of a trace must reach one collector
#
# The variables MOVING_* are set only while a cluster moves from one host to three.

x-zone: &zone
  HANGAR_ZONE: "zone-${HANGAR_HOST_ZONE:-1}"
  HANGAR_NATS_URL: "nats://nats-1:4222,nats://${ZONE_PEER_A:?see zone.yaml}:4222,nats://${ZONE_PEER_B}:4222"
  OTEL_EXPORTER_OTLP_ENDPOINT: "${OTEL_EXPORTER_OTLP_ENDPOINT:-}"
  OTEL_OPTIONAL_COLLECTOR: "${ZONE_COLLECTOR}:4318"

# Docker tries only once to publish a port on an address, so a container stays down if a VPN or DHCP
# assigns the address after a boot. These forwarders can listen on an address before it exists.
x-forwarder: &forwarder
  image: "${HANGAR_BALANCER_IMAGE:-haproxy:3.2}"
  entrypoint: [haproxy, -W, -db, -f, /etc/haproxy/forwarder.cfg]
  volumes: ["./forwarder.cfg:/etc/haproxy/forwarder.cfg:ro"]
  network_mode: host
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  user: "${HANGAR_UID:-65532}:${HANGAR_UID:-65532}"
  restart: unless-stopped
  stop_signal: SIGTERM
  labels: {hangar.deployment: compose, hangar.files: "${ZONE_FILES:-}"} # a checksum, which make up sets
  logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}

x-addresses: &addresses
  LISTEN: "${ZONE_LISTEN:?see zone.yaml}"
  SUBNET: "${HANGAR_PROXY_NETWORK:-10.239.39}"

services:
  nats-1:
    scale: "${MOVING_NATS_1:-1}"
    hostname: "nats-${HANGAR_HOST_ZONE:-1}"
    environment:
      HANGAR_NATS_NAME: "nats-${HANGAR_HOST_ZONE:-1}"
      HANGAR_NATS_ROUTES: "nats-1:6222,${ZONE_PEER_A}:6222,${ZONE_PEER_B}:6222"
    networks:
      inside: {aliases: ["nats-2${MOVING_ALIAS:-}", "nats-3${MOVING_ALIAS:-}"]} # the balancer looks up all three names
      outside: {}
      proxy: {ipv4_address: "${HANGAR_PROXY_NETWORK:-10.239.39}.4"}
    depends_on: {forward-nats: {condition: service_started}}
  meta-1:
    hostname: "meta-${ZONE_SUFFIX:-1}"
    environment: {<<: *zone, HANGAR_META_ADDR: ":3906", HANGAR_META_ANNOUNCE: "${ZONE_ADDRESS}:3906"}
    networks: {proxy: {ipv4_address: "${HANGAR_PROXY_NETWORK:-10.239.39}.5"}}
    depends_on: {forward-storage: {condition: service_started}}
  blocks-1:
    hostname: "blocks-${ZONE_SUFFIX:-1}"
    environment: {<<: *zone, HANGAR_BLOCKS_ADDR: ":3907", HANGAR_BLOCKS_ANNOUNCE: "${ZONE_ADDRESS}:3907"}
    networks: {proxy: {ipv4_address: "${HANGAR_PROXY_NETWORK:-10.239.39}.6"}}
    depends_on: {forward-storage: {condition: service_started}}
  admin-1:
    hostname: "admin-${ZONE_SUFFIX:-1}"
    environment: *zone
  gateway:
    environment: *zone
  backup:
    depends_on: {layout: {condition: service_started}} # `up` must not wait for the other hosts
  otel-collector:
    depends_on: [forward-traces]
  prometheus:
    command: [--config.file=/etc/prometheus/prometheus-zone.yml, --storage.tsdb.path=/prometheus, --enable-feature=exemplar-storage]

  forward-nats: {<<: *forwarder, environment: {<<: *addresses, FORWARD: nats}, scale: "${MOVING_NATS_1:-1}"}
  forward-storage: {<<: *forwarder, environment: {<<: *addresses, FORWARD: storage}}
  forward-traces: {<<: *forwarder, environment: {<<: *addresses, FORWARD: traces}, profiles: [observability]}

  # The other zones run on other hosts.
  admin-2: {scale: "${MOVING_ADMIN_2:-0}"}
  meta-2: {scale: "${MOVING_META_2:-0}"}
  meta-3: {scale: "${MOVING_META_3:-0}"}
  blocks-2: {scale: "${MOVING_BLOCKS_2:-0}"}
  blocks-3: {scale: "${MOVING_BLOCKS_3:-0}"}
  nats-2: {scale: "${MOVING_NATS_2:-0}"}
  nats-3:
    scale: "${MOVING_NATS_3:-0}"
    networks: [inside, outside]
    environment: {HANGAR_NATS_ROUTES: "nats-1:6222,${ZONE_PEER_A}:6222,nats-3:6222"} # zone 2 moves first
