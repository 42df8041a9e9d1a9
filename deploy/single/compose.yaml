# One Hangar container that serves an application its bucket and key, without an init container.
#   HANGAR_VERSION=VERSION APP_SECRET=$(openssl rand -hex 20) docker compose up
# See docs/reference/apply-file.md.
services:
  hangar:
    image: hangar:${HANGAR_VERSION:?make images prints the version}
    environment:
      HANGAR_APPLY_FILE: /etc/hangar.yaml
      APP_SECRET: ${APP_SECRET:?set a secret of at least 8 characters}
      # Passed on if set. For a directory, also mount it: docs/guide/backup.md.
      HANGAR_BACKUP_TO:
      HANGAR_BACKUP_KEEP:
      HANGAR_BACKUP_VERIFY:
      HANGAR_BACKUP_KEY_FILE:
      HANGAR_BACKUP_DESTINATIONS:
      HANGAR_ALERT_URL:
      HANGAR_HEARTBEAT_URL:
    # The image has the same check, but Podman ignores it there.
    healthcheck: {test: [CMD, /hangar, health, "http://127.0.0.1:3903/health"], interval: 15s, timeout: 6s, retries: 3, start_period: 60s}
    volumes:
      - data:/data
      - ./hangar.yaml:/etc/hangar.yaml:ro

  # Replace this with your application.
  app:
    image: amazon/aws-cli
    command: [s3, cp, /etc/os-release, s3://uploads/]
    environment:
      AWS_ENDPOINT_URL: http://hangar:3900
      AWS_DEFAULT_REGION: hangar
      AWS_ACCESS_KEY_ID: app
      AWS_SECRET_ACCESS_KEY: ${APP_SECRET}
    depends_on:
      hangar: {condition: service_healthy}

volumes:
  data:
