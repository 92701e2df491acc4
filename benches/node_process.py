"""Runs one node for a benchmark. The folders of the benchmarks that use this file link to it."""

import contextlib
import json
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ANY_PORTS = ("--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0")


@dataclass
class ReadyNode:
    pid: int
    # What the node prints once it is ready, such as its addresses `kafka` and `http`.
    banner: dict[str, Any]


@contextlib.contextmanager
def serve(
    program: str,
    directory: Path,
    *flags: str,
    addresses: Sequence[str] = ANY_PORTS,
    wrapper: Sequence[str] = (),
    env: dict[str, str] | None = None,
    log: Path | None = None,
    end: signal.Signals = signal.SIGKILL,
) -> Iterator[ReadyNode]:
    """Starts a node, waits until it is ready, and sends it the signal `end` after the block.

    `wrapper` is a command that runs the node under its own process id. Without `log`, the node logs to standard error.
    """
    command = [*wrapper, program, "serve", "--json", "--dir", str(directory), *addresses, *flags]
    with (
        log.open("w") if log else contextlib.nullcontext() as errors,
        subprocess.Popen(command, env=env, stdout=subprocess.PIPE, stderr=errors) as process,
    ):
        try:
            assert process.stdout
            line = process.stdout.readline()
            if not line:
                sys.exit(f"the node has not started\n{log.read_text() if log else ''}".rstrip())
            yield ReadyNode(process.pid, json.loads(line))
        finally:
            process.send_signal(end)
