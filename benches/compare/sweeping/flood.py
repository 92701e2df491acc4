"""The law of use for writes. The flood also shows what the nodes can take at their slowest."""

import collections
import statistics
import time
from typing import NamedTuple

from benches.compare import backlog
from benches.compare.brokers import cpu_seconds
from benches.compare.sweeping import bare, disks, hosts, processor
from benches.compare.sweeping.client import Client
from benches.compare.sweeping.cluster import Cluster
from benches.compare.sweeping.draw import Draw
from benches.compare.sweeping.verdict import Verdict, judge

LOOP_SHARE = 0.7
JOURNAL_SHARE = 0.35
# A log needs the journal if it gets fewer bytes than this, both in one batch and in the time of a flush under load.
SMALL_BYTES = 32 * 1024
FLUSH_S = 0.05

SECONDS = 3
# The second flood, after a miss, takes this many times as long.
LONGER = 3
LEAST_BATCHES = 4
# As a multiple of the disks' rate. A higher offer would only fill the page cache.
OFFER = 2
LINK_SAMPLES = 6
FULL_DISK_SHARE = 0.9


class Flood(NamedTuple):
    """Rates are in bytes of batches per second."""

    cluster_rate: float
    node_rate: float
    written_per_byte: float
    busy_share: float
    other_limit: str | None


class Counters(NamedTuple):
    """Of an average node among those with the most replicas."""

    time_s: float
    taken_bytes: float
    written_bytes: float
    journal_file_bytes: float


def needs_journal(draw: Draw) -> bool:
    flushed_bytes = draw.slowest_disk_rate * FLUSH_S / draw.logs_per_node
    return draw.flush_mode == "fsync" and max(draw.batch_bytes, flushed_bytes) < SMALL_BYTES


def check(draw: Draw, flood: Flood, bare_rate: float, remark: str = "") -> Verdict:
    goal = JOURNAL_SHARE if needs_journal(draw) else LOOP_SHARE
    share = flood.node_rate / bare_rate
    figures = f"{flood.node_rate / 1e6:.1f} of {bare_rate / 1e6:.1f} MB/s = {share:.0%} (goal {goal:.0%})"
    figures += f", written {flood.written_per_byte:.2f}×, cpu {flood.busy_share:.0%}{remark}"

    # A full disk is the limit, whatever else is busy.
    was_disk_full = flood.node_rate * flood.written_per_byte >= FULL_DISK_SHARE * draw.slowest_disk_rate
    other_limit = None if was_disk_full else flood.other_limit
    return judge("flood", share >= goal, figures, other_limit)


def measure(cluster: Cluster, producer: Client, stretch: float) -> Flood:
    """Begins and ends with settled disks."""
    draw = cluster.draw
    nodes, load_share = busiest_nodes(cluster)
    in_flight_bytes = max(draw.slowest_disk_rate * bare.IN_FLIGHT_S, 3 * draw.batch_bytes) / load_share
    # Windows need some round trips to open.
    lead_s = stretch * (1 + 10 * (draw.round_trip_s + draw.disk_delay_s))
    seconds = stretch * max(SECONDS, LEAST_BATCHES * draw.batch_s)

    first = counters(cluster, nodes)
    cluster.limit_disks(draw.slowest_disk_rate)
    producer.start_flood(OFFER * draw.slowest_disk_rate / load_share, lead_s + seconds, in_flight_bytes)
    end_s = time.monotonic() + lead_s + seconds
    time.sleep(lead_s)

    begin = counters(cluster, nodes)
    busy_share, other_limit = watch(cluster, producer, end_s)
    end = counters(cluster, nodes)

    producer.finish()
    disks.settle(cluster.disks, draw.round_trip_s)
    last = counters(cluster, nodes)

    cost = written_per_byte(first, last)
    rate = lasting_rate(draw, begin, end, cost)
    return Flood(rate / load_share, rate, cost, busy_share, other_limit)


def written_per_byte(first: Counters, last: Counters) -> float:
    taken_bytes = last.taken_bytes - first.taken_bytes
    if not taken_bytes:
        raise RuntimeError("the nodes took no record of the flood")

    # A node fills a journal file with zeros only once, and then reuses it.
    zeros = max(0, last.journal_file_bytes - first.journal_file_bytes)
    return max(1, (last.written_bytes - first.written_bytes - zeros) / taken_bytes)


def lasting_rate(draw: Draw, begin: Counters, end: Counters, cost: float) -> float:
    """Returns the rate that a node would keep once its page cache takes no more."""
    taken_bytes = end.taken_bytes - begin.taken_bytes
    # Large records and bursts are taken in steps, while the disk works steadily.
    stored_bytes = (end.written_bytes - begin.written_bytes) / cost
    rate = max(taken_bytes, stored_bytes) / (end.time_s - begin.time_s)
    return min(rate, draw.slowest_disk_rate / cost)


def busiest_nodes(cluster: Cluster) -> tuple[list[int], float]:
    """Returns the nodes with the most replicas, and the share of all records that each of them stores."""
    replicas = collections.Counter(node for partition in cluster.partitions() for node in partition["replicas"])
    most = max(replicas.values())
    nodes = [node for node, count in replicas.items() if count == most]
    return nodes, most / cluster.draw.partitions


def counters(cluster: Cluster, nodes: list[int]) -> Counters:
    """Looks only at files and devices, because a flooded node may answer late."""
    return Counters(
        time_s=time.monotonic(),
        written_bytes=statistics.mean(disks.written_bytes(cluster.disk(node)) for node in nodes),
        taken_bytes=statistics.mean(backlog.size(backlog.segments(cluster.folders(node))) for node in nodes),
        journal_file_bytes=statistics.mean(backlog.size(cluster.directory(node).glob("journal/*")) for node in nodes),
    )


def watch(cluster: Cluster, producer: Client, end_s: float) -> tuple[float, str | None]:
    """Returns how busy the processors are until the given time, and what besides the disk is fully used."""
    begin_s = time.monotonic()
    ticks = processor.ticks()
    client_s = cpu_seconds(producer.process.pid)
    pids = [producer.process.pid, *(node.pid for node in cluster.nodes.values())]
    waits_s = processor.waits_s(pids)

    congested = 0
    for samples_left in range(LINK_SAMPLES, 0, -1):
        if cluster.draw.round_trip_s:
            congested += any(hosts.is_congested(cluster.draw, node) for node in cluster.nodes)
        time.sleep(max(0, end_s - time.monotonic()) / samples_left)

    seconds = time.monotonic() - begin_s
    busy_share = processor.busy_share(ticks)
    wait_share = processor.longest_wait_s(pids, waits_s) / seconds
    client_share = (cpu_seconds(producer.process.pid) - client_s) / seconds

    if congested >= LINK_SAMPLES - 1:
        return busy_share, "the link"
    if client_share >= processor.FULL_SHARE:
        return busy_share, "the client"
    if busy_share >= processor.FULL_SHARE and wait_share >= processor.WAIT_SHARE:
        return busy_share, "the processor"
    return busy_share, None
