"""What a volume gives to programs without a broker."""

import contextlib
import itertools
import math
import os
import statistics
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from benches.compare import volume
from benches.compare.delay import PAGE_BYTES
from benches.compare.sweeping.draw import Draw

FLUSHES = 3
# As many as a volume serves at a time.
SYNC_THREADS = 32
PIECE_BYTES = 1024 * 1024
# The producer of a flood and the bare loop have as many bytes in flight as a disk writes in this time.
IN_FLIGHT_S = 1


def flush_s(draw: Draw, disk: Path) -> float:
    """Returns the median time to append a page to a file and sync it."""
    times = []
    with tempfile.TemporaryFile(dir=disk / "mnt", buffering=0) as file, volume.limited([disk], draw.disk(draw.slowest_disk_rate)):
        for _ in range(FLUSHES):
            begin = time.monotonic()
            file.write(bytes(PAGE_BYTES))
            os.fdatasync(file)
            times.append(time.monotonic() - begin)
    return statistics.median(times)


def loop_rate(draw: Draw, disk: Path, file_count: int) -> float:
    """Appends batches to files in turn, and syncs those in parallel. Returns the bytes per second."""
    batch = bytes(draw.batch_bytes)
    batches = math.ceil(IN_FLIGHT_S / draw.batch_s)

    with contextlib.ExitStack() as cleanup:
        files = []
        for _ in range(min(file_count, batches)):
            files.append(cleanup.enter_context(tempfile.NamedTemporaryFile(dir=disk / "mnt", buffering=0)))
        os.fsync(files[-1])
        cleanup.enter_context(volume.limited([disk], draw.disk(draw.slowest_disk_rate)))

        for file in itertools.islice(itertools.cycle(files), batches):
            file.write(batch)
        # A longer loop could write to the page cache during its syncs, so only they count.
        begin = time.monotonic()
        with ThreadPoolExecutor(SYNC_THREADS) as threads:
            list(threads.map(os.fdatasync, files))
        rate = batches * len(batch) / (time.monotonic() - begin)

    # An idle volume has saved up a little, which a longer loop would not get again.
    return min(rate, draw.slowest_disk_rate)


def cat_rate(files: list[Path], seconds: float) -> float:
    """Returns the bytes per second that `cat` reads, until the files or the time end."""
    size = 0
    with subprocess.Popen(["cat", *files], stdout=subprocess.PIPE, bufsize=0, pipesize=PIECE_BYTES) as cat:
        assert cat.stdout
        begin = time.monotonic()
        while time.monotonic() < begin + seconds and (piece := cat.stdout.read(PIECE_BYTES)):
            size += len(piece)
        rate = size / (time.monotonic() - begin)
        cat.kill()
    return rate
