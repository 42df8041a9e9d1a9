# MinIO's default credentials, which must be set explicitly. Two buckets by folders.
services:
  minio:
    image: ${MINIO_IMAGE}
    entrypoint: /bin/bash -c
    command: ["mkdir -p /data/uploads /data/backups; /usr/bin/docker-entrypoint.sh minio server /data"]
    environment:
      MINIO_ROOT_USER: minioadmin
      MINIO_ROOT_PASSWORD: minioadmin
    ports: ["${PORT}:9000"]
