"""Runs the cases on servers that start and warm up only once, because three nodes of Kafka need minutes for that."""

import contextlib
import math
import os
import sys
from collections.abc import Iterator
from typing import Any

from benches.compare import java_clients, jetstream, threads
from benches.compare.brokers import Before, Broker, Highwater, Kafka
from benches.compare.case import Case
from benches.compare.jetstream import FlushedNats, Nats
from benches.compare.rounds import WARM_COMPILER_SHARE, Options, Rounds
from benches.compare.small_records import clients
from benches.compare.small_records.cases import FIGURES, WITH_NATS
from benches.compare.small_records.clients import CLOSED_LOOP, JAVA, RAW, Clients

# The rates of one pass of a warm-up. A JVM compiles other paths for a busy broker than for one whose fetches wait.
WARM_UP_RATES = {RAW: (CLOSED_LOOP, CLOSED_LOOP, 500), JAVA: (500, 1000)}
# Kafka gets at most this many passes for each of `--seconds`, and the others get one in all.
KAFKA_PASSES = {RAW: 3, JAVA: 1.5}


def prepare(cases: list[Case], without: list[str]) -> None:
    clients.build()
    if any(issubclass(kind, Nats) for case in cases for kind in kinds(case, without)):
        jetstream.build()
    if any(case.has_tls for case in cases):
        java_clients.fetch_jars()


def kinds(case: Case, without: list[str]) -> list[Any]:
    has_nats = case.name in WITH_NATS
    wanted = {Highwater: True, Before: case.has_before, Kafka: True, Nats: has_nats, FlushedNats: has_nats}
    return [kind for kind, is_wanted in wanted.items() if is_wanted and kind.name not in without]


def run(cases: list[Case], options: Options) -> Iterator[Rounds]:
    """Yields each case when it has finished."""
    with contextlib.closing(Servers(options, adds_tls=any(case.has_tls for case in cases))) as servers:
        for case in cases:
            rounds = Rounds(case, options)
            brokers = []
            for kind in kinds(case, options.without):
                with rounds.attempt(kind.name):
                    brokers.append(servers.ready_for(case, kind))

            for broker in rounds.turns(brokers):
                with rounds.attempt(broker.name):
                    # No server pays for what another one has left in the page cache.
                    os.sync()
                    # A server that stalls for a whole run has no latencies.
                    rounds.record(broker, {row[0]: math.inf for row in FIGURES} | case.run(broker))
            yield rounds


class Servers:
    def __init__(self, options: Options, adds_tls: bool) -> None:
        self.options = options
        self.adds_tls = adds_tls
        self.running: dict[str, Broker] = {}
        self.warm: set[tuple[str, Clients]] = set()
        self.cleanup = contextlib.ExitStack()

    def ready_for(self, case: Case, kind: Any) -> Broker:
        if kind.name not in self.running:
            started = kind(case.nodes, self.options.seconds)
            started.adds_tls = self.adds_tls
            self.cleanup.callback(started.stop)
            started.start(case.flush)
            self.running[kind.name] = started

        broker = self.running[kind.name]
        broker.is_profiled = False
        self.warm_up(broker, RAW)
        if case.has_tls:
            # Their consumers would read Java's records, too.
            RAW.stop()
            self.warm_up(broker, JAVA)
        broker.is_profiled = self.options.is_profiled
        return broker

    def warm_up(self, broker: Broker, load: Clients) -> None:
        if (broker.name, load) in self.warm:
            return
        # Otherwise the compilers of a JVM would compete with all its other threads, and need much longer.
        with threads.preferred(threads.compilers(broker.pids)):
            for _ in range(int(KAFKA_PASSES[load] * broker.seconds)):
                share = max(load.measure(broker, rate, broker.seconds)["compilers_share"] for rate in WARM_UP_RATES[load])
                print(f"  {broker.name} warms up: compilers took {share:.1%} of a core", file=sys.stderr)
                if share < WARM_COMPILER_SHARE:
                    break
        self.warm.add((broker.name, load))

    def close(self) -> None:
        RAW.stop()
        JAVA.stop()
        self.cleanup.close()
