"""Measures tiered storage against MinIO: `python3 -m benches.tiering.tiering target/release/highwater [PART...]`.

The parts:
  through  writes ten times as much as the node's disk holds, reads every record back, and watches the node's memory
  latency  compares a producer to a tiered topic with one beside a bare upload of the same bytes
  reads    compares a consumer with a bare client, behind a proxy that delays each request
  join     adds nodes to a cluster with little in its bucket, and with much

Needs root for namespaces, and installs MinIO. The largest part needs a little more than --total in the temporary
directory. Prints each figure beside its goal, and exits with 1 if one misses it.
"""

import argparse
import contextlib
import itertools
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import zlib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from benches.tiering import servers
from benches.tiering.servers import BareClient, TieringNode
from tests.harness.wait import wait_for

MB, MIB, GIB = 10**6, 1 << 20, 1 << 30
PAIRS = 7
RECORD_BYTES = 4000
# What a node does: the size of its parts and its blocks, and how many of them it has in flight for one partition.
PART_BYTES, PARTS_IN_FLIGHT = 8 * MIB, 3
BLOCK_BYTES, BLOCKS_IN_FLIGHT = 5 * MIB, 3
CACHE_MIB = 256
# Is set once the benchmark is in its own namespaces, to the path of MinIO.
INSIDE = "TIERING_BENCH_MINIO"


def report(name: str, values: list[float], goal: float, is_limit: bool = True) -> bool:
    median = statistics.median(values)
    is_met = median <= goal if is_limit else median >= goal
    spread = f"({min(values):.2f} to {max(values):.2f})" if len(values) > 1 else ""
    print(f"{name:40} {median:9.2f} {spread:20} goal {'<=' if is_limit else '>='} {goal}: {'met' if is_met else 'MISSED'}", flush=True)
    return is_met


def create_tiered(node: TieringNode, topic: str, segment_bytes: int, local_bytes: int) -> None:
    settings = ["remote.storage.enable=true", f"segment.bytes={segment_bytes}", f"local.retention.bytes={local_bytes}"]
    node.run_json("topic", "create", topic, "-p", "1", "-r", "1", *(f"-c{setting}" for setting in settings))


