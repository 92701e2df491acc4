"""The cases of three nodes with a delay between them. Each node is behind a proxy (benches/src/bin/delay.rs); clients connect directly."""

import contextlib
import functools
import json
import os
import re
import statistics
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Iterator

from benches.compare.brokers import DATA, Build, Highwater
from benches.compare.case import MB_S, P50, P99, Case, Figures, Goal, relative
from benches.compare.headline import REPLICATED
from benches.compare.load import profiled, run, single_records

# In each direction.
DELAY_US = 1000
# What a broker may add to the round trip and the flush.
ALLOWANCE_MS = 0.3
PAGE_BYTES = 4096
FLUSHES = 200


@contextlib.contextmanager
def proxies(broker: Highwater, delay_us: int = DELAY_US, mbit: int | None = None) -> Iterator[None]:
    """Starts a proxy for each node, and one more to measure the round trip."""
    broker.has_proxies = True
    with contextlib.ExitStack() as running:
        for node in range(1, broker.nodes + 2):
            command = [Build.program("delay"), "proxy", broker.proxy_address(node), broker.peer_address(node), "--microseconds", str(delay_us)]
            if mbit:
                command += ["--mbit", str(mbit)]
            proxy = running.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
            running.callback(proxy.kill)
            if not (proxy.stdout and proxy.stdout.readline()):
                raise RuntimeError(f"the proxy at {broker.proxy_address(node)} did not start")
        yield


def acknowledgement(broker: Highwater) -> Figures:
    seconds_before, count_before = flush_totals(broker)
    with profiled(broker):
        found = single_records(broker, broker.seconds)
    seconds, count = flush_totals(broker)
    found["node_flush_ms"] = (seconds - seconds_before) / (count - count_before) * 1000

    spare = broker.nodes + 1
    found |= json.loads(run("delay", "round-trip", broker.proxy_address(spare), broker.peer_address(spare)))
    found["flush_ms"] = bare_flush_ms()
    return found | {"rest_ms": found[P50[0]] - found["round_trip_ms"] - found["flush_ms"]}


def flush_totals(broker: Highwater) -> tuple[float, float]:
    """Returns the duration and the number of the flushes of all nodes so far."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    pages = "".join(opener.open(f"http://{address}/metrics", timeout=10).read().decode() for address in broker.http_addresses())

    def total(name: str) -> float:
        return sum(float(value) for value in re.findall(rf"^highwater_flush_seconds_{name}\S* (\S+)$", pages, re.MULTILINE))

    return total("sum"), total("count")


def bare_flush_ms() -> float:
    """Returns the median time to overwrite a page and sync it, 500 times a second. No broker can flush faster."""
    times = []
    with tempfile.TemporaryFile(dir=DATA, buffering=0) as file:
        for _ in range(FLUSHES):
            file.write(bytes(PAGE_BYTES))
        os.fsync(file.fileno())

        for number in range(FLUSHES):
            time.sleep(0.002)
            begun = time.perf_counter()
            os.pwrite(file.fileno(), b"x" * PAGE_BYTES, number * PAGE_BYTES)
            os.fdatasync(file.fileno())
            times.append(time.perf_counter() - begun)
    return statistics.median(times) * 1000


def limit(found: dict[str, Figures]) -> float:
    return found["highwater"]["round_trip_ms"] + found["highwater"]["flush_ms"] + ALLOWANCE_MS


FIGURES = [
    P50,
    P99,
    ("round_trip_ms", "round trip through a proxy, ms p50", 2, False),
    ("flush_ms", "bare flush, ms p50", 2, False),
    ("rest_ms", "p50 without these two, ms", 2, False),
    ("node_flush_ms", "flush of a node, mean ms", 2, False),
]
CASE = Case(
    f"three nodes, {DELAY_US / 1000:g} ms of delay each way, ack at 500/s", "defaults", acknowledgement, FIGURES,
    nodes=3, has_rival=False, has_before=True, keeps_servers=True, surroundings=proxies,
    goals=(Goal(P50, f"≤ round trip + bare flush + {ALLOWANCE_MS}", limit),),
)  # fmt: skip
RATES = [
    REPLICATED._replace(
        name=f"three nodes, a round trip of {round_trip_ms} ms, 48 partitions",
        surroundings=functools.partial(proxies, delay_us=round_trip_ms * 500),
        has_ceiling=False,
        goals=(relative(MB_S, 1, "before"),),
    )
    for round_trip_ms in (2, 50)
]
