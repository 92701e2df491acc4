import java.time.Duration;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;

/** Sums the orders of each shop in windows, and counts their words, with Kafka Streams: Totals BOOTSTRAP STATE_DIRECTORY */
public final class Totals {
    public static void main(String[] arguments) {
        var settings = new Properties();
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("state.dir", arguments[1]);
        settings.put("application.id", "totals");
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("commit.interval.ms", "1000");
        // A restarted instance gets its partitions back at once. Give each instance its own id.
        settings.put("group.instance.id", "totals-1");
        // Write every new count of a word, not only the last one before a commit.
        settings.put("statestore.cache.max.bytes", "0");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);

        var builder = new StreamsBuilder();
        KStream<String, String> orders = builder.<String, String>stream("orders").filter((shop, order) -> Cents.of(shop, order) != null);
        orders.mapValues(Cents::of)
            .groupByKey(Grouped.with(Serdes.String(), Serdes.Long()))
            .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofSeconds(10), Duration.ofSeconds(5)))
            .reduce(Long::sum)
            .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
            .toStream()
            .map((shop, cents) -> KeyValue.pair(shop.key(), shop.key() + " " + shop.window().start() + " " + cents))
            .to("totals");
        orders.flatMapValues(order -> Arrays.stream(order.replace("\uFEFF", "").strip().split("\\s+")).skip(1).toList())
            .groupBy((shop, word) -> word)
            .count()
            .toStream()
            .mapValues((word, count) -> word + " " + count)
            .to("words");

        var streams = new KafkaStreams(builder.build(), settings);
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }
}
