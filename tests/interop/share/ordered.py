"""A share group that keeps the order of keys: its records, its Java workers, and the check of what they have done."""

import random
import subprocess
import threading
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from confluent_kafka import KafkaError, Message, Producer

from tests.harness.check import check
from tests.harness.cluster import Cluster
from tests.harness.programs import java_client
from tests.harness.wait import wait_for
from tests.interop.share.workers import DEADLINE_S

PROGRAM = java_client("4.4", "OrderedWorkers", heap_mib=256)
SETTINGS = ["share.order=key", "share.auto.offset.reset=earliest", "share.delivery.count.limit=10"]
# The default of Java's producer.
BATCH_BYTES = 16_384


@dataclass(frozen=True)
class Event:
    """The start or the end of the work on a record. The time is in seconds of the host's monotonic clock."""

    thread: str
    record: int
    time: float


class Workers:
    """A process with several share consumers. OrderedWorkers.java describes its lines."""

    def __init__(self, arguments: list[str], log: Path) -> None:
        self.log = log
        self.starts: list[Event] = []
        self.ends: list[Event] = []
        with log.open("w") as file:
            self.process = subprocess.Popen([*PROGRAM, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=file, text=True)
        self.reading = threading.Thread(target=self.read, daemon=True)
        self.reading.start()

    def read(self) -> None:
        assert self.process.stdout
        for line in self.process.stdout:
            match line.split():
                case [("start" | "end") as kind, thread, record, nanoseconds]:
                    events = self.starts if kind == "start" else self.ends
                    events.append(Event(thread, int(record), int(nanoseconds) / 1e9))

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        self.reading.join()


class OrderedGroup:
    """The group and its topic have the same name. The value of each record is its position in `keys`."""

    def __init__(self, name: str, partitions: int, cluster: Cluster, folder: Path) -> None:
        self.name = name
        self.bootstrap = cluster.address
        self.folder = folder
        self.keys: list[int] = []
        self.running: list[Workers] = []
        self.killed: list[Workers] = []

        cluster.run("topic", "create", name, "-p", partitions)
        for setting in SETTINGS:
            cluster.run("group", "alter", name, "--set", setting)

    def write(self, records: int, keys: int) -> None:
        """Writes records whose keys are drawn from this number of keys."""
        errors: list[KafkaError] = []

        def note_error(error: KafkaError | None, _: Message) -> None:
            if error:
                errors.append(error)

        producer = Producer({"bootstrap.servers": self.bootstrap, "log_level": 0, "enable.idempotence": True, "batch.size": BATCH_BYTES})
        chance = random.Random(len(self.keys))
        for _ in range(records):
            key = chance.randrange(keys)
            producer.produce(self.name, str(len(self.keys)), str(key), on_delivery=note_error)
            self.keys.append(key)
        check(producer.flush(DEADLINE_S) == 0 and not errors, f"records could not be written: {errors[:3]}")

    def join(self, threads: int) -> Workers:
        log = self.folder / f"{self.name}-{len(self.running) + len(self.killed)}.log"
        self.running.append(Workers([self.bootstrap, self.name, self.name, str(threads)], log))
        return self.running[-1]

    def kill(self, workers: Workers) -> None:
        self.running.remove(workers)
        self.killed.append(workers)
        workers.kill()

    def end(self) -> None:
        for workers in list(self.running):
            self.kill(workers)

    def done(self) -> int:
        """Returns the number of records on which some worker has ended its work."""
        return len({event.record for workers in self.running + self.killed for event in workers.ends})

    def wait_for(self, what: str, condition: Callable[[], object]) -> None:
        def check_workers() -> None:
            for workers in self.running:
                check(workers.process.poll() is None, f"workers have ended: {workers.log.read_text()[-1000:]}")

        wait_for(lambda: f"{what}; {self.done()} of {len(self.keys)} records are done", condition, DEADLINE_S, meanwhile=check_workers)

    def check_order(self) -> None:
        """Checks that no record was started before the work on the previous record of its key had ended once."""
        starts = first_times([event for workers in self.running + self.killed for event in workers.starts])
        ends = first_times([event for workers in self.running + self.killed for event in workers.ends])

        previous_of_key: dict[int, int] = {}
        for record, key in enumerate(self.keys):
            previous = previous_of_key.get(key)
            previous_of_key[key] = record
            if previous is not None and record in starts:
                is_in_order = previous in ends and ends[previous] <= starts[record]
                check(is_in_order, f"record {record} started at {starts[record]}, but record {previous} of its key ended at {ends.get(previous)}")


def first_times(events: list[Event]) -> dict[int, float]:
    """Returns the time of the first event of each record."""
    times: dict[int, float] = {}
    for event in events:
        times[event.record] = min(event.time, times.get(event.record, event.time))
    return times
