"""Spark reads a table with merged files and an added column, and the manual's MERGE keeps the newest record of each key."""

import json
import os
import random
from typing import Any

import pytest

from tests.harness.check import check, check_equal
from tests.harness.pipeline import INSTALLED, Pipeline, say
from tests.harness.programs import ROOT

pytestmark = [pytest.mark.long, pytest.mark.root, pytest.mark.installs("tests/archive/spark/install")]

PARTITIONS, KEYS, RECORDS_PER_COMMIT = 3, 40, 30
# More than the archiver leaves in a day before it merges them.
COMMITS = 26
FIRST_DAY_MS, DAY_MS = 1_767_225_600_000, 86_400_000


class Orders:
    """A topic, and the rows that its table must have."""

    def __init__(self, run: Pipeline) -> None:
        self.run, self.random = run, random.Random(1)
        self.rows: list[list[list[Any]]] = [[] for _ in range(PARTITIONS)]
        run.highwater("topic", "create", "orders", "-p", PARTITIONS, "-c", "retention.ms=-1")

    def archive_more(self, has_column: bool) -> None:
        lines = []
        for _ in range(RECORDS_PER_COMMIT):
            number, total = self.random.randrange(KEYS), self.random.randrange(10_000)
            key, partition, timestamp = f"Zürich {number}", number % PARTITIONS, FIRST_DAY_MS + self.random.randrange(2 * DAY_MS)
            order = json.dumps({"total": total})
            value = self.random.choice([order, order, order, None, "not JSON"])
            lines.append(json.dumps({"key": key, "value": value, "partition": partition, "timestamp": timestamp}))
            fits = value == order
            self.rows[partition].append([timestamp, key, order if fits else None, total if fits and has_column else None, value == "not JSON"])

        self.run.highwater("produce", "orders", "--input", "json", input="\n".join(lines))
        columns = ["--column", "total:long"] if has_column else []
        self.run.highwater("archive", "orders", "--to", "lake/orders", "--format", "json", *columns, "--exit")

    def check_in_spark(self) -> int:
        python = INSTALLED / "pyspark/bin/python3"
        environment = dict(os.environ, PYSPARK_PYTHON=str(python), SPARK_LOCAL_IP="127.0.0.1", SPARK_LOCAL_HOSTNAME="localhost")
        environment["JAVA_HOME"] = str(INSTALLED / "java-21/lib/jvm")
        output = self.run.call(python, ROOT / "tests/archive/spark/read.py", self.run.folder / "lake", env=environment)
        tables = json.loads(output.splitlines()[-1])

        expected = [[partition, offset, *row] for partition, rows in enumerate(self.rows) for offset, row in enumerate(rows)]
        check_equal("rows", dict(enumerate(sorted(tables["orders"], key=lambda row: row[:2]))), dict(enumerate(expected)))
        newest = {key: (value, is_error) for rows in self.rows for _, key, value, _, is_error in rows}
        latest = {key: value for key, (value, is_error) in newest.items() if value or is_error}
        check_equal("the newest records", dict(tables["orders_latest"]), latest)
        check(len(tables["orders_latest"]) == len(latest) < KEYS, "a key has two rows, or none ends with a tombstone")
        return len(expected)


def test_spark_reads_and_merges(run: Pipeline) -> None:
    orders = Orders(run)
    for _ in range(COMMITS):
        orders.archive_more(has_column=False)
    orders.archive_more(has_column=True)
    orders.check_in_spark()
    check(any('"replace"' in file.read_text() for file in run.folder.glob("lake/orders/metadata/*.json")), "no files were merged")
    # The second MERGE updates and deletes.
    for _ in range(3):
        orders.archive_more(has_column=True)
    count = orders.check_in_spark()
    say(f"{count} records, each once; two MERGEs kept the newest record of each key")
