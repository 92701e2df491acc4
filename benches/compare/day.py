"""Runs one bad day on new nodes: the set-up on disks without limits, and then a warm-up and the day within them."""

import collections
import contextlib
import functools
import json
import pathlib
import shutil
import subprocess
import time
from collections.abc import Iterator
from typing import NamedTuple

from benches.compare import backlog, day_process, volume
from benches.compare.backlog import Work
from benches.compare.brokers import Broker, Highwater, Kafka
from benches.compare.case import Figures
from benches.compare.load import await_leaders, create, profiled, run
from benches.compare.slow_disk import directories, synced_bytes

# As multiples of `--seconds`.
DURATION = 5
WARM_UP = 1
KAFKA_WARM_UP = 5
# As shares of a disk's rate. A backlog lasts all day, unless the work on it takes what the load needs.
USUAL_SHARE = 0.32
BACKLOG_SHARE = 0.72
BYSTANDER_PARTITIONS = 3
# Enough to go through several files of the journal.
FIRST_LOAD_BYTES_PER_SECOND = 50e6
FIRST_LOAD_S = 4


class Day(NamedTuple):
    limits: volume.Limits
    load_share: float = USUAL_SHARE
    partitions: int = 24
    work: Work | None = None


@contextlib.contextmanager
def surroundings(broker: Highwater | Kafka, day: Day) -> Iterator[None]:
    """Gives each node a volume, and what the day's work needs."""
    with contextlib.ExitStack() as cleanup:
        roots = [cleanup.enter_context(volume.mounted(disk)) for disk in directories(broker, broker.nodes)]
        if isinstance(broker, Kafka):
            broker.directory = roots[0] / "data"
        else:
            broker.node_directories = tuple(root / "data" for root in roots)

        if day.work is Work.COMPACTION:
            broker.settings += ("log.cleaner.backoff.ms=200",)
        if day.work is Work.UPLOADS:
            shutil.rmtree(backlog.BUCKET, ignore_errors=True)
            backlog.BUCKET.mkdir()
            cleanup.callback(shutil.rmtree, backlog.BUCKET)
            broker.settings += (f"remote.bucket=file://{backlog.BUCKET}",)
        yield


def measure(broker: Broker, day: Day) -> Figures:
    disks = directories(broker, broker.nodes)
    seconds = broker.seconds * DURATION
    create(broker, "load", day.partitions)
    create(broker, "bystander", BYSTANDER_PARTITIONS)

    folders = []
    if day.work:
        folders = backlog.fill(broker, disks, day.limits.bytes_per_second * BACKLOG_SHARE * seconds)
    first_load(broker, day)
    synced_bytes(disks)
    backlog.evict(folders)

    # Nodes that stall may answer late, so they are asked only while the disks have no limits.
    epochs = leader_epochs(broker)
    begin = time.monotonic() + broker.seconds * (KAFKA_WARM_UP if isinstance(broker, Kafka) else WARM_UP)
    end = begin + seconds
    with volume.limited(disks, day.limits), clients(broker, day, begin, end) as running:
        figures = watch(broker, day, folders, begin, end)
        for client in running:
            for key, value in day_process.figures(client).items():
                figures[key] = figures.get(key, 0) + value

    return figures | {"elections": leader_epochs(broker) - epochs}


def first_load(broker: Broker, day: Day) -> None:
    """Makes new nodes create their journal files. Within the limits, that would take much of the day."""
    begin = time.monotonic()
    shape = {"topic": "load", "partitions": day.partitions, "bytes_per_second": FIRST_LOAD_BYTES_PER_SECOND}
    with day_process.started("load", address=broker.address, begin=begin, end=begin + FIRST_LOAD_S, **shape) as client:
        day_process.figures(client)


@contextlib.contextmanager
def clients(broker: Broker, day: Day, begin: float, end: float) -> Iterator[list[subprocess.Popen[str]]]:
    client = functools.partial(day_process.started, address=broker.address, begin=begin, end=end)
    roles = [
        client("load", topic="load", partitions=day.partitions, bytes_per_second=day.limits.bytes_per_second * day.load_share),
        client("bystander", topic="bystander", partitions=BYSTANDER_PARTITIONS),
        client("versions"),
    ]
    if day.work is Work.READER:
        roles.append(client("reader", topic=backlog.TOPIC, partitions=backlog.PARTITIONS_PER_NODE * broker.nodes))

    with contextlib.ExitStack() as running:
        yield [running.enter_context(role) for role in roles]


def watch(broker: Broker, day: Day, folders: list[pathlib.Path], begin: float, end: float) -> Figures:
    """Starts the day's work, and returns its rate and those of an average disk."""
    time.sleep(max(0, begin - time.monotonic()))
    before = totals(broker, day, folders)
    with profiled(broker):
        if day.work:
            backlog.trigger(broker, day.work)
        time.sleep(max(0, end - time.monotonic()))
        seconds = time.monotonic() - begin
        after = totals(broker, day, folders)
    return {key: (after[key] - before[key]) / seconds for key in after}


def totals(broker: Broker, day: Day, folders: list[pathlib.Path]) -> Figures:
    sums: Figures = collections.defaultdict(float)
    for disk in directories(broker, broker.nodes):
        for key, value in volume.counters(disk).items():
            sums[key] += value / broker.nodes
    return sums | {"work_mb": backlog.progress_bytes(folders, day.work) / 1e6}


def leader_epochs(broker: Broker) -> int:
    total = 0
    for name in broker.topics:
        await_leaders(broker, name)
        description = json.loads(run("highwater", "topic", "describe", name, "--json", *broker.client))
        total += sum(partition["leader_epoch"] for partition in description["partitions"])
    return total
