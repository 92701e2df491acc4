"""Drives librdkafka_client.py or JavaClient.java. A client's process lasts for a draw, so that a JVM warms up once.

A job is a line of NAME=VALUE, separated by tabs. Names that begin with a dash are its arguments, and the others are settings of the library.
The client prints a line when it has connected, and its bytes per second at the end. Its log has BEGIN and END at the same moments.
"""

import contextlib
import math
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

from benches.compare.day_process import LIBRARY
from benches.compare.sweeping import client_log, client_settings, install
from benches.compare.sweeping.cluster import TOPIC, Cluster
from benches.compare.sweeping.processes import Process, read_line, started

TRANSACTION_S = 0.2
# A load pauses while the records of this time are unanswered. Otherwise they could expire in a client that is the limit itself.
LOAD_IN_FLIGHT_S = 2
# A partition's records repeat this many keys, so compaction has work.
KEYS = 100
TRICKLE_RECORDS_PER_SECOND = 200


@dataclass
class Client:
    cluster: Cluster
    process: Process
    log: Path

    def start_load(self, rate: float, seconds: float) -> None:
        """Writes as the draw says, and waits for all answers at the end."""
        draw = self.cluster.draw
        records = max(math.ceil(rate * LOAD_IN_FLIGHT_S / draw.record_bytes), 2 * draw.batch_records)
        self.start_producer(client_settings.load(self.cluster), rate=rate, seconds=seconds, in_flight_records=records)

    def start_flood(self, rate: float, seconds: float, in_flight_bytes: float) -> None:
        """Writes without transactions, and drops the unanswered records at the end."""
        settings = client_settings.flood(self.cluster)
        records = math.ceil(in_flight_bytes / self.cluster.draw.record_bytes)
        self.start_producer(settings, rate=rate, seconds=seconds, in_flight_records=records, transaction_s=0, awaits_answers=0)

    def start_trickle(self, topic: str, record_bytes: int, seconds: float) -> None:
        """Writes single records to one partition in quick succession, with the settings of the load."""
        self.start_producer(
            client_settings.load(self.cluster) | {"linger.ms": 0},
            topic=topic,
            partitions=1,
            record_bytes=record_bytes,
            batch_records=1,
            in_flight_records=TRICKLE_RECORDS_PER_SECOND,
            rate=TRICKLE_RECORDS_PER_SECOND * record_bytes,
            seconds=seconds,
        )

    def start_reader(self, offsets: dict[int, int], seconds: float, records: float = sys.maxsize) -> None:
        """Reads partitions from the given offsets, until it has the records or the time is over."""
        positions = ",".join(f"{partition}:{offset}" for partition, offset in offsets.items())
        self.start(client_settings.reader(self.cluster), job="consume", topic=TOPIC, offsets=positions, seconds=seconds, records=records)

    def finish(self) -> float:
        """Waits for the end of the job, and returns its bytes of values per second."""
        return float(read_line(self.process, f"the {self.log.stem}"))

    def errors(self) -> Iterable[str]:
        """Returns the errors of the last job."""
        return client_log.errors(self.cluster.draw.client, self.log)

    def start_producer(self, settings: client_settings.Settings, **arguments: object) -> None:
        draw = self.cluster.draw
        defaults = {
            "topic": TOPIC,
            "partitions": draw.partitions,
            "record_bytes": draw.record_bytes,
            "batch_records": draw.batch_records,
            "keys": KEYS,
            "transaction_s": TRANSACTION_S if draw.has_transactions else 0,
            "awaits_answers": 1,
        }
        self.start(settings, job="produce", **(defaults | arguments))

    def start(self, settings: client_settings.Settings, **arguments: object) -> None:
        words = [f"-{name}={value}" for name, value in arguments.items()]
        words += [f"{name}={value}" for name, value in settings.items()]

        assert self.process.stdin
        self.process.stdin.write("\t".join(words).encode() + b"\n")
        read_line(self.process, f"the {self.log.stem}")


@contextlib.contextmanager
def running(cluster: Cluster, name: str) -> Iterator[Client]:
    command: list[object]
    if cluster.draw.client == "java":
        # A small young generation reuses its memory, which is much cheaper than new memory in a virtual machine.
        options = ["-Xms512m", "-Xmx2g", "-Xmn32m", "-XX:+UseSerialGC", *client_log.java_options(cluster.draw)]
        # The second compiler would take a core for much of a short run. Only ciphers need it.
        if not cluster.draw.has_tls:
            options.append("-XX:TieredStopAtLevel=1")
        command = ["java", *options, "-cp", install.class_path(), "JavaClient"]
    else:
        command = ["env", f"PYTHONPATH={LIBRARY}", sys.executable, "-P", install.SOURCES / "librdkafka_client.py"]

    log = cluster.logs / f"{name}.log"
    with started(command, log) as process:
        yield Client(cluster, process, log)
