"""Three nodes of Highwater or of Apache Kafka, which clients reach through a relay."""

import os
import subprocess
from pathlib import Path
from typing import Protocol

from tests.harness.cluster import cluster_in
from tests.harness.programs import ROOT
from tests.interop.scenarios.relay import Relay

NODES = (1, 2, 3)
SETTINGS = [
    "auto.create.topics.enable=false",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found=true",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=3",
    "log.cleaner.backoff.ms=500",
    "log.cleaner.dedupe.buffer.size=4194304",
]
# Kafka's controllers cannot start unless they are super users. So they log in, and ACLs still apply to the anonymous clients.
CONTROLLER_LOGIN = [
    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "sasl.mechanism.controller.protocol=PLAIN",
    "listener.name.controller.sasl.enabled.mechanisms=PLAIN",
    "listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required"
    ' username="node" password="test" user_node="test";',
    "super.users=User:node",
]


class Servers(Protocol):
    address: str
    # Whether compaction removes a tombstone at the end of a partition.
    erases_last_tombstone: bool

    def start(self) -> None: ...
    def stop_node(self, node: int) -> None: ...
    def start_node(self, node: int) -> None: ...
    def process_id(self, node: int) -> int: ...
    def end(self) -> None: ...


class Highwater:
    erases_last_tombstone = True

    def __init__(self, binary: str, folder: Path, relay: Relay) -> None:
        self.cluster = cluster_in(binary, folder, len(NODES), *SETTINGS)
        addresses = []
        for broker in self.cluster.brokers.values():
            addresses.append(relay.add(int(broker.address.rsplit(":", 1)[1])))
            broker.command += ["--advertise", addresses[-1]]
        self.address = ",".join(addresses)

    def start(self) -> None:
        self.cluster.start()

    def stop_node(self, node: int) -> None:
        self.cluster.brokers[node].stop()

    def start_node(self, node: int) -> None:
        self.cluster.brokers[node].start()

    def process_id(self, node: int) -> int:
        return self.cluster.brokers[node].pid

    def end(self) -> None:
        self.cluster.end()


class Kafka:
    erases_last_tombstone = False

    def __init__(self, relay: Relay) -> None:
        # The script takes the next two ports too, and three more from 100 above.
        first_port = int(os.environ.get("KAFKA_PORT", "19092"))
        self.addresses = {node: relay.add(first_port + node - 1) for node in NODES}
        self.address = ",".join(self.addresses.values())

    def start(self) -> None:
        advertised = [f"{node}:advertised.listeners=PLAINTEXT://{address}" for node, address in self.addresses.items()]
        self.script("start", len(NODES), *SETTINGS, *CONTROLLER_LOGIN, *advertised)

    def stop_node(self, node: int) -> None:
        self.script("halt", node)

    def start_node(self, node: int) -> None:
        self.script("resume", node)

    def process_id(self, node: int) -> int:
        process_ids = dict(line.split() for line in self.script("pids").splitlines())
        return int(process_ids[str(node)])

    def end(self) -> None:
        self.script("stop")

    def script(self, *arguments: object) -> str:
        # These brokers end before the JVM's second compiler would pay.
        environment = {"KAFKA_JVM": "-Xmx400m -XX:TieredStopAtLevel=1", **os.environ}
        command = [str(ROOT / "benches/compare/kafka/kafka"), *map(str, arguments)]
        return subprocess.check_output(command, cwd=ROOT, env=environment, text=True)
