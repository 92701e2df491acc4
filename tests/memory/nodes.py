"""The clusters of the tests of memory."""

import contextlib
import resource
from collections.abc import Iterator
from pathlib import Path

from tests.harness.limited import LimitedCluster, limited_cluster
from tests.harness.network import ip, own_network
from tests.harness.programs import ROOT

# The system's temporary folder may be in memory, where data would count against the limit.
FOLDER = ROOT / "target/memory"
# With 50 partitions each, a cluster would take seconds to load its coordinators.
SETTINGS = ["offsets.topic.num.partitions=6", "transaction.state.log.num.partitions=6", "group.initial.rebalance.delay.ms=0"]
OPEN_FILES = resource.getrlimit(resource.RLIMIT_NOFILE)[1]


@contextlib.contextmanager
def started(binary: str | Path, folder: Path, node_count: int, limit_bytes: int) -> Iterator[LimitedCluster]:
    """Runs the block and a cluster in a network of their own. Leaves only the nodes' logs in the folder."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (OPEN_FILES, OPEN_FILES))
    hosts = [f"127.0.0.{10 + node_id}" for node_id in range(1, node_count + 1)]
    with own_network():
        # The kernel sizes socket buffers by the MTU, which is 64 KiB on the loopback interface.
        ip("link set lo mtu 1500")
        with limited_cluster(binary, folder, hosts, limit_bytes, lambda _: SETTINGS) as cluster:
            yield cluster
