"""How busy the host's processors are."""

import contextlib
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

# The processors are the limit if they are this busy, and a thread waits for them for this share of the time.
FULL_SHARE = 0.9
WAIT_SHARE = 0.25


class Ticks(NamedTuple):
    busy: int
    total: int


def ticks() -> Ticks:
    fields = Path("/proc/stat").read_text().split()[1:9]
    user, nice, system, idle, disk_wait, interrupts, soft_interrupts, stolen = map(int, fields)
    busy = user + nice + system + interrupts + soft_interrupts + stolen
    return Ticks(busy, busy + idle + disk_wait)


def busy_share(since: Ticks) -> float:
    now = ticks()
    return (now.busy - since.busy) / max(1, now.total - since.total)


def waits_s(pids: Iterable[int]) -> dict[str, float]:
    """Returns how long each thread of the processes has waited for a processor."""
    waits = {}
    for pid in pids:
        for thread in Path(f"/proc/{pid}/task").iterdir():
            # The thread may have ended.
            with contextlib.suppress(OSError):
                waits[thread.name] = int((thread / "schedstat").read_text().split()[1]) / 1e9
    return waits


def longest_wait_s(pids: Iterable[int], since: dict[str, float]) -> float:
    return max(wait_s - since.get(thread, 0) for thread, wait_s in waits_s(pids).items())
