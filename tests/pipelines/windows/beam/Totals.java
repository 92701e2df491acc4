import java.util.Map;
import org.apache.beam.sdk.Pipeline;
import org.apache.beam.sdk.io.kafka.KafkaIO;
import org.apache.beam.sdk.io.kafka.KafkaRecord;
import org.apache.beam.sdk.io.kafka.TimestampPolicy;
import org.apache.beam.sdk.transforms.DoFn;
import org.apache.beam.sdk.transforms.ParDo;
import org.apache.beam.sdk.transforms.Sum;
import org.apache.beam.sdk.transforms.windowing.BoundedWindow;
import org.apache.beam.sdk.transforms.windowing.FixedWindows;
import org.apache.beam.sdk.transforms.windowing.IntervalWindow;
import org.apache.beam.sdk.transforms.windowing.Window;
import org.apache.beam.sdk.values.KV;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.joda.time.Duration;
import org.joda.time.Instant;

/** Sums the orders of each shop in windows with Beam's direct runner: Totals BOOTSTRAP */
public final class Totals {
    public static void main(String[] arguments) {
        var source = KafkaIO.<String, String>read()
            .withBootstrapServers(arguments[0])
            .withTopic("orders")
            .withKeyDeserializer(StringDeserializer.class)
            .withValueDeserializer(StringDeserializer.class)
            .withConsumerConfigUpdates(Map.of("auto.offset.reset", "earliest"))
            .withReadCommitted()
            .withTimestampPolicyFactory((partition, watermark) -> new GracePeriod(watermark.orElse(BoundedWindow.TIMESTAMP_MIN_VALUE)))
            .withoutMetadata();
        var sink = KafkaIO.<String, String>write()
            .withBootstrapServers(arguments[0])
            .withTopic("totals")
            .withKeySerializer(StringSerializer.class)
            .withValueSerializer(StringSerializer.class)
            .withEOS(1, "totals");

        var beam = Pipeline.create();
        beam.apply(source)
            .apply(ParDo.of(new OrderParser()))
            .apply(Window.into(FixedWindows.of(Duration.standardSeconds(10))))
            .apply(Sum.longsPerKey())
            .apply(ParDo.of(new TotalFormatter()))
            .apply(sink);
        beam.run().waitUntilFinish();
    }

    /** Keeps the watermark of a partition 5 seconds behind its newest order. */
    private static final class GracePeriod extends TimestampPolicy<String, String> {
        private Instant watermark;

        GracePeriod(Instant watermark) {
            this.watermark = watermark;
        }

        @Override
        public Instant getTimestampForRecord(PartitionContext context, KafkaRecord<String, String> record) {
            watermark = new Instant(Math.max(watermark.getMillis(), record.getTimestamp() - 5_000));
            return new Instant(record.getTimestamp());
        }

        @Override
        public Instant getWatermark(PartitionContext context) {
            return watermark;
        }
    }

    static final class OrderParser extends DoFn<KV<String, String>, KV<String, Long>> {
        @ProcessElement
        public void parse(@Element KV<String, String> order, OutputReceiver<KV<String, Long>> orders) {
            Long cents = Cents.of(order.getKey(), order.getValue());
            if (cents != null) {
                orders.output(KV.of(order.getKey(), cents));
            }
        }
    }

    static final class TotalFormatter extends DoFn<KV<String, Long>, KV<String, String>> {
        @ProcessElement
        public void format(@Element KV<String, Long> sum, IntervalWindow window, OutputReceiver<KV<String, String>> totals) {
            totals.output(KV.of(sum.getKey(), sum.getKey() + " " + window.start().getMillis() + " " + sum.getValue()));
        }
    }
}
