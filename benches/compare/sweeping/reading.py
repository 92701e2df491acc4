"""The law of use for a lone reader of old records."""

import math
from pathlib import Path
from typing import NamedTuple

from benches.compare import backlog
from benches.compare.sweeping import bare, disks
from benches.compare.sweeping.client import Client
from benches.compare.sweeping.cluster import Cluster
from benches.compare.sweeping.verdict import Verdict, judge

CAT_SHARE = 0.5
# The reader gets as many bytes as `cat` reads in this time. A fixed time for the reader could end within its first fetch.
CAT_S = 1.5
LEAST_BATCHES = 2
# A reader is stopped once it has taken this many times as long as `cat`.
PATIENCE = 6


class Log(NamedTuple):
    partition: int
    records: int
    folder: Path
    size: int


def check(cluster: Cluster, consumer: Client, stretch: float) -> Verdict:
    """Needs settled disks."""
    draw = cluster.draw
    logs = logs_of_one_leader(cluster)
    folders = [log.folder for log in logs]
    cluster.limit_disks(draw.slowest_disk_rate)

    backlog.evict(folders)
    cat_rate = bare.cat_rate(backlog.segments(folders), stretch * CAT_S)
    size = max(cat_rate * stretch * CAT_S, LEAST_BATCHES * draw.batch_bytes)
    logs = first_logs(logs, size)

    # This also warms up the client for fetches of this size.
    cached_rate = read_cached(cluster, consumer, logs, size)

    goal = CAT_SHARE * cat_rate
    timeout_s = PATIENCE * size / cat_rate
    cluster.limit_disks(draw.slowest_disk_rate)
    backlog.evict(folders)
    rate = read_rate(consumer, logs, size, timeout_s)

    # The node has last worked on a disk without limits. Its first piece has that size, and may be more than the reader wants in all.
    first_read = ""
    if rate < goal:
        first_read = f", at first {rate / cat_rate:.0%}"
        disks.await_end_of_reads(cluster.disks)
        backlog.evict(folders)
        rate = read_rate(consumer, logs, size, timeout_s)

    # So few bytes may be one fetch. The client's work then follows that of the disk, instead of overlapping it.
    goal_with_client = goal * cached_rate / (goal + cached_rate)
    other_limit = "the client or the processor" if rate > goal_with_client else None

    figures = f"{rate / 1e6:.1f} of {cat_rate / 1e6:.1f} MB/s = {rate / cat_rate:.0%} (goal {CAT_SHARE:.0%}), cached {cached_rate / 1e6:.0f}"
    return judge("read", rate >= goal, figures + first_read, other_limit)


def logs_of_one_leader(cluster: Cluster) -> list[Log]:
    partitions = [partition for partition in cluster.partitions() if partition["end_offset"]]
    node = partitions[0]["leader"]

    logs = []
    for partition in partitions:
        if partition["leader"] == node:
            folder = cluster.directory(node) / "logs" / f"{cluster.topic_id}-{partition['partition']}"
            size = backlog.size(backlog.segments([folder]))
            logs.append(Log(partition["partition"], partition["end_offset"], folder, size))
    return logs


def first_logs(logs: list[Log], size: float) -> list[Log]:
    """Returns as many logs as fit into the size, and at least one."""
    total = 0
    for count, log in enumerate(logs):
        total += log.size
        if total > size:
            return logs[: max(1, count)]
    return logs


def read_rate(consumer: Client, logs: list[Log], size: float, timeout_s: float) -> float:
    """Reads up to `size` bytes. Counts the headers of records too, as `cat` does."""
    records = sum(log.records for log in logs)
    stored_record_bytes = sum(log.size for log in logs) / records
    records = min(records, math.ceil(size / stored_record_bytes))

    consumer.start_reader({log.partition: 0 for log in logs}, timeout_s, records)
    return consumer.finish() / consumer.cluster.draw.record_bytes * stored_record_bytes


def read_cached(cluster: Cluster, consumer: Client, logs: list[Log], size: float) -> float:
    cluster.limit_disks(math.inf)
    bare.cat_rate(backlog.segments([log.folder for log in logs]), math.inf)
    return read_rate(consumer, logs, size, PATIENCE * CAT_S)
