"""The processor time of a broker's threads."""

import collections
import contextlib
import os
import pathlib
from collections.abc import Iterator

# Part of the name of each thread in which a JVM compiles.
COMPILER = "Compiler"
# By how much `preferred` lowers the niceness.
PREFERENCE = 10


@contextlib.contextmanager
def timed(pids: list[int]) -> Iterator[dict[str, float]]:
    """Yields a dictionary that afterwards has the seconds that were used meanwhile, by the name of the thread."""
    used: dict[str, float] = collections.defaultdict(float)
    before = seconds_so_far(pids)
    yield used
    for (name, thread), seconds in seconds_so_far(pids).items():
        used[name] += seconds - before.get((name, thread), 0)


def compiler_seconds(used: dict[str, float]) -> float:
    return sum(seconds for name, seconds in used.items() if COMPILER in name)


def compilers(pids: list[int]) -> list[int]:
    return [int(thread) for name, thread in seconds_so_far(pids) if COMPILER in name]


@contextlib.contextmanager
def preferred(thread_ids: list[int]) -> Iterator[None]:
    """Lets these threads run before others on full cores, and then gives them the caller's priority. Does nothing without root."""

    def set_niceness(niceness: int) -> None:
        for thread in thread_ids:
            with contextlib.suppress(PermissionError, ProcessLookupError):
                os.setpriority(os.PRIO_PROCESS, thread, niceness)

    usual = os.nice(0)
    set_niceness(usual - PREFERENCE)
    try:
        yield
    finally:
        set_niceness(usual)


def seconds_so_far(pids: list[int]) -> dict[tuple[str, str], float]:
    """The keys are the name and the id of a thread."""
    seconds = {}
    for pid in pids:
        for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
            # The thread may just have ended.
            with contextlib.suppress(OSError):
                name = (thread / "comm").read_text().strip()
                seconds[name, thread.name] = int((thread / "schedstat").read_text().split()[0]) / 1e9
    return seconds
