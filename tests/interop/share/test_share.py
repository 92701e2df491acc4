"""Tests the share consumers of Java, franz-go and librdkafka while leaders, coordinators and workers are killed.

Each run has a cluster of its own. Records are written all the time, and checker.py follows each of them.
"""

import argparse
import contextlib
import functools
import re
import shutil
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import checker
import tool
from group import PARTITIONS, Group
from launcher import Cluster
from workers import PROGRAMS, Failure

# The partitions of a worker that was killed go to others when its session ends.
SETTINGS = [
    "group.share.session.timeout.ms=6000", "group.share.min.session.timeout.ms=6000",
    "group.share.heartbeat.interval.ms=500", "group.share.min.heartbeat.interval.ms=500",
]  # fmt: skip
Test = Callable[[Group, Cluster], str]


def kill_node(group: Group, cluster: Cluster, node: int, role: str) -> float:
    """Returns the seconds until all workers went on: without the node, or after its restart if it is the only one."""
    cluster.kill(node)
    if len(cluster.brokers) == 1:
        cluster.start()
    seconds = group.wait_for_progress(f"the {role} was killed")

    cluster.start()
    group.wait_for_progress(f"the {role} was started again")
    return seconds


def survive(clients: list[str], rounds: int, group: Group, cluster: Cluster) -> str:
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
    return f"{counts}; {len(pauses)} nodes killed, all workers went on within {max(pauses):.1f} s"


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


def passes(label: str, nodes: int, test: Test, binary: str) -> bool:
    folder = Path(tempfile.mkdtemp(prefix="highwater-share-"))
    try:
        with contextlib.ExitStack() as cleanup:
            cluster = Cluster(binary, folder, nodes, *SETTINGS)
            cleanup.callback(cluster.end)
            cluster.start()
            group = Group("jobs", cluster.address, folder)
            cleanup.callback(group.end)
            print(f"{label}: {test(group, cluster)}", flush=True)
    except Failure as failure:
        print(f"{label}: FAILED: {failure}\n  files and logs are in {folder}", flush=True)
        return False
    shutil.rmtree(folder)
    return True


def all_runs() -> list[tuple[str, int, Test]]:
    runs: list[tuple[str, int, Test]] = []
    for nodes, cluster in (1, "one node"), (3, "three nodes"):
        for client in PROGRAMS:
            runs.append((f"{client} on {cluster}", nodes, functools.partial(survive, [client] * 4, 3)))
        runs.append((f"kafka-share-groups.sh on {cluster}", nodes, lambda group, _: tool.try_commands(group)))
    return runs


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--only", default="", metavar="PATTERN", help="do only the runs whose name matches")
    parser.add_argument("--short", action="store_true", help="do one run: a group of all three clients on three nodes, with each fault once")
    given = parser.parse_args()

    runs: list[tuple[str, int, Test]] = [("all clients on three nodes", 3, functools.partial(survive, sorted(PROGRAMS), 1))]
    if not given.short:
        runs += all_runs()
    passed = [passes(label, nodes, test, given.binary) for label, nodes, test in runs if re.search(given.only, label)]
    print(f"{passed.count(True)} passed, {passed.count(False)} failed")
    return 0 if passed and all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
