"""Measures the memory in use: what the kernel cannot reclaim from the fullest node, with its sockets."""

import bisect
import contextlib
import math
import multiprocessing
import os
import signal
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from multiprocessing.connection import Connection
from pathlib import Path
from typing import NamedTuple

from tests.harness.limited import PEER_PORT, LimitedNode
from tests.memory.sockets import charged_sockets

SAMPLE_SECONDS = 0.1


class SampledNode(NamedTuple):
    """What the sampling process has to know about a node."""

    host: str
    pid: int
    group: Path


class Sample(NamedTuple):
    # By the monotonic clock.
    seconds: float
    used_bytes: int
    socket_bytes: int


@dataclass
class Usage:
    samples: list[Sample] = field(default_factory=list)

    def peak_bytes(self, since: float = 0, until: float = math.inf) -> int:
        """Includes the last sample before that time, and the first one after it."""
        first = bisect.bisect(self.samples, since, key=lambda sample: sample.seconds) - 1
        last = bisect.bisect(self.samples, until, key=lambda sample: sample.seconds)
        return max(sample.used_bytes for sample in self.samples[max(first, 0) : last + 1])

    def table(self) -> str:
        lines = ["seconds\tin use, MiB\tof that in sockets, MiB"]
        for sample in self.samples:
            lines.append(f"{sample.seconds - self.samples[0].seconds:.1f}\t{sample.used_bytes >> 20}\t{sample.socket_bytes >> 20}")
        return "\n".join(lines) + "\n"


@contextlib.contextmanager
def measured(nodes: list[LimitedNode]) -> Iterator[Usage]:
    """The samples are there after the block. A process of its own takes them, so that busy clients do not delay it."""
    context = multiprocessing.get_context("spawn")
    ours, theirs = context.Pipe()
    sampled = [SampledNode(node.host, node.pid, node.group) for node in nodes]
    sampler = context.Process(target=sample_until_asked, args=[sampled, theirs], daemon=True)
    sampler.start()
    theirs.close()

    try:
        usage = Usage([ours.recv()])
        yield usage
        ours.send("stop")
        usage.samples += ours.recv()
    finally:
        sampler.kill()
        sampler.join()


def sample_until_asked(nodes: list[SampledNode], parent: Connection) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    # A peak is short, and happens when the host is busy.
    os.nice(-10)
    owners: dict[int, SampledNode | None] = {}
    parent.send(take_sample(nodes, owners))

    samples = []
    while not parent.poll(SAMPLE_SECONDS):
        samples.append(take_sample(nodes, owners))
    parent.send(samples)


def take_sample(nodes: list[SampledNode], owners: dict[int, SampledNode | None]) -> Sample:
    now = time.monotonic()
    is_version_2 = (nodes[0].group / "memory.max").exists()
    if is_version_2:
        samples = [sample_of_version_2(now, node) for node in nodes]
    else:
        socket_bytes = socket_bytes_by_host(nodes, owners)
        samples = [sample_of_version_1(now, node, socket_bytes[node.host]) for node in nodes]
    return max(samples, key=lambda sample: sample.used_bytes)


def sample_of_version_2(now: float, node: SampledNode) -> Sample:
    stat = read_stat(node)
    kernel_bytes = stat["kernel"] - stat["slab_reclaimable"]
    return Sample(now, stat["anon"] + stat["shmem"] + kernel_bytes + stat["sock"], stat["sock"])


def sample_of_version_1(now: float, node: SampledNode, socket_bytes: int) -> Sample:
    """Version 1 does not say how much of the kernel's memory is reclaimable, so all of it counts."""
    stat = read_stat(node)
    kernel_bytes = int((node.group / "memory.kmem.usage_in_bytes").read_text())
    return Sample(now, stat["rss"] + stat["shmem"] + kernel_bytes + socket_bytes, socket_bytes)


def read_stat(node: SampledNode) -> dict[str, int]:
    lines = (node.group / "memory.stat").read_text().splitlines()
    return {name: int(value) for name, value in map(str.split, lines)}


def socket_bytes_by_host(nodes: list[SampledNode], owners: dict[int, SampledNode | None]) -> Counter[str]:
    """A connection to a peer need not start at the node's own address. `owners` remembers the nodes of those by their inode."""
    sockets = list(charged_sockets())
    new_inodes = {socket.inode for socket in sockets if socket.remote_port == PEER_PORT} - owners.keys()
    if new_inodes:
        # One search for all of them, because hundreds of searches would leave seconds without a sample.
        found = {inode: node for node in nodes for inode in socket_inodes(node)}
        owners.update({inode: found.get(inode) for inode in new_inodes})

    totals: Counter[str] = Counter()
    for socket in sockets:
        owner = owners[socket.inode] if socket.remote_port == PEER_PORT else None
        totals[owner.host if owner else socket.local_host] += socket.memory_bytes
    return totals


def socket_inodes(node: SampledNode) -> Iterator[int]:
    for descriptor in Path(f"/proc/{node.pid}/fd").glob("*"):
        with contextlib.suppress(OSError):
            target = os.readlink(descriptor)
            if target.startswith("socket:["):
                yield int(target.removeprefix("socket:[").removesuffix("]"))
