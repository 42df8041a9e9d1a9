<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>hangar.tests</groupId>
  <artifactId>testcontainers</artifactId>
  <version>1</version>
  <dependencies>
    <dependency><groupId>org.testcontainers</groupId><artifactId>testcontainers-minio</artifactId><version>2.0.5</version></dependency>
    <dependency><groupId>io.minio</groupId><artifactId>minio</artifactId><version>9.0.4</version></dependency>
    <!-- Maven does not choose it by itself, as Gradle does. -->
    <dependency><groupId>com.squareup.okhttp3</groupId><artifactId>okhttp-jvm</artifactId><version>5.5.1</version></dependency>
  </dependencies>
</project>
