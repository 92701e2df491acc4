"""Ages a cluster by a year. It fails if the nodes then cost over a fifth more than those of a cluster of two months."""

import time
from pathlib import Path

import pytest

from tests.age import clients
from tests.age.nodes import IDS, AgingCluster, is_ready, open_files, processor_ms, started
from tests.harness.marks import OWN_NETWORK
from tests.harness.node import Node
from tests.harness.process import memory_kib
from tests.harness.wait import wait_for

# Nine weeks, and a whole number of weeks later, because segments roll weekly.
YOUNG_DAY = 63
OLD_DAY = 378
ALLOWED_GROWTH = 1.2
# libfaketime reads its file again after one whole second.
CLOCK_SECONDS = 2
RESTARTS = 7

# These are only shown. The first depends on the load of the host, and the second is part of the disk.
RESTART_TIME = "restart, ms on the clock"
LOGS_SIZE = "disk without the journal, KiB"

Costs = dict[str, float]

pytestmark = [pytest.mark.long, *OWN_NETWORK, pytest.mark.installs("tests/scripts/install-tools")]


def test_old_nodes_cost_little_more_than_young_ones(binary: str, folder: Path, pytestconfig: pytest.Config) -> None:
    given = pytestconfig.option
    with started("127.0.1", binary, folder / "young") as young, started("127.0.2", binary, folder / "old") as old:
        age(young, YOUNG_DAY, given.days)
        age(old, OLD_DAY, given.days)
        idle = idle_costs([young, old], given.idle)
        restarts = restart_costs([young, old])
    assert compare(idle[0] | restarts[0], idle[1] | restarts[1])


def age(cluster: AgingCluster, last_day: int, days_per_round: int) -> None:
    clients.prepare(cluster)
    for number, day in enumerate(range(days_per_round, last_day + 1, days_per_round), start=1):
        cluster.set_day(day)
        time.sleep(CLOCK_SECONDS)
        clients.run_round(cluster, number)
    cluster.wait_until_healthy()


def idle_costs(clusters: list[AgingCluster], seconds: int) -> list[Costs]:
    """Measures all at once, because processor time varies with the other work on the host."""
    time.sleep(seconds)
    before_ms = [cluster.processor_ms() for cluster in clusters]
    time.sleep(seconds)
    used_ms = [cluster.processor_ms() - before for cluster, before in zip(clusters, before_ms, strict=True)]
    return [sizes(cluster) | {"idle, processor ms a minute": used * 60 / seconds} for cluster, used in zip(clusters, used_ms, strict=True)]


def sizes(cluster: AgingCluster) -> Costs:
    """Returns the sums of all nodes."""
    files = [path for node in cluster.nodes for path in node.directory.rglob("*")]
    return {
        # Leaves out what the kernel can reclaim.
        "memory, KiB": sum(memory_kib(node.pid, "RssAnon") for node in cluster.nodes),
        "open files": sum(open_files(node) for node in cluster.nodes),
        "files": len(files),
        "disk, KiB": sum(path.stat().st_blocks for path in files) / 2,
        LOGS_SIZE: sum(path.stat().st_blocks for path in files if "journal" not in path.parts) / 2,
    }


def restart_costs(clusters: list[AgingCluster]) -> list[Costs]:
    """The clusters take turns, and the least of several starts counts. Other work on the host makes a start take up to half as much more."""
    starts: dict[AgingCluster, list[Costs]] = {cluster: [] for cluster in clusters}
    for index in list(range(len(IDS))) * RESTARTS:
        for cluster in clusters:
            starts[cluster].append(restart(cluster.nodes[index]))
            cluster.wait_until_healthy()
    return [least(starts[cluster]) for cluster in clusters]


def restart(node: Node) -> Costs:
    status = node.stop()
    assert status == 0, node.read_log()[-2000:]

    begun = time.monotonic()
    node.launch()
    wait_for("a restart", lambda: is_ready(node), interval=0.05)
    return {"restart, processor ms": processor_ms(node), RESTART_TIME: (time.monotonic() - begun) * 1000}


def least(samples: list[Costs]) -> Costs:
    return {name: min(sample[name] for sample in samples) for name in samples[0]}


def compare(young: Costs, old: Costs) -> bool:
    """Prints both, and returns whether the growth is allowed."""
    is_allowed = True
    print(f"{'day':<32}{YOUNG_DAY:>10}{OLD_DAY:>10}")
    for name in young:
        growth = old[name] / young[name]
        if name in (RESTART_TIME, LOGS_SIZE):
            verdict = "not judged"
        elif growth <= ALLOWED_GROWTH:
            verdict = "ok"
        else:
            verdict = "TOO MUCH"
            is_allowed = False
        print(f"{name:<32}{young[name]:>10.0f}{old[name]:>10.0f}{growth - 1:>+8.0%}  {verdict}")
    return is_allowed
