import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.reader.deserializer.KafkaRecordDeserializationSchema;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.windowing.WindowFunction;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.windows.TimeWindow;
import org.apache.flink.util.Collector;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/** Sums the orders of each shop in windows with Flink: Totals BOOTSTRAP STATE_DIRECTORY INCREMENTING|POOLING [CHECKPOINT] */
public final class Totals {
    public record Order(String shop, long cents) {}

    public static void main(String[] arguments) throws Exception {
        var settings = new Configuration();
        settings.setString("parallelism.default", "1");
        settings.setString("execution.checkpointing.interval", "2 s");
        settings.setString("execution.checkpointing.dir", Path.of(arguments[1]).toUri().toString());
        settings.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
        // A restart would hide an error from the test.
        settings.setString("restart-strategy.type", "none");
        if (arguments.length > 3) {
            settings.setString("execution.state-recovery.path", arguments[3]);
        }
        var source = KafkaSource.<Order>builder()
            .setBootstrapServers(arguments[0])
            .setTopics("orders")
            .setGroupId("totals")
            .setProperty("isolation.level", "read_committed")
            .setDeserializer(new OrderParser())
            .build();
        var sink = KafkaSink.<String>builder()
            .setBootstrapServers(arguments[0])
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("totals")
            .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(arguments[2]))
            // Flink's default of an hour is above the broker's transaction.max.timeout.ms.
            .setProperty("transaction.timeout.ms", "900000")
            .setRecordSerializer(
                KafkaRecordSerializationSchema.builder().setTopic("totals").setValueSerializationSchema(new SimpleStringSchema()).build())
            .build();

        var flink = StreamExecutionEnvironment.getExecutionEnvironment(settings);
        flink.fromSource(source, WatermarkStrategy.forBoundedOutOfOrderness(Duration.ofSeconds(5)), "orders")
            .keyBy(Order::shop)
            .window(TumblingEventTimeWindows.of(Duration.ofSeconds(10)))
            .reduce((sum, order) -> new Order(sum.shop(), sum.cents() + order.cents()), new TotalFormatter())
            // Only for the test.
            .transform("hold", Types.STRING, new HoldBeforeCommit(arguments[1]))
            .sinkTo(sink);
        flink.execute("totals");
    }

    private static final class OrderParser implements KafkaRecordDeserializationSchema<Order> {
        @Override
        public void deserialize(ConsumerRecord<byte[], byte[]> record, Collector<Order> orders) {
            String shop = text(record.key());
            Long cents = Cents.of(shop, text(record.value()));
            if (cents != null) {
                orders.collect(new Order(shop, cents));
            }
        }

        private static String text(byte[] bytes) {
            return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
        }

        @Override
        public TypeInformation<Order> getProducedType() {
            return TypeInformation.of(Order.class);
        }
    }

    private static final class TotalFormatter implements WindowFunction<Order, String, String, TimeWindow> {
        @Override
        public void apply(String shop, TimeWindow window, Iterable<Order> sum, Collector<String> totals) {
            totals.collect(shop + " " + window.getStart() + " " + sum.iterator().next().cents());
        }
    }
}
