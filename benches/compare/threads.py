"""The processor time of a broker's threads."""

import collections
import contextlib
import pathlib
from collections.abc import Iterator


@contextlib.contextmanager
def timed(pids: list[int]) -> Iterator[dict[str, float]]:
    """Yields a dictionary that afterwards has the seconds that were used meanwhile, by the name of the thread."""
    used: dict[str, float] = collections.defaultdict(float)
    before = seconds_so_far(pids)
    yield used
    for (name, thread), seconds in seconds_so_far(pids).items():
        used[name] += seconds - before.get((name, thread), 0)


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
