import static org.apache.spark.sql.functions.col;
import static org.apache.spark.sql.functions.sum;
import static org.apache.spark.sql.functions.window;

import java.util.Map;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.api.java.UDF2;
import org.apache.spark.sql.streaming.Trigger;
import org.apache.spark.sql.types.DataTypes;

/** Sums the orders of each shop in windows with Spark: Totals BOOTSTRAP STATE_DIRECTORY stream|batch */
public final class Totals {
    public static void main(String[] arguments) throws Exception {
        var spark = SparkSession.builder()
            .master("local[2]")
            .config("spark.driver.host", "127.0.0.1")
            .config("spark.ui.enabled", false)
            .config("spark.log.level", "WARN")
            .config("spark.sql.shuffle.partitions", 2)
            .getOrCreate();
        var source = Map.of(
            "kafka.bootstrap.servers", arguments[0],
            "kafka.isolation.level", "read_committed",
            "subscribe", "orders",
            "startingOffsets", "earliest");
        if (arguments[2].equals("batch")) {
            totals(spark.read().format("kafka").options(source).load())
                .write().format("kafka")
                .option("kafka.bootstrap.servers", arguments[0])
                .option("topic", "batch-totals")
                .save();
            spark.stop();
        } else {
            totals(spark.readStream().format("kafka").options(source).load().withWatermark("timestamp", "5 seconds"))
                .writeStream().format("kafka")
                .option("kafka.bootstrap.servers", arguments[0])
                .option("topic", "totals")
                .option("checkpointLocation", arguments[1])
                .trigger(Trigger.ProcessingTime("1 second"))
                .start()
                .awaitTermination();
        }
    }

    private static Dataset<Row> totals(Dataset<Row> orders) {
        orders.sparkSession().udf().register("cents_of", (UDF2<String, String, Long>) Cents::of, DataTypes.LongType);
        return orders.selectExpr("timestamp", "string(key) AS shop", "cents_of(string(key), string(value)) AS cents")
            .where("cents IS NOT NULL")
            .groupBy(col("shop"), window(col("timestamp"), "10 seconds"))
            .agg(sum("cents").as("cents"))
            .selectExpr("shop AS key", "concat_ws(' ', shop, string(unix_millis(window.start)), string(cents)) AS value");
    }
}
