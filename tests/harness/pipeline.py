"""A node or a cluster with the programs around it, as the tests of pipelines, archives and mirrors need them."""

import contextlib
import os
import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.harness.check import Failure, check
from tests.harness.cluster import cluster_in
from tests.harness.node import node_in
from tests.harness.process import Process
from tests.harness.programs import ROOT
from tests.harness.wait import wait_for

# What the functions of tests/pipelines/install.sh have installed.
INSTALLED = ROOT / "target/pipelines"
# Has only the packages that the manual tells users to install for the example programs.
PYTHON = INSTALLED / "python/bin/python3"
# What tests/archive/install has installed.
DUCKDB = ROOT / "target/archive/bin/duckdb"
STARTED = time.monotonic()


def say(text: str) -> None:
    print(f"{time.monotonic() - STARTED:5.1f} s  {text}", flush=True)


def add_to_path(*programs: Path) -> None:
    """Lets all later commands find these programs by their names."""
    os.environ["PATH"] = ":".join([*(str(program.parent) for program in programs), os.environ["PATH"]])


def configured(file: Path, replacements: dict[str, object]) -> str:
    """Returns a configuration with the addresses and paths of this run in place of those on the page."""
    text = file.read_text()
    for old in replacements:
        check(old in text, f"{file} does not contain {old}")
    return re.sub("|".join(map(re.escape, replacements)), lambda match: str(replacements[match[0]]), text)


def debian_environment(root: Path, *libraries: str) -> dict[str, str]:
    """Returns the environment for programs that install_debian has unpacked, with further folders of libraries."""
    folders = [*root.glob("lib/*-linux-gnu"), *root.glob("usr/lib/*-linux-gnu"), *(root / folder for folder in libraries)]
    return dict(os.environ, LD_LIBRARY_PATH=":".join(map(str, [root / "usr/lib", *folders])))


class Pipeline:
    """One run: its folder, its broker and its other processes. In a cluster, `broker` is the first node.

    It starts the broker at once. `cleanup` ends all processes.
    """

    def __init__(
        self, binary: str, folder: Path, cleanup: contextlib.ExitStack, *settings: str, nodes: int = 1
    ) -> None:
        self.binary, self.folder, self.cleanup = binary, folder, cleanup
        self.processes: list[Process] = []
        (folder / "broker").mkdir()
        self.cluster = cluster_in(binary, folder / "broker", nodes, *settings) if nodes > 1 else None
        if self.cluster:
            self.broker = self.cluster.brokers[1]
            cleanup.callback(self.cluster.end)
        else:
            self.broker = node_in(binary, folder / "broker", *settings)
            cleanup.callback(self.broker.kill)
        (self.cluster or self.broker).start()
        self.address = (self.cluster or self.broker).address
        say(f"the broker listens on {self.address}; files and logs are in {folder}")

    def start(self, name: str, *command: object, **options: Any) -> Process:
        """Starts a process that is killed at the end of the run. The options are those of Popen."""
        process = Process(self.folder / f"{name}.log", [str(word) for word in command], {"cwd": self.folder} | options)
        self.processes.append(process)
        self.cleanup.callback(process.kill)
        process.start()
        return process

    def call(self, *command: object, **options: Any) -> str:
        """Runs a command to its end and returns what it printed."""
        words = [str(word) for word in command]
        done = subprocess.run(words, capture_output=True, text=True, cwd=self.folder, timeout=600, **options)
        check(done.returncode == 0, f"{' '.join(words)} ended with status {done.returncode}:\n{(done.stdout + done.stderr)[-3000:]}")
        return str(done.stdout)

    def highwater(self, *arguments: object, **options: Any) -> str:
        return self.call(self.binary, *arguments, "-b", self.address, **options)

    def check_rejected(self, message: str, *command: object) -> None:
        """Checks that a command fails with this message."""
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True, cwd=self.folder, timeout=120)
        check(done.returncode and message in done.stderr and "Traceback" not in done.stderr, f"expected {message!r}, got {done}")

    def wait_for[T](self, what: str, condition: Callable[[], T | None], seconds: float = 300, interval: float = 0.1) -> T:
        """Returns the first true result of the condition. Fails at once if a process has failed."""
        return wait_for(what, condition, seconds, interval, self.check_processes)

    def check_processes(self) -> None:
        for one in self.processes:
            if one.process and one.process.poll():
                raise Failure(f"{one.log.stem} ended with status {one.process.returncode}:\n{one.output()[-3000:]}")
        check(not self.broker.process or self.broker.process.poll() is None, f"the broker ended: see {self.broker.log}")
