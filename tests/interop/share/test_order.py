"""Tests queues that keep the order of keys with Java's share consumer: under faults, and how they scale."""

import contextlib
import time
from pathlib import Path

import pytest

from tests.harness.check import check
from tests.harness.cluster import Cluster, cluster_in
from tests.interop.share.ordered import OrderedGroup
from tests.interop.share.test_share import SETTINGS

# Each fault comes while the workers are in the middle of this many new records, which have few keys.
ROUND_RECORDS = 1000
ROUND_KEYS = 20
RATE_KEYS = 1000
RATE_S = 10
# A worker does at most 100 records a second. This lasts for the measurement, and for the start of the other workers.
RATE_RECORDS_PER_WORKER = 3000

pytestmark = [pytest.mark.installs("tests/interop/install"), pytest.mark.long]


def test_keys_stay_in_order_while_workers_and_nodes_are_killed(binary: str, folder: Path, cleanup: contextlib.ExitStack) -> None:
    cluster = cleanup.enter_context(cluster_in(binary, folder, 3, *SETTINGS).running())
    group = OrderedGroup("jobs", 3, cluster, folder)
    cleanup.callback(group.end)
    group.join(threads=6)
    group.join(threads=6)

    def wait_for_work(what: str) -> None:
        goal = group.done() + ROUND_RECORDS // 5
        group.wait_for(what, lambda: group.done() >= min(goal, len(group.keys)))

    # In turn, the nodes include each leader and the coordinator.
    for node in cluster.brokers:
        group.write(ROUND_RECORDS, ROUND_KEYS)
        wait_for_work("work before a node is killed")
        cluster.kill(node)
        wait_for_work(f"work without node {node}")
        cluster.start()

        group.write(ROUND_RECORDS, ROUND_KEYS)
        wait_for_work("work before workers are killed")
        group.kill(group.running[0])
        group.join(threads=6)

    group.wait_for("all records", lambda: group.done() == len(group.keys))
    group.end()
    group.check_order()
    print(f"{len(group.keys)} records, {sum(len(workers.starts) for workers in group.killed)} deliveries")


def measure_rate(threads: int, cluster: Cluster, folder: Path, cleanup: contextlib.ExitStack) -> float:
    """Returns the records a second that this number of workers finishes in one partition."""
    group = OrderedGroup(f"rate-{threads}", 1, cluster, folder)
    cleanup.callback(group.end)
    group.write(threads * RATE_RECORDS_PER_WORKER, RATE_KEYS)
    workers = group.join(threads)
    group.wait_for("each worker to finish a record", lambda: len({event.thread for event in workers.ends}) == threads)

    before = group.done()
    begun = time.monotonic()
    time.sleep(RATE_S)
    rate = (group.done() - before) / (time.monotonic() - begun)

    group.end()
    group.check_order()
    return rate


def test_32_workers_of_one_partition_are_20_times_as_fast_as_one(binary: str, folder: Path, cleanup: contextlib.ExitStack) -> None:
    cluster = cleanup.enter_context(cluster_in(binary, folder, 1, *SETTINGS).running())
    of_one = measure_rate(1, cluster, folder, cleanup)
    of_many = measure_rate(32, cluster, folder, cleanup)

    rates = f"1 worker: {of_one:.0f} records/s; 32 workers: {of_many:.0f} records/s"
    print(rates)
    check(of_one > 0 and of_many >= 20 * of_one, rates)
