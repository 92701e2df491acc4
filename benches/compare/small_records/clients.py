"""Drives the two programs that make the load, and measures the processors meanwhile."""

import json
import math
import os
import pathlib
import subprocess
import sys
import threading
import time
from typing import NamedTuple

from benches.compare import java_clients, threads
from benches.compare.brokers import DATA, HERE, TICKS, TLS, Broker, cpu_seconds
from benches.compare.case import Figures
from benches.compare.jetstream import Nats
from benches.compare.load import profiled, topic

PARTITIONS = 300
PRODUCERS = 100
CONSUMERS = 3
# In place of a rate: each connection sends its next record after the acknowledgement.
CLOSED_LOOP = 0
PROGRAM = DATA / "small_load"
# How much longer than planned a run may take, with connecting and the wait for the last record.
TIMEOUT_S = 240
# The exit status of `small_load` if a partition has a new leader.
LEADER_MOVED = 3


def build() -> None:
    subprocess.run(["go", "test", "-mod=readonly", "-vet=off", "."], cwd=HERE / "small_load", stdout=sys.stderr, check=True)
    subprocess.run(["go", "build", "-mod=readonly", "-o", PROGRAM, "."], cwd=HERE / "small_load", check=True)


class LeaderMoved(Exception):
    pass


class Clocks(NamedTuple):
    """Seconds of real time, and of processor time."""

    real: float
    brokers: float
    clients: float
    idle_per_core: float


class Generator:
    """A running `small_load` or `SmallRecords.java`."""

    def __init__(self, name: str, command: list[str]) -> None:
        self.log = DATA / f"small-load-{name.replace(' ', '-')}.log"
        shape = [Broker.topic, str(PARTITIONS), str(PRODUCERS), str(CONSUMERS)]
        with open(self.log, "w") as log:
            self.process = subprocess.Popen([*command, *shape], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0)

    def measure(self, broker: Broker, addresses: list[str], rate: int, seconds: float) -> Figures:
        assert self.process.stdin
        if self.process.poll() is None:
            self.process.stdin.write(f"{','.join(addresses)} {rate} {seconds}\n".encode())

        watchdog = threading.Timer(seconds + TIMEOUT_S, self.process.kill)
        watchdog.start()
        try:
            begun = time.monotonic()
            with profiled(broker), threads.timed(broker.pids) as by_thread:
                before = self.clocks_at_next_line(broker)
                after = self.clocks_at_next_line(broker)
                figures: Figures = json.loads(self.next_line())
        finally:
            watchdog.cancel()

        used = Clocks(*(late - early for early, late in zip(before, after)))
        records = figures["records_per_second"] * used.real
        return figures | {
            "cpu_us": used.brokers / records * 1e6 if records else math.inf,
            "cores_percent": max(0, 1 - used.idle_per_core / used.real) * 100,
            "clients_percent": used.clients / used.real / os.sysconf("SC_NPROCESSORS_ONLN") * 100,
            "compilers_share": threads.compiler_seconds(by_thread) / (time.monotonic() - begun),
        }

    def clocks_at_next_line(self, broker: Broker) -> Clocks:
        self.next_line()
        # The kernel measures idle time, but only samples busy time.
        idle, disk_wait = map(int, pathlib.Path("/proc/stat").read_text().split()[4:6])
        idle_per_core = (idle + disk_wait) / TICKS / os.sysconf("SC_NPROCESSORS_ONLN")
        return Clocks(time.monotonic(), sum(broker.cpu_seconds()), cpu_seconds(self.process.pid), idle_per_core)

    def next_line(self) -> bytes:
        assert self.process.stdout
        line = self.process.stdout.readline()
        if not line:
            failure = LeaderMoved if self.process.wait() == LEADER_MOVED else RuntimeError
            raise failure(self.log.read_text()[:500] or "the load was killed, or timed out")
        return line

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()


class Clients:
    """Keeps the clients between runs. New producers in each run would pile up state in the brokers."""

    def __init__(self, is_java: bool) -> None:
        self.is_java = is_java
        self.generators: dict[str, Generator] = {}

    def measure(self, broker: Broker, rate: int, seconds: float) -> Figures:
        """Repeats the run once if a leader has moved, which the raw clients do not follow."""
        try:
            return self.measure_once(broker, rate, seconds) | {"repeats": 0}
        except LeaderMoved:
            print(f"  {broker.name}: a leader has moved, so new clients repeat the run", file=sys.stderr)
            return self.measure_once(broker, rate, seconds) | {"repeats": 1}

    def measure_once(self, broker: Broker, rate: int, seconds: float) -> Figures:
        if not isinstance(broker, Nats):
            topic(broker, PARTITIONS)

        # All brokers share one JVM, so that their clients are equally warm.
        name = "java" if self.is_java else broker.name
        # A broker with many threads must delay neither this thread nor the clients, which inherit its priority.
        with threads.preferred([threading.get_native_id()]):
            if name not in self.generators:
                self.generators[name] = Generator(name, self.command(broker))
            try:
                return self.generators[name].measure(broker, broker.tls_addresses if self.is_java else broker.addresses, rate, seconds)
            except Exception:
                self.generators.pop(name).stop()
                raise

    def command(self, broker: Broker) -> list[str]:
        if self.is_java:
            # The optimizing compiler would take a core from the brokers for minutes.
            return [*java_clients.JAVA, "-XX:TieredStopAtLevel=1", str(HERE / "kafka" / "SmallRecords.java"), str(TLS / "ca.crt")]
        return [str(PROGRAM), "nats" if isinstance(broker, Nats) else "kafka"]

    def stop(self) -> None:
        for generator in self.generators.values():
            generator.stop()
        self.generators.clear()


RAW = Clients(is_java=False)
JAVA = Clients(is_java=True)
