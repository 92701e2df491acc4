import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Transactions ADDRESS follows the lines `begin TOPIC FROM TO`, `commit` and `abort`, and prints `done` after each. */
public class Transactions {
    public static void main(String[] arguments) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", arguments[0], "transactional.id", "check", "transaction.timeout.ms", 600_000);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            for (var words = new Scanner(System.in); words.hasNext(); System.out.println("done")) {
                switch (words.next()) {
                    case "commit" -> producer.commitTransaction();
                    case "abort" -> producer.abortTransaction();
                    default -> {
                        producer.beginTransaction();
                        String topic = words.next();
                        for (int number = words.nextInt(), end = words.nextInt(); number < end; number++) {
                            producer.send(new ProducerRecord<>(topic, "" + number, "{\"id\": " + number + "}"));
                        }
                        producer.flush();
                    }
                }
            }
        }
    }
}
