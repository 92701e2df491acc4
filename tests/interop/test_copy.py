"""`topic copy` repartitions a topic while a client of another project writes it, and is killed twice."""

import collections
import concurrent.futures
import contextlib
import signal
import threading
from pathlib import Path

import pytest

from tests.harness.check import check, expect
from tests.harness.pipeline import Pipeline
from tests.interop.driver import Client, record, write

KEYS = 300
RECORDS_PER_FILE = 5000
# With so many records waiting, the first kill falls into a round.
FIRST_FILES = 40
DEFAULT_PARTITIONER = -1
CONTINUING = "continuing the earlier copy"


class Writer:
    """Writes the numbers from 0 on as values, with the client's default partitioner."""

    def __init__(self, client: Client, folder: Path) -> None:
        self.client = client
        self.file = folder / "records.json"
        self.count = 0

    def write_file(self, topic: str) -> None:
        numbers = range(self.count, self.count + RECORDS_PER_FILE)
        records = [record(key=b"key-%d" % (number % KEYS), value=b"%d" % number) for number in numbers]
        file = write(self.file, records)
        self.client.ask("produce", topic=topic, partition=DEFAULT_PARTITIONER, codec="lz4", acks="all", idempotent=True, file=file)
        self.count += RECORDS_PER_FILE

    def write_until(self, topic: str, stop: threading.Event) -> None:
        while not stop.is_set():
            self.write_file(topic)


def count_records(run: Pipeline, topic: str) -> int:
    last_offsets = run.highwater("consume", topic, "-o", "-1", "-e", "-f", r"%p %o\n")
    return sum(int(offset) + 1 for offset in dict(line.split() for line in last_offsets.splitlines()).values())


def check_records(run: Pipeline, topic: str, count: int) -> None:
    partitions: dict[str, set[str]] = collections.defaultdict(set)
    numbers: dict[str, list[int]] = collections.defaultdict(list)
    for line in run.highwater("consume", topic, "-e", "--uncommitted", "-f", r"%k %p %v\n").splitlines():
        key, partition, number = line.split()
        partitions[key].add(partition)
        numbers[key].append(int(number))

    for first in range(KEYS):
        key = f"key-{first}"
        check(len(partitions[key]) == 1, f"{key} is in the partitions {partitions[key]}")
        expect(f"the records of {key}", numbers[key], list(range(first, count, KEYS)))


@pytest.mark.long
@pytest.mark.installs("tests/interop/install")
@pytest.mark.parametrize(("name", "partitioner"), [("java-4.4", "java"), ("confluent-kafka", "librdkafka"), ("sarama", "sarama")])
def test_a_topic_goes_from_6_to_24_partitions_while_it_is_written(name: str, partitioner: str, run: Pipeline) -> None:
    run.highwater("topic", "create", "orders", "-p", 6)
    writer = Writer(run.cleanup.enter_context(contextlib.closing(Client(name, run.address))), run.folder)
    for _ in range(FIRST_FILES):
        writer.write_file("orders")

    stop = threading.Event()
    writing = run.cleanup.enter_context(concurrent.futures.ThreadPoolExecutor()).submit(writer.write_until, "orders", stop)
    run.cleanup.callback(stop.set)
    copy = run.start("copy", run.binary, "topic", "copy", "orders", "wide", "--partitions", 24, "--follow", "-b", run.address)
    run.wait_for("the new topic", lambda: "created topic" in copy.output(), interval=0.01)
    assert f"place keys as {partitioner} does" in copy.output()

    for kills in 1, 2:
        before = count_records(run, "wide")
        run.wait_for("more copied records", lambda: count_records(run, "wide") > before, interval=0.01)
        copy.kill()
        copy.start()
        run.wait_for("the next run", lambda: copy.output().count(CONTINUING) == kills)

    run.wait_for("the last run to catch up", lambda: "following" in copy.output().split(CONTINUING)[-1])
    stop.set()
    writing.result()
    last = copy.process
    copy.stop(signal.SIGINT)
    assert last and last.returncode == 0, copy.output()

    writer.write_file("wide")
    check_records(run, "wide", writer.count)
