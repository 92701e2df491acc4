import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The shape of the OpenMessaging benchmark: producers write records without keys at a fixed rate, and a consumer group reads them.
 *
 * <p>Each line of the input is one run: {@code BOOTSTRAP TOPIC RECORDS_PER_SECOND SECONDS}. The answer is a line of JSON with the latency
 * from producer to consumer. All runs share this JVM, so that it has to warm up only once.
 *
 * <p>Latency counts from the time at which a record was due, so a stall also counts for the records that it delays. The clients have their
 * defaults, except for {@code linger.ms=1}: the default of 5 ms would be most of the result.
 */
public final class EndToEnd {
    private static final int PRODUCERS = 2;
    private static final int CONSUMERS = 2;
    private static final int RECORD_BYTES = 1024;
    /** The records of this time are not measured, because the producers still connect. */
    private static final int LEAD_IN_SECONDS = 2;
    private static final int TIMEOUT_SECONDS = 60;
    private static final long SECOND_NANOS = 1_000_000_000L;

    private final String bootstrap;
    private final String topic;
    private final int rate;
    private final String group = "end-to-end-" + UUID.randomUUID();
    /** The latency of each record in nanoseconds, by its number. */
    private final long[] latencies;
    private final CountDownLatch unread;
    /** For each consumer, the number of partitions whose end it has found. */
    private final AtomicIntegerArray assigned = new AtomicIntegerArray(CONSUMERS);
    private volatile long begun;

    private EndToEnd(String bootstrap, String topic, int rate, double seconds) {
        this.bootstrap = bootstrap;
        this.topic = topic;
        this.rate = rate;
        latencies = new long[(int) (rate * (LEAD_IN_SECONDS + seconds))];
        unread = new CountDownLatch(latencies.length);
    }

    public static void main(String[] arguments) {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        var input = new Scanner(System.in);
        while (input.hasNextLine()) {
            String[] words = input.nextLine().split(" ");
            try {
                System.out.println(new EndToEnd(words[0], words[1], Integer.parseInt(words[2]), Double.parseDouble(words[3])).run());
            } catch (Exception error) {
                fail(error);
            }
        }
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    private String run() throws Exception {
        var producers = new ArrayList<KafkaProducer<byte[], byte[]>>();
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "linger.ms", 1);
        for (int number = 0; number < PRODUCERS; number++) {
            producers.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
        }

        var consumers = new ArrayList<Thread>();
        for (int number = 0; number < CONSUMERS; number++) {
            int consumer = number;
            consumers.add(new Thread(() -> consume(consumer)));
            consumers.get(number).start();
        }
        awaitAssignment(producers.get(0).partitionsFor(topic).size());

        produce(producers);
        if (!unread.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
            throw new IllegalStateException(unread.getCount() + " records did not arrive");
        }

        producers.forEach(KafkaProducer::close);
        for (Thread consumer : consumers) {
            consumer.join();
        }
        return report();
    }

    private void awaitAssignment(int partitions) throws InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT_SECONDS * SECOND_NANOS;
        while (!isAssigned(partitions)) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("the group did not divide the partitions: " + assigned);
            }
            Thread.sleep(20);
        }
    }

    private boolean isAssigned(int partitions) {
        int total = 0;
        for (int number = 0; number < CONSUMERS; number++) {
            if (assigned.get(number) == 0) {
                return false;
            }
            total += assigned.get(number);
        }
        return total == partitions;
    }

    private void produce(List<KafkaProducer<byte[], byte[]>> producers) {
        byte[] value = new byte[RECORD_BYTES];
        new Random(0).nextBytes(value);

        begun = System.nanoTime();
        for (int number = 0; number < latencies.length; number++) {
            while (System.nanoTime() < due(number)) {
                LockSupport.parkNanos(due(number) - System.nanoTime());
            }
            // The producer has copied the value when `send` returns.
            ByteBuffer.wrap(value).putInt(number);
            producers.get(number % PRODUCERS).send(new ProducerRecord<>(topic, value), (metadata, error) -> {
                if (error != null) {
                    fail(error);
                }
            });
        }
    }

    private void consume(int number) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group);
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (unread.getCount() > 0) {
                var records = consumer.poll(Duration.ofMillis(100));
                long now = System.nanoTime();
                for (var record : records) {
                    int recordNumber = ByteBuffer.wrap(record.value()).getInt();
                    latencies[recordNumber] = now - due(recordNumber);
                    unread.countDown();
                }

                if (begun == 0) {
                    // A new group begins at the end of each partition, so it must have looked that up before the first record.
                    consumer.assignment().forEach(consumer::position);
                    assigned.set(number, consumer.assignment().size());
                }
            }
        }
    }

    private long due(int number) {
        return begun + number * SECOND_NANOS / rate;
    }

    private String report() {
        long[] sorted = Arrays.copyOfRange(latencies, rate * LEAD_IN_SECONDS, latencies.length);
        Arrays.sort(sorted);
        String format = "{\"latency_ms_p50\": %.3f, \"latency_ms_p99\": %.3f, \"latency_ms_p99.9\": %.3f}";
        return String.format(Locale.ROOT, format, quantileMs(sorted, 0.5), quantileMs(sorted, 0.99), quantileMs(sorted, 0.999));
    }

    private static double quantileMs(long[] sorted, double quantile) {
        return sorted[(int) Math.ceil(sorted.length * quantile) - 1] / 1e6;
    }
}
