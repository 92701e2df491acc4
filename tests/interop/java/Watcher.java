import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Readers of the scenario tests: Watcher BOOTSTRAP READER...; python/watcher.py describes the arguments and the output. */
public final class Watcher implements Runnable {
    private static final int PARTITIONS = 2;
    private static final Duration POLL = Duration.ofMillis(500), POSITION_WAIT = Duration.ofMillis(50);

    private final String bootstrap, name, mode;
    private final List<String> topics;
    private final Map<TopicPartition, Long> positions = new HashMap<>();

    private Watcher(String bootstrap, List<String> words) {
        this.bootstrap = bootstrap;
        name = words.get(0);
        mode = words.get(1);
        topics = words.subList(2, words.size());
    }

    public static void main(String[] arguments) throws Exception {
        for (int i = 1; i < arguments.length; i++) {
            new Thread(new Watcher(arguments[0], List.of(arguments[i].split(":")))).start();
        }
        System.in.readAllBytes();
        Runtime.getRuntime().halt(0);
    }

    @Override
    public void run() {
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(properties(), new StringDeserializer(), new StringDeserializer());
        if (mode.equals("assigned")) {
            consumer.assign(partitions());
        } else {
            consumer.subscribe(topics);
        }

        while (true) {
            try {
                for (ConsumerRecord<String, String> record : consumer.poll(POLL)) {
                    String value = Objects.toString(record.value(), "");
                    Lines.say(name + " got " + record.topic() + " " + record.partition() + " " + record.offset() + " " + value);
                }
                consumer.assignment().forEach(partition -> sayPosition(consumer, partition));
            } catch (RuntimeException failure) {
                Lines.say(name + " error " + failure.toString().replace('\n', ' '));
            }
        }
    }

    private Properties properties() {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bootstrap);
        properties.put("client.id", name);
        properties.put("auto.offset.reset", "earliest");
        if (!mode.equals("assigned")) {
            properties.put("group.id", name);
        }
        if (mode.equals("consumer")) {
            properties.put("group.protocol", "consumer");
        }
        if (mode.equals("cooperative")) {
            properties.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
        }
        return properties;
    }

    private List<TopicPartition> partitions() {
        List<TopicPartition> partitions = new ArrayList<>();
        for (String topic : topics) {
            for (int partition = 0; partition < PARTITIONS; partition++) {
                partitions.add(new TopicPartition(topic, partition));
            }
        }
        return partitions;
    }

    private void sayPosition(KafkaConsumer<String, String> consumer, TopicPartition partition) {
        try {
            Long position = consumer.position(partition, POSITION_WAIT);
            if (!position.equals(positions.put(partition, position))) {
                Lines.say(name + " position " + partition.topic() + " " + partition.partition() + " " + position);
            }
        } catch (TimeoutException unknown) {
            // The partition has no position yet, or its topic is gone.
        }
    }
}
