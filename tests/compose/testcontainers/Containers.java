import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Passes a record through the image with each class that Testcontainers for Java has for Kafka. */
public class Containers {
    @SuppressWarnings("deprecation")
    public static void main(String[] arguments) throws Exception {
        var image = DockerImageName.parse("highwater:7.6.0");
        try (var kafka = new KafkaContainer(image.asCompatibleSubstituteFor("apache/kafka"))) {
            kafka.start();
            passRecord("KafkaContainer", kafka.getBootstrapServers());
        }

        var confluent = image.asCompatibleSubstituteFor("confluentinc/cp-kafka");
        try (var kafka = new ConfluentKafkaContainer(confluent)) {
            kafka.start();
            passRecord("ConfluentKafkaContainer", kafka.getBootstrapServers());
        }
        try (var kafka = new org.testcontainers.containers.KafkaContainer(confluent).withKraft()) {
            kafka.start();
            passRecord("the older KafkaContainer", kafka.getBootstrapServers());
        }
    }

    private static void passRecord(String name, String bootstrap) throws Exception {
        var kcat = "timeout 60 kcat -t greetings -b " + bootstrap;
        var script = "echo hello | " + kcat + " -P && " + kcat + " -C -e -q | grep -qx hello";
        if (new ProcessBuilder("sh", "-c", script).inheritIO().start().waitFor() != 0) {
            throw new AssertionError("no record came back from " + name);
        }
        System.out.println("Java passed a record through " + name);
    }
}
