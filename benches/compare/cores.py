"""Cases that show on a small host which parts of a node would keep it from using a large one. Two of them need `perf` and root."""

import contextlib
import functools
import json
import signal
import subprocess
from collections.abc import Iterator

from benches.compare import delay, threads, time_spent
from benches.compare.brokers import DATA, Highwater
from benches.compare.case import CPU, MB_S, P50, P99, Case, Figures, fixed, relative
from benches.compare.load import measured, producers, run, single_records, topic

PARTITIONS = 48
FLOW_MBIT = 100
# A node with eight workers has this many connections from producers, from leaders, and to followers. Those of a kind share its work.
CONNECTIONS_OF_A_KIND = 8
COUNTS = DATA / "perf.csv"
# Parts of the names of the functions in which a thread waits for a lock, or wakes one that does.
LOCK_WAITS = ("lock_slow", "lock_shared_slow", "lock_exclusive_slow", "lock_contended")

FLUSHER = ("flusher_percent", "flusher, % of the nodes' time", 1, False)
TICKER = ("ticker_percent", "ticker, %", 1, False)
WORKERS = ("workers_percent", "all workers, %", 1, True)
CONNECTION = ("connection_percent", "one connection, at most %", 1, False)
USABLE_CORES = ("usable_cores", "cores that keep the busiest of these busy", 1, True)
HIGHEST_RATE = ("highest_gb_per_second", "GB/s with that many cores", 1, True)
CALLS = ("system_calls", "system calls for a batch", 1, False)
WAKEUPS = ("wakeups", "wake-ups for a batch", 1, False)
LOCKS = ("locks_percent", "waits for all locks, % of the nodes' samples", 2, False)
THREAD_NAMES = {FLUSHER: "flusher", TICKER: "ticker", WORKERS: "tokio-rt-worker"}


@contextlib.contextmanager
def workers(broker: Highwater, count: int) -> Iterator[None]:
    broker.workers = count
    yield


@contextlib.contextmanager
def narrow_flows(broker: Highwater) -> Iterator[None]:
    with workers(broker, 8), delay.proxies(broker, delay_us=0, mbit=FLOW_MBIT):
        yield


def thread_shares(broker: Highwater, partitions: int) -> Figures:
    topic(broker, partitions)
    with threads.timed(broker.pids) as used:
        found: Figures = measured(broker, lambda: producers(broker, partitions, broker.seconds))

    total = found[CPU[0]] * found["bytes"] / 1e9
    found |= {row[0]: 100 * used[name] / total for row, name in THREAD_NAMES.items()}
    found[CONNECTION[0]] = found[WORKERS[0]] / CONNECTIONS_OF_A_KIND
    found[USABLE_CORES[0]] = 100 / max(found[row[0]] for row in (FLUSHER, TICKER, CONNECTION))
    found[HIGHEST_RATE[0]] = found[USABLE_CORES[0]] * broker.nodes / found[CPU[0]]
    return found


def calls_for_a_batch(broker: Highwater) -> Figures:
    """A wake-up is counted by the context switch before it."""
    topic(broker, 1)
    pids = ",".join(map(str, broker.pids))
    with subprocess.Popen(["perf", "stat", "-x", ",", "-o", COUNTS, "-e", "raw_syscalls:sys_enter,context-switches", "-p", pids]) as perf:
        try:
            batches = single_records(broker, broker.seconds)["records"]
        finally:
            perf.send_signal(signal.SIGINT)
    calls, switches = (int(line.split(",")[0]) for line in COUNTS.read_text().splitlines() if line[:1].isdigit())
    return {CALLS[0]: calls / batches, WAKEUPS[0]: switches / batches}


def one_leader(broker: Highwater) -> Figures:
    if not broker.topics:
        name = topic(broker, PARTITIONS)
        for partition in map(str, range(PARTITIONS)):
            run("highwater", "partition", "move", name, partition, "--to", "1,2,3", "--wait", *broker.client)
            run("highwater", "partition", "transfer-leader", name, partition, "--to", "1", *broker.client)
    found = producers(broker, PARTITIONS, broker.seconds)

    described = json.loads(run("highwater", "topic", "describe", "--json", broker.topic, *broker.client))
    if any(partition["leader"] != 1 for partition in described["partitions"]):
        raise RuntimeError("node 1 does not lead all partitions")
    return found


def lock_waits(broker: Highwater) -> Figures:
    topic(broker, PARTITIONS)
    with time_spent.sampled() as samples:
        found = producers(broker, PARTITIONS, broker.seconds)
    of_nodes = [sample for sample in samples if time_spent.sampled_thread(sample)[1] in broker.pids]
    waits = sum(any(name in sample for name in LOCK_WAITS) for sample in of_nodes)
    return found | {LOCKS[0]: 100 * waits / len(of_nodes)}


three_nodes = functools.partial(Case, nodes=3, has_rival=False, has_before=True, keeps_servers=True, warm_up=1)
eight_workers = functools.partial(workers, count=8)
SHARES = [MB_S, CPU, *THREAD_NAMES, CONNECTION, USABLE_CORES, HIGHEST_RATE]
# The figures of "Beyond two cores" in docs/internals/ceilings.md.
SIZING = [
    three_nodes("cores: 48 partitions, 8 workers", "defaults", functools.partial(thread_shares, partitions=PARTITIONS),
                SHARES, surroundings=eight_workers, goals=(fixed(FLUSHER, 10), relative(CPU, 0.8, "before"))),
    three_nodes("cores: 2,000 partitions, 8 workers", "defaults", functools.partial(thread_shares, partitions=2000),
                SHARES, surroundings=eight_workers, goals=(fixed(TICKER, 10),)),
]  # fmt: skip
CASES = [
    three_nodes("cores: 32 workers", "defaults", lock_waits,
                [MB_S, LOCKS], surroundings=functools.partial(workers, count=32), goals=(fixed(LOCKS, 2),)),
    three_nodes(f"cores: one leader, flows of {FLOW_MBIT} Mbit/s, 8 workers", "defaults", one_leader,
                [MB_S], surroundings=narrow_flows, fills_cache=False, goals=(relative(MB_S, 3, "before"),)),
    three_nodes("cores: one batch at a time, 500 a second", "defaults", calls_for_a_batch,
                [CALLS, WAKEUPS], fills_cache=False, goals=(relative(CALLS, 0.7, "before"), relative(WAKEUPS, 0.7, "before"))),
    three_nodes("cores: acknowledgement at 500 records/s", "defaults", lambda broker: single_records(broker, broker.seconds),
                [P50, P99], fills_cache=False, goals=(relative(P50, 1.05, "before"),)),
]  # fmt: skip
