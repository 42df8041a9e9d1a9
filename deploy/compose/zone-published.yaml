# With HANGAR_ZONE_PORTS=published, Docker publishes the ports of zone.yaml instead of its forwarders.
# See "Late addresses" in docs/reference/compose.md.
services:
  nats-1: {ports: ["${ZONE_LISTEN}:4222:4222", "${ZONE_LISTEN}:6222:6222"]}
  meta-1: {ports: ["${ZONE_LISTEN}:3906:3906"]}
  blocks-1: {ports: ["${ZONE_LISTEN}:3907:3907"]}
  otel-collector: {ports: ["${ZONE_LISTEN}:4318:4318"], networks: {outside: {}}}
  forward-nats: {scale: 0}
  forward-storage: {scale: 0}
  forward-traces: {scale: 0}
