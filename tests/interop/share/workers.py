"""Starts the workers of each client, and collects what they print. worker.py describes the lines."""

import subprocess
import sys
import threading
import time
from dataclasses import dataclass
from pathlib import Path

from tests.harness.check import Failure
from tests.harness.programs import INTEROP, java_client

HERE = Path(__file__).resolve().parent
PROGRAMS = {
    "java": java_client("4.4", "ShareWorker"),
    "franz-go": [f"{INTEROP}/go-clients", "share"],
    "librdkafka": [sys.executable, "-B", f"{HERE}/worker.py"],
}
DEADLINE_S = 60
# A partition and an offset.
Position = tuple[int, int]


@dataclass
class Delivery:
    """One record at one worker. The times are those of `time.monotonic` at which the test read the lines."""

    client: str
    position: Position
    verdict: str
    time: float
    confirmed: float | None = None


class Worker:
    def __init__(self, client: str, arguments: list[str], log: Path) -> None:
        self.client, self.log = client, log
        self.deliveries: list[Delivery] = []
        self.errors: list[str] = []
        with log.open("w") as file:
            self.process = subprocess.Popen([*PROGRAMS[client], *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=file, text=True)
        self.reading = threading.Thread(target=self.read, daemon=True)
        self.reading.start()

    def read(self) -> None:
        assert self.process.stdout
        pending: list[Delivery] = []
        for line in self.process.stdout:
            match line.split():
                case ["got", partition, offset, verdict]:
                    pending.append(Delivery(self.client, (int(partition), int(offset)), verdict, time.monotonic()))
                    self.deliveries.append(pending[-1])
                case ["confirmed", partition]:
                    for delivery in pending:
                        if delivery.position[0] == int(partition):
                            delivery.confirmed = time.monotonic()
                case ["committed"]:
                    pending = []
                case _:
                    self.errors.append(line.strip())

    def leave(self) -> None:
        assert self.process.stdin
        self.process.stdin.close()
        try:
            status = self.process.wait(DEADLINE_S)
        except subprocess.TimeoutExpired:
            raise Failure(f"a worker did not leave within {DEADLINE_S} s: {self}") from None
        self.reading.join()
        if status:
            raise Failure(f"a worker failed while it left: {self}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        self.reading.join()

    def __str__(self) -> str:
        confirmed = sum(delivery.confirmed is not None for delivery in self.deliveries)
        counts = f"{len(self.deliveries)} deliveries, {confirmed} confirmed, exit status {self.process.poll()}"
        return f"{self.client}: {counts}; last errors {self.errors[-2:]}; log: {self.log.read_text()[-1000:]}"
