"""The law of calm: a load that the nodes can easily take causes no error, no election and no alarm."""

import collections
import dataclasses
import time
from contextlib import AbstractContextManager

from benches.compare.sweeping import client, processor
from benches.compare.sweeping.client import Client
from benches.compare.sweeping.cluster import TOPIC, Cluster
from benches.compare.sweeping.processes import run
from benches.compare.sweeping.verdict import Verdict, judge

LOAD_SHARE = 1 / 3
SECONDS = 6
# So that a batch begins in each half of the time.
LEAST_BATCHES = 1.5
HEALTH_INTERVAL_S = 1.5
LEAST_SEGMENT_BYTES = 1024 * 1024
BYSTANDER_RECORD_BYTES = 100
SHOWN_FINDINGS = 3


def new_bystander(cluster: Cluster) -> AbstractContextManager[Client]:
    """Returns a client for small writes that overlap in one partition. The load comes back to a partition too seldom for that."""
    draw = dataclasses.replace(cluster.draw, client="librdkafka", acks="all", has_transactions=False)
    return client.running(dataclasses.replace(cluster, draw=draw), "bystander")


def check(cluster: Cluster, producer: Client, consumer: Client, bystander: Client, rate: float, stretch: float) -> Verdict:
    draw = cluster.draw
    seconds = stretch * max(SECONDS, LEAST_BATCHES * draw.batch_bytes / rate)
    cluster.limit_disks(draw.first_disk_rate)
    if draw.is_compacted:
        start_compaction(cluster)

    epochs = leader_epochs(cluster)
    ends = {partition["partition"]: partition["end_offset"] for partition in cluster.partitions()}
    consumer.start_reader(ends, seconds)
    producer.start_load(rate, seconds)
    bystander.start_trickle(TOPIC, BYSTANDER_RECORD_BYTES, seconds)
    begin = time.monotonic()
    ticks = processor.ticks()

    troubles = watch(cluster, begin + seconds / 2)
    cluster.limit_disks(draw.slowest_disk_rate)
    troubles += watch(cluster, begin + seconds)
    written_rate = producer.finish()
    consumer.finish()
    bystander.finish()
    busy_share = processor.busy_share(ticks)
    troubles += cluster.troubles()

    moves = sum(before != after for before, after in zip(epochs, leader_epochs(cluster)))
    errors = [*producer.errors(), *consumer.errors(), *bystander.errors()]

    figures = f"{written_rate / 1e6:.1f} of {rate / 1e6:.1f} MB/s, {len(errors)} errors, {moves} moves, {len(troubles)} alarms, cpu {busy_share:.0%}"
    if draw.is_compacted:
        compactions = sum(cluster.metric("highwater_compactions_total").values())
        figures += f", {compactions:.0f} compactions"
    for finding, count in collections.Counter(errors + troubles).most_common(SHOWN_FINDINGS):
        figures += f" [{count}× {finding:.150}]"
    return judge("calm", not (errors or moves or troubles), figures)


def start_compaction(cluster: Cluster) -> None:
    """Makes segments so small that they roll in a short run."""
    draw = cluster.draw
    segment_bytes = max(LEAST_SEGMENT_BYTES, 2 * draw.batch_bytes, round(draw.slowest_disk_rate / draw.logs_per_node))
    run(*cluster.command("topic", "alter", TOPIC, "--set", f"segment.bytes={segment_bytes}"))


def watch(cluster: Cluster, end: float) -> list[str]:
    troubles = []
    while time.monotonic() + HEALTH_INTERVAL_S < end:
        time.sleep(HEALTH_INTERVAL_S)
        troubles += cluster.troubles()
    time.sleep(max(0, end - time.monotonic()))
    return troubles


def leader_epochs(cluster: Cluster) -> list[int]:
    partitions = cluster.partitions()
    if cluster.draw.has_transactions:
        partitions += cluster.partitions("__transaction_state")
    return [partition["leader_epoch"] for partition in partitions]
