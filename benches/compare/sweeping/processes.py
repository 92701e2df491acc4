"""Runs programs, and waits for them with a time limit."""

import contextlib
import select
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

TIMEOUT_S = 120

Process = subprocess.Popen[bytes]


def run(*command: object) -> str:
    words = [str(word) for word in command]
    done = subprocess.run(words, capture_output=True, text=True, timeout=TIMEOUT_S)
    if done.returncode:
        raise RuntimeError(f"{' '.join(words)}: {done.stdout} {done.stderr}")
    return done.stdout


@contextlib.contextmanager
def started(command: Sequence[object], log: Path) -> Iterator[Process]:
    """Kills the process after the block. Its pipes have no buffers, so that `read_line` can wait for them."""
    words = [str(word) for word in command]
    with log.open("ab") as errors, subprocess.Popen(words, bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors) as process:
        try:
            yield process
        finally:
            process.kill()


def has_output(process: Process, timeout_s: float) -> bool:
    assert process.stdout
    readable, _, _ = select.select([process.stdout], [], [], timeout_s)
    return bool(readable)


def read_line(process: Process, name: str) -> str:
    assert process.stdout
    if not has_output(process, TIMEOUT_S):
        raise TimeoutError(f"{name} has not answered for {TIMEOUT_S} s")

    line = process.stdout.readline()
    if not line:
        raise RuntimeError(f"{name} has ended")
    return line.decode()
