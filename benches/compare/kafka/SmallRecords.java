import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Scanner;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The load of {@code small_load} from Java's clients, with a group and TLS: {@code SmallRecords CA_FILE TOPIC PARTITIONS PRODUCERS CONSUMERS}.
 *
 * <p>Input and output are those of {@code small_load}, but a run needs a rate. The clients have their defaults, except for
 * {@code linger.ms=0}: a producer has no second record to wait for, and the default of 5 ms would be most of the result.
 */
public final class SmallRecords {
    private static final double SMALLEST_VALUE_BYTES = 100;
    private static final double LARGEST_VALUE_BYTES = 2000;
    private static final int TIMEOUT_SECONDS = 90;
    private static final long SECOND_NANOS = 1_000_000_000L;

    private record Shape(String caFile, String topic, int partitions, int producers, int consumers) {}

    private final Shape shape;
    private final Random random = new Random(0);
    private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    /** For each consumer, the number of partitions whose end it has found. */
    private final AtomicIntegerArray assigned;
    private volatile Run run;

    public static void main(String[] arguments) throws InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        var shape = new Shape(
            arguments[0], arguments[1], Integer.parseInt(arguments[2]), Integer.parseInt(arguments[3]), Integer.parseInt(arguments[4]));

        var loads = new HashMap<String, SmallRecords>();
        var input = new Scanner(System.in);
        while (input.hasNextLine()) {
            String[] words = input.nextLine().split(" ");
            if (!loads.containsKey(words[0])) {
                loads.put(words[0], new SmallRecords(shape, words[0]));
            }
            loads.get(words[0]).measure(Integer.parseInt(words[1]), Double.parseDouble(words[2]));
        }
        System.exit(0);
    }

    private static void fail(Throwable error) {
        System.err.println(error + (error.getCause() == null ? "" : ": " + error.getCause()));
        Runtime.getRuntime().halt(1);
    }

    private SmallRecords(Shape shape, String bootstrap) throws InterruptedException {
        this.shape = shape;
        assigned = new AtomicIntegerArray(shape.consumers);
        Map<String, Object> common = Map.of(
            "bootstrap.servers", bootstrap, "security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", shape.caFile);

        var consumerSettings = new HashMap<>(common);
        consumerSettings.put("group.id", "small-records-" + UUID.randomUUID());
        IntStream.range(0, shape.consumers).forEach(number -> new Thread(() -> consume(number, consumerSettings)).start());

        var producerSettings = new HashMap<>(common);
        producerSettings.put("linger.ms", 0);
        for (int number = 0; number < shape.producers; number++) {
            producers.add(new KafkaProducer<>(producerSettings, new ByteArraySerializer(), new ByteArraySerializer()));
            producers.get(number).partitionsFor(shape.topic);
        }

        long deadline = System.nanoTime() + TIMEOUT_SECONDS * SECOND_NANOS;
        while (!IntStream.range(0, shape.consumers).allMatch(number -> assigned.get(number) == shape.partitions / shape.consumers)) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("the group did not divide the partitions evenly: " + assigned);
            }
            Thread.sleep(20);
        }
    }

    private void consume(int number, Map<String, Object> settings) {
        var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(shape.topic));
        while (true) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                run.note(run.arrivals, ByteBuffer.wrap(record.value()).getInt());
            }
            if (run == null) {
                // A new group begins at the end of each partition, so it must have looked that up before the first record.
                consumer.assignment().forEach(consumer::position);
                assigned.set(number, consumer.assignment().size());
            }
        }
    }

    private void measure(int rate, double seconds) throws InterruptedException {
        // The first second is not measured.
        long begin = System.nanoTime() + SECOND_NANOS;
        long end = begin + (long) (seconds * SECOND_NANOS);
        var leadIn = random.longs(rate, begin - SECOND_NANOS, begin);
        var measured = random.longs(Math.round(rate * seconds), begin, end);
        run = new Run(run == null ? 0 : run.first + run.due.length, LongStream.concat(leadIn, measured).sorted().toArray());

        IntStream.range(0, rate).forEach(this::sendWhenDue);
        sleepUntil(begin);
        System.out.println("begin");
        IntStream.range(rate, run.due.length).forEach(this::sendWhenDue);
        sleepUntil(end);
        System.out.println("end");

        if (!run.missing.await(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
            throw new IllegalStateException(run.missing.getCount() + " acknowledgements and arrivals are missing");
        }
        System.out.println(run.figures(begin, end));
    }

    private void sendWhenDue(int index) {
        int number = run.first + index;
        byte[] value = new byte[(int) (SMALLEST_VALUE_BYTES * Math.pow(LARGEST_VALUE_BYTES / SMALLEST_VALUE_BYTES, random.nextDouble()))];
        ByteBuffer.wrap(value).putInt(number);
        var record = new ProducerRecord<byte[], byte[]>(shape.topic, random.nextInt(shape.partitions), null, value);

        sleepUntil(run.due[index]);
        producers.get(random.nextInt(shape.producers)).send(record, (metadata, error) -> {
            if (error != null) {
                fail(error);
            }
            run.note(run.acknowledgements, number);
        });
    }

    private static void sleepUntil(long moment) {
        while (System.nanoTime() < moment) {
            LockSupport.parkNanos(moment - System.nanoTime());
        }
    }

    /** When each record of a run was due, was acknowledged, and arrived. */
    private static final class Run {
        /** The number of the first record. All earlier records are complete. */
        final int first;
        final long[] due;
        final AtomicLongArray acknowledgements;
        final AtomicLongArray arrivals;
        final CountDownLatch missing;

        Run(int first, long[] due) {
            this.first = first;
            this.due = due;
            acknowledgements = new AtomicLongArray(due.length);
            arrivals = new AtomicLongArray(due.length);
            missing = new CountDownLatch(2 * due.length);
        }

        void note(AtomicLongArray moments, int number) {
            if (number < first || !moments.compareAndSet(number - first, 0, System.nanoTime())) {
                fail(new IllegalStateException("record " + number + " came twice"));
            }
            missing.countDown();
        }

        String figures(long begin, long end) {
            long completed = IntStream.range(0, due.length)
                .mapToLong(index -> Math.max(acknowledgements.get(index), arrivals.get(index)))
                .filter(moment -> begin <= moment && moment < end)
                .count();
            double rate = (double) completed * SECOND_NANOS / (end - begin);
            String format = "{\"records_per_second\": %.1f, %s, %s}";
            return String.format(Locale.ROOT, format, rate, latencies("ack", acknowledgements, begin), latencies("arrival", arrivals, begin));
        }

        private String latencies(String name, AtomicLongArray moments, long begin) {
            double[] sortedMs = IntStream.range(0, due.length)
                .filter(index -> due[index] >= begin)
                .mapToDouble(index -> (moments.get(index) - due[index]) / 1e6)
                .sorted()
                .toArray();
            double p50 = sortedMs[(int) Math.ceil(sortedMs.length * 0.5) - 1];
            double p99 = sortedMs[(int) Math.ceil(sortedMs.length * 0.99) - 1];
            return String.format(Locale.ROOT, "\"%s_ms_p50\": %.3f, \"%s_ms_p99\": %.3f", name, p50, name, p99);
        }
    }
}
