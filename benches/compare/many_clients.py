"""Cases of one node with many clients and small requests, as services send them."""

import json

from benches.compare.brokers import Broker, Ceiling
from benches.compare.case import P50, P99, Case, fixed
from benches.compare.load import create, run

# As a multiple of `--seconds`, so that a run meets the background work of a broker.
DURATION = 2


def clients(broker: Broker, partitions: int, *shape: str) -> dict[str, float]:
    if isinstance(broker, Ceiling):
        shape += ("--ceiling",)
    elif "clients" not in broker.topics:
        create(broker, "clients", partitions)
    times = ["--warmup", "1", "--seconds", str(round(broker.seconds * DURATION))]
    return json.loads(run("clients", broker.address, "--partitions", str(partitions), "--pid", str(broker.pids[0]), *times, *shape))


def producers(broker: Broker) -> dict[str, float]:
    return clients(broker, 12, "--producers", "1000")


def consumers(broker: Broker) -> dict[str, float]:
    """Each of 100 records a second goes to 100 consumers."""
    return clients(broker, 10, "--consumers", "1000", "--producers", "10", "--rate", "100")


def partitions(broker: Broker) -> dict[str, float]:
    """Each partition gets a record every ten seconds."""
    return clients(broker, 10_000, "--producers", "100", "--rate", "1000")


def groups(broker: Broker) -> dict[str, float]:
    """Runs 1,000 groups of ten members that send heartbeats and commit. The first run warms up a JVM."""
    if isinstance(broker, Ceiling):
        # As many requests on as many connections.
        return {"cpu_percent": clients(broker, 1, "--producers", "10000", "--rate", "13333")["cpu_percent"]}
    load = [broker.address, "--pid", str(broker.pids[0])]
    run("groups", *load, "--seconds", "10")
    return {**json.loads(run("groups", *load, "--seconds", str(broker.seconds))), "mib": broker.resident_mib()[0]}


REQUESTS = [("requests_per_second", "requests/s", 0, True), ("cpu_us_per_request", "CPU µs/request", 1, False), P50, P99]
GROUPS = [
    ("cpu_percent", "% of a core", 1, False), ("mib", "MiB", 0, False), ("commit_ms_p50", "ms p50", 2, False),
    ("commit_ms_p99", "ms p99", 2, False), ("commit_ms_max", "ms max", 2, False),
]  # fmt: skip
PRODUCERS = Case("1,000 producers of single records", "defaults", producers, REQUESTS, keeps_servers=True, warm_up=0.5)
PARTITIONS = Case(
    "10,000 partitions, 1,000 records/s", "defaults", partitions, [P50, P99],
    has_rival=False, has_ceiling=True, keeps_servers=True, warm_up=0.5, fills_cache=False, goals=(fixed(P99, 10),),
)  # fmt: skip
CASES = [
    Case("1,000 consumers that tail", "os", consumers, REQUESTS, keeps_servers=True, warm_up=0.5),
    # Highwater flushes commits in either mode.
    Case("1,000 groups of 10 members, 10,000 commits/s", "os", groups, GROUPS, has_ceiling=True),
]
