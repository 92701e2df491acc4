"""Runs the statements of docs/build/table-readers.md in Spark, and prints the rows of both tables as JSON: read.py FOLDER"""

import json
import re
import sys
from pathlib import Path

from pyspark.sql import SparkSession

ROOT = Path(__file__).resolve().parents[3]
PAGE = (ROOT / "docs/build/table-readers.md").read_text()
QUERIES = {
    "orders": "SELECT kafka_partition, kafka_offset, unix_millis(kafka_timestamp), string(kafka_key), value, total, kafka_error IS NOT NULL",
    "orders_latest": "SELECT string(kafka_key), value",
}

(properties,) = re.findall(r"```properties\n(.*?)```", PAGE, re.DOTALL)
create, merge = re.findall(r"```sql\n(.*?)```", PAGE, re.DOTALL)
settings = dict(line.split("=") for line in properties.splitlines()) | {
    "spark.sql.catalog.lake.warehouse": sys.argv[1],
    "spark.driver.extraClassPath": f"{ROOT}/target/pipelines/iceberg-spark/*",
    "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
    "spark.sql.shuffle.partitions": "1",
    "spark.ui.enabled": "false",
}
spark = SparkSession.builder.master("local[1]").config(map=settings).getOrCreate()
if not Path(sys.argv[1], "orders_latest").exists():
    spark.sql(create)
spark.sql(merge)
print(json.dumps({table: spark.sql(f"{query} FROM lake.{table}").collect() for table, query in QUERIES.items()}))
