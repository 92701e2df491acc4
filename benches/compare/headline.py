"""The cases of docs/reference/benchmarks.md."""

import functools
import statistics

from benches.compare import bad_days, java_clients, many_clients, one_node, slow_disk, three_nodes
from benches.compare.brokers import Broker, Highwater, Kafka
from benches.compare.case import CPU, MB_S, P50, P99, Case, Figures, Goal, Row, relative
from benches.compare.load import idle_mib, measured, producers, single_records, stream

# A start of Highwater takes milliseconds, so each run is the median of several.
STARTS = 7
FETCH_BYTES = {"64 KiB": "65536", "1 MiB": "1048576"}
# The ceiling and Highwater write more than 1 GB/s, and the disk has to hold all rounds.
RAW_PRODUCE_DURATION = 0.75


def raw_produce(broker: Broker) -> Figures:
    return measured(broker, lambda: stream(broker, broker.seconds * RAW_PRODUCE_DURATION, "65536", 5, acks="1"))


def raw_fetch(broker: Broker) -> Figures:
    if broker.topic not in broker.topics:
        one_node.fill_for_fetches(broker)
    found: Figures = {}
    for name, size in FETCH_BYTES.items():
        result = measured(broker, functools.partial(one_node.fetches, broker, size, broker.seconds))
        found |= {f"{name} {key}": result[key] for key in (MB_S[0], CPU[0])}
    return found


def replicated(broker: Broker) -> Figures:
    # The first run creates the topic, and only warms up.
    return measured(broker, lambda: producers(broker, 48, broker.seconds))


def failover(broker: Broker) -> Figures:
    single_records(broker, 2)
    return three_nodes.leader_killed(broker, broker.topic)


def idle_memory(broker: Broker) -> Figures:
    return {"mib": idle_mib(broker), "own_mib": max(broker.resident_mib("RssAnon"))}


def first_ack(broker: Highwater | Kafka) -> Figures:
    return {"ms": statistics.median(broker.first_ack()["ms"] for _ in range(1 if isinstance(broker, Kafka) else STARTS))}


def raw_goal(row: Row) -> Goal:
    return Goal(row, "≥ 2 × kafka or 0.8 × ceiling", lambda found: min(2 * found["kafka"][row[0]], 0.8 * found["ceiling"][row[0]]))


def no_regression(*rows: Row) -> tuple[Goal, ...]:
    return tuple(relative(row, 1.05, "before") for row in rows)


MIB = ("mib", "MiB", 0, False)
OWN_MIB = ("own_mib", "MiB without pages of files", 1, False)
MS = ("ms", "ms", 1, False)
FETCH_MB_S = [(f"{name} {MB_S[0]}", f"{name}: MB/s", 0, True) for name in FETCH_BYTES]
FETCH_CPU = [(f"{name} {CPU[0]}", f"{name}: CPU-s/GB", 2, False) for name in FETCH_BYTES]

# This compares Highwater with the ceiling. The case with three replicas beside Kafka is in java_clients.py.
REPLICATED = Case(
    "three nodes, 48 partitions, 16 KiB", "defaults", replicated, [MB_S, CPU], nodes=3,
    has_rival=False, has_before=True, has_ceiling=True, keeps_servers=True, warm_up=1,
    goals=(relative(MB_S, 1.25, "before"),),
)  # fmt: skip
CASES = [
    # Before memory gets scarce: the disk of a virtual machine stalls while it gives freed pages back to its host.
    many_clients.PARTITIONS,
    *bad_days.CASES,
    *java_clients.CASES,
    *slow_disk.CASES,
    REPLICATED,
    many_clients.PRODUCERS,
    Case("raw produce, 64 KiB, neither flushed", "os", raw_produce, [MB_S, CPU],
         has_ceiling=True, keeps_servers=True),
    Case("raw fetch, one in flight", "os", raw_fetch, FETCH_MB_S + FETCH_CPU,
         has_ceiling=True, keeps_servers=True, kafka_warm_up=2.5, goals=tuple(raw_goal(row) for row in FETCH_MB_S)),
    Case("acknowledgement at 500 records/s", "defaults", lambda broker: single_records(broker, broker.seconds), [P50, P99],
         has_flushed_rival=True, has_before=True, keeps_servers=True, kafka_warm_up=8, goals=no_regression(P50)),
    Case("memory of an idle node", "defaults", idle_memory, [MIB, OWN_MIB],
         fills_cache=False),
    Case("process start to the first acknowledgement", "defaults", first_ack, [MS],
         starts_itself=True),
    Case("leader killed to the next acknowledgement, three nodes", "defaults", failover, [("next_ack_ms", "ms", 0, False)],
         nodes=3, fills_cache=False),
]  # fmt: skip
