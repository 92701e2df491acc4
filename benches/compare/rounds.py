"""Runs the rounds of a case. The servers take turns in an order that alternates, and one that fails does not stop the others."""

import contextlib
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

from benches.compare import memory, threads
from benches.compare.brokers import FLUSHED_KAFKA, Before, Ceiling, Highwater, Kafka
from benches.compare.case import Case, Figures, Results

# The default heap of Kafka. The page cache has the same size with any number of its nodes.
KAFKA_GIB = 1
# A JVM is warm once its compilers take less than this share of a core.
WARM_COMPILER_SHARE = 0.05
# How long a JVM that is not warm after its first run gets further ones, as a multiple of `--seconds`.
LONGEST_WARM_UP = 20


class Options(NamedTuple):
    seconds: int
    rounds: int
    # The names of servers that do not run.
    without: list[str]
    memory_gib: float
    is_profiled: bool


class Rounds:
    """The runs of one case, and the reason for each server that failed."""

    def __init__(self, case: Case, options: Options) -> None:
        self.case = case
        self.options = options
        self.results: Results = {}
        self.failures: dict[str, str] = {}

    def run(self) -> None:
        case = self.case
        wanted = {Highwater: True, Kafka: case.has_rival, Before: case.has_before, Ceiling: case.has_ceiling}
        kinds = [kind for kind, is_wanted in wanted.items() if is_wanted and kind.name not in self.options.without]
        kafka_nodes = case.nodes if Kafka in kinds else 0
        if case.fills_cache:
            memory.take_all_but(self.options.memory_gib + (kafka_nodes - 1) * KAFKA_GIB)

        if case.keeps_servers:
            self.run_on_kept_servers(kinds)
        else:
            self.run_on_new_servers(kinds)

    def run_on_new_servers(self, kinds: list[Any]) -> None:
        for kind in self.turns(kinds):
            with self.attempt(kind.name), self.started(kind) as broker:
                self.fill_cache()
                self.record(broker, self.case.run(broker))
                # Otherwise deleting the data would free the memory.
                self.fill_cache()

    def run_on_kept_servers(self, kinds: list[Any]) -> None:
        with self.attempt("cleanup"), contextlib.ExitStack() as running:
            brokers = []
            for kind in kinds:
                with self.attempt(kind.name):
                    brokers.append(running.enter_context(self.started(kind)))
                    if kind is Kafka and self.case.has_flushed_rival and FLUSHED_KAFKA not in self.options.without:
                        brokers.append(brokers[-1].flushed())

            self.fill_cache()
            for broker in brokers:
                with self.attempt(broker.name):
                    self.warm_up(broker)

            for broker in self.turns(brokers):
                with self.attempt(broker.name):
                    # No server pays for what another one has left in the page cache.
                    os.sync()
                    self.record(broker, self.case.run(broker))
            self.fill_cache()

    def turns(self, servers: list[Any]) -> Iterator[Any]:
        for number in range(self.options.rounds):
            for server in servers if number % 2 == 0 else servers[::-1]:
                if server.name not in self.failures:
                    yield server

    @contextlib.contextmanager
    def started(self, kind: Any) -> Iterator[Any]:
        broker = kind(self.case.nodes, self.options.seconds, self.case.has_tls)
        broker.is_profiled = self.options.is_profiled
        with self.case.surroundings(broker):
            try:
                if not self.case.starts_itself:
                    broker.start(self.case.flush)
                yield broker
            finally:
                broker.stop()

    def warm_up(self, broker: Any) -> None:
        broker.seconds = self.options.seconds * (self.case.kafka_warm_up if broker.name == Kafka.name else self.case.warm_up)
        broker.is_profiled = False
        self.case.run(broker)
        broker.seconds = self.options.seconds
        if broker.name == Kafka.name:
            self.run_until_compiled(broker)
        broker.is_profiled = self.options.is_profiled

    def run_until_compiled(self, broker: Kafka) -> None:
        deadline = time.monotonic() + self.options.seconds * LONGEST_WARM_UP
        share = 1.0
        while share >= WARM_COMPILER_SHARE and time.monotonic() < deadline:
            begun = time.monotonic()
            with threads.timed(broker.pids) as used:
                self.case.run(broker)
            share = threads.compiler_seconds(used) / (time.monotonic() - begun)
        print(f"  {self.case.title} {broker.name}: its compilers took {share:.1%} of a core at the end of the warm-up", file=sys.stderr)

    def fill_cache(self) -> None:
        if self.case.fills_cache and not self.case.starts_itself:
            memory.fill_cache()

    def record(self, broker: Any, found: Figures) -> None:
        numbers = {key: value for key, value in found.items() if isinstance(value, int | float)}
        self.results.setdefault(broker.name, []).append(numbers)
        shown = ", ".join(f"{found[key]:.2f} {unit}" for key, unit, _, _ in self.case.figures if key in found)
        print(f"  {self.case.title} {broker.name}: {shown}", file=sys.stderr)

    @contextlib.contextmanager
    def attempt(self, name: str) -> Iterator[None]:
        """Notes a failure, and drops the earlier runs of that server: their median would hide it."""
        try:
            yield
        # `load.run` exits when a load fails.
        except (Exception, SystemExit) as error:
            self.failures[name] = reason(error)
            self.results.pop(name, None)
            print(f"  {self.case.title} {name} failed: {self.failures[name]}", file=sys.stderr)


def reason(error: BaseException) -> str:
    output = error.stderr if isinstance(error, subprocess.CalledProcessError) else None
    if isinstance(output, bytes):
        output = output.decode(errors="replace")
    return " ".join(f"{type(error).__name__}: {error} {(output or '')[-500:]}".split())
