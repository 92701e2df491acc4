import java.util.regex.Pattern;

/** Reads the amount of an order, for the jobs in Java. */
final class Cents {
    private static final Pattern AMOUNT = Pattern.compile("\uFEFF?\\s*([-+]?\\d{1,15})(?!\\S)");

    /** Reports a record that is not an order, and returns null for it. An exception would stop the job again after each restart. */
    static Long of(String shop, String order) {
        var amount = AMOUNT.matcher(order == null ? "" : order);
        if (shop != null && !shop.isEmpty() && !shop.contains("\uFFFD") && amount.lookingAt()) {
            return Long.valueOf(amount.group(1));
        }
        System.err.printf("skipped key '%.200s', value '%.200s': an order needs a shop in UTF-8 and whole cents%n", shop, order);
        return null;
    }
}
