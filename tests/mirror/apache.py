"""A cluster of Apache Kafka with TLS, SCRAM and ACLs."""

import os
from pathlib import Path

from tests.harness.pipeline import INSTALLED, Pipeline
from tests.harness.ports import free_port
from tests.harness.process import Process
from tests.harness.programs import JAVA

CLUSTER_ID = "Hh1ghwaterRehearsalAAA"


class Kafka:
    """Clients log in at `address`. At `inside`, where the brokers talk to each other, everybody is an administrator."""

    def __init__(self, run: Pipeline, release: str, nodes: int, certificate: Path) -> None:
        self.run, self.release = run, release
        self.java = [*JAVA, "-Xmx400m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{INSTALLED}/kafka-{release}/*"]
        self.ports = {node: {name: free_port() for name in ("CLIENTS", "INSIDE", "CONTROLLER")} for node in range(1, nodes + 1)}
        self.address, self.inside = (",".join(f"127.0.0.1:{ports[name]}" for ports in self.ports.values()) for name in ("CLIENTS", "INSIDE"))
        self.key_store = run.folder / "kafka.pem"
        self.key_store.write_text((certificate / "tls.key").read_text() + (certificate / "tls.crt").read_text())

        self.brokers: dict[int, Process] = {}
        for node in self.ports:
            file = run.folder / f"kafka-{node}.properties"
            file.write_text("".join(f"{name}={value}\n" for name, value in self.settings(node).items()))
            run.call(*self.java, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", file)
        for node in self.ports:
            self.brokers[node] = run.start(f"kafka-{node}", *self.java, "kafka.Kafka", f"kafka-{node}.properties")

    def settings(self, node: int) -> dict[str, object]:
        replicas = len(self.ports)
        return {
            "process.roles": "broker,controller",
            "node.id": node,
            "log.dirs": self.run.folder / f"kafka-{node}",
            "controller.quorum.voters": ",".join(f"{voter}@127.0.0.1:{ports['CONTROLLER']}" for voter, ports in self.ports.items()),
            "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port in self.ports[node].items()),
            "listener.security.protocol.map": "CLIENTS:SASL_SSL,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "controller.listener.names": "CONTROLLER",
            "inter.broker.listener.name": "INSIDE",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": self.key_store,
            "sasl.enabled.mechanisms": "SCRAM-SHA-512",
            "listener.name.clients.scram-sha-512.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS",
            "auto.create.topics.enable": "false",
            "default.replication.factor": replicas,
            "min.insync.replicas": min(replicas, 2),
            "offsets.topic.replication.factor": replicas,
            "offsets.topic.num.partitions": 3,
            "transaction.state.log.replication.factor": replicas,
            "transaction.state.log.min.isr": min(replicas, 2),
            "transaction.state.log.num.partitions": 3,
            "share.coordinator.state.topic.replication.factor": replicas,
            "share.coordinator.state.topic.min.isr": min(replicas, 2),
            "share.coordinator.state.topic.num.partitions": 1,
            "group.initial.rebalance.delay.ms": 0,
            "log.cleaner.backoff.ms": 1000,
            "log.cleaner.dedupe.buffer.size": 4 << 20,
            "log.retention.ms": -1,
        }

    def admin(self, *arguments: object, text: str | None = None) -> str:
        """Runs a command of Highwater against Kafka."""
        environment = {name: value for name, value in os.environ.items() if name != "HIGHWATER_TLS"}
        return self.run.call(self.run.binary, *arguments, "-b", self.inside, env=environment, input=text)

    def dump_metadata(self) -> str:
        tool = "kafka.tools.DumpLogSegments" if self.release == "3.9" else "org.apache.kafka.tools.DumpLogSegments"
        files = sorted((self.run.folder / "kafka-1/__cluster_metadata-0").glob("*.log"))
        return self.run.call(*self.java, tool, "--cluster-metadata-decoder", "--files", ",".join(map(str, files)))
