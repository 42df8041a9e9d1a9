"""Starts an image with Testcontainers' MinIO module, on a network of Docker, and uses it at once."""

import io
import sys

from testcontainers.community.minio import MinioContainer

with MinioContainer(sys.argv[1]).with_kwargs(network_mode=sys.argv[2]) as minio:
    client = minio.get_client()
    client.make_bucket("test")
    content = b"stored and read"
    client.put_object("test", "k", io.BytesIO(content), len(content))
    print(client.get_object("test", "k").data.decode())
