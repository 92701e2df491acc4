"""Compares Highwater's queues with the share groups of Apache Kafka, measures push subscriptions, and prints a table.

Both brokers have their defaults: Highwater flushes an acknowledgement before it confirms it, and Kafka does not. Each starts from
an empty directory, with one node and then with three. Needs Go, Java 25, Maven and 2 GB of disk space in target.
"""

import argparse
import contextlib
import os
import pathlib
import platform
import re
import sys
import time
import urllib.request
from collections.abc import Iterator

from benches.compare.brokers import Broker, Highwater, Kafka
from benches.compare.load import create
from benches.compare.queue_load import Figures, load, prepare, subscribe

# A JVM needs longer to compile its hot code. These are multiples of --seconds.
WARM_UP = {"highwater": 0.2, "kafka": 2}
RATE = 500
IDLE_PARTITIONS = 1000
# Name of a figure, its row, digits, and whether more is better.
ROWS = [
    ("1 acknowledge ms_p50", "acknowledgement at 500/s, one node: ms p50", 2, False),
    ("1 acknowledge ms_p99", "the same, ms p99", 2, False),
    ("3 acknowledge ms_p50", "acknowledgement at 500/s, three nodes: ms p50", 2, False),
    ("3 acknowledge ms_p99", "the same, ms p99", 2, False),
    ("first ms_p50", "first record of a new group: ms", 0, False),
    ("leader ms", "leader killed to next confirmed acknowledgement: ms", 0, False),
    ("coordinator ms", "coordinator killed to next confirmed acknowledgement: ms", 0, False),
    ("batches per_second", "8 members, 500 records per fetch: records/s", 0, True),
    ("batches cpu_us", "the same, µs of the broker's CPU per record", 2, False),
    ("singles per_second", "64 members, one record per fetch: records/s", 0, True),
    ("singles cpu_us", "the same, µs of the broker's CPU per record", 1, False),
    ("log_bytes_added", "bytes that these two add to the logs of their topics", 0, False),
    ("1 push ms_p50", "produced to pushed at 500/s, one node: ms p50", 2, False),
    ("1 push ms_p99", "the same, ms p99", 2, False),
    ("3 push ms_p50", "produced to pushed at 500/s, three nodes: ms p50", 2, False),
    ("3 push ms_p99", "the same, ms p99", 2, False),
    ("idle mib_added", "1,000 idle partitions on three nodes: MiB that a subscription adds to a node, at most", 1, False),
    ("idle requests", "requests to the nodes while they are idle", 0, False),
    ("idle flushes", "flushes while they are idle", 0, False),
    ("without cpu_percent", "% of a core of the busiest node, without the subscription", 1, False),
    ("idle cpu_percent", "the same with it", 1, False),
]


def named(name: object, figures: Figures) -> Figures:
    print(f"  {name}: {figures}", file=sys.stderr)
    return {f"{name} {key}": value for key, value in figures.items()}


@contextlib.contextmanager
def started(kind: type[Highwater] | type[Kafka], nodes: int, seconds: float) -> Iterator[Broker]:
    print(f"{kind.name}, nodes: {nodes}", file=sys.stderr)
    broker = kind(nodes, seconds)
    broker.start("fsync" if kind is Highwater else "os")
    try:
        yield broker
    finally:
        broker.stop()


def fill(broker: Broker, topic: str, records: int, batch: int) -> None:
    create(broker, topic, 1)
    load("fill", broker, topic, "-records", records, "-batch", batch)


def timed(broker: Broker) -> list[str]:
    return ["-warm-up", f"{WARM_UP[broker.name] * broker.seconds}s", "-for", f"{broker.seconds}s"]


def latencies(broker: Broker) -> Figures:
    """Leaves records in the topic `paced` for any number of further groups."""
    fill(broker, "paced", int(RATE * broker.seconds * (1 + max(WARM_UP.values()))) + 10, 1)
    found = named(f"{broker.nodes} acknowledge", load("acknowledge", broker, "paced", "-rate", RATE, *timed(broker)))
    if isinstance(broker, Highwater):
        create(broker, "pushed", 1)
        endpoint = subscribe(broker, "pushed")
        found |= named(f"{broker.nodes} push", load("push", broker, "pushed", "-listen", endpoint, "-rate", RATE, *timed(broker)))
    return found


