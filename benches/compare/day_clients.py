"""The clients of a bad day. Each is a process of its own, so that none waits for another's interpreter.

    day_clients.py ROLE ARGUMENTS_AS_JSON

A client prints its figures as JSON. The day lasts from `begin` to `end` on the monotonic clock; the time before it is the warm-up.
"""

import functools
import json
import math
import socket
import struct
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

from benches.compare.case import Figures

# One such record fills a batch of 16 KiB.
LARGE_VALUE = bytes(16_000)
SMALL_VALUE = bytes(100)
BYSTANDER_INTERVAL_S = 0.05
# A load that was held up makes up for at most this time.
CATCH_UP_S = 1
# How long clients wait for answers after the day.
GRACE_S = 10
FILL_TIMEOUT_S = 120
API_VERSIONS_KEY = 18


class Writes:
    """A producer that knows of each record when it was due, and when it was answered."""

    def __init__(self, address: str, topic: str, partitions: int, batch_bytes: int = 16384, linger_ms: int = 0) -> None:
        batching = {"batch.size": batch_bytes, "linger.ms": linger_ms, "queue.buffering.max.kbytes": 32 * 1024}
        self.producer = Producer(connection_settings(address) | batching | {"acks": "all"})
        self.topic = topic
        self.partitions = partitions
        self.due: list[float] = []
        self.acknowledged: dict[int, float] = {}
        self.failed: dict[int, float] = {}

    def send(self, due: float, value: bytes, key: str | None = None) -> bool:
        """Waits until the record is due. Returns whether the producer had room for it."""
        self.producer.poll(0)
        while (pause := due - time.monotonic()) > 0:
            # A poll of less than a millisecond would spin.
            self.producer.poll(max(pause, 0.001))

        number = len(self.due)
        on_delivery = functools.partial(self.note_answer, number)
        try:
            self.producer.produce(self.topic, value, key, partition=number % self.partitions, on_delivery=on_delivery)
        except BufferError:
            self.producer.poll(0.1)
            return False
        self.due.append(due)
        return True

    def note_answer(self, number: int, error: object, _record: object) -> None:
        answers = self.failed if error else self.acknowledged
        answers[number] = time.monotonic()

    def finish(self, timeout_s: float) -> int:
        """Returns how many writes have failed, or are still unanswered after the timeout."""
        self.producer.flush(timeout_s)
        return len(self.due) - len(self.acknowledged)

    def waits(self) -> list[tuple[float, float]]:
        """Returns the start and the end of each wait. An unanswered write has waited until now."""
        now = time.monotonic()
        answered = self.acknowledged | self.failed
        return [(due, answered.get(number, now)) for number, due in enumerate(self.due)]


def load(address: str, topic: str, partitions: int, bytes_per_second: float, begin: float, end: float) -> Figures:
    writes = Writes(address, topic, partitions)
    due = time.monotonic()
    while (now := time.monotonic()) < end:
        due = max(due, now - CATCH_UP_S)
        if writes.send(due, LARGE_VALUE):
            due += len(LARGE_VALUE) / bytes_per_second

    failed = writes.finish(GRACE_S)
    records = sum(begin <= moment < end for moment in writes.acknowledged.values())
    return {"load_mb": records * len(LARGE_VALUE) / 1e6 / (end - begin), "failed": failed}


def bystander(address: str, topic: str, partitions: int, begin: float, end: float) -> Figures:
    writes = Writes(address, topic, partitions)
    for due in schedule(end):
        if not writes.send(due, SMALL_VALUE):
            raise BufferError("the bystander's queue is full")

    failed = writes.finish(GRACE_S)
    return percentiles("write", writes.waits(), begin) | {"failed": failed}


def versions(address: str, begin: float, end: float) -> Figures:
    """Asks each node for its versions, which needs no disk."""
    with ThreadPoolExecutor() as threads:
        nodes = threads.map(functools.partial(version_waits, end=end), address.split(","))
    return percentiles("versions", [wait for waits in nodes for wait in waits], begin)


def reader(address: str, topic: str, partitions: int, begin: float, end: float) -> Figures:
    consumer = Consumer(connection_settings(address) | {"group.id": topic, "enable.auto.commit": False, "fetch.queue.backoff.ms": 10})
    time.sleep(max(0, begin - time.monotonic()))
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in range(partitions)])

    size = 0
    while time.monotonic() < end:
        for record in consumer.consume(500, 0.05):
            if record.error():
                raise KafkaException(record.error())
            size += len(record)
    consumer.close()
    return {"work_mb": size / 1e6 / (end - begin)}


def fill(address: str, topic: str, partitions: int, size: float) -> Figures:
    """Gives a partition each key twice in a row, so that compaction rewrites every segment and keeps half of it."""
    writes = Writes(address, topic, partitions, batch_bytes=256 * 1024, linger_ms=50)
    while len(writes.due) * len(LARGE_VALUE) < size and not writes.failed:
        key = len(writes.due) // (2 * partitions)
        writes.send(0, LARGE_VALUE, str(key))

    if failed := writes.finish(FILL_TIMEOUT_S):
        raise RuntimeError(f"{failed} records of the backlog were not written")
    return {}


def connection_settings(address: str) -> dict[str, Any]:
    return {"bootstrap.servers": address, "log_level": 0}


def schedule(end: float) -> list[float]:
    now = time.monotonic()
    count = math.ceil((end - now) / BYSTANDER_INTERVAL_S)
    return [now + number * BYSTANDER_INTERVAL_S for number in range(count)]


def version_waits(address: str, end: float) -> list[tuple[float, float]]:
    host, port = address.split(":")
    # Version 0, correlation id 0, and an empty client id.
    header = struct.pack(">hhih", API_VERSIONS_KEY, 0, 0, 0)
    request = struct.pack(">i", len(header)) + header

    waits = []
    timeout_s = end + GRACE_S - time.monotonic()
    with socket.create_connection((host, int(port)), timeout_s) as connection, connection.makefile("rb") as answers:
        for due in schedule(end):
            time.sleep(max(0, due - time.monotonic()))
            connection.sendall(request)
            (size,) = struct.unpack(">i", answers.read(4))
            answers.read(size)
            waits.append((due, time.monotonic()))
    return waits


def percentiles(name: str, waits: list[tuple[float, float]], begin: float) -> Figures:
    """Counts every wait that was not over when the day began."""
    durations_ms = sorted((answered - due) * 1000 for due, answered in waits if answered >= begin)
    return {f"{name}_p{percent}": durations_ms[math.ceil(len(durations_ms) * percent / 100) - 1] for percent in (50, 99)}


ROLES: dict[str, Callable[..., Figures]] = {"load": load, "bystander": bystander, "versions": versions, "reader": reader, "fill": fill}

if __name__ == "__main__":
    role = ROLES[sys.argv[1]]
    arguments = json.loads(sys.argv[2])
    print(json.dumps(role(**arguments)))
