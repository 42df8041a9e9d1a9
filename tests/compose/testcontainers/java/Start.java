// Starts an image with Testcontainers' MinIO module, on a network of Docker, and uses it at once.
import io.minio.GetObjectArgs;
import io.minio.MakeBucketArgs;
import io.minio.MinioClient;
import io.minio.PutObjectArgs;
import java.io.ByteArrayInputStream;
import org.testcontainers.containers.MinIOContainer;
import org.testcontainers.utility.DockerImageName;

public class Start {
  public static void main(String[] args) throws Exception {
    var image = DockerImageName.parse(args[0]).asCompatibleSubstituteFor("minio/minio");
    try (var minio = new MinIOContainer(image).withUserName("testuser").withPassword("testpassword").withNetworkMode(args[1])) {
      minio.start();
      var client = MinioClient.builder().endpoint(minio.getS3URL()).credentials(minio.getUserName(), minio.getPassword()).build();
      client.makeBucket(MakeBucketArgs.builder().bucket("test").build());
      var content = "stored and read".getBytes();
      client.putObject(PutObjectArgs.builder().bucket("test").object("k").stream(new ByteArrayInputStream(content), (long) content.length, -1L).build());
      try (var object = client.getObject(GetObjectArgs.builder().bucket("test").object("k").build())) {
        System.out.println(new String(object.readAllBytes()));
      }
    }
    System.exit(0); // the client's threads would linger
  }
}
