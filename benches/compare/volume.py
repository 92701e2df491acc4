"""A disk with the limits of a volume in a cloud, which can be changed while it is mounted. volume.c emulates it."""

import contextlib
import math
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

from benches.compare.brokers import DATA, HERE, ROOT
from benches.compare.slow_disk import SIZE, script

PROGRAM = DATA / "volume"
PACKAGES = ["fuse3=3.14.0-4", "libfuse3-dev=3.14.0-4"]


class Limits(NamedTuple):
    """Reads and writes count together."""

    bytes_per_second: float
    operations_per_second: float
    delay_s: float


UNLIMITED = Limits(math.inf, math.inf, 0)


def build() -> None:
    if not (shutil.which("fusermount3") and os.path.exists("/usr/include/fuse3/fuse.h")):
        subprocess.run([ROOT / "tests/scripts/apt-install", *PACKAGES], check=True)
    flags = ["-std=gnu23", "-O2", "-Wall", "-Wextra", "-Werror", "-pthread"]
    subprocess.run(["cc", *flags, "-o", PROGRAM, HERE / "volume.c", "-lfuse3", "-lm"], check=True)


@contextlib.contextmanager
def mounted(disk: pathlib.Path) -> Iterator[pathlib.Path]:
    """Yields the root of a new file system, which has no limits yet."""
    # A comparison that was killed has left its disk.
    script("down", disk)
    try:
        script("volume", disk, str(PROGRAM), SIZE)
        yield disk / "mnt"
    finally:
        script("down", disk)


@contextlib.contextmanager
def limited(disks: list[pathlib.Path], limits: Limits) -> Iterator[None]:
    set_limits(disks, limits)
    try:
        yield
    finally:
        set_limits(disks, UNLIMITED)


def set_limits(disks: list[pathlib.Path], limits: Limits) -> None:
    text = " ".join(map(str, limits))
    for disk in disks:
        os.setxattr(disk / "fuse" / "disk", "user.limits", text.encode())


def counters(disk: pathlib.Path) -> dict[str, float]:
    """Returns what the disk has done so far."""
    device = (disk / "mnt").stat().st_dev
    fields = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()
    return {"disk_read_mb": int(fields[2]) * 512 / 1e6, "disk_written_mb": int(fields[6]) * 512 / 1e6}
