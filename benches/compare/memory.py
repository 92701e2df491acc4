"""Gives every run the same state of memory: a page cache that is small and full, as on a broker that has run for a while.

On a virtual machine, a free page may have been given back to the host, and its next use costs up to ten times as much. A page that
the kernel takes from a full cache does not.
"""

import itertools
import mmap
import os
import pathlib

from benches.compare.brokers import DATA

MIB = 1 << 20
# Reading a hole fills the page cache, and needs no disk space.
HOLE = DATA / "hole"
POSITIONS = itertools.count(0, MIB)
PIECE_BYTES = 128 * MIB
TAKEN: list[mmap.mmap] = []


def available() -> int:
    lines = pathlib.Path("/proc/meminfo").read_text().splitlines()
    return next(int(line.split()[1]) << 10 for line in lines if line.startswith("MemAvailable:"))


def take_all_but(gib: float) -> None:
    """Takes or returns memory until this much is available. It stays taken until the next call."""
    pieces = (available() - int(gib * 1024 * MIB)) // PIECE_BYTES
    for _ in range(pieces):
        TAKEN.append(mmap.mmap(-1, PIECE_BYTES, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | mmap.MAP_POPULATE))
    for _ in range(min(-pieces, len(TAKEN))):
        TAKEN.pop().close()


def fill_cache() -> None:
    """Replaces the page cache by pages that nobody reads again."""
    positions = list(itertools.islice(POSITIONS, available() // MIB))
    HOLE.touch()
    os.truncate(HOLE, positions[-1] + MIB)
    block = bytearray(MIB)
    with open(HOLE, "rb", buffering=0) as file:
        for position in positions:
            os.preadv(file.fileno(), [block], position)
