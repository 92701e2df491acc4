import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.zip.CRC32;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** python/producer.py with Apache Kafka's own client: the same arguments, values and lines. */
public final class Producer {
    private static final int VALUE_BYTES = 732;

    private final String topic;
    private final int client;
    private final Semaphore room;

    private Producer(String topic, int client, int waiting) {
        this.topic = topic;
        this.client = client;
        this.room = new Semaphore(waiting);
    }

    public static void main(String[] arguments) throws Exception {
        Lines.watch();
        int partitions = Integer.parseInt(arguments[2]);
        int waiting = Integer.parseInt(arguments[4]);
        Producer producer = new Producer(arguments[1], Integer.parseInt(arguments[3]), waiting);
        try (KafkaProducer<byte[], byte[]> kafka = new KafkaProducer<>(properties(arguments[0], arguments[5]))) {
            for (long turn = 0; !Lines.haveEnded(); turn++) {
                producer.send(kafka, (int) (turn % partitions), turn / partitions);
            }
        }
        // Closing waits for every record; one that was given up has ended the process.
    }

    private static Map<String, Object> properties(String brokers, String lingerMs) {
        return Map.of(
            "bootstrap.servers", brokers,
            "key.serializer", ByteArraySerializer.class,
            "value.serializer", ByteArraySerializer.class,
            "linger.ms", lingerMs,
            "request.timeout.ms", 5_000,
            "delivery.timeout.ms", 300_000,
            "reconnect.backoff.ms", 20,
            "reconnect.backoff.max.ms", 100,
            "retry.backoff.ms", 20,
            "retry.backoff.max.ms", 100);
    }

    private void send(KafkaProducer<byte[], byte[]> kafka, int partition, long number) throws InterruptedException {
        room.acquire();
        kafka.send(new ProducerRecord<>(topic, partition, null, value(partition, number)), heard(partition, number));
    }

    private byte[] value(int partition, long number) {
        byte[] value = new byte[VALUE_BYTES];
        Arrays.fill(value, (byte) 'x');
        ByteBuffer said = ByteBuffer.wrap(value).position(Integer.BYTES);
        said.putInt(0).putInt(client).putInt(0).putLong(number).putInt(0).putInt(partition);
        CRC32 crc = new CRC32();
        crc.update(value, Integer.BYTES, value.length - Integer.BYTES);
        said.putInt(0, (int) crc.getValue());
        return value;
    }

    private Callback heard(int partition, long number) {
        long sent = System.nanoTime();
        return (metadata, failure) -> {
            if (failure != null) {
                System.err.println(topic + "-" + partition + ": " + failure);
                Runtime.getRuntime().halt(1);
            }
            Lines.say(partition + " " + metadata.offset() + " " + number + " " + sent + " " + System.nanoTime());
            room.release();
        };
    }
}
