"""Measures `highwater archive` on one core: `python3 -m benches.archive.archive target/release/highwater [PART...]`.

Each part fills a topic with orders in JSON, and archives it to a folder, with the value and six declared columns:
  one    one partition
  many   1,000 partitions
  years  one partition, with timestamps in random order over three years

The node has the other cores. Needs twice --size in the temporary directory. Prints each figure beside its goal, and exits
with 1 if one misses it.
"""

import argparse
import contextlib
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from tests.harness.node import Node

MB, DAY_MS = 10**6, 86_400_000
GOAL_MB_PER_SECOND, GOAL_MIB = 40, 512
# The number of partitions, and the time that the timestamps span.
PARTS = {"one": (1, 1000), "many": (1000, 1000), "years": (1, 3 * 365 * DAY_MS)}
COLUMNS = ["id:string", "customer:long", "status:string", "total:double", "paid:boolean", "city:string=/address/city"]
WORDS = "green black iced tea coffee cup wool boots linen shirt scarf sandals gift card Zürich Cairo Lima Oslo Pune 東京".split()
CORES = sorted(os.sched_getaffinity(0))


def write_orders(path: Path, size: int) -> int:
    """Writes lines of JSON, each with an id of its own, and returns their number."""
    draw = random.Random(1)
    # Too many for the compression to find one again.
    rests = []
    for _ in range(min(50_000, size // 250)):
        order = {
            "customer": draw.randrange(10**7),
            "status": draw.choice(["new", "packed", "sent", "returned"]),
            "total": draw.randrange(100_000) / 100,
            "paid": draw.random() < 0.9,
            "address": {"city": draw.choice(WORDS), "zip": f"{draw.randrange(10**5):05}"},
            "items": [{"sku": f"p-{draw.randrange(10**5)}", "name": " ".join(draw.choices(WORDS, k=3))} for _ in range(3)],
        }
        rests.append(json.dumps(order, ensure_ascii=False, separators=(",", ":")).encode()[1:])

    orders = written = 0
    with path.open("wb") as file:
        while written < size:
            written += file.write(b'{"id":"%032x",%s\n' % (draw.getrandbits(128), draw.choice(rests)))
            orders += 1
    return orders


@contextlib.contextmanager
def node(program: str, directory: Path) -> Iterator[str]:
    """Runs a node, and yields its address."""
    taskset = ["taskset", "-c", ",".join(map(str, CORES[1:] or CORES))]
    with Node(program, directory, "log.level=warn", wrapper=taskset).running() as server:
        yield server.address


def fill(program: str, address: str, orders: Path, partitions: int, span_ms: int) -> None:
    create = [program, "topic", "create", "orders", "-p", str(partitions), "-cretention.ms=-1", "-b", address]
    subprocess.run(create, check=True, stdout=subprocess.DEVNULL)

    draw, now_ms = random.Random(1), time.time() * 1000
    produce = [program, "produce", "orders", "--format", "%d %k %v\\n", "-b", address]
    with subprocess.Popen(produce, stdin=subprocess.PIPE, bufsize=MB) as producer, orders.open("rb") as lines:
        assert producer.stdin
        for number, line in enumerate(lines):
            producer.stdin.write(b"%d order-%d %s" % (now_ms - draw.random() * span_ms, number, line))
    if producer.returncode:
        sys.exit("failed to write the records")


def archive(program: str, address: str, table: Path, records: int) -> tuple[float, float, float]:
    """Returns the seconds by the clock, those of the processor, and the largest memory in MiB."""
    command = [program, "archive", "orders", "--to", str(table), "--exit", "--json", "-b", address, *(f"--column={column}" for column in COLUMNS)]
    began = time.monotonic()
    with subprocess.Popen(["taskset", "-c", str(CORES[0]), *command], stdout=subprocess.PIPE) as archiver:
        assert archiver.stdout
        commits = [event for event in map(json.loads, archiver.stdout) if event["event"] == "commit"]
        _, status, usage = os.wait4(archiver.pid, 0)
    seconds = time.monotonic() - began

    fitting = sum(commit["records"] - commit["misfits"] for commit in commits)
    if status or fitting != records:
        sys.exit(f"the archiver ended with status {os.waitstatus_to_exitcode(status)}, and {fitting} of {records} records fit the columns")
    return seconds, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def report(name: str, value: float, goal: int, is_limit: bool) -> bool:
    is_met = value <= goal if is_limit else value >= goal
    print(f"{name:40} {value:9.1f}   goal {'<=' if is_limit else '>='} {goal}: {'met' if is_met else 'MISSED'}", flush=True)
    return is_met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=os.path.abspath, help="the highwater binary")
    parser.add_argument("parts", nargs="*", metavar="PART", help="run only these parts")
    parser.add_argument("--size", type=int, default=600, metavar="MB", help="archive this much JSON in each part (%(default)s)")
    given = parser.parse_intermixed_args()
    if not set(given.parts) <= set(PARTS) or given.size < 1:
        parser.error(f"the parts are {', '.join(PARTS)}, and the size is at least 1")

    met = []
    with tempfile.TemporaryDirectory() as directory:
        orders, part = Path(directory, "orders.jsonl"), Path(directory, "part")
        records = write_orders(orders, given.size * MB)
        megabytes = (orders.stat().st_size - records) / MB
        print(f"{megabytes:.0f} MB of JSON in {records} records\n", flush=True)
        for name in dict.fromkeys(given.parts or PARTS):
            with node(given.program, part / "node") as address:
                fill(given.program, address, orders, *PARTS[name])
                os.sync()
                seconds, processor_seconds, peak_mib = archive(given.program, address, part / "table", records)

            sizes = [file.stat().st_size for file in part.glob("table/**/*.parquet")]
            print(f"{name}: {seconds:.1f} s, {processor_seconds:.1f} s of the processor; {sum(sizes) / MB:.0f} MB in {len(sizes)} files")
            met.append(report(f"{name}: MB/s of JSON on one core", megabytes / seconds, GOAL_MB_PER_SECOND, is_limit=False))
            met.append(report(f"{name}: largest memory, MiB", peak_mib, GOAL_MIB, is_limit=True))
            shutil.rmtree(part)
    sys.exit(0 if all(met) else 1)


if __name__ == "__main__":
    main()
