"""Measures a text search over HTTP, and what it costs a producer: `python3 -m benches.search target/release/highwater`.

Starts a node in a temporary directory, which needs 130 bytes for each record. Prints each figure beside its goal, and
exits with 1 if one misses it.
"""

import argparse
import contextlib
import http.client
import json
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from tests.harness.node import Node

PAIRS = 7
# Records are written in blocks of this many. One of each block contains RARE, and none contains ABSENT.
BLOCK = 100_000
RARE, ABSENT = "customer-077777", "customer-777777"


class SearchedNode(Node):
    @contextlib.contextmanager
    def search(self, text: str) -> Iterator[Iterator[tuple[str, dict[str, Any]]]]:
        """Starts a search, and yields its events. Disconnects at the end of the block."""
        with contextlib.closing(http.client.HTTPConnection(self.http, timeout=60)) as connection:
            connection.request("GET", f"/v1/topics/orders/search?text={text}")
            with connection.getresponse() as response:
                if response.status != 200:
                    sys.exit(f"the search failed: {response.read().decode()}")
                yield events(response)

    def is_searching(self) -> bool:
        for name in Path(f"/proc/{self.pid}/task").glob("*/comm"):
            with contextlib.suppress(OSError):
                if name.read_text() == "search\n":
                    return True
        return False

    def cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def events(response: http.client.HTTPResponse) -> Iterator[tuple[str, dict[str, Any]]]:
    name = "record"
    for line in response:
        field, _, value = line.decode().partition(": ")
        if field == "event":
            name = value.strip()
        elif field == "data":
            if name == "failure":
                sys.exit(f"the search failed: {value}")
            yield name, json.loads(value)
            name = "record"


def fill(node: SearchedNode, blocks: int, codec: str) -> None:
    def order(number: int) -> str:
        fields = {"id": number, "customer": f"customer-{number:06}", "price": number * 7919 % 50_000 / 100}
        return json.dumps({**fields, "status": "paid", "note": f"{number * 2654435761 % 2**64:016x}"}) + "\n"

    block = "".join(map(order, range(BLOCK))).encode()
    subprocess.run(node.client_command("topic", "create", "orders", "-p", "4"), check=True, capture_output=True)
    command = node.client_command("produce", "orders", "-X", f"compression.type={codec}")
    with subprocess.Popen(command, stdin=subprocess.PIPE) as producer:
        assert producer.stdin
        for _ in range(blocks):
            producer.stdin.write(block)
    if producer.returncode:
        sys.exit("failed to write the records")
    # Otherwise the producer's first syncs would wait for these records.
    os.sync()


def first_match_seconds(node: SearchedNode) -> float:
    started = time.monotonic()
    with node.search(RARE) as found:
        next(name for name, _ in found if name == "record")
        return time.monotonic() - started


def mb_per_cpu_second(node: SearchedNode, records: int) -> float:
    before = node.cpu_seconds()
    with node.search(ABSENT) as found:
        *_, (_, end) = found
    assert end["scanned"] == records, end
    return end["bytes"] / 1e6 / max(node.cpu_seconds() - before, 0.01)


def cancel_seconds(node: SearchedNode) -> float:
    with node.search(ABSENT):
        time.sleep(0.02)
        if not node.is_searching():
            sys.exit("the search ended before it could be cancelled: use more records")
        started = time.monotonic()
    while node.is_searching():
        time.sleep(0.001)
    return time.monotonic() - started


def latency_ms(node: SearchedNode, seconds: int) -> dict[str, float]:
    """Writes 1,000 records a second with acks=all, each in its own request."""
    shape = ["--record-size", "1024", "--batch-size", "1024", "--rate", "1000/s", "--for", f"{seconds}s"]
    command = node.client_command("bench", "produce", "--json", *shape)
    result = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
    return {name: result[f"latency_ms_{name}"] for name in ("p50", "p99")}


def latency_ms_while_searching(node: SearchedNode, seconds: int) -> dict[str, float]:
    done = threading.Event()

    def search_again_and_again() -> None:
        while not done.is_set():
            with node.search(ABSENT) as found:
                any(done.is_set() for _ in found)

    with ThreadPoolExecutor() as threads:
        searcher = threads.submit(search_again_and_again)
        try:
            return latency_ms(node, seconds)
        finally:
            done.set()
            searcher.result()


def report(name: str, values: list[float], goal: float, is_limit: bool = True) -> bool:
    median = statistics.median(values)
    is_met = median <= goal if is_limit else median >= goal
    spread, verdict = f"({min(values):.3f} to {max(values):.3f})", "met" if is_met else "MISSED"
    print(f"{name:34} {median:9.3f} {spread:24} goal {'<=' if is_limit else '>='} {goal}: {verdict}", flush=True)
    return is_met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the highwater binary")
    parser.add_argument("--records", type=int, default=10_000_000, help=f"write this many, in blocks of {BLOCK}")
    parser.add_argument("--codec", default="none", help="compress the records with gzip, snappy, lz4 or zstd")
    parser.add_argument("--seconds", type=int, default=3, help="run the producer this long, for each half of a pair")
    given = parser.parse_args()
    blocks = max(1, given.records // BLOCK)
    with tempfile.TemporaryDirectory() as directory, SearchedNode(given.program, Path(directory), "log.level=warn").running() as node:
        fill(node, blocks, given.codec)
        print(f"{blocks * BLOCK} records, codec {given.codec}; medians of {PAIRS}, with the range")
        met = [
            report("first match, s", [first_match_seconds(node) for _ in range(PAIRS)], 0.5),
            report("MB/s a core", [mb_per_cpu_second(node, blocks * BLOCK) for _ in range(PAIRS)], 500, False),
            report("cancelled after, s", [cancel_seconds(node) for _ in range(PAIRS)], 0.1),
        ]
        pairs = [(latency_ms(node, given.seconds), latency_ms_while_searching(node, given.seconds)) for _ in range(PAIRS)]
    for name, goal in (("p50", 1.2), ("p99", 2.0)):
        alone, beside = (statistics.median(pair[half][name] for pair in pairs) for half in (0, 1))
        print(f"producer's {name}: {alone:.3f} ms alone, {beside:.3f} ms beside a search")
        met.append(report(f"producer's {name}, beside / alone", [pair[1][name] / pair[0][name] for pair in pairs], goal))
    sys.exit(0 if all(met) else 1)


if __name__ == "__main__":
    main()
