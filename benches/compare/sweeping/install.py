"""Installs and builds what the sweep needs."""

import fcntl
import shutil
from pathlib import Path

from benches.compare import day_process, volume
from benches.compare.brokers import DATA, HERE, ROOT, TARGET, Kafka
from benches.compare.sweeping.processes import run

SOURCES = Path(__file__).resolve().parent
FOLDER = DATA / "sweep"
LINK = FOLDER / "link"
CLASSES = FOLDER / "classes"
JARS = TARGET / "kafka" / "libs"


def everything() -> None:
    FOLDER.mkdir(parents=True, exist_ok=True)
    with open(FOLDER / "lock", "w") as lock:
        # Another sweep may start at the same time.
        fcntl.flock(lock, fcntl.LOCK_EX)

        if not all(shutil.which(program) for program in ("ip", "ss", "mkfs.ext4")):
            run(ROOT / "tests/scripts/apt-install", "iproute2", "e2fsprogs")
        if is_outdated(volume.PROGRAM, HERE / "volume.c") or not shutil.which("fusermount3"):
            volume.build()
        if is_outdated(LINK, SOURCES / "link.c"):
            run("cc", "-O2", "-Wall", "-Wextra", "-Werror", "-o", LINK, SOURCES / "link.c")

        day_process.install()
        # This fetches Kafka's jars.
        Kafka(1, 0).tool("run", "--version")
        if is_outdated(CLASSES / "JavaClient.class", SOURCES / "JavaClient.java"):
            run("javac", "-proc:none", "-cp", class_path(), "-d", CLASSES, SOURCES / "JavaClient.java")


def class_path() -> str:
    paths = [CLASSES, *JARS.glob("kafka-clients-*.jar"), *JARS.glob("slf4j-*.jar")]
    return ":".join(map(str, paths))


def is_outdated(product: Path, source: Path) -> bool:
    return not product.exists() or product.stat().st_mtime < source.stat().st_mtime
