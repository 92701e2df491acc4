"""Network namespaces for a test. The host's network stays as it is, and nothing is left when the test ends."""

import contextlib
import os
import subprocess
from collections.abc import Iterator

# Reserved for network tests.
SUBNET = "198.18.0"
CURRENT = "/proc/thread-self/ns/net"


@contextlib.contextmanager
def own_network() -> Iterator[None]:
    """Moves the calling thread into a new namespace that has only the loopback interface. Needs root.

    The threads and processes that it starts during the block are in that namespace, too.
    """
    with open(CURRENT) as outside:
        os.unshare(os.CLONE_NEWNET)
        try:
            ip("link set lo up")
            yield
        finally:
            os.setns(outside, os.CLONE_NEWNET)


class Network:
    """A host for each node from 1 on, and a bridge between them that can drop packets. Create it in `own_network`."""

    def __init__(self, count: int) -> None:
        self.nodes = range(1, count + 1)
        # A namespace lives as long as a descriptor of it is open.
        self.namespaces: dict[int, int] = {}
        ip("link add nodes up type bridge", f"address add {SUBNET}.254/24 dev nodes")
        for node in self.nodes:
            with own_network():
                self.namespaces[node] = os.open(CURRENT, os.O_RDONLY)
            ip(f"link add node{node} up master nodes type veth peer name eth0 netns {self.path(node)}")
            for command in f"address add {self.address(node)}/24 dev eth0", "link set eth0 up":
                subprocess.run([*self.enter(node), "ip", *command.split()], check=True)

    def close(self) -> None:
        for descriptor in self.namespaces.values():
            os.close(descriptor)

    def path(self, node: int) -> str:
        return f"/proc/{os.getpid()}/fd/{self.namespaces[node]}"

    def address(self, node: int) -> str:
        return f"{SUBNET}.{node}"

    def enter(self, node: int) -> list[str]:
        """Returns a wrapper that runs a command on the host of a node."""
        return ["nsenter", f"--net={self.path(node)}"]

    def cut(self, node: int) -> None:
        """Silently drops the packets between a node and its peers. Clients still reach it."""
        peers = ", ".join(self.address(peer) for peer in self.nodes if peer != node)
        rules = f"""table inet faults {{
            chain input {{ type filter hook input priority 0; ip saddr {{ {peers} }} drop; }}
            chain output {{ type filter hook output priority 0; ip daddr {{ {peers} }} drop; }}
        }}"""
        subprocess.run([*self.enter(node), "nft", rules], check=True)

    def heal(self, node: int) -> None:
        subprocess.run([*self.enter(node), "nft", "delete table inet faults"], check=True)


def ip(*commands: str) -> None:
    for command in commands:
        subprocess.run(["ip", *command.split()], check=True)
