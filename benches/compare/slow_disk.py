"""Cases of one node on a disk of 125 MB/s and 1 ms a write. Each server gets a new disk from the script `slow-disk`.

A run begins with nothing left to write, and ends when the file system is synced. So no broker gets credit for records that are only in
the page cache, or for a second copy that it has yet to write. The rate of the acknowledgements alone has a row of its own. The
warm-up lasts until Highwater has created its journal files. The ceiling is a bare loop with the same bytes in flight.
"""

import contextlib
import functools
import json
import pathlib
import subprocess
import time
from collections.abc import Iterator
from typing import NamedTuple

from benches.compare.brokers import DATA, HERE, Broker, Ceiling, Highwater
from benches.compare.case import MB_S, Case, Figures, Goal, fixed, relative
from benches.compare.load import measured, run, topic

DISK_MB_S = 125
DELAY_MS = 1
# The image is sparse.
SIZE = "64G"
# As a multiple of `--seconds`, so that the last sync is a small part of a run.
DURATION = 1.5


def script(verb: str, directory: pathlib.Path, *arguments: str) -> str:
    return subprocess.run([HERE / "slow-disk", verb, directory, *arguments], check=True, capture_output=True, text=True).stdout


def directories(broker: Broker, count: int) -> list[pathlib.Path]:
    """Returns the directory of the disk for the segments, and then that for the journal."""
    return [DATA / f"disk-{broker.port}-{number}" for number in range(count)]


@contextlib.contextmanager
def mounted(broker: Broker, disks: int) -> Iterator[None]:
    with contextlib.ExitStack() as mounts:
        for directory in directories(broker, disks):
            # A comparison that was killed has left its disk.
            script("down", directory)
            mounts.callback(script, "down", directory)
            script("up", directory, str(DISK_MB_S), str(DELAY_MS), SIZE)

        data, *journal = (directory / "mnt" for directory in directories(broker, disks))
        broker.directory = data / "data"
        if journal:
            assert isinstance(broker, Highwater)
            broker.settings = (*broker.settings, f"log.journal.dir={journal[0]}")
        yield


def synced_bytes(disks: list[pathlib.Path]) -> int:
    """Syncs the disks at the same time, and returns the bytes that were written to them so far."""
    syncs = [subprocess.Popen(["sync", "--file-system", disk / "mnt"]) for disk in disks]
    if any([sync.wait() for sync in syncs]):
        raise OSError("failed to sync the slow disk")
    return sum(int(script("stat", disk).split()[1]) for disk in disks)


class Shape(NamedTuple):
    """Each producer has five requests in flight, with batches of 16 KiB."""

    partitions: int
    producers: int
    batches: int

    def write(self, broker: Broker, *target: str) -> Figures:
        flags = [f"--{name}={value}" for name, value in self._asdict().items()]
        return json.loads(run("batches", *flags, f"--seconds={broker.seconds * DURATION}", *target))


def produce(broker: Broker, shape: Shape, disks: int) -> Figures:
    if isinstance(broker, Ceiling):
        target = ["files", str(broker.directory / str(time.monotonic_ns()))]
    else:
        target = ["broker", broker.address, topic(broker, shape.partitions)]
    before = synced_bytes(directories(broker, disks))

    def load() -> Figures:
        found = shape.write(broker, *target)
        ended = time.monotonic()
        written = synced_bytes(directories(broker, disks)) - before
        rate = found["bytes"] / 1e6 / (found["seconds"] + time.monotonic() - ended)
        figures = {"mb_per_second": rate, "bytes_per_byte": written / found["bytes"]}
        return figures | {"acknowledged": found["mb_per_second"], "bytes": found["bytes"]}

    return measured(broker, load)


WRITTEN = ("bytes_per_byte", "bytes written per byte", 2, False)
FIGURES = [MB_S, WRITTEN, ("acknowledged", "MB/s acknowledged, without the last sync", 0, True)]
WRITES_ONCE = (relative(MB_S, 0.85, "ceiling"), fixed(WRITTEN, 1.25))


def slow_case(shape: Shape, goals: tuple[Goal, ...] = (), disks: int = 1) -> Case:
    name = "slow disk" if disks == 1 else "two slow disks"
    return Case(
        f"{name}, {shape.partitions:,} partitions, {shape.producers} × {shape.batches} batches", "defaults",
        functools.partial(produce, shape=shape, disks=disks), FIGURES,
        has_rival=False, has_before=True, has_ceiling=disks == 1, keeps_servers=True, warm_up=1, kafka_warm_up=2,
        surroundings=functools.partial(mounted, disks=disks), goals=(*goals, relative(MB_S, 0.95, "before")),
    )  # fmt: skip


TWELVE = slow_case(Shape(12, 1, 12), WRITES_ONCE)._replace(has_rival=True)
CASES = [
    slow_case(Shape(1, 8, 1), WRITES_ONCE),
    TWELVE,
    slow_case(Shape(48, 1, 48), WRITES_ONCE),
    slow_case(Shape(100, 2, 50), WRITES_ONCE),
    slow_case(Shape(100, 1, 64)),
    slow_case(Shape(1000, 8, 1)),
    slow_case(Shape(1000, 8, 1), disks=2),
]
