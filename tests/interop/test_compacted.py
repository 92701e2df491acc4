"""Every client reads a compacted topic whose last records are gone, waits at its end, and gets the next records.

An empty batch at such an end made kafka-go read the topic again, and ended kafka-python 2.0 with an IndexError. Both would
hand a control record to the application. So each client must get the remaining records once, and nothing else.
"""

import sys
from collections.abc import Callable
from typing import Any

import pytest
from confluent_kafka import Producer

from tests.harness.check import Failure
from tests.harness.node import Node, node_in
from tests.harness.programs import INTEROP
from tests.harness.wait import wait_for
from tests.interop.groups.clients import CLIENTS, SOURCES
from tests.interop.groups.group import Member

NAMES = [
    "java-4.4", "java-3.9", "confluent-kafka", "kcat", "kafka-python", "kafka-python-2.0", "aiokafka", "franz-go", "sarama",
    "kafka-go", "kafkajs", "platformatic",
]  # fmt: skip
SETTINGS = ["log.cleaner.backoff.ms=100", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1"]
TOPIC = "people"
DEADLINE_S = 120
FETCHES_AT_THE_END = 12
# Long enough to be compressed.
VALUE = "1" * 200

# The batches of each partition, as keys. A tombstone of the key 9 follows. So the partitions lose whole batches, the end of a
# batch, and everything.
BATCHES = [["123", "9"], ["1239"], ["9"]]
REMAINING = [(partition, offset, VALUE) for partition in (0, 1) for offset in range(3)]
NEXT = [(0, 5, VALUE), (1, 5, VALUE), (2, 2, VALUE)]


def command(name: str, address: str) -> list[Any]:
    if name == "kcat":
        return ["kcat", "-C", "-u", "-b", address, "-t", TOPIC, "-f", r"got %p %o %s\n"]
    if name == "kafka-python-2.0":
        return [sys.executable, "-B", SOURCES / "python" / "old_reader.py", INTEROP / "old-python", address, TOPIC]
    return CLIENTS[name].command(address, "readers", TOPIC, "member", None)


def write(producer: Producer, partition: int, keys: str, value: str | None) -> None:
    for key in keys:
        producer.produce(TOPIC, value, key, partition)
    if producer.flush(DEADLINE_S):
        raise Failure("records could not be written")


def prepare_topic(broker: Node, producer: Producer) -> None:
    def is_compacted() -> bool:
        return "9" not in broker.run("consume", TOPIC, "-e", "-f", "%k")

    settings = ["-c", "cleanup.policy=compact", "-c", "max.compaction.lag.ms=1", "-c", "delete.retention.ms=1"]
    broker.run("topic", "create", TOPIC, "-p", str(len(BATCHES)), *settings)
    for partition, batches in enumerate(BATCHES):
        for keys in batches:
            write(producer, partition, keys, VALUE)
        write(producer, partition, "9", None)
    wait_for("the removal of the tombstones", is_compacted, DEADLINE_S, interval=0.5)

    # A further compaction would merge the next records into the old segment, and so help a client that is stuck there.
    broker.run("topic", "alter", TOPIC, "--set", "max.compaction.lag.ms=1d")


def fetches(broker: Node) -> float:
    return broker.metric('highwater_requests_total{api="Fetch"} ')


def check_reader(reader: Member, broker: Node, producer: Producer) -> None:
    def check_that_it_runs() -> None:
        if reader.process.poll() is not None:
            raise Failure(f"the client has ended: {reader.errors.get()[-500:]}")

    def wait_until(what: str, condition: Callable[[], bool]) -> None:
        wait_for(lambda: f"{what}; it got {offsets_of(reader)}", condition, DEADLINE_S, meanwhile=check_that_it_runs)

    wait_until("the remaining records", lambda: set(REMAINING) <= set(reader.got))
    fetches_before = fetches(broker)
    wait_until("fetches at the end", lambda: fetches(broker) >= fetches_before + FETCHES_AT_THE_END)

    for partition in range(len(BATCHES)):
        write(producer, partition, "4", VALUE)
    wait_until("the next records", lambda: set(NEXT) <= set(reader.got))
    if sorted(reader.got) != sorted(REMAINING + NEXT):
        raise Failure(f"it got too many records: {offsets_of(reader)}")


def offsets_of(reader: Member) -> list[tuple[int, int]]:
    return [(partition, offset) for partition, offset, _ in reader.got]


@pytest.mark.short
@pytest.mark.installs("tests/interop/install")
@pytest.mark.parametrize("name", NAMES)
def test_a_client_reads_past_the_compacted_end(name, binary, folder, cleanup):
    """Each client has a node of its own, so that all fetches there are this client's."""
    broker = cleanup.enter_context(node_in(binary, folder, *SETTINGS).running())
    producer = Producer({"bootstrap.servers": broker.address, "compression.type": "gzip", "linger.ms": 1000, "log_level": 0})
    prepare_topic(broker, producer)

    reader = Member(command(name, broker.address), 1)
    cleanup.callback(reader.kill)
    check_reader(reader, broker, producer)
