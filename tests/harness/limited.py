"""Clusters whose nodes each have a cgroup with a limit of memory, and an address of their own with the usual ports.

They need root, and a network namespace in which those ports are free.
"""

import contextlib
import os
import shutil
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from tests.harness.cgroup import cgroup, inside
from tests.harness.cluster import Cluster
from tests.harness.node import Node
from tests.harness.process import Words

KAFKA_PORT = 9092
PEER_PORT = 9093
HTTP_PORT = 8080


class LimitedNode(Node):
    """A node in the cgroup `group`, at the address `host`."""

    id: int
    host: str
    group: Path

    def has_ended(self) -> bool:
        return not (self.group / "cgroup.procs").read_text()


type LimitedCluster = Cluster[LimitedNode]


@contextlib.contextmanager
def limited_cluster(
    binary: str | Path,
    folder: Path,
    hosts: list[str],
    limit_bytes: int,
    settings: Callable[[str], Sequence[str]],
    wrapper: Words = (),
) -> Iterator[LimitedCluster]:
    """Runs a node on each host, and leaves only their logs in the folder. `settings` returns those for a host."""
    peers = ",".join(f"{node_id}={host}:{PEER_PORT}" for node_id, host in enumerate(hosts, start=1))

    with contextlib.ExitStack() as stack:
        nodes = []
        for node_id, host in enumerate(hosts, start=1):
            data = folder / f"node-{node_id}"
            stack.callback(shutil.rmtree, data, ignore_errors=True)
            group = stack.enter_context(cgroup(f"highwater-test-{os.getpid()}-{host}", limit_bytes))

            address = f"{host}:{KAFKA_PORT}"
            has_listeners = any(setting.startswith("listeners=") for setting in settings(host))
            node = LimitedNode(
                binary,
                data,
                *settings(host),
                flags=["--id", str(node_id), *(["--nodes", peers] if len(hosts) > 1 else [])],
                kafka=None if has_listeners else address,
                http=f"{host}:{HTTP_PORT}",
                wrapper=[*inside(group), *wrapper],
                log=data.with_suffix(".log"),
            )
            node.id, node.host, node.group, node.address = node_id, host, group, address
            nodes.append(node)
        yield stack.enter_context(Cluster(nodes).running())
