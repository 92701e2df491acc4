"""Programs that a test starts, stops and starts again."""

import contextlib
import os
import select
import signal
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, Self

STOP_TIMEOUT_S = 120

Words = Sequence[str | Path]


class Server:
    """A program that prints a line when it is ready. It can be started again, and appends to its log or to our standard error."""

    def __init__(self, command: Words, log: Path | None = None, env: dict[str, str] | None = None) -> None:
        self.command = [str(word) for word in command]
        self.log = log
        self.env = env
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def pid(self) -> int:
        assert self.process, "the server is stopped"
        return self.process.pid

    @contextlib.contextmanager
    def running(self, end: signal.Signals = signal.SIGKILL) -> Iterator[Self]:
        try:
            self.start()
            yield self
        finally:
            self.stop(end)

    def start(self) -> None:
        self.launch()
        self.wait_until_ready()

    def launch(self) -> None:
        """Does not wait. Launch all nodes of a cluster first, because each is ready only once it has reached the others."""
        with self.log.open("ab") if self.log else contextlib.nullcontext() as log:
            self.process = subprocess.Popen(self.command, env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)

    def wait_until_ready(self, timeout_s: float | None = None) -> bytes:
        """Returns the line that the server has printed."""
        assert self.process and self.process.stdout
        if timeout_s and not select.select([self.process.stdout], [], [], timeout_s)[0]:
            raise TimeoutError(f"the server is not ready after {timeout_s} s: {self.read_log()[-1000:]}")

        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError(f"the server has not started: {self.read_log()[-1000:]}")
        return line

    def send_signal(self, number: signal.Signals) -> None:
        if self.process:
            self.process.send_signal(number)

    def wait(self) -> int | None:
        """Waits for the end, and kills a server that takes too long. Returns the exit status, or None if it was stopped before."""
        if not self.process:
            return None
        try:
            self.process.wait(STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self.process.kill()

        status = self.process.wait()
        self.process = None
        return status

    def stop(self, end: signal.Signals = signal.SIGTERM) -> int | None:
        self.send_signal(end)
        return self.wait()

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    def read_log(self) -> str:
        return self.log.read_text(errors="replace") if self.log else ""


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
            self.process.wait(STOP_TIMEOUT_S)
            self.process = None

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    def output(self) -> str:
        return self.log.read_text(errors="replace")


def start_together(servers: Sequence[Server]) -> None:
    for server in servers:
        server.launch()
    for server in servers:
        server.wait_until_ready()


def memory_kib(pid: int, field: str) -> int:
    """Returns a field of the process's status, such as VmHWM."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"{field}:"))
