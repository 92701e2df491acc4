"""Several nodes of Highwater that form a cluster."""

import contextlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Self

from tests.harness.node import Node, node_in, run_command
from tests.harness.ports import free_port
from tests.harness.process import Words, start_together


class Cluster[N: Node = Node]:
    """`nodes` lists the nodes, and `brokers` has them by id, from 1 on."""

    def __init__(self, nodes: list[N]) -> None:
        self.nodes = nodes
        self.brokers = dict(enumerate(nodes, start=1))
        self.binary = nodes[0].binary
        self.address = ",".join(node.address for node in nodes)

    @contextlib.contextmanager
    def running(self) -> Iterator[Self]:
        try:
            self.start()
            yield self
        finally:
            self.end()

    def start(self) -> None:
        """Starts all nodes that are stopped."""
        start_together([node for node in self.nodes if not node.process])

    def kill(self, node_id: int) -> None:
        self.brokers[node_id].kill()

    def restart(self, node_id: int) -> None:
        self.kill(node_id)
        self.start()

    def end(self) -> None:
        for node in self.nodes:
            node.kill()

    def run(self, *arguments: object, text: str = "") -> str:
        """Runs a command of Highwater against this cluster, with `text` as its input. Returns its output."""
        return run_command(self.binary, self.address, *arguments, text=text)


def cluster_in(
    binary: str | Path,
    folder: str | Path,
    count: int,
    *settings: str,
    flags: Words = (),
    host: Callable[[int], str] = lambda _: "127.0.0.1",
    wrapper: Callable[[int], Words] = lambda _: (),
) -> Cluster:
    """Returns a cluster that has the data and the log of each node in a folder named after its id.

    `host` and `wrapper` return the address and the wrapper command for an id.
    """
    ids = range(1, count + 1)
    peers = ",".join(f"{node_id}={host(node_id)}:{free_port()}" for node_id in ids)
    nodes = []
    for node_id in ids:
        home = Path(folder, str(node_id))
        home.mkdir()
        own_flags = ["--id", str(node_id), "--nodes", peers, *flags]
        nodes.append(node_in(binary, home, *settings, flags=own_flags, host=host(node_id), wrapper=wrapper(node_id)))
    return Cluster(nodes)
