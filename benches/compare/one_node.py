"""Cases of one node."""

import os
import pathlib
import shutil
import subprocess
import time

from benches.compare import memory
from benches.compare.brokers import DATA, Ceiling
from benches.compare.case import CPU, MB_S, P50, Case
from benches.compare.load import WARM_UP_S, bare, create, duration, measured, produce, read, stream, write


def fetch(size):
    def load(broker):
        fill_for_fetches(broker)
        fetches(broker, size, WARM_UP_S[broker.name])
        return measured(broker, lambda: fetches(broker, size, broker.seconds))

    return load


def fill_for_fetches(broker):
    # It is read repeatedly. There is little of it, because the first pass also decodes the responses.
    fill(broker, 0.1, "65536", 1, seconds=0.05)
    os.sync()


def fetches(broker, size, seconds):
    if isinstance(broker, Ceiling):
        return bare("fetch", broker, seconds, size, 1)
    return read(broker, "--fetch-bytes", size, "--depth", "1", "--for", duration(seconds))


def fill(broker, gib, batch, partitions, seconds=1.0):
    """Writes this much, or what the disk holds, and returns the amount."""
    wanted, written = min(gib, shutil.disk_usage(DATA).free / (1 << 30) - 8), 0
    while written < wanted:
        written += stream(broker, seconds, batch, 5, "1", partitions)["bytes"] / (1 << 30)
    return written


def cold_fetch(broker):
    """Reads a log that is larger than the memory, one fetch of 1 MiB at a time. Before and after that, `dd` reads the same files."""
    written = fill(broker, 40 / 1.024**3, "65536", 1)
    os.sync()
    segments = sorted(path for path in broker.directory.rglob("*.log") if path.stat().st_size > 16 << 20)

    def dd():
        memory.fill_cache()
        begun = time.monotonic()
        for path in segments:
            subprocess.run(["dd", f"if={path}", "of=/dev/null", "bs=1M", "status=none"], check=True)
        return sum(path.stat().st_size for path in segments) / 1e6 / (time.monotonic() - begun)

    before = dd()
    memory.fill_cache()
    found = measured(broker, lambda: read(broker, "--once"))
    disk = (before + dd()) / 2
    return found | {"dd": disk, "percent": found["mb_per_second"] / disk * 100, "gb": written * 1.024**3}


def fresh_partitions(broker):
    """Measures the first write to each of 1,000 partitions, one after the other."""
    create(broker, "bench", 1000)
    return write(broker, "--batch-size", "1", "--acks", "all", "--depth", "1", "--for", "3s")


def restart(broker, gib=100):
    """Measures a start after SIGKILL, from exec to ready, with this much log and an empty page cache."""
    written = fill(broker, gib, "900000", 16)
    broker.kill()
    subprocess.run(["sync"], check=True)
    pathlib.Path("/proc/sys/vm/drop_caches").write_text("3")
    begun = time.monotonic()
    broker.run("os")
    return {"s": time.monotonic() - begun, "gib": written}


COLD = [MB_S, CPU, ("dd", "MB/s of dd", 0, True), ("percent", "% of dd", 0, True), ("gb", "GB read", 0, True)]
CASES = [
    Case("produce 900 KB, acks=all, depth 5", "fsync", produce("900000", "all"), [MB_S, CPU], has_ceiling=True),
    Case("produce 64 KiB, acks=1, depth 5, TLS", "os", produce("65536", "1"), [MB_S, CPU], has_tls=True),
    Case("fetch 1 MiB, TLS", "os", fetch("1048576"), [MB_S, CPU], has_tls=True),
    Case("fetch from the disk", "os", cold_fetch, COLD),
    Case("first write to each of 1,000 partitions", "fsync", fresh_partitions, [P50, ("latency_ms_max", "ms max", 2, False)]),
    Case("restart after a kill, 100 GiB of log or what the disk holds", "os", restart,
         [("s", "s to ready", 2, False), ("gib", "GiB", 0, True)], has_rival=False),
]  # fmt: skip
