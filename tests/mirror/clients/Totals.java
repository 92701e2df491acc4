import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;

/** Sums the orders of each shop exactly once, with a repartition topic, a changelog, and a state store that outlives the move. */
final class Totals {
    static void sum() {
        var settings = Clients.settings();
        settings.put("application.id", "shop-totals");
        settings.put("state.dir", "state");
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("commit.interval.ms", "500");
        settings.put("repartition.purge.interval.ms", "2000");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);

        var builder = new StreamsBuilder();
        builder.<String, String>stream("shop.orders")
            .groupBy((key, order) -> order.split(":")[1])
            .aggregate(() -> 0L, (shop, order, sum) -> sum + Long.parseLong(order.split(":")[2]), Materialized.with(null, Serdes.Long()))
            .toStream()
            .mapValues(sum -> Long.toString(sum))
            .to("shop.totals");

        try (var streams = new KafkaStreams(builder.build(), settings)) {
            streams.start();
            while (!Clients.stopping) {
                if (streams.state() == KafkaStreams.State.ERROR) {
                    throw new IllegalStateException("Kafka Streams has stopped");
                }
                LockSupport.parkNanos(100_000_000);
            }
        }
    }
}
