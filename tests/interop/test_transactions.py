"""Six clients write and copy transactions on three nodes under faults. transactions.py describes the workload."""

import random
import re

import pytest

from tests.harness.cluster import cluster_in
from tests.harness.marks import OWN_NETWORK
from tests.harness.network import Network
from tests.harness.programs import build_our_clients
from tests.interop.faults import KINDS, Faults
from tests.interop.transactions import NODES, SETTINGS, Workload, all_clients

pytestmark = [*OWN_NETWORK, pytest.mark.installs("tests/interop/install")]


@pytest.fixture(scope="module")
def clients(pytestconfig: pytest.Config) -> dict[str, list[str]]:
    """With this scope, cargo runs before the test has left the host's network."""
    pattern = pytestconfig.option.clients
    matching = {name: command for name, command in all_clients().items() if re.search(pattern, name)}
    assert matching, f"--clients matches none of {', '.join(all_clients())}"
    if "highwater" in matching:
        build_our_clients()
    return matching


@pytest.mark.parametrize(
    ("count", "kinds", "repeats", "long_share", "seed"),
    [
        pytest.param(12, ["kill"], 1, 0, 1, id="one-kill", marks=pytest.mark.short),
        pytest.param(180, KINDS, 8, 0.2, None, id="all-faults", marks=pytest.mark.long),
    ],
)
def test_each_record_is_there_once(count, kinds, repeats, long_share, seed, clients, binary, folder, cleanup, pytestconfig):
    """`count` is the number of transactions of a writer in a round."""
    given = pytestconfig.option
    if given.faults:
        kinds = given.faults.split(",")
        assert set(kinds) <= set(KINDS)
    seed = given.seed if given.seed is not None else seed or random.randrange(10**6)
    print(f"seed {seed}")

    network = Network(NODES)
    cleanup.callback(network.close)
    cluster = cluster_in(binary, folder, NODES, *SETTINGS, host=network.address, wrapper=network.enter)
    faults = Faults(cluster, network, seed, long_share)
    plan = list(kinds) * repeats
    faults.random.shuffle(plan)

    cleanup.enter_context(cluster.running())
    workload = Workload(clients, cluster.address, folder)
    cleanup.callback(workload.end)
    workload.run(faults, plan, count)
