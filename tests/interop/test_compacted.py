"""Every client reads a compacted topic whose last records are gone, waits at its end, and gets the next records.

An empty batch at such an end made kafka-go read the topic again, and ended kafka-python 2.0 with an IndexError. Both would
hand a control record to the application. So each client must get the remaining records once, and nothing else.

compacted.py BINARY [CLIENT...]. Needs tests/interop/install to have run.
"""

import concurrent.futures
import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile
import urllib.request
from collections.abc import Callable
from typing import Any

from confluent_kafka import Producer

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE / "groups"), str(HERE / "python")]

import waiting  # noqa: E402
from clients import CLIENTS, INSTALLED  # noqa: E402
from group import Failed, Member  # noqa: E402
from launcher import Node, node_in  # noqa: E402

NAMES = [
    "java-4.4", "java-3.9", "confluent-kafka", "kcat", "kafka-python", "kafka-python-2.0", "aiokafka", "franz-go", "sarama",
    "kafka-go", "kafkajs", "platformatic",
]  # fmt: skip
SETTINGS = ["log.cleaner.backoff.ms=100", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1"]
TOPIC = "people"
DEADLINE_S = 120
AT_A_TIME = 4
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
        return [sys.executable, "-B", HERE / "python" / "old_reader.py", INSTALLED / "old-python", address, TOPIC]
    return CLIENTS[name].command(address, "readers", TOPIC, "member", None)


def write(producer: Producer, partition: int, keys: str, value: str | None) -> None:
    for key in keys:
        producer.produce(TOPIC, value, key, partition)
    if producer.flush(DEADLINE_S):
        raise Failed("records could not be written")


def prepare_topic(binary: str, address: str, producer: Producer) -> None:
    def highwater(*arguments: str) -> str:
        done = subprocess.run([binary, *arguments, "-b", address], capture_output=True, text=True, timeout=DEADLINE_S, check=True)
        return done.stdout

    def is_compacted() -> bool:
        return "9" not in highwater("consume", TOPIC, "-e", "-f", "%k")

    settings = ["-c", "cleanup.policy=compact", "-c", "max.compaction.lag.ms=1", "-c", "delete.retention.ms=1"]
    highwater("topic", "create", TOPIC, "-p", str(len(BATCHES)), *settings)
    for partition, batches in enumerate(BATCHES):
        for keys in batches:
            write(producer, partition, keys, VALUE)
        write(producer, partition, "9", None)
    if not waiting.until(is_compacted, DEADLINE_S, lambda: None, interval=0.5):
        raise Failed("the tombstones are not removed")

    # A further compaction would merge the next records into the old segment, and so help a client that is stuck there.
    highwater("topic", "alter", TOPIC, "--set", "max.compaction.lag.ms=1d")


def fetches(broker: Node) -> int:
    with urllib.request.urlopen(f"http://{broker.http}/metrics") as response:
        page = response.read().decode()
    return int(re.findall(r'highwater_requests_total\{api="Fetch"\} (\d+)', page)[0])


def check_reader(reader: Member, broker: Node, producer: Producer) -> None:
    def check_that_it_runs() -> None:
        if reader.process.poll() is not None:
            raise Failed(f"the client has ended: {reader.errors.get()[-500:]}")

    def wait_until(what: str, condition: Callable[[], bool]) -> None:
        if not waiting.until(condition, DEADLINE_S, check_that_it_runs):
            raise Failed(f"not within {DEADLINE_S} s: {what}; it got {offsets_of(reader)}")

    wait_until("it reads the remaining records", lambda: set(REMAINING) <= set(reader.got))
    fetches_before = fetches(broker)
    wait_until("it fetches at the end", lambda: fetches(broker) >= fetches_before + FETCHES_AT_THE_END)

    for partition in range(len(BATCHES)):
        write(producer, partition, "4", VALUE)
    wait_until("it reads the next records", lambda: set(NEXT) <= set(reader.got))
    if sorted(reader.got) != sorted(REMAINING + NEXT):
        raise Failed(f"it got too many records: {offsets_of(reader)}")


def offsets_of(reader: Member) -> list[tuple[int, int]]:
    return [(partition, offset) for partition, offset, _ in reader.got]


def run(binary: str, name: str) -> None:
    """Tests a client on a node of its own, so that all fetches there are this client's."""
    with contextlib.ExitStack() as running:
        folder = running.enter_context(tempfile.TemporaryDirectory())
        broker = running.enter_context(node_in(binary, folder, *SETTINGS).running())

        producer = Producer({"bootstrap.servers": broker.address, "compression.type": "gzip", "linger.ms": 1000, "log_level": 0})
        prepare_topic(binary, broker.address, producer)

        reader = Member(command(name, broker.address), 1)
        running.callback(reader.kill)
        check_reader(reader, broker, producer)


def main(binary: str, *names: str) -> int:
    with concurrent.futures.ThreadPoolExecutor(AT_A_TIME) as pool:
        runs = {name: pool.submit(run, binary, name) for name in names or NAMES}

    status = 0
    for name, done in runs.items():
        if failure := done.exception():
            print(f"{name}: FAILED: {failure!r}")
            status = 1
        else:
            print(f"{name}: ok")
    return status


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
