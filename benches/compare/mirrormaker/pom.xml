<project>
  <!-- The jars of MirrorMaker 2: mvn dependency:copy-dependencies. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>highwater.reference</groupId>
  <artifactId>mirrormaker</artifactId>
  <version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-mirror</artifactId><version>4.4.0</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
