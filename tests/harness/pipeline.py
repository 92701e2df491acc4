"""What the drivers of all pipelines share: a broker and other processes in a temporary folder, waiting, and checks."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, TypeVar

import waiting
from launcher import Cluster, node_in

ROOT = Path(__file__).resolve().parents[2]
INSTALLED = ROOT / "target/pipelines"
# Short runs on few cores gain nothing from the optimizing compiler or a parallel collector.
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
STARTED = time.monotonic()
T = TypeVar("T")


class Failure(Exception):
    """The pipeline did not do what its page says."""


def say(text: str) -> None:
    print(f"{time.monotonic() - STARTED:5.1f} s  {text}", flush=True)


def check(condition: object, problem: str) -> None:
    if not condition:
        raise Failure(problem)


def check_equal(what: str, actual: dict[Any, Any], expected: dict[Any, Any]) -> None:
    wrong = [key for key in expected | actual if key not in actual or key not in expected or actual[key] != expected[key]]
    examples = "; ".join(f"{key!r} is {actual.get(key)!r:.400}, expected {expected.get(key)!r:.400}" for key in wrong[:3])
    check(not wrong, f"{what}: {len(wrong)} of {len(expected)} differ: {examples}")


def check_page(page: Path, *files: Path) -> None:
    """Checks that the page shows each file in full, in a fenced block."""
    text = page.read_text()
    for file in files:
        check(f"\n{file.read_text()}```\n" in text, f"{page} differs from {file}: copy the file into the page")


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


class Process:
    """A program in a process group of its own, with its output in a file. It can be started again."""

    def __init__(self, log: Path, command: list[str], options: dict[str, Any]) -> None:
        self.log, self.command, self.options = log, command, options
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        with self.log.open("ab") as log:
            options: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log} | self.options
            self.process = subprocess.Popen(self.command, start_new_session=True, **options)

    def stop(self, how: signal.Signals = signal.SIGTERM) -> None:
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, how)
            self.process.wait(120)
            self.process = None

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    def output(self) -> str:
        return self.log.read_text(errors="replace")


class Pipeline:
    """One run: its folder, its broker and its other processes. In a cluster, `broker` is the first node."""

    def __init__(self, folder: Path, cleanup: contextlib.ExitStack, *settings: str, nodes: int = 1) -> None:
        self.folder, self.cleanup = folder, cleanup
        self.processes: list[Process] = []
        (folder / "broker").mkdir()
        self.cluster = Cluster(os.environ["HIGHWATER"], folder / "broker", nodes, *settings) if nodes > 1 else None
        if self.cluster:
            self.broker = self.cluster.brokers[1]
            cleanup.callback(self.cluster.end)
        else:
            self.broker = node_in(os.environ["HIGHWATER"], folder / "broker", *settings)
            cleanup.callback(self.broker.kill)
        (self.cluster or self.broker).start()
        self.address = (self.cluster or self.broker).address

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
        return self.call(os.environ["HIGHWATER"], *arguments, "-b", self.address, **options)

    def check_rejected(self, message: str, *command: object) -> None:
        """Checks that a command fails with this message."""
        done = subprocess.run([str(word) for word in command], capture_output=True, text=True, cwd=self.folder, timeout=120)
        check(done.returncode and message in done.stderr and "Traceback" not in done.stderr, f"expected {message!r}, got {done}")

    def wait_for(self, what: str, condition: Callable[[], T | None], seconds: float = 300, interval: float = 0.1) -> T:
        """Returns the first true result of the condition. Fails at once if a process has failed."""
        result = waiting.until(condition, seconds, self.check_processes, interval)
        if not result:
            raise Failure(f"waited {seconds} s for {what}")
        return result

    def check_processes(self) -> None:
        for one in self.processes:
            if one.process and one.process.poll():
                raise Failure(f"{one.log.stem} ended with status {one.process.returncode}:\n{one.output()[-3000:]}")
        check(not self.broker.process or self.broker.process.poll() is None, f"the broker ended: see {self.broker.log}")


@contextlib.contextmanager
def pipeline(name: str, *settings: str, nodes: int = 1) -> Iterator[Pipeline]:
    """Starts a broker with these settings, and ends all processes afterwards. A failed run keeps its folder."""
    for ending in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    folder = Path(tempfile.mkdtemp(prefix=f"highwater-{name}-"))
    try:
        with contextlib.ExitStack() as cleanup:
            run = Pipeline(folder, cleanup, *settings, nodes=nodes)
            say(f"the broker listens on {run.address}; files and logs are in {folder}")
            yield run
    except Failure as failure:
        sys.exit(f"{name} FAILED: {failure}\nfiles and logs are in {folder}")
    shutil.rmtree(folder)
