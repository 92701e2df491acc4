"""The clients of the scenarios, and what their readers have said."""

import collections
import dataclasses
import pathlib
import subprocess
import sys
import threading

from tests.harness.programs import DEBUG_BUILD, INTEROP, ROOT, java_client

# A topic and the number of one of its partitions.
Partition = tuple[str, int]


@dataclasses.dataclass
class Client:
    program: list[object]
    modes: list[str]
    tells_position: bool = False


BOTH = ["assigned", "classic"]
PYTHON: list[object] = [sys.executable, "-B", ROOT / "tests/interop/python/watcher.py"]

# To add a client, write a program that does what python/watcher.py does, and add a line here.
CLIENTS = {
    "java": Client([*java_client("4.4", "Watcher")], [*BOTH, "cooperative", "consumer"], True),
    "librdkafka": Client([*PYTHON, "confluent-kafka"], [*BOTH, "consumer"], True),
    "franz-go": Client([INTEROP / "go-watcher", "franz-go"], BOTH),
    "sarama": Client([INTEROP / "go-watcher", "sarama"], BOTH),
    "sarama-1.46": Client([INTEROP / "go-watcher-sarama-1.46", "sarama"], BOTH),
    "kafka-go": Client([INTEROP / "go-watcher", "kafka-go"], BOTH),
    "aiokafka": Client([*PYTHON, "aiokafka"], BOTH, True),
    "kafkajs": Client(["node", INTEROP / "node/watcher.js"], ["classic"]),
    "rskafka": Client([INTEROP / "rskafka/debug/rskafka-watcher"], ["assigned"]),
    "highwater": Client([DEBUG_BUILD / "watcher"], [*BOTH, "consumer"], True),
}


class Reader:
    """One client in one mode, which reads the two topics of one event."""

    def __init__(self, event: str, client: str, mode: str, topics: list[str]) -> None:
        self.mode = mode
        self.name = f"{event}.{client}.{mode}"
        self.argument = ":".join([self.name, mode, *topics])
        self.tells_position = CLIENTS[client].tells_position
        # How often it got each value from a partition.
        self.got: collections.Counter[tuple[Partition, str]] = collections.Counter()
        self.positions: dict[Partition, int] = {}
        self.last_error = ""

    def take(self, word: str, rest: list[str]) -> None:
        if word == "got":
            topic, partition, _offset, *value = rest
            self.got[(topic, int(partition)), "".join(value)] += 1
        elif word == "position":
            topic, partition, offset = rest
            self.positions[topic, int(partition)] = int(offset)
        elif word == "error":
            self.last_error = " ".join(rest)[:200]


class Watcher:
    """The process that runs readers of one client."""

    def __init__(self, client: str, address: str, readers: list[Reader], log: pathlib.Path) -> None:
        self.readers = {reader.name: reader for reader in readers}
        command = [*map(str, CLIENTS[client].program), address, *(reader.argument for reader in readers)]
        with log.open("ab") as errors:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        assert self.process.stdout
        for line in self.process.stdout:
            # The last line of a killed process may be cut.
            if line.endswith("\n"):
                name, word, *rest = line.split()
                self.readers[name].take(word, rest)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