def write(node: TieringNode, topic: str, size: int) -> tuple[int, int]:
    """Writes numbered records, no faster than the node frees its disk. Returns their bytes and their CRC."""

    def has_room() -> bool:
        disk = shutil.disk_usage(node.directory)
        return disk.free > min(disk.total / 3, GIB)

    fillers = [random.randbytes(RECORD_BYTES // 2).hex()[17:].encode() + b"\n" for _ in range(MB // RECORD_BYTES)]
    numbers, written, crc = itertools.count(), 0, 0
    with subprocess.Popen(node.client_command("produce", topic, "-X", "compression.type=none"), stdin=subprocess.PIPE) as producer:
        assert producer.stdin
        while written < size:
            wait_for("the node frees its disk", has_room, interval=0.02)
            lines = b"".join(b"%016d%s" % (next(numbers), filler) for filler in fillers)
            producer.stdin.write(lines)
            written, crc = written + len(lines), zlib.crc32(lines, crc)
    if producer.returncode:
        sys.exit("failed to write the records")
    return written, crc


def read(node: TieringNode, topic: str) -> tuple[int, int]:
    """Returns the bytes and the CRC of all records."""
    size, crc = 0, 0
    with subprocess.Popen(node.client_command("consume", topic, "--exit", "--format", "%v\\n"), stdout=subprocess.PIPE) as consumer:
        assert consumer.stdout
        while lines := consumer.stdout.read(MIB):
            size, crc = size + len(lines), zlib.crc32(lines, crc)
    return size, crc


def settle(node: TieringNode, local_bytes: int) -> None:
    wait_for("the node uploads and deletes its segments", lambda: node.local_bytes() <= local_bytes + MIB, interval=0.02)


def through(given: argparse.Namespace, directory: Path) -> list[bool]:
    disk_bytes, total = given.disk * MB, given.total * MB
    with (
        servers.small_disk(directory / "disk", disk_bytes) as disk,
        servers.node(given.program, disk, f"-Dlog.free.space.floor.bytes={disk_bytes // 8}") as node,
    ):
        # The memory of the same work without a bucket.
        node.run_json("topic", "create", "local")
        assert write(node, "local", disk_bytes // 4) == read(node, "local")
        node.run_json("topic", "delete", "local", "--yes")
        before = node.peak_mib()

        create_tiered(node, "tiered", disk_bytes // 16, disk_bytes // 8)
        began = time.monotonic()
        written = write(node, "tiered", total)
        write_seconds = time.monotonic() - began
        is_same = read(node, "tiered") == written
        read_seconds = time.monotonic() - began - write_seconds
        peak = node.peak_mib()
    print(f"{given.total} MB through a disk of {given.disk} MB: written at {given.total / write_seconds:.0f} MB/s,", end=" ")
    print(f"read at {given.total / read_seconds:.0f} MB/s; every record is the same: {'met' if is_same else 'MISSED'}")
    print(f"the node's largest memory: {before:.0f} MiB without the bucket, {peak:.0f} MiB with it")
    return [is_same, report("growth of memory, MiB", [peak - before], CACHE_MIB + 100)]


def upload_until(done: threading.Event, segment_bytes: int, every_seconds: float) -> None:
    """Uploads the bytes of a segment at once, as often as a node would."""
    part = random.randbytes(PART_BYTES)
    sizes = [min(PART_BYTES, segment_bytes - start) for start in range(0, segment_bytes, PART_BYTES)]
    due = time.monotonic() + every_seconds / 2
    with ThreadPoolExecutor(PARTS_IN_FLIGHT) as threads:
        while not done.wait(due - time.monotonic()):
            list(threads.map(lambda size: BareClient().send("PUT", f"bare/{random.random()}", body=part[:size]), sizes))
            due += every_seconds


def latency(given: argparse.Namespace, directory: Path) -> list[bool]:
    # A segment is full each second.
    segment_bytes = max(MIB, given.rate * 1024)

    def produce(topic: str) -> dict[str, float]:
        shape = ["--record-size", "1024", "--batch-size", "16384", "--rate", f"{given.rate}/s", "--for", f"{given.seconds}s"]
        result = node.run_json("bench", "produce", "--topic", topic, *shape)
        return {name: result[f"latency_ms_{name}"] for name in ("p50", "p99")}

    def beside_upload() -> dict[str, float]:
        done = threading.Event()
        with ThreadPoolExecutor() as threads:
            uploader = threads.submit(upload_until, done, segment_bytes, segment_bytes / (given.rate * 1024))
            try:
                return produce("local")
            finally:
                done.set()
                uploader.result()

    def with_tiering() -> dict[str, float]:
        result = produce("tiered")
        settle(node, 2 * segment_bytes)
        return result

    with servers.node(given.program, directory / "node") as node:
        # Both topics delete as much from the disk.
        node.run_json("topic", "create", "local", f"-csegment.bytes={segment_bytes}", f"-cretention.bytes={segment_bytes}")
        create_tiered(node, "tiered", segment_bytes, segment_bytes)
        pairs = [(beside_upload(), with_tiering()) for _ in range(PAIRS)]
        uploaded = node.metric("highwater_remote_uploaded_bytes_total ")
    print(f"{given.rate} records of 1,024 bytes a second, acks=all; the node has uploaded {uploaded / MB:.0f} MB; medians of {PAIRS} pairs")
    met = []
    for name, goal in (("p50", 1.2), ("p99", 2.0)):
        bare, tiered = (statistics.median(pair[half][name] for pair in pairs) for half in (0, 1))
        print(f"producer's {name}: {bare:.2f} ms beside a bare upload, {tiered:.2f} ms with tiering")
        met.append(report(f"producer's {name}, tiering / bare upload", [pair[1][name] / pair[0][name] for pair in pairs], goal))
    return met


def bare_read_rate(objects: dict[str, int]) -> float:
    """Reads all objects in blocks through the proxy, and returns the bytes per second."""
    blocks = iter([(key, range(at, min(at + BLOCK_BYTES, size))) for key, size in objects.items() for at in range(0, size, BLOCK_BYTES)])

    def read_blocks(client: BareClient) -> int:
        return sum(len(client.send("GET", key, part=part)) for key, part in blocks)

    began = time.monotonic()
    with ThreadPoolExecutor(BLOCKS_IN_FLIGHT) as threads:
        size = sum(threads.map(read_blocks, [BareClient(servers.PROXY_PORT) for _ in range(BLOCKS_IN_FLIGHT)]))
    return size / (time.monotonic() - began)


def reads(given: argparse.Namespace, directory: Path) -> list[bool]:
    segment_bytes = given.read * MB // 8
    with servers.node(given.program, directory / "node") as node:
        create_tiered(node, "tiered", segment_bytes, 1)
        # Next to nothing stays on the disk.
        write(node, "tiered", given.read * MB + MB)
        wait_for("the node uploads its segments", lambda: node.local_bytes() < segment_bytes, interval=0.02)
    objects = {key: size for key, size in BareClient().objects().items() if size > segment_bytes // 2}
    size, proxy = sum(objects.values()), servers.Proxy(given.delay / 1000)

    bare, ours, requests = [], [], []
    for _ in range(3):
        bare.append(bare_read_rate(objects))
        # A new process has an empty cache.
        with servers.node(given.program, directory / "node", port=servers.PROXY_PORT) as node:
            began = time.monotonic()
            node.run_json("bench", "consume", "--topic", "tiered", "--once")
            ours.append(size / (time.monotonic() - began))
            requests.append(sum(at >= began for at in proxy.reads) / (size / GIB))
    print(f"{size / MB:.0f} MB with {given.delay} ms for each request, medians of 3:", end=" ")
    print(f"a bare client reads {statistics.median(bare) / MB:.0f} MB/s, a consumer {statistics.median(ours) / MB:.0f} MB/s")
    shares = [100 * one / other for one, other in zip(ours, bare)]
    return [report("consumer / bare client, %", shares, 70, False), report("requests per GiB", requests, 300)]


def join_seconds(given: argparse.Namespace, first: TieringNode, port: int, number: int) -> float:
    """Returns the time from the start of a new node until it is in sync. Then removes that node again."""

    def in_sync() -> list[int]:
        return list(first.run_json("topic", "describe", "tiered")["partitions"][0]["isr"])

    address = f"{number}=127.0.0.1:{port + number}"
    first.run_json("cluster", "add", address)
    began = time.monotonic()
    directory = first.directory.with_name(f"node-{port + number}")
    with servers.node(given.program, directory, "--id", str(number), "--nodes", f"1=127.0.0.1:{port + 1},{address}"):
        first.run_json("partition", "move", "tiered", "0", "--to", f"1,{number}")
        wait_for("the new node is in sync", lambda: number in in_sync(), interval=0.02)
        seconds = time.monotonic() - began
        first.run_json("partition", "move", "tiered", "0", "--to", "1", "--wait")
        first.run_json("cluster", "remove", str(number), "--wait", "--yes")
    return seconds


def join(given: argparse.Namespace, directory: Path) -> list[bool]:
    disk_bytes = given.disk * MB
    segment_bytes, local_bytes = disk_bytes // 32, disk_bytes // 8
    floor = f"-Dlog.free.space.floor.bytes={disk_bytes // 8}"
    with contextlib.ExitStack() as stack:
        clusters = {}
        for port, size in zip((9100, 9200), given.join):
            disk = stack.enter_context(servers.small_disk(directory / f"disk-{port}", disk_bytes))
            first = stack.enter_context(servers.node(given.program, disk, "--id", "1", "--nodes", f"1=127.0.0.1:{port + 1}", floor))
            create_tiered(first, "tiered", segment_bytes, local_bytes)
            written = write(first, "tiered", size * MB)[0]
            settle(first, local_bytes + segment_bytes)
            print(f"{written / MB:.0f} MB in the topic, {first.local_bytes() / MB:.0f} MB of it on the disk", flush=True)
            clusters[port] = first
        os.sync()
        # In turn, because the host's disk is slower for a while after it has taken so much.
        pairs = [[join_seconds(given, first, port, number) for port, first in clusters.items()] for number in range(2, 9)]
    small, large = (statistics.median(times) for times in zip(*pairs))
    print(f"a node joins in {small:.2f} s and in {large:.2f} s; medians of {len(pairs)} pairs")
    return [report("time to join, large / small", [pair[1] / pair[0] for pair in pairs], 1.25)]


PARTS: dict[str, Callable[[argparse.Namespace, Path], list[bool]]] = {"through": through, "latency": latency, "reads": reads, "join": join}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=os.path.abspath, help="the highwater binary")
    parser.add_argument("parts", nargs="*", metavar="PART", help="run only these parts")
    parser.add_argument("--disk", type=int, default=2000, help="through, join: give the node a disk of this many MB, in memory")
    parser.add_argument("--total", type=int, default=20_000, help="through: write this many MB")
    parser.add_argument("--rate", type=int, default=20_000, help="latency: write this many records a second")
    parser.add_argument("--seconds", type=int, default=4, help="latency: write this long, for each half of a pair")
    parser.add_argument("--read", type=int, default=1000, help="reads: read this many MB")
    parser.add_argument("--delay", type=int, default=30, help="reads: delay each request by this many ms")
    parser.add_argument("--join", type=int, nargs=2, default=[2000, 15_000], metavar="MB", help="join: the two sizes of the topic")
    given = parser.parse_intermixed_args()
    if not set(given.parts) <= set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    if INSIDE not in os.environ:
        minio = subprocess.check_output([Path(__file__).resolve().parents[2] / "tests/bucket/install"], text=True).strip()
        os.execvpe("unshare", ["unshare", "--net", "--mount", sys.executable, *sys.orig_argv[1:]], {**os.environ, INSIDE: minio})

    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    met = []
    for name in dict.fromkeys(given.parts or PARTS):
        began = time.monotonic()
        with tempfile.TemporaryDirectory() as directory, servers.minio(os.environ[INSIDE], Path(directory)):
            met += PARTS[name](given, Path(directory))
        print(f"({name} took {time.monotonic() - began:.0f} s)\n", flush=True)
    sys.exit(0 if all(met) else 1)


if __name__ == "__main__":
    main()
