import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.consumer.KafkaConsumer;

/** The only member of a group. It reports each record that it gets, and commits before it leaves. */
final class Reader {
    static void read(String protocol) {
        var settings = Clients.textSettings();
        settings.put("group.id", "shop-" + protocol);
        settings.put("group.protocol", protocol);
        settings.put("isolation.level", "read_committed");
        settings.put("enable.auto.commit", "false");
        // An offset that is missing or out of range shows as records that come twice.
        settings.put("auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<String, String>(settings)) {
            consumer.subscribe(List.of("shop.orders", "shop.clicks"));
            while (!Clients.stopping) {
                var records = consumer.poll(Duration.ofMillis(200));
                records.forEach(record -> Clients.report(protocol, record.topic(), record.value()));
                if (!records.isEmpty()) {
                    Clients.insist(consumer::commitSync);
                }
            }
        }
    }
}
