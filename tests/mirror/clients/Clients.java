import java.io.FileReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Runs clients until standard input ends: Clients PROPERTIES RUN ROLE... Only the address in the file tells the clusters apart. */
public final class Clients {
    static volatile boolean stopping;
    private static final Properties SETTINGS = new Properties();

    interface Role {
        void run() throws Exception;
    }

    public static void main(String[] arguments) throws IOException, InterruptedException {
        try (var file = new FileReader(arguments[0])) {
            SETTINGS.load(file);
        }
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));

        var threads = new ArrayList<Thread>();
        for (String name : List.of(arguments).subList(2, arguments.length)) {
            Role role = role(name, arguments[1]);
            threads.add(new Thread(() -> {
                try {
                    role.run();
                } catch (Exception error) {
                    fail(error);
                }
            }));
        }
        threads.forEach(Thread::start);
        System.in.readAllBytes();
        stopping = true;
        for (Thread thread : threads) {
            thread.join();
        }
    }

    private static Role role(String name, String run) {
        return switch (name) {
            case "orders" -> () -> Writers.orders(run);
            case "clicks" -> () -> Writers.clicks(run);
            case "prices" -> () -> Writers.prices(run);
            case "classic", "consumer" -> () -> Reader.read(name);
            case "totals" -> Totals::sum;
            default -> throw new IllegalArgumentException("there is no role " + name);
        };
    }

    static Properties settings() {
        var settings = new Properties();
        settings.putAll(SETTINGS);
        return settings;
    }

    static Properties textSettings() {
        var settings = settings();
        for (String part : List.of("key", "value")) {
            settings.put(part + ".serializer", StringSerializer.class);
            settings.put(part + ".deserializer", StringDeserializer.class);
        }
        return settings;
    }

    /** Repeats a call whose outcome is unknown. */
    static void insist(Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException error) {
                System.err.println("trying again: " + error);
            }
        }
    }

    /** Prints a line for the driver. */
    static void report(String... words) {
        System.out.println(String.join(" ", words));
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