def throughput(broker: Broker, records: int) -> Figures:
    found: Figures = {}
    for topic, count, batch, members, each in ("batches", records, 100, 8, 500), ("singles", records // 5, 1, 64, 1):
        fill(broker, topic, count, batch)
        found |= named(topic, load("drain", broker, topic, "-records", count, "-members", members, "-each", each, *timed(broker)))
    return found | {"log_bytes_added": found["batches log_bytes_added"] + found["singles log_bytes_added"]}


def counter(broker: Highwater, name: str) -> float:
    """Returns the sum of a metric over all labels and nodes."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    pages = [opener.open(f"http://{address}/metrics").read().decode() for address in broker.http_addresses()]
    return sum(float(value) for page in pages for value in re.findall(rf"^{name}(?:{{.*}})? (\S+)$", page, re.MULTILINE))


def idle(broker: Highwater) -> tuple[Figures, list[float]]:
    """Returns what idle nodes do, and their memory."""
    time.sleep(4 * broker.seconds)
    counters = {"requests": "highwater_requests_total", "flushes": "highwater_flushes_total"}
    counts = {key: counter(broker, name) for key, name in counters.items()}
    before = broker.cpu_seconds()

    time.sleep(broker.seconds)
    cpu_percent = max(after - before for before, after in zip(before, broker.cpu_seconds())) / broker.seconds * 100
    mib = broker.resident_mib()
    return {key: counter(broker, name) - counts[key] for key, name in counters.items()} | {"cpu_percent": cpu_percent}, mib


def idle_subscription(broker: Highwater) -> Figures:
    create(broker, "idle", IDLE_PARTITIONS)
    without, mib_before = idle(broker)
    subscribe(broker, "idle")
    found, mib_after = idle(broker)
    added = max(after - before for before, after in zip(mib_before, mib_after))
    return named("without", without) | named("idle", found | {"mib_added": added})


def measure(kind: type[Highwater] | type[Kafka], seconds: float, records: int) -> Figures:
    with started(kind, 1, seconds) as broker:
        found = throughput(broker, records) | latencies(broker)
        found |= named("first", load("first-record", broker, "paced"))

    with started(kind, 3, seconds) as broker:
        found |= latencies(broker)
        found |= named("leader", load("kill", broker, "paced", "-victim", "leader"))

    with started(kind, 3, seconds) as broker:
        fill(broker, "paced", 100, 1)
        found |= named("coordinator", load("kill", broker, "paced", "-victim", "coordinator"))

    if kind is Highwater:
        with started(kind, 3, seconds) as broker:
            assert isinstance(broker, Highwater)
            found |= idle_subscription(broker)
    return found


def table(ours: Figures, kafka: Figures) -> Iterator[str]:
    yield "| figure | Highwater | Kafka 4.4 | ratio |"
    yield "|---|---|---|---|"
    for key, row, digits, more_is_better in ROWS:
        cells = [f"{figures[key]:,.{digits}f}" if key in figures else "" for figures in (ours, kafka)]
        ratio = ""
        if ours.get(key) and kafka.get(key):
            ratio = f"{ours[key] / kafka[key] if more_is_better else kafka[key] / ours[key]:.1f} ×"
        yield f"| {row} | {cells[0]} | {cells[1]} | {ratio} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=pathlib.Path, help="the broker, such as target/release/highwater")
    parser.add_argument("--seconds", type=float, default=5, help="duration of each measurement (default: 5)")
    parser.add_argument("--records", type=int, default=300_000, help="records of 1 KiB that each group works off (default: 300,000)")
    parser.add_argument("--without", choices=["highwater", "kafka"], help="do not run this one")
    given = parser.parse_args()

    prepare(given.binary)
    ours, kafka = ({} if kind.name == given.without else measure(kind, given.seconds, given.records) for kind in (Highwater, Kafka))
    tcp = pathlib.Path("/proc/sys/net/ipv4/tcp_congestion_control").read_text().strip()
    print(f"{given.seconds:g} s for each figure; {os.cpu_count()} cores, Linux {platform.release()}, {tcp}")
    print("\n".join(table(ours, kafka)))


if __name__ == "__main__":
    main()
