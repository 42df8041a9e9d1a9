# An application waits for its bucket, which an init container makes.
services:
  minio:
    image: ${MINIO_IMAGE}
    command: server /data --console-address ":9001"
    environment:
      MINIO_ROOT_USER: photos
      MINIO_ROOT_PASSWORD: photos-secret
    ports: ["${PORT}:9000", "127.0.0.1::9001"]
    volumes: ["data:/data"]
    healthcheck:
      test: ["CMD", "curl", "-f", "http://localhost:9000/minio/health/live"]
      interval: 2s
      timeout: 10s
      retries: 30
  buckets:
    image: ${MC_IMAGE}
    depends_on:
      minio: {condition: service_healthy}
    entrypoint: >
      /bin/sh -c "
      mc alias set store http://minio:9000 photos photos-secret;
      mc mb --ignore-existing store/uploads;
      mc anonymous set download store/uploads;
      exit 0;
      "
volumes:
  data:
