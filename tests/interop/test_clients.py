"""Eight clients of other projects write records, and read those of each other. driver.py describes the cells."""

import json
import os
import re

import pytest

from tests.harness.cluster import cluster_in
from tests.harness.node import ANY_PORT
from tests.harness.process import Server
from tests.interop.driver import CLIENTS, run_clients

pytestmark = pytest.mark.installs("tests/interop/install")


@pytest.fixture
def names(pytestconfig: pytest.Config) -> list[str]:
    matching = [name for name in CLIENTS if re.search(pytestconfig.option.clients, name)]
    assert matching, f"--clients matches none of {', '.join(CLIENTS)}"
    return matching


@pytest.mark.short
def test_three_nodes_whose_leaders_are_killed(binary, folder, names, pytestconfig):
    with cluster_in(binary, folder, 3).running() as cluster:
        run_clients(names, cluster.address, folder, cluster, pytestconfig.option.report)


@pytest.mark.long
def test_one_broker(binary, folder, cleanup, names, pytestconfig):
    """Uses the broker whose address is in BROKER, or else `highwater dev`."""
    address = os.environ.get("BROKER")
    if not address:
        command = [binary, "dev", "--json", "--kafka", ANY_PORT, "--http", ANY_PORT]
        server = Server(command, folder / "log")
        cleanup.callback(server.stop)
        server.launch()
        address = json.loads(server.wait_until_ready())["kafka"]
    run_clients(names, address, folder, None, pytestconfig.option.report)
