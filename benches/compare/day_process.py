"""Runs a client of day_clients.py as a process, with the library that it needs."""

import contextlib
import json
import os
import subprocess
import sys
from collections.abc import Iterator

from benches.compare.brokers import DATA, ROOT
from benches.compare.case import Figures

LIBRARY_VERSION = "2.16.2"
LIBRARY = DATA / f"confluent-kafka-{LIBRARY_VERSION}-{sys.implementation.cache_tag}"


def install() -> None:
    if not (LIBRARY / ".done").exists():
        pip = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
        subprocess.run([*pip, "--upgrade", "--target", str(LIBRARY), f"confluent-kafka=={LIBRARY_VERSION}"], check=True)
        (LIBRARY / ".done").touch()


@contextlib.contextmanager
def started(role: str, **arguments: object) -> Iterator[subprocess.Popen[str]]:
    command = [sys.executable, "-m", "benches.compare.day_clients", role, json.dumps(arguments)]
    environment = os.environ | {"PYTHONPATH": f"{LIBRARY}:{ROOT}"}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as client:
        try:
            yield client
        finally:
            client.kill()


def figures(client: subprocess.Popen[str]) -> Figures:
    """Waits for the end of the client."""
    output, errors = client.communicate()
    if client.returncode:
        raise subprocess.CalledProcessError(client.returncode, client.args, stderr=errors)
    return json.loads(output)
