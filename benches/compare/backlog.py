"""Old records that only the disks have, and the work that a bad day does on them."""

import contextlib
import enum
import os
import pathlib
from collections.abc import Iterable

from benches.compare import day_process
from benches.compare.brokers import DATA, Broker
from benches.compare.load import await_leaders, run

TOPIC = "backlog"
BUCKET = DATA / "bucket"
PARTITIONS_PER_NODE = 8
# Compaction and uploads leave out the last segment of a partition, so that one is short.
SEGMENTS_PER_PARTITION = 4.2
MIN_SEGMENT_BYTES = 1 << 20


class Work(enum.Enum):
    READER = enum.auto()
    COMPACTION = enum.auto()
    UPLOADS = enum.auto()


# The setting of the topic that makes the nodes begin.
TRIGGERS = {Work.COMPACTION: "cleanup.policy=compact", Work.UPLOADS: "remote.storage.enable=true"}


def fill(broker: Broker, disks: list[pathlib.Path], bytes_per_node: float) -> list[pathlib.Path]:
    """Returns the folders of the partitions. Each has one replica, so that a node uploads and serves all that it stores."""
    partitions = PARTITIONS_PER_NODE * broker.nodes
    segment_bytes = max(MIN_SEGMENT_BYTES, int(bytes_per_node / PARTITIONS_PER_NODE / SEGMENTS_PER_PARTITION))
    run("highwater", "topic", "create", TOPIC, "-p", str(partitions), "-r", "1", "-c", f"segment.bytes={segment_bytes}", *broker.client)
    await_leaders(broker, TOPIC)

    with day_process.started("fill", address=broker.address, topic=TOPIC, partitions=partitions, size=bytes_per_node * broker.nodes) as client:
        day_process.figures(client)

    # The brokers name their folders differently, but no other topic has records yet.
    folders = {path.parent for disk in disks for path in disk.glob("mnt/data/**/*.log") if size([path]) > segment_bytes / 2}
    if len(folders) != partitions:
        raise RuntimeError(f"found {len(folders)} folders for the {partitions} partitions of the backlog")
    return sorted(folders)


def evict(folders: list[pathlib.Path]) -> None:
    """Drops the synced segments from the page cache."""
    for path in segments(folders):
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def trigger(broker: Broker, work: Work) -> None:
    if work in TRIGGERS:
        run("highwater", "topic", "alter", TOPIC, "--set", TRIGGERS[work], "--yes", *broker.client)


def progress_bytes(folders: list[pathlib.Path], work: Work | None) -> int:
    """Returns a number that grows with each byte of the backlog that the nodes have finished. A reader counts for itself."""
    if work is Work.UPLOADS:
        return size(pathlib.Path(folder, name) for folder, _, names in os.walk(BUCKET) for name in names)
    if work is Work.COMPACTION:
        # A segment shrinks to half of its size.
        return -2 * size(segments(folders))
    return 0


def segments(folders: list[pathlib.Path]) -> list[pathlib.Path]:
    return [path for folder in folders for path in folder.glob("*.log")]


def size(paths: Iterable[pathlib.Path]) -> int:
    total = 0
    for path in paths:
        # The nodes rename and delete files meanwhile.
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_size
    return total
