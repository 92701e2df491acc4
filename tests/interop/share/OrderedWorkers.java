import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Share consumers with Java's defaults, each in a thread: OrderedWorkers BOOTSTRAP GROUP TOPIC THREADS.
 *
 * <p>They print "start THREAD VALUE NANOSECONDS" before the work on a record, and the same with "end" after it. The next poll
 * accepts the record. The time is that of the host's monotonic clock, so all processes share it.
 */
public final class OrderedWorkers {
    private static final long WORK_MS = 10;

    private OrderedWorkers() {}

    public static void main(String[] arguments) {
        Lines.watch();
        Properties properties = new Properties();
        properties.put("bootstrap.servers", arguments[0]);
        properties.put("group.id", arguments[1]);
        properties.put("max.poll.records", "10");
        properties.put("key.deserializer", StringDeserializer.class);
        properties.put("value.deserializer", StringDeserializer.class);

        Thread.setDefaultUncaughtExceptionHandler((thread, failure) -> {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        for (int number = 0; number < Integer.parseInt(arguments[3]); number++) {
            new Thread(() -> consume(properties, arguments[2]), "worker-" + number).start();
        }
    }

    private static void consume(Properties properties, String topic) {
        try (KafkaShareConsumer<String, String> consumer = new KafkaShareConsumer<>(properties)) {
            consumer.subscribe(List.of(topic));
            while (!Lines.haveEnded()) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
                    say("start", record);
                    Thread.sleep(WORK_MS);
                    say("end", record);
                }
            }
        } catch (InterruptedException interruption) {
            throw new IllegalStateException(interruption);
        }
    }

    private static void say(String event, ConsumerRecord<String, String> record) {
        Lines.say(event + " " + Thread.currentThread().getName() + " " + record.value() + " " + System.nanoTime());
    }
}
