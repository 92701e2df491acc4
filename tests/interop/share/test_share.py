"""Tests the share consumers of Java, franz-go and librdkafka while leaders, coordinators and workers are killed.

Each test has a cluster of its own. Records are written all the time, and checker.py follows each of them.
"""

import contextlib
from pathlib import Path

import pytest

from tests.harness.check import Failure
from tests.harness.cluster import Cluster, cluster_in
from tests.interop.share import checker, tool
from tests.interop.share.group import PARTITIONS, Group
from tests.interop.share.workers import PROGRAMS

# The partitions of a worker that was killed go to others when its session ends.
SETTINGS = [
    "group.share.session.timeout.ms=6000", "group.share.min.session.timeout.ms=6000",
    "group.share.heartbeat.interval.ms=500", "group.share.min.heartbeat.interval.ms=500",
]  # fmt: skip
SIZES = [pytest.param(1, id="one-node"), pytest.param(3, id="three-nodes")]

pytestmark = pytest.mark.installs("tests/interop/install")


def kill_node(group: Group, cluster: Cluster, node: int, role: str) -> float:
    """Returns the seconds until all workers went on: without the node, or after its restart if it is the only one."""
    cluster.kill(node)
    if len(cluster.brokers) == 1:
        cluster.start()
    seconds = group.wait_for_progress(f"the {role} was killed")

    cluster.start()
    group.wait_for_progress(f"the {role} was started again")
    return seconds


def survive(clients: list[str], rounds: int, group: Group, cluster: Cluster) -> None:
    for client in clients:
        group.join(client)
    group.writing.start()
    group.wait_for_progress("the start")

    pauses = []
    for number in range(rounds):
        pauses.append(kill_node(group, cluster, group.leader(group.name, number), "leader"))
        pauses.append(kill_node(group, cluster, group.coordinator(), "coordinator"))
        killed = group.remove(group.workers[0])
        killed.kill()
        group.join(killed.client)
        group.wait_for_progress("a worker was killed")

    group.stop_writing()
    group.wait_until_finished()
    group.leave_all()
    check_after_restart(group, cluster, clients[0])
    checker.check(group.written, group.deliveries(), group.read_letters())

    confirmed = {(delivery.client, delivery.verdict) for delivery in group.deliveries() if delivery.confirmed}
    untried = {(client, verdict) for client in clients for verdict in ("accept", "release", "reject", "renew")} - confirmed
    if untried - {("librdkafka", "renew")}:
        raise Failure(f"these verdicts were never confirmed: {untried}")
    counts = f"{len(group.written)} records, {len(group.deliveries())} deliveries, {len(group.letters)} dead letters"
    print(f"{counts}; {len(pauses)} nodes killed, all workers went on within {max(pauses):.1f} s")


def check_after_restart(group: Group, cluster: Cluster, client: str) -> None:
    """Kills all nodes. A new worker must get new records, and none that was finished."""
    finished = {delivery.position for delivery in group.deliveries() if delivery.confirmed and delivery.verdict in checker.FINAL_VERDICTS}
    cluster.end()
    cluster.start()

    worker = group.join(client)
    for number in range(PARTITIONS):
        group.write(number, "accept")
    group.stop_writing()
    group.wait_until_finished()
    group.leave_all()

    if repeated := [delivery for delivery in worker.deliveries if delivery.position in finished]:
        raise Failure(f"{len(repeated)} finished records came again after a restart of all nodes, such as {repeated[:3]}")


@pytest.fixture
def cluster(node_count: int, binary: str, folder: Path, cleanup: contextlib.ExitStack) -> Cluster:
    return cleanup.enter_context(cluster_in(binary, folder, node_count, *SETTINGS).running())


@pytest.fixture
def group(cluster: Cluster, folder: Path, cleanup: contextlib.ExitStack) -> Group:
    group = Group("jobs", cluster.address, folder)
    cleanup.callback(group.end)
    return group


@pytest.mark.short
@pytest.mark.parametrize("node_count", SIZES[1:])
def test_all_clients_share_a_group(group: Group, cluster: Cluster) -> None:
    survive(sorted(PROGRAMS), 1, group, cluster)


@pytest.mark.long
@pytest.mark.parametrize("node_count", SIZES)
@pytest.mark.parametrize("client", PROGRAMS)
def test_four_workers_of_a_client(client: str, group: Group, cluster: Cluster) -> None:
    survive([client] * 4, 3, group, cluster)


@pytest.mark.long
@pytest.mark.parametrize("node_count", SIZES)
def test_kafkas_tool_for_share_groups(group: Group) -> None:
    tool.try_commands(group)
