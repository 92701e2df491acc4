"""Cases of one node on a disk of 125 MB/s and 1 ms a write. Each server gets a new disk from the script `slow-disk`.

A run begins with nothing left to write, and ends when the file system is synced. So no broker gets credit for records that are only in
the page cache, or for a second copy that it has yet to write. The rate of the acknowledgements alone has a row of its own. The
warm-up lasts until Highwater has created its journal files.
"""

import contextlib
import functools
import pathlib
import subprocess
import time
from collections.abc import Iterator

from brokers import DATA, HERE, Broker, Highwater
from case import CPU, MB_S, Case, Figures, Goal, fixed
from load import measured, producers, topic

DISK_MB_S = 125
DELAY_MS = 1
# The image is sparse.
SIZE = "64G"
# As a multiple of `--seconds`, so that the last sync is a small part of a run.
DURATION = 2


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


def produce(broker: Broker, partitions: int, disks: int) -> Figures:
    topic(broker, partitions)
    before = synced_bytes(directories(broker, disks))

    def load() -> Figures:
        found = producers(broker, partitions, broker.seconds * DURATION)
        ended = time.monotonic()
        written = synced_bytes(directories(broker, disks)) - before
        rate = found["bytes"] / 1e6 / (found["seconds"] + time.monotonic() - ended)
        figures = {"mb_per_second": rate, "percent": rate / DISK_MB_S * 100, "bytes_per_byte": written / found["bytes"]}
        return figures | {"acknowledged": found["mb_per_second"], "bytes": found["bytes"]}

    return measured(broker, load)


SHARE = ("percent", "% of one disk's bandwidth", 0, True)
WRITTEN = ("bytes_per_byte", "bytes written per byte", 2, False)
FIGURES = [MB_S, SHARE, WRITTEN, ("acknowledged", "MB/s acknowledged, without the last sync", 0, True), CPU]


def slow_case(name: str, partitions: int, *goals: Goal, disks: int = 1, has_rival: bool = False) -> Case:
    return Case(
        f"slow disk, {name}", "defaults", functools.partial(produce, partitions=partitions, disks=disks), FIGURES,
        has_rival=has_rival, has_flushed_rival=has_rival, keeps_servers=True, warm_up=1, kafka_warm_up=2,
        surroundings=functools.partial(mounted, disks=disks), goals=goals,
    )  # fmt: skip


TWELVE = slow_case("12 partitions", 12, fixed(SHARE, 75), fixed(WRITTEN, 1.25), has_rival=True)
CASES = [
    slow_case("1 partition", 1, fixed(SHARE, 75), fixed(WRITTEN, 1.25)),
    TWELVE,
    slow_case("100 partitions", 100, fixed(SHARE, 50)),
    slow_case("1,000 partitions", 1000, fixed(SHARE, 45)),
    slow_case("100 partitions, journal on a second one", 100, fixed(SHARE, 85), disks=2),
    slow_case("1,000 partitions, journal on a second one", 1000, fixed(SHARE, 85), disks=2),
]
