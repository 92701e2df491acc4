"""Apache Kafka as the source: new partitions, the group's lag, deleted records, a new topic, transactions, and compaction."""

import json
import os
import subprocess

import pytest

from tests.archive.readers import archived, check_each_once, load, produce, start_archiver
from tests.harness.check import check, check_equal
from tests.harness.pipeline import Pipeline, say
from tests.harness.programs import JAVA, ROOT

pytestmark = [pytest.mark.long, pytest.mark.root, pytest.mark.installs("tests/archive/kafka/install")]

KAFKA = ROOT / "benches/compare/kafka/kafka"
SETTINGS = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "log.cleaner.backoff.ms=100"]
# Each write begins a segment, and the cleaner takes each full one at once.
COMPACTED = ["cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1"]


class Transactions:
    """Kafka's own transactional producer. It writes the same records as `produce`."""

    def __init__(self, run: Pipeline) -> None:
        command = [*JAVA, "-cp", f"{ROOT}/target/kafka/libs/*", ROOT / "tests/archive/kafka/Transactions.java", run.address]
        self.run, self.producer = run, run.start("transactions", *command, stdin=subprocess.PIPE)

    def begin(self, topic: str, numbers: range) -> None:
        self.tell(f"begin {topic} {numbers.start} {numbers.stop}")

    def tell(self, line: str) -> None:
        before, process = self.producer.output().count("done\n"), self.producer.process
        assert process and process.stdin
        os.write(process.stdin.fileno(), f"{line}\n".encode())
        self.run.wait_for(f"the producer to {line}", lambda: self.producer.output().count("done\n") > before)


def change_topic(run: Pipeline, partitions: int, action: str, topic: str, *flags: object) -> None:
    """Kafka's controller answers before the broker has the change, so this waits for that number of partitions."""
    run.highwater("topic", action, topic, *flags)
    command = [run.binary, "topic", "offsets", topic, "--json", "-b", run.address]
    run.wait_for(f"{action} {topic}", lambda: subprocess.run(command, capture_output=True).stdout.count(b"\n") == partitions)


def arguments(topic: str) -> list[str]:
    return [topic, "--to", topic, "--column", "id:long"]


def ids(run: Pipeline, topic: str, view: str, *flags: str) -> list[int]:
    printed = run.highwater("sql", topic, *flags, "--json", "-c", f"select id from {view} order by id")
    return [json.loads(line)["id"] for line in printed.split()]


def check_sql(run: Pipeline, topic: str, view: str, numbers: range) -> None:
    for flags in ["--column", "id:long"], ["--archive", topic]:
        check_equal(f"{view} with {flags[0]}", dict(enumerate(ids(run, topic, view, *flags))), dict(enumerate(numbers)))


def wait_for_no_lag(run: Pipeline, topic: str, partitions: int) -> None:
    group = f"highwater-archive.{topic}.{load(run.folder / topic).metadata.table_uuid.hex[:8]}"

    def lags() -> list[int]:
        return [json.loads(line)["lag"] for line in run.highwater("group", "lag", group, "--json").splitlines()]

    run.wait_for("the group", lambda: group in run.highwater("group", "list"), interval=0.5)
    run.wait_for("the group to have no lag", lambda: lags() == [0] * partitions, interval=0.5)


def changes_of_the_topic(run: Pipeline) -> None:
    change_topic(run, 2, "create", "orders", "-p", 2)
    archiver = start_archiver(run, "orders", *arguments("orders"), "--every", "200ms")
    produce(run, "orders", range(1000))
    run.wait_for("the first records", lambda: archived(archiver) == 1000)
    change_topic(run, 5, "add-partitions", "orders", "--to", 5)
    produce(run, "orders", range(1000, 2000))
    run.wait_for("the new partitions", lambda: archived(archiver) == 2000)
    wait_for_no_lag(run, "orders", 5)
    archiver.stop()

    command = [run.binary, "archive", *arguments("orders"), "-b", run.address, "--exit"]
    produce(run, "orders", range(-100, 0))
    run.highwater("topic", "trim", "orders", "--offset", "end", "--yes")
    run.check_rejected("records were deleted before they were archived", *command)
    produce(run, "orders", range(2000, 3000))
    run.call(*command, "--accept-loss")
    check_each_once(load(run.folder / "orders"), range(3000))

    change_topic(run, 0, "delete", "orders", "--yes")
    change_topic(run, 5, "create", "orders", "-p", 5)
    run.check_rejected("is not the topic that was archived", *command)


