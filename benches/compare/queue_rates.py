"""Measures Kafka's own share consumer on this build, an older one and Kafka, and push on the two builds. They take turns."""

import argparse
import contextlib
import pathlib
import socket
import statistics
from collections import defaultdict

from benches.compare.brokers import Before, Broker, Build, Highwater, Kafka
from benches.compare.java_clients import fetch_jars, tool
from benches.compare.load import create, run
from benches.compare.queue_load import finish, load, prepare, start

TOPIC = "jobs"


def share_consumer(broker: Broker, group: str, records: int) -> float:
    run("highwater", "group", "alter", group, "--set", "share.auto.offset.reset=earliest", *broker.client)
    printed = tool("ShareConsumerPerformance", broker, TOPIC, records, "--group", group, "--timeout", "60000")
    names, figures = (line.split(", ") for line in printed.splitlines() if ", " in line)
    return float(figures[names.index("nMsg.sec")])


def push(broker: Broker, name: str, records: int) -> float:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        address = f"127.0.0.1:{probe.getsockname()[1]}"
    sink = start("sink", broker, TOPIC, "-listen", address, "-records", records, "-for", "60s")
    run("highwater", "subscription", "create", name, "--topic", TOPIC, "--url", f"http://{address}/", "--start", "earliest", *broker.client)
    rate = finish(sink)["per_second"]
    run("highwater", "subscription", "delete", name, "--yes", *broker.client)
    return rate


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=pathlib.Path)
    parser.add_argument("before", type=pathlib.Path, help="the older build")
    parser.add_argument("--records", type=int, default=400_000)
    parser.add_argument("--rounds", type=int, default=5)
    given = parser.parse_args()
    prepare(given.binary)
    fetch_jars()
    Build.programs["before"] = str(given.before.resolve())
    Before.settings = Highwater.settings

    brokers: list[Highwater | Kafka] = [Highwater(1, 0), Before(1, 0), Kafka(1, 0)]
    rates = defaultdict(list)
    with contextlib.ExitStack() as running:
        for broker in brokers:
            running.callback(broker.stop)
            broker.start("defaults")
            create(broker, TOPIC, 1)
            load("fill", broker, TOPIC, "-records", given.records, "-batch", 100)
        for number in range(given.rounds):
            for broker in brokers[:: -1 if number % 2 else 1]:
                rates["share consumer", broker.name].append(share_consumer(broker, f"group-{number}", given.records))
                if isinstance(broker, Highwater):
                    rates["push", broker.name].append(push(broker, f"push-{number}", given.records))

    print("| load | server | records/s, median | least | most |\n|---|---|---|---|---|")
    for (what, server), figures in sorted(rates.items()):
        print(f"| {what} | {server} | {statistics.median(figures):,.0f} | {min(figures):,.0f} | {max(figures):,.0f} |")


if __name__ == "__main__":
    main()
