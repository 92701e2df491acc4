"""What the two queue benchmarks share: the load generator in `share_load`, and subscriptions that push to it."""

import json
import pathlib
import socket
import subprocess
import sys

from benches.compare.brokers import DATA, HERE, Broker, Build
from benches.compare.load import run

PROGRAM = DATA / "share_load"
Figures = dict[str, float]


def prepare(binary: pathlib.Path) -> None:
    """Builds the load generator, and names the broker to measure."""
    if not binary.is_file():
        sys.exit(f"{binary} is not a file: build the broker with `cargo build --release -p highwater`")
    Build.programs["highwater"] = str(binary.resolve())
    DATA.mkdir(parents=True, exist_ok=True)
    subprocess.run(["go", "build", "-mod=readonly", "-o", PROGRAM, "."], cwd=HERE / "share_load", check=True)


def start(command: str, broker: Broker, topic: str, *options: object) -> subprocess.Popen[str]:
    common = ["-bootstrap", broker.address, "-pids", ",".join(map(str, broker.pids)), "-topic", topic]
    return subprocess.Popen([str(PROGRAM), command, *common, *map(str, options)], stdout=subprocess.PIPE, text=True)


def finish(process: subprocess.Popen[str]) -> Figures:
    printed, _ = process.communicate()
    if process.returncode:
        sys.exit(f"{process.args!r} failed")
    return json.loads(printed)


def load(command: str, broker: Broker, topic: str, *options: object) -> Figures:
    return finish(start(command, broker, topic, *options))


def subscribe(broker: Broker, topic: str, *options: str) -> str:
    """Creates a subscription to a free port of this host, and returns its address."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    run("highwater", "subscription", "create", f"push-{topic}", "--topic", topic, "--url", f"http://{address}/", *options, *broker.client)
    return address
