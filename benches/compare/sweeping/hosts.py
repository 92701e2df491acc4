"""Gives each node a network namespace. This process and its clients are in one more, which routes between them and has no way out."""

import contextlib
import ctypes
import re
from collections.abc import Iterator
from pathlib import Path

from benches.compare.network import CLONE_NEWNET
from benches.compare.sweeping import install
from benches.compare.sweeping.draw import Draw
from benches.compare.sweeping.processes import read_line, run, started

CLONE_NEWNS = 0x20000
NAMESPACES = Path("/run/netns")
ROUTER = "10.77.0.100"
# TCP sends several packets at a time, so it seldom fills its window to the last one.
FULL_WINDOW_SHARE = 0.8


def address(node: int) -> str:
    return f"10.77.0.{node}"


def enter(node: int) -> list[str]:
    """Returns the beginning of a command that runs on the node's host."""
    return ["nsenter", f"--net={NAMESPACES}/node{node}"]


def hide_mounts() -> None:
    """Keeps this sweep's disks and names of namespaces from other processes."""
    unshare(CLONE_NEWNS)
    run("mount", "--make-rprivate", "/")
    NAMESPACES.mkdir(exist_ok=True)
    run("mount", "-t", "tmpfs", "none", NAMESPACES)


@contextlib.contextmanager
def connected(draw: Draw, logs: Path) -> Iterator[None]:
    unshare(CLONE_NEWNET)
    ip("link set lo up")
    ip(f"address add {ROUTER}/32 dev lo")
    # A delayed packet comes from another device than the one that leads to its sender.
    for name, value in {"ip_forward": "1", "conf/all/rp_filter": "0", "conf/default/rp_filter": "0"}.items():
        Path("/proc/sys/net/ipv4", name).write_text(value)

    with contextlib.ExitStack() as cleanup:
        for node in range(1, draw.nodes + 1):
            ip(f"netns add node{node}")
            cleanup.callback(ip, f"netns delete node{node}")
            connect(node)

        if draw.round_trip_s:
            delay_us = round(draw.round_trip_s / 2 * 1e6)
            link = cleanup.enter_context(started([install.LINK, "delay", delay_us], logs / "link.log"))
            read_line(link, "the link")
            ip("link set delay txqueuelen 10000 up")
            ip("route add default dev delay table 1")
        yield


def is_congested(draw: Draw, node: int) -> bool:
    """Returns whether bytes for a peer wait for a congestion window that is too small for the rate of a disk."""
    sockets = run(*enter(node), "ss", "--tcp", "--info", "--numeric", "not", "dst", ROUTER)
    for fields in re.findall(r" mss:(\d+) .* cwnd:(\d+) .* unacked:(\d+) .*notsent:", sockets):
        packet_bytes, window, in_flight = map(int, fields)
        is_small = window * packet_bytes < draw.slowest_disk_rate * draw.round_trip_s
        if is_small and in_flight >= FULL_WINDOW_SHARE * window:
            return True
    return False


def connect(node: int) -> None:
    ip(f"link add to{node} up type veth peer name eth0 netns node{node}")
    ip(f"route add {address(node)} dev to{node} src {ROUTER} congctl cubic")
    # Packets for other nodes take the route through the delay, if there is one.
    ip(f"rule add iif to{node} table 1")

    ip(f"-netns node{node} link set lo up")
    ip(f"-netns node{node} link set eth0 up")
    ip(f"-netns node{node} address add {address(node)} peer {ROUTER} dev eth0 noprefixroute")
    ip(f"-netns node{node} route add default via {ROUTER} dev eth0 onlink congctl cubic")


def ip(arguments: str) -> None:
    run("ip", *arguments.split())


def unshare(flag: int) -> None:
    if ctypes.CDLL(None, use_errno=True).unshare(flag) != 0:
        raise OSError(ctypes.get_errno(), "failed to create a namespace")
