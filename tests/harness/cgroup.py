"""Creates a cgroup with a limit of memory."""

import contextlib
from collections.abc import Iterator
from pathlib import Path


@contextlib.contextmanager
def cgroup(name: str, limit_bytes: int) -> Iterator[Path]:
    """With version 1, it is below the cgroup of this process. Version 2 allows no limits there."""
    parent, limit = Path("/sys/fs/cgroup"), "memory.max"
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers == "memory":
            parent, limit = Path(f"/sys/fs/cgroup/memory{path}"), "memory.limit_in_bytes"

    folder = parent / name
    folder.mkdir()
    try:
        (folder / limit).write_text(str(limit_bytes))
        yield folder
    finally:
        folder.rmdir()


def inside(group: Path) -> list[str]:
    """Returns a command that runs its arguments in the cgroup, under its own process id."""
    return ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', str(group)]
