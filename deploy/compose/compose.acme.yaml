# Certificates from Let's Encrypt: see docs/guide/compose.md. make up adds this file when HANGAR_TLS_DOMAIN
# is set. With Compose alone, add it to COMPOSE_FILE in .env.
#
# The gateways order and renew the certificates, and export them to a volume that the balancer reads.

x-acme: &acme
  HANGAR_TLS_DOMAIN: &domains "${HANGAR_TLS_DOMAIN:?compose.acme.yaml needs it}"
  HANGAR_ACME_DIRECTORY: "${HANGAR_ACME_DIRECTORY:-}"
  HANGAR_ACME_CA: "${HANGAR_ACME_CA:-}"

services:
  secrets:
    volumes: ["certificates:/data"] # gives the new volume the owner of the image's /data
  gateway:
    environment: {<<: *acme, HANGAR_ACME_HTTP_ADDR: ":3980", HANGAR_ACME_EXPORT_DIR: /certificates}
    volumes: ["certificates:/certificates"]
  admin-1: {environment: *acme}
  admin-2: {environment: *acme}
  cli: &cli {environment: {HANGAR_TLS_DOMAIN: *domains}}
  hangar: *cli
  balancer:
    environment: {HANGAR_TLS_DOMAIN: *domains}
    volumes: ["certificates:/certificates:ro"]
    ports: ["${HANGAR_S3_BIND:-127.0.0.1}:${HANGAR_ACME_HTTP_PORT:-80}:3980"]

volumes:
  certificates: {}
