import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs the jobs of client.py with Java's client. librdkafka_client.py does the same. An instance is one job. */
public class JavaClient {
    private static final long PAUSE_MS = 5;
    private static final Duration POLL = Duration.ofMillis(50);
    private static final double NEVER = Double.POSITIVE_INFINITY;

    private final Map<String, String> job = new HashMap<>();
    private final Map<String, Object> settings = new HashMap<>();
    private final AtomicLong inFlightRecords = new AtomicLong();
    private volatile boolean hasEnded;
    private long beginNanos;
    private long valueBytes;

    public static void main(String[] arguments) throws InterruptedException {
        var lines = new Scanner(System.in);
        while (lines.hasNextLine()) {
            new JavaClient().run(lines.nextLine());
        }
    }

    private void run(String line) throws InterruptedException {
        for (String word : line.split("\t")) {
            String[] pair = word.split("=", 2);
            if (pair[0].startsWith("-")) {
                job.put(pair[0].substring(1), pair[1]);
            } else {
                settings.put(pair[0], pair[1]);
            }
        }

        if (job.get("job").equals("produce")) {
            produce();
        } else {
            consume();
        }
    }

    private void produce() throws InterruptedException {
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());
        producer.partitionsFor(job.get("topic"));
        if (number("transaction_s") > 0) {
            producer.initTransactions();
        }

        reportBegin();
        try {
            sendBatches(producer);
        } catch (KafkaException error) {
            logFailure(error);
        }
        if (number("awaits_answers") > 0) {
            producer.flush();
        }

        reportEnd();
        producer.close(Duration.ZERO);
    }

    /** Gives each partition a batch in turn. */
    private void sendBatches(KafkaProducer<String, byte[]> producer) throws InterruptedException {
        byte[] value = new byte[(int) number("record_bytes")];
        double transactionSeconds = number("transaction_s");

        int batches = 0;
        double commitAt = NEVER;
        while (elapsedSeconds() < number("seconds")) {
            boolean isDue = valueBytes <= elapsedSeconds() * number("rate");
            if (elapsedSeconds() >= commitAt) {
                producer.commitTransaction();
                commitAt = NEVER;
            } else if (isDue && inFlightRecords.get() < number("in_flight_records")) {
                if (transactionSeconds > 0 && commitAt == NEVER) {
                    producer.beginTransaction();
                    commitAt = elapsedSeconds() + transactionSeconds;
                }
                sendBatch(producer, batches, value);
                batches++;
            } else {
                Thread.sleep(PAUSE_MS);
            }
        }

        if (commitAt != NEVER) {
            producer.commitTransaction();
        }
    }

    private void sendBatch(KafkaProducer<String, byte[]> producer, int batch, byte[] value) {
        int partitions = (int) number("partitions");
        long records = (long) number("batch_records");
        long keys = (long) number("keys");
        long turn = batch / partitions;

        inFlightRecords.addAndGet(records);
        valueBytes += records * value.length;
        for (long record = turn * records; record < (turn + 1) * records; record++) {
            String key = Long.toString(record % keys);
            producer.send(new ProducerRecord<>(job.get("topic"), batch % partitions, key, value), this::noteAnswer);
        }
    }

    private void noteAnswer(RecordMetadata metadata, Exception error) {
        inFlightRecords.decrementAndGet();
        if (error != null && !hasEnded) {
            logFailure(error);
        }
    }

    private void consume() {
        Map<TopicPartition, Long> offsets = new HashMap<>();
        for (String position : job.get("offsets").split(",")) {
            String[] pair = position.split(":");
            offsets.put(new TopicPartition(job.get("topic"), Integer.parseInt(pair[0])), Long.parseLong(pair[1]));
        }

        var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.assign(offsets.keySet());
        // This connects to the leaders.
        consumer.endOffsets(offsets.keySet());
        offsets.forEach(consumer::seek);

        reportBegin();
        long missing = (long) number("records");
        try {
            while (missing > 0 && elapsedSeconds() < number("seconds")) {
                for (var record : consumer.poll(POLL)) {
                    valueBytes += record.value().length;
                    missing--;
                }
            }
        } catch (KafkaException error) {
            logFailure(error);
        }

        reportEnd();
        consumer.close(CloseOptions.timeout(Duration.ZERO));
    }

    private double number(String name) {
        return Double.parseDouble(job.get(name));
    }

    private double elapsedSeconds() {
        return (System.nanoTime() - beginNanos) / 1e9;
    }

    private void logFailure(Exception error) {
        System.err.println("FAILED " + error);
    }

    private void reportBegin() {
        System.err.println("BEGIN");
        System.out.println("connected");
        beginNanos = System.nanoTime();
    }

    private void reportEnd() {
        hasEnded = true;
        System.err.println("END");
        System.out.println(valueBytes / elapsedSeconds());
    }
}
