"""The law of recovery: the partitions of a killed leader soon take writes again."""

import contextlib
import math
import random
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from benches.compare.sweeping import probe, processor
from benches.compare.sweeping.client import Client
from benches.compare.sweeping.cluster import Cluster
from benches.compare.sweeping.draw import Draw
from benches.compare.sweeping.verdict import Outcome, Verdict, judge

BASE_S = 1
STEPS = 20
PROBED_PARTITIONS = 4
PROBE_INTERVAL_S = 0.03
LEAD_S = 1
# The probes go on for this long after the limit, to show by how much it was missed.
GRACE_S = 10


def exemption(draw: Draw) -> Verdict | None:
    replicas_left = draw.replicas - 1
    if replicas_left <= draw.replicas / 2:
        return Verdict("recovery", Outcome.NOT_APPLICABLE, "no majority would be left")
    if replicas_left < draw.min_insync_replicas:
        return Verdict("recovery", Outcome.NOT_APPLICABLE, "min.insync.replicas would not be left")
    return None


def check(cluster: Cluster, producer: Client, rate: float, flush_s: float) -> Verdict:
    """Kills a node under load. The cluster and the producer are of no use afterwards."""
    draw = cluster.draw
    # A vote or a write may wait for a batch that is at the disk, and for the producer's repeat of it.
    limit_s = BASE_S + STEPS * (flush_s + draw.round_trip_s) + 2 * draw.batch_s
    cluster.limit_disks(draw.slowest_disk_rate)
    producer.start_load(rate, LEAD_S + limit_s + GRACE_S)
    time.sleep(LEAD_S)
    leader, followers = choose_leader(cluster)

    with contextlib.ExitStack() as cleanup:
        connections = {}
        for partition, nodes in followers.items():
            connections[partition] = [cleanup.enter_context(probe.connect(cluster, node)) for node in nodes]

        ticks = processor.ticks()
        killed = time.monotonic()
        cluster.nodes[leader].send_signal(signal.SIGKILL)
        took_s = await_writes(connections, killed + limit_s + GRACE_S) - killed

    figures = f"{took_s:.2f} s (limit {limit_s:.2f}) after killing node {leader}, cpu {processor.busy_share(ticks):.0%}"
    return judge("recovery", took_s <= limit_s, figures)


def choose_leader(cluster: Cluster) -> tuple[int, dict[int, set[int]]]:
    """Returns a node, and the followers of some partitions that it leads."""
    partitions = [partition for partition in cluster.partitions() if partition["leader"] in cluster.nodes]
    if not partitions:
        raise RuntimeError("no partition has a leader")
    random.Random(cluster.draw.seed).shuffle(partitions)

    leader = partitions[0]["leader"]
    led = [partition for partition in partitions if partition["leader"] == leader]
    return leader, {partition["partition"]: set(partition["replicas"]) - {leader} for partition in led[:PROBED_PARTITIONS]}


def await_writes(connections: dict[int, list[socket.socket]], deadline: float) -> float:
    """Returns when the last partition took a write, or infinity."""
    acknowledged: dict[int, float] = {}

    def repeat_write(partition: int, connection: socket.socket) -> None:
        with contextlib.suppress(TimeoutError):
            while partition not in acknowledged and time.monotonic() < deadline:
                if probe.write(connection, partition):
                    acknowledged.setdefault(partition, time.monotonic())
                time.sleep(PROBE_INTERVAL_S)

    targets = [(partition, connection) for partition in connections for connection in connections[partition]]
    with ThreadPoolExecutor(len(targets)) as threads:
        writers = [threads.submit(repeat_write, *target) for target in targets]
    for writer in writers:
        writer.result()
    return max(acknowledged.get(partition, math.inf) for partition in connections)
