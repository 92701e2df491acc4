"""Measures the schema registry: with many versions stored, and what validation costs a produce. Prints a table."""

import argparse
import concurrent.futures
import contextlib
import http.client
import json
import pathlib
import statistics
import time
from collections.abc import Callable, Iterator

from benches.compare.brokers import DATA, Build, Highwater
from benches.compare.load import bench, create, run

VERSIONS_OF_A_SUBJECT = 10
SAMPLES = 500
FILLERS = 8
RESTARTS = 3
PAIRS = 5


class Registry:
    """One connection to the registry of a node."""

    def __init__(self, address: str) -> None:
        self.connection = http.client.HTTPConnection(address)

    def call(self, method: str, path: str, body: object = None) -> dict[str, int]:
        data = None if body is None else json.dumps(body).encode()
        self.connection.request(method, path, data, {"Content-Type": "application/json"})
        answer = self.connection.getresponse()
        text = answer.read()
        assert answer.status == 200, text
        return dict(json.loads(text))

    def register(self, subject: str, version: int) -> int:
        """Each version has one more field."""
        fields = [{"name": f"field{number}", "type": "long", "default": 0} for number in range(version)]
        schema = {"type": "record", "name": "Order", "doc": subject, "fields": fields}
        return self.call("POST", f"/subjects/{subject}/versions", {"schema": json.dumps(schema)})["id"]


@contextlib.contextmanager
def started(nodes: int) -> Iterator[Highwater]:
    broker = Highwater(nodes, 0)
    broker.start("fsync")
    try:
        run("highwater", "cluster", "config", "--set", "registry.max.bytes=268435456", *broker.client)
        yield broker
    finally:
        broker.stop()


def fill(broker: Highwater, subjects: int) -> None:
    def part(first: int) -> None:
        registry = Registry(broker.http_addresses()[first % broker.nodes])
        for subject in range(first, subjects, FILLERS):
            for version in range(1, VERSIONS_OF_A_SUBJECT + 1):
                registry.register(f"s{subject}", version)

    with concurrent.futures.ThreadPoolExecutor(FILLERS) as pool:
        list(pool.map(part, range(FILLERS)))


def latency(call: Callable[[int], object], count: int) -> str:
    times = []
    for number in range(count):
        start = time.perf_counter()
        call(number)
        times.append((time.perf_counter() - start) * 1000)
    return f"{statistics.median(times):.2f} and {statistics.quantiles(times, n=100)[-1]:.2f}"


def restart_seconds(broker: Highwater) -> float:
    times = []
    for _ in range(RESTARTS):
        broker.kill()
        start = time.perf_counter()
        broker.run("fsync")
        times.append(time.perf_counter() - start)
    return statistics.median(times)


def many_versions(nodes: int, versions: int) -> Iterator[tuple[str, str]]:
    subjects = versions // VERSIONS_OF_A_SUBJECT
    with started(nodes) as broker:
        empty = restart_seconds(broker), max(broker.resident_mib())
        fill(broker, subjects)
        registries = [Registry(address) for address in broker.http_addresses()]

        def register(number: int) -> int:
            return registries[number % nodes].register(f"s{number}", VERSIONS_OF_A_SUBJECT + 1)

        def read(number: int) -> object:
            return registries[number % nodes].call("GET", f"/schemas/ids/{number * 7919 % versions + 1}")

        place = f"{versions:,} versions, {'one node' if nodes == 1 else f'{nodes} nodes'}"
        yield f"{place}: a registration, ms p50 and p99", latency(register, min(SAMPLES, subjects))
        yield "a read by id, ms p50 and p99", latency(read, SAMPLES)
        yield "from a kill to ready, s: empty and full", f"{empty[0]:.2f} and {restart_seconds(broker):.2f}"
        yield "memory of a node after that, MiB: empty and full", f"{empty[1]:.0f} and {max(broker.resident_mib()):.0f}"


def validation(seconds: float) -> Iterator[tuple[str, str]]:
    """Without a flush, so that the disk does not hide the cost."""
    with started(1) as broker:
        for topic in "none", "id":
            create(broker, topic, 1)
            settings = [f"value.schema.validation={topic}", "flush.mode=os", "segment.bytes=64MiB", "retention.bytes=256MiB"]
            run("highwater", "topic", "alter", topic, *(f"--set={setting}" for setting in settings), *broker.client)
            schema = Registry(broker.http_addresses()[0]).call("POST", f"/subjects/{topic}-value/versions", {"schema": '"bytes"'})

        for size, codec in (1024, "none"), (100, "none"), (1024, "lz4"):
            load = ["--record-size", str(size), "--codec", codec, "--schema-id", str(schema["id"]), "--for", f"{seconds}s"]
            pairs = [[bench("produce", broker, "-t", topic, *load)["mb_per_second"] for topic in ("none", "id")] for _ in range(PAIRS)]
            plain, validated = (statistics.median(speeds) for speeds in zip(*pairs))
            kept = statistics.median(after / before for before, after in pairs)
            yield f"produce, {size} bytes, codec {codec}: MB/s without and with `id`", f"{plain:.0f} and {validated:.0f} ({kept:.0%})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=pathlib.Path, help="the broker, such as target/release/highwater")
    parser.add_argument("--versions", type=int, default=100_000, help="versions to store (default: 100,000)")
    parser.add_argument("--seconds", type=float, default=1, help="duration of each produce (default: 1)")
    given = parser.parse_args()
    Build.programs["highwater"] = str(given.binary.resolve())
    DATA.mkdir(parents=True, exist_ok=True)

    print("| figure | |\n|---|---|")
    for rows in many_versions(1, given.versions), many_versions(3, given.versions), validation(given.seconds):
        for row, value in rows:
            print(f"| {row} | {value} |", flush=True)


if __name__ == "__main__":
    main()
