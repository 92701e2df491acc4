"""A network for a test: each node has its own network namespace, a bridge connects them, and packets between them can be dropped.

The test itself runs in namespaces of its own, so the host's network stays as it is, and nothing is left when the test ends.
"""

import os
import subprocess
import sys

# Reserved for network tests.
SUBNET = "198.18.0"
# Holds the id of the process that has its own namespaces.
ISOLATED = "INTEROP_ISOLATED"


class Network:
    """Hosts for the nodes from 1 on. Create it first of all: it starts the program again, in new namespaces."""

    def __init__(self, count: int) -> None:
        if os.environ.get(ISOLATED) != str(os.getpid()):
            os.environ[ISOLATED] = str(os.getpid())
            user = ["--map-root-user"] if os.getuid() else []
            os.execvp("unshare", ["unshare", *user, "--net", "--mount", sys.executable, *sys.orig_argv[1:]])
        self.nodes = range(1, count + 1)
        # `ip` keeps the names of namespaces there.
        subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
        ip("link set lo up", "link add nodes up type bridge", f"address add {SUBNET}.254/24 dev nodes")
        for node in self.nodes:
            name = f"node{node}"
            ip(f"netns add {name}", f"link add {name} up master nodes type veth peer name eth0 netns {name}")
            ip(f"-n {name} address add {self.address(node)}/24 dev eth0", f"-n {name} link set eth0 up", f"-n {name} link set lo up")

    def address(self, node: int) -> str:
        return f"{SUBNET}.{node}"

    def enter(self, node: int) -> list[str]:
        """Returns a wrapper that runs a command on the host of a node."""
        return ["nsenter", f"--net=/run/netns/node{node}"]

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
