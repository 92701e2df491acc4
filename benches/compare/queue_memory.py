"""Measures the memory of two nodes at the same time, and prints a table.

The first node has a backlog, which a share group works off, and then a subscription. On the second, records keep coming for a
subscription whose endpoint is down. When it is back, it must get all of them. Needs Go, and 2 GB of disk space in target.
"""

import argparse
import concurrent.futures
import json
import pathlib
import subprocess
import time
from collections.abc import Callable

from benches.compare.brokers import DATA, Build, Highwater
from benches.compare.load import create, run
from benches.compare.queue_load import finish, load, prepare, start, subscribe

RECORD_BYTES = 100
SAMPLE_S = 0.2
# While the endpoint is down. They have 1 KiB.
RECORDS_PER_SECOND = 1000
# With the default of ten minutes, the run would wait that long after the endpoint is back.
BACKOFF = "retry.max_ms=10000"
# How long the endpoint waits for its next record.
PATIENCE = "2m"


class SecondNode(Highwater):
    name = "highwater-2"
    port = Highwater.port + 10
    directory = DATA / name


def watch(node: Highwater, what: str, process: subprocess.Popen[str]) -> str:
    """Returns the row of a load: the node's memory before it, and the most in each quarter of its time."""
    begun, before = time.monotonic(), node.resident_mib()[0]
    samples = []
    while process.poll() is None:
        time.sleep(SAMPLE_S)
        samples.append(node.resident_mib()[0])
    finish(process)

    quarters = [max(samples[len(samples) * number // 4 : len(samples) * (number + 1) // 4 + 1], default=before) for number in range(4)]
    return f"| {what} | {time.monotonic() - begun:.0f} | " + " | ".join(f"{mib:.0f}" for mib in [before, *quarters]) + " |"


def backlog(node: Highwater, given: argparse.Namespace) -> list[str]:
    create(node, "backlog", 1)
    load("fill", node, "backlog", "-records", given.records, "-size", RECORD_BYTES, "-batch", 100)

    members = start("drain", node, "backlog", "-records", given.records, "-members", 8, "-each", 500)
    rows = [watch(node, f"8 members work off {given.records:,} records", members)]

    endpoint = subscribe(node, "backlog", "--start", "earliest")
    sink = start("sink", node, "backlog", "-records", given.records, "-listen", endpoint, "-for", PATIENCE)
    return [*rows, watch(node, "a subscription works them off", sink)]


def outage(node: Highwater, given: argparse.Namespace) -> list[str]:
    create(node, "outage", 1)
    endpoint = subscribe(node, "outage", "--set", BACKOFF)
    shape = ["--topic", "outage", "--batch-size", "16384", "--rate", f"{RECORDS_PER_SECOND}/s", "--for", f"{given.down_seconds}s"]
    writer = subprocess.Popen([Build.program("highwater"), "bench", "produce", "--json", *shape, *node.client], stdout=subprocess.PIPE, text=True)
    rows = [watch(node, f"the endpoint is down, and {RECORDS_PER_SECOND:,} records come each second", writer)]

    records = int(json.loads(run("highwater", "topic", "describe", "--json", "outage", *node.client))["partitions"][0]["end_offset"])
    sink = start("sink", node, "outage", "-records", records, "-listen", endpoint, "-for", PATIENCE)
    return [*rows, watch(node, f"it is back, and gets all {records:,}", sink)]


def on_node(kind: type[Highwater], case: Callable[[Highwater, argparse.Namespace], list[str]], given: argparse.Namespace) -> list[str]:
    node = kind(1, 0)
    node.start("fsync")
    try:
        return case(node, given)
    finally:
        node.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=pathlib.Path, help="the broker, such as target/release/highwater")
    parser.add_argument("--records", type=int, default=10_000_000, help="records of 100 bytes in the backlog (default: 10,000,000)")
    parser.add_argument("--down-seconds", type=int, default=600, help="how long the endpoint is down (default: 600)")
    given = parser.parse_args()

    prepare(given.binary)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        cases = [pool.submit(on_node, Highwater, backlog, given), pool.submit(on_node, SecondNode, outage, given)]
    print("| load | s | MiB before | 1st quarter | 2nd | 3rd | 4th |\n|---|---|---|---|---|---|---|")
    for case in cases:
        print("\n".join(case.result()))


if __name__ == "__main__":
    main()
