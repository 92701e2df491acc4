"""The volumes of a draw, with their images in memory."""

import contextlib
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from benches.compare import volume
from benches.compare.slow_disk import synced_bytes
from benches.compare.sweeping.processes import TIMEOUT_S, run

# An idle node still writes a few blocks.
IDLE_BYTES = 128 * 1024


@contextlib.contextmanager
def mounted(count: int) -> Iterator[list[Path]]:
    with contextlib.ExitStack() as cleanup:
        memory = cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sweep-"))
        run("mount", "-t", "tmpfs", "none", memory)
        cleanup.callback(run, "umount", "--lazy", memory)

        disks = [Path(memory, str(node)) for node in range(1, count + 1)]
        for disk in disks:
            cleanup.enter_context(volume.mounted(disk))
        cleanup.callback(volume.set_limits, disks, volume.UNLIMITED)
        yield disks


def settle(disks: list[Path], round_trip_s: float) -> None:
    """Lifts the limits, and syncs until the nodes have nothing more to write."""
    volume.set_limits(disks, volume.UNLIMITED)
    deadline = time.monotonic() + TIMEOUT_S
    written = synced_bytes(disks)
    while time.monotonic() < deadline:
        time.sleep(0.2 + 2 * round_trip_s)
        before = written
        written = synced_bytes(disks)
        if written - before < IDLE_BYTES * len(disks):
            return
    raise TimeoutError(f"the nodes still write {TIMEOUT_S} s after a load")


def await_end_of_reads(disks: list[Path]) -> None:
    """Waits until the nodes no longer read ahead."""
    deadline = time.monotonic() + TIMEOUT_S
    read = read_bytes(disks)
    while time.monotonic() < deadline:
        time.sleep(0.2)
        before = read
        read = read_bytes(disks)
        if read == before:
            return
    raise TimeoutError(f"the nodes still read {TIMEOUT_S} s after their reader")


def read_bytes(disks: list[Path]) -> float:
    return sum(volume.counters(disk)["disk_read_mb"] for disk in disks) * 1e6


def written_bytes(disk: Path) -> float:
    return volume.counters(disk)["disk_written_mb"] * 1e6
