"""Counts the instructions that a node runs for each request, with callgrind: python3 -m benches.instructions BINARY [BINARY ...]

The counts cover user space only, and hardly depend on what else the host does. The first binary also makes the load. Each request
waits for the one before it, so that none shares a flush or a system call with another. The profiles are in target/instructions.
"""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

from tests.harness.node import Node

PROFILES = pathlib.Path(__file__).resolve().parent.parent / "target" / "instructions"
SECONDS = 3
LOADS = {
    "produce one record, not flushed": "produce --topic unflushed --record-size 100 --batch-size 1 --acks 1",
    "produce one record": "produce --topic small --record-size 100 --batch-size 1 --acks all",
    "produce 64 KiB": "produce --topic large --batch-size 65536 --acks all",
    "fetch one record": "consume --topic small --fetch-bytes 1",
    "fetch 64 KiB": "consume --topic large --fetch-bytes 65536",
}


def run(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def count(binary: str, client: str, profile: pathlib.Path) -> list[float]:
    """Returns the instructions per request of each load, without those that an idle node runs meanwhile."""
    valgrind = ["valgrind", "--tool=callgrind", "--fair-sched=yes", f"--callgrind-out-file={profile}"]
    with (
        tempfile.TemporaryDirectory() as directory,
        Node(binary, pathlib.Path(directory), wrapper=valgrind, log=pathlib.Path(os.devnull)).running() as node,
    ):
        address = node.address
        dumps, since = 0, time.monotonic()

        def dump() -> tuple[int, float]:
            """Returns the instructions and the seconds since the last call."""
            nonlocal dumps, since
            run("callgrind_control", "--dump", str(node.pid))
            dumps, before, since = dumps + 1, since, time.monotonic()
            total = re.search(r"^totals: (\d+)", pathlib.Path(f"{profile}.{dumps}").read_text(), re.MULTILINE)
            assert total, f"{profile}.{dumps} has no total"
            return int(total[1]), since - before

        def bench(load: str, seconds: int) -> int:
            common = ["--json", "-b", address, "--depth", "1", "--for", f"{seconds}s"]
            return json.loads(run(client, "bench", *load.split(), *common))["requests"]

        run(client, "topic", "create", "unflushed", "-c", "flush.mode=os", "-b", address)
        counts = []
        for load in LOADS.values():
            bench(load, 1)
            dump()
            requests = bench(load, SECONDS)
            counts.append((*dump(), requests))
        time.sleep(SECONDS)
        idle, idle_seconds = dump()
        return [(total - idle / idle_seconds * seconds) / requests for total, seconds, requests in counts]


def main() -> None:
    binaries = sys.argv[1:] or sys.exit(__doc__)
    PROFILES.mkdir(parents=True, exist_ok=True)
    columns = [count(binary, binaries[0], PROFILES / str(number)) for number, binary in enumerate(binaries, 1)]
    print(f"| request | {' | '.join(binaries)} |\n{'|---' * (len(binaries) + 1)}|")
    for name, *counts in zip(LOADS, *columns):
        print(f"| {name} | {' | '.join(f'{count:,.0f}' for count in counts)} |")


if __name__ == "__main__":
    main()