def with_transactions(run: Pipeline, transactions: Transactions) -> None:
    change_topic(run, 2, "create", "payments", "-p", 2)
    for numbers, end in (range(100), "commit"), (range(-100, 0), "abort"), (range(100, 200), "commit"):
        transactions.begin("payments", numbers)
        transactions.tell(end)

    # An open transaction also holds up the plain records after it.
    transactions.begin("payments", range(200, 300))
    produce(run, "payments", range(300, 400))
    run.highwater("archive", *arguments("payments"), "--exit")
    check_each_once(load(run.folder / "payments"), range(200))
    check_sql(run, "payments", "payments", range(200))

    # Each partition ends with aborted records and their marker, and the table's offsets must pass them.
    archiver = start_archiver(run, "payments", *arguments("payments"), "--every", "200ms")
    transactions.tell("commit")
    transactions.begin("payments", range(-100, 0))
    transactions.tell("abort")
    records, markers = 600, 10
    run.wait_for("the last markers", lambda: archived(archiver) == records + markers)
    wait_for_no_lag(run, "payments", 2)
    archiver.stop()
    check_each_once(load(run.folder / "payments"), range(400))
    check_sql(run, "payments", "payments", range(400))


def with_compaction(run: Pipeline, transactions: Transactions) -> None:
    def has_records(count: int) -> bool:
        """Also counts those of open and aborted transactions."""
        return len(run.highwater("consume", "stock", "--exit", "--uncommitted").splitlines()) == count

    def has_no_tombstones() -> bool:
        # The cleaner removes them in its second round, and each round needs a new record.
        produce(run, "stock", range(1))
        return '"value":null' not in run.highwater("consume", "stock", "--exit", "--uncommitted")

    change_topic(run, 1, "create", "stock", "-p", 1, *(word for setting in COMPACTED for word in ("-c", setting)))
    produce(run, "stock", range(100))
    produce(run, "stock", range(0, 100, 2))
    tombstones = (json.dumps({"key": str(number), "value": None}) for number in range(90, 100))
    run.highwater("produce", "stock", "--input", "json", input="\n".join(tombstones))
    run.wait_for("the cleaner to remove the tombstones", has_no_tombstones, interval=1)

    # The cleaner removes the last records before the open transaction, so no record leads to the end.
    transactions.begin("stock", range(-10, 0))
    transactions.tell("abort")
    transactions.begin("stock", range(90, 120))
    run.wait_for("the cleaner to remove the aborted records", lambda: has_records(120), interval=1)
    run.highwater("archive", *arguments("stock"), "--exit")
    check_each_once(load(run.folder / "stock"), range(90))
    check_sql(run, "stock", "stock_latest", range(90))

    # The cleaner removes the batch at the table's offset.
    transactions.tell("commit")
    produce(run, "stock", range(90, 120))
    produce(run, "stock", range(120, 130))
    run.wait_for("the cleaner to remove the older values", lambda: has_records(130), interval=1)
    check_sql(run, "stock", "stock_latest", range(130))
    archiver = start_archiver(run, "stock", *arguments("stock"), "--exit")
    assert archiver.process
    check(archiver.process.wait(120) == 0 and "may lack tombstones" in archiver.output(), f"it does not warn: {archiver.output()}")
    check_each_once(load(run.folder / "stock"), range(130))


def test_apache_kafka_as_the_source(run: Pipeline) -> None:
    # Only the jars are shared, so that a Kafka of another test keeps its data.
    (run.folder / "kafka").mkdir()
    (run.folder / "kafka/libs").symlink_to(ROOT / "target/kafka/libs")
    os.environ.update(KAFKA_DIR=str(run.folder / "kafka"), KAFKA_JVM="-Xmx512m -XX:TieredStopAtLevel=1")
    run.cleanup.callback(run.call, KAFKA, "stop")
    run.address = run.call(KAFKA, "start", 1, *SETTINGS).strip()
    say(f"Apache Kafka listens on {run.address}")

    changes_of_the_topic(run)
    producer = Transactions(run)
    with_transactions(run, producer)
    with_compaction(run, producer)
