import java.util.ArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** The producers. Each reports what was committed, and every value is unique. */
final class Writers {
    private static final long PAUSE_NS = 100_000_000;

    /** Writes transactions, and aborts every third once its records are in the log. */
    static void orders(String run) {
        var settings = Clients.textSettings();
        settings.put("transactional.id", "shop-orders");
        settings.put("compression.type", "lz4");
        try (var producer = new KafkaProducer<String, String>(settings)) {
            Clients.insist(producer::initTransactions);
            for (int number = 0; !Clients.stopping; number++) {
                producer.beginTransaction();
                var orders = new ArrayList<String>();
                for (int line = 0; line < 10; line++) {
                    String order = "%s-%d-%d:shop%d:%d".formatted(run, number, line, (number + line) % 7, number % 97 + line);
                    producer.send(new ProducerRecord<>("shop.orders", order, order));
                    orders.add(order);
                }
                producer.flush();
                if (number % 3 == 1) {
                    Clients.insist(producer::abortTransaction);
                } else {
                    Clients.insist(producer::commitTransaction);
                    orders.forEach(order -> Clients.report("shop.orders", order));
                }
                LockSupport.parkNanos(PAUSE_NS);
            }
        }
    }

    static void clicks(String run) {
        try (var producer = new KafkaProducer<String, String>(Clients.textSettings())) {
            for (int number = 0; !Clients.stopping; number++) {
                for (int line = 0; line < 20; line++) {
                    String click = "%s-%d-%d".formatted(run, number, line);
                    producer.send(new ProducerRecord<>("shop.clicks", click, click), (written, error) -> {
                        if (error != null) {
                            Clients.fail(error);
                        }
                        Clients.report("shop.clicks", click);
                    });
                }
                LockSupport.parkNanos(PAUSE_NS);
            }
        }
    }

    /** Overwrites and deletes a few keys, and now and then writes one that stays, so that compaction leaves gaps between records. */
    static void prices(String run) throws ExecutionException, InterruptedException {
        try (var producer = new KafkaProducer<String, String>(Clients.textSettings())) {
            for (int number = 0; !Clients.stopping; number++) {
                String key = number % 10 == 0 ? run + "-" + number : "item" + number % 13;
                String price = number % 7 == 3 ? null : run + "-" + number;
                producer.send(new ProducerRecord<>("shop.prices", key, price)).get();
                Clients.report("shop.prices", key, price);
                LockSupport.parkNanos(PAUSE_NS / 2);
            }
        }
    }
}
