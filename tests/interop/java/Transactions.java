import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes transactions with Apache Kafka's client, or reads what was committed. transactions.py says which values. */
public final class Transactions {
    public static void main(String[] arguments) throws Exception {
        Properties settings = new Properties();
        settings.put("bootstrap.servers", arguments[1]);
        int partitions = Integer.parseInt(arguments[3]);
        Object result = switch (arguments[0]) {
            case "write" -> write(settings, arguments[2], partitions, arguments[4], Integer.parseInt(arguments[5]));
            case "copy" -> copy(settings, arguments[2], arguments[4], Integer.parseInt(arguments[5]), arguments[6]);
            default -> read(settings, arguments[2], partitions, Integer.parseInt(arguments[4]));
        };
        // Loading Jackson takes long, and a number is JSON as it is.
        System.out.println(result instanceof Integer ? result : new ObjectMapper().writeValueAsString(result));
    }

    private static int write(Properties settings, String topic, int partitions, String id, int count) {
        settings.put("transactional.id", id);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            for (int transaction = 0; transaction < count; transaction++) {
                producer.beginTransaction();
                for (int partition = 0; partition < partitions; partition++) {
                    String value = id + " " + transaction + " " + partition;
                    producer.send(new ProducerRecord<>(topic, partition, null, value));
                }
                if (transaction % 3 == 2) {
                    producer.flush();
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
            }
        }
        return count;
    }

    /** Copies so many records to another topic, and commits the offsets in the same transactions. Every third one is aborted. */
    private static int copy(Properties settings, String topic, String id, int count, String to) {
        Properties reading = new Properties();
        reading.putAll(settings);
        reading.put("group.id", id);
        reading.put("isolation.level", "read_committed");
        reading.put("enable.auto.commit", "false");
        reading.put("auto.offset.reset", "earliest");
        reading.put("max.poll.records", "40");
        settings.put("transactional.id", id);
        int copied = 0;
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
            producer.initTransactions();
            consumer.subscribe(List.of(topic));
            for (int transaction = 0; copied < count;) {
                var records = consumer.poll(Duration.ofSeconds(1));
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                Map<TopicPartition, OffsetAndMetadata> positions = new HashMap<>();
                Map<TopicPartition, Long> before = new HashMap<>();
                for (ConsumerRecord<String, String> record : records) {
                    producer.send(new ProducerRecord<>(to, id + " copied " + record.value()));
                    TopicPartition partition = new TopicPartition(record.topic(), record.partition());
                    positions.put(partition, new OffsetAndMetadata(record.offset() + 1));
                    before.putIfAbsent(partition, record.offset());
                }
                producer.sendOffsetsToTransaction(positions, consumer.groupMetadata());
                if (transaction++ % 3 == 1) {
                    producer.abortTransaction();
                    before.forEach(consumer::seek);
                } else {
                    producer.commitTransaction();
                    copied += records.count();
                }
            }
        }
        return copied;
    }

    private static List<String> read(Properties settings, String topic, int partitions, int count) {
        settings.put("isolation.level", "read_committed");
        settings.put("enable.auto.commit", "false");
        List<TopicPartition> places = new ArrayList<>();
        for (int partition = 0; partition < partitions; partition++) {
            places.add(new TopicPartition(topic, partition));
        }
        List<String> values = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(places);
            consumer.seekToBeginning(places);
            while (values.size() < count) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
                    values.add(record.value());
                }
            }
        }
        return values;
    }
}
