// Starts an image with Testcontainers' MinIO module, on a network of Docker, and uses it at once.
import { text } from "node:stream/consumers";
import { MinioContainer } from "@testcontainers/minio";
import { Client } from "minio";

const [image, network] = process.argv.slice(2);
const minio = await new MinioContainer(image).withNetworkMode(network).start();
try {
  const client = new Client({
    endPoint: minio.getHost(), port: minio.getPort(), useSSL: false, accessKey: minio.getUsername(), secretKey: minio.getPassword(),
  });
  await client.makeBucket("test");
  await client.putObject("test", "k", "stored and read");
  console.log(await text(await client.getObject("test", "k")));
} finally {
  await minio.stop();
}
