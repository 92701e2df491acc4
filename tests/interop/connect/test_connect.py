"""Tests Kafka Connect: a distributed worker copies lines from one file through the broker to another file.

In the end the second file must have every line in order. After a kill lines may be repeated, but none that both connectors had
committed. With exactly-once, the source writes in transactions and is killed inside them, and the topic must have each line once.
"""

import json
import pathlib
import subprocess
import threading
import time
import urllib.error
import urllib.request

import pytest
from confluent_kafka import Consumer, IsolationLevel, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, OffsetSpec, ResourceType

from tests.harness.check import Failure
from tests.harness.node import Node, node_in
from tests.harness.ports import free_port
from tests.harness.programs import INTEROP, JAVA
from tests.harness.wait import wait_for

# A killed worker is a JVM that starts again, which takes more than a minute on a busy host.
DEADLINE = 180
INTERNAL = {"config": "connect-configs", "offset": "connect-offsets", "status": "connect-status"}
CONNECTORS = {
    "source": {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "topic": "lines"},
    "sink": {"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "topics": "lines",
             "consumer.override.session.timeout.ms": "6000", "consumer.override.heartbeat.interval.ms": "500"},
}  # fmt: skip
EXACTLY_ONCE = {
    "source": {"exactly.once.support": "required", "transaction.boundary": "interval", "transaction.boundary.interval.ms": "2000"},
    "sink": {"consumer.override.isolation.level": "read_committed"},
}


class Worker:
    def __init__(self, bootstrap: str, directory: pathlib.Path, exactly_once: bool) -> None:
        self.url = f"http://127.0.0.1:{free_port()}"
        self.log = directory / "worker.log"
        self.refusal: str | None = None
        self.properties = directory / "worker.properties"
        settings = {
            "bootstrap.servers": bootstrap, "group.id": "connect", "listeners": self.url, "plugin.discovery": "service_load",
            "key.converter": "org.apache.kafka.connect.storage.StringConverter",
            "value.converter": "org.apache.kafka.connect.storage.StringConverter",
            "offset.storage.partitions": 5, "status.storage.partitions": 2, "offset.flush.interval.ms": 1000,
            "session.timeout.ms": 6000, "heartbeat.interval.ms": 500, "scheduled.rebalance.max.delay.ms": 0,
            "connector.client.config.override.policy": "All", "exactly.once.source.support": "enabled" if exactly_once else "disabled",
        }  # fmt: skip
        for kind, topic in INTERNAL.items():
            settings |= {f"{kind}.storage.topic": topic, f"{kind}.storage.replication.factor": 1}
        self.properties.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))

    def start(self):
        flags = ["-Xmx256m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [*JAVA, *flags, "-cp", f"{INTEROP}/connect/*", "org.apache.kafka.connect.cli.ConnectDistributed", self.properties],
                stdout=log, stderr=log,
            )  # fmt: skip

    def kill(self):
        self.process.kill()
        self.process.wait()

    def ask(self, path, body=None):
        """The worker's answer; None while it does not answer, or not yet."""
        request = urllib.request.Request(self.url + path, method="PUT" if body else "GET",
                                         data=json.dumps(body).encode() if body else None,
                                         headers={"Content-Type": "application/json"})  # fmt: skip
        try:
            with urllib.request.urlopen(request, timeout=10) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as refusal:
            self.refusal = f"{refusal.code} {refusal.read().decode()}"
        except OSError as failure:
            self.refusal = repr(failure)
        return None

    def is_running(self, connector):
        status = self.ask(f"/connectors/{connector}/status")
        states = [status["connector"], *status["tasks"]] if status else []
        failed = [one for one in states if one["state"] == "FAILED"]
        if failed:
            raise Failure(f"{connector} failed: {failed}")
        return len(states) > 1 and all(one["state"] == "RUNNING" for one in states)


class Lines:
    """Appends numbered lines to a file until it is told to stop."""

    def __init__(self, path):
        self.path, self.count, self.stopping = path, 0, threading.Event()
        self.running = threading.Thread(target=self.run, daemon=True)
        self.running.start()

    def run(self):
        with open(self.path, "w", buffering=1) as file:
            while not self.stopping.wait(0.005):
                file.write(f"line {self.count}\n")
                self.count += 1

    def stop(self):
        self.stopping.set()
        self.running.join()


class Copy:
    def __init__(self, broker: Node, directory: pathlib.Path, exactly_once: bool) -> None:
        self.broker, self.worker = broker, Worker(broker.address, directory, exactly_once)
        self.exactly_once = exactly_once
        self.source, self.sink = directory / "source.txt", directory / "sink.txt"
        self.sink.touch()
        self.lines = Lines(self.source)
        self.took: dict[str, float] = {}
        self.kept: list[tuple[int, int]] = []

    def run(self):
        self.worker.start()
        self.until("start", lambda: self.worker.ask("/connectors") is not None)
        for name, config in CONNECTORS.items():
            config = config | {"name": name, "tasks.max": "1", "file": str(getattr(self, name))}
            config |= EXACTLY_ONCE[name] if self.exactly_once else {}
            self.until(f"create the {name}", lambda: self.worker.ask(f"/connectors/{name}/config", config))
        self.passes_on("first lines")
        self.internal_topics_are_compacted()
        self.keep("first commit")
        self.wait_for_transaction()
        self.worker.kill()
        self.worker.start()
        self.passes_on("worker killed")
        self.wait_for_transaction()
        self.broker.kill()
        self.broker.start()
        self.passes_on("broker killed")
        self.keep("next commit")
        self.wait_for_transaction()
        self.worker.kill()
        self.broker.kill()
        self.broker.start()
        self.worker.start()
        self.passes_on("both killed")
        self.lines.stop()
        self.until("the rest", lambda: f"line {self.lines.count - 1}\n" in self.sink.read_text())
        return self.judge()

    def until(self, what, is_so):
        def story():
            lines = f"{self.lines.count} lines written, the sink has {self.sink_lines()[-1:]}"
            return f"the step '{what}'; {lines}; the worker last refused with {self.worker.refusal}"

        def check_worker():
            if self.worker.process.poll() is not None:
                raise Failure(f"{what}: the worker ended with {self.worker.process.returncode}")

        begun = time.monotonic()
        wait_for(story, is_so, DEADLINE, 0.05, check_worker)
        self.took[what] = time.monotonic() - begun

    def passes_on(self, what):
        """Waits until both connectors run and the sink has a line that was written from now on."""
        first = self.lines.count
        self.until(what, lambda: any(int(line.split()[1]) >= first for line in self.sink_lines()[-1:])
                   and all(self.worker.is_running(one) for one in CONNECTORS))  # fmt: skip

    def admin(self):
        # A new one each time: librdkafka's would ask with the leader epoch from before a restart, and be fenced.
        return AdminClient({"bootstrap.servers": self.broker.address, "log_level": 0})

    def latest_offset(self, isolation: IsolationLevel) -> int:
        admin = self.admin()
        latest = admin.list_offsets({TopicPartition("lines", 0): OffsetSpec.latest()}, isolation_level=isolation)
        return next(iter(latest.values())).result().offset

    def wait_for_transaction(self) -> None:
        """Waits until an exactly-once source has just written to a new transaction."""
        if self.exactly_once:
            stable = self.latest_offset(IsolationLevel.READ_COMMITTED)
            self.until("new transaction", lambda: self.latest_offset(IsolationLevel.READ_UNCOMMITTED)
                       > self.latest_offset(IsolationLevel.READ_COMMITTED) > stable)  # fmt: skip

    def topic_lines(self, isolation: str) -> list[str]:
        settings = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "isolation.level": isolation}
        consumer = Consumer(settings | {"bootstrap.servers": self.broker.address})
        consumer.assign([TopicPartition("lines", 0, 0)])
        lines: list[str] = []
        while (message := consumer.poll(DEADLINE)) is not None and not message.error():
            lines.append((message.value() or b"").decode())
        consumer.close()
        error = None if message is None else message.error()
        if error is None or error.code() != KafkaError._PARTITION_EOF:
            raise Failure(f"failed to read the topic after {len(lines)} lines: {error or 'timeout'}")
        return lines

    def check_topic(self) -> int:
        """Checks that the committed records equal the source file. Returns the number of aborted records."""
        lines, expected = self.topic_lines("read_committed"), self.source.read_text().splitlines()
        if lines != expected:
            raise Failure(f"the topic differs from the {len(expected)} lines of the file: it has {len(lines)}, {len(set(lines))} distinct")
        aborted = len(self.topic_lines("read_uncommitted")) - len(lines)
        if not aborted:
            raise Failure("no record was aborted: the kills missed the transactions")
        return aborted

    def keep(self, what):
        """Waits until both connectors have committed the lines there are: none of them may come again from now on."""
        lines = self.source.read_text().rpartition("\n")[0].count("\n") + 1
        size = len("".join(f"line {number}\n" for number in range(lines)))
        self.until(f"{what} of the source", lambda: self.committed("source", "position") >= size)
        end = self.latest_offset(IsolationLevel.READ_UNCOMMITTED)
        self.until(f"{what} of the sink", lambda: self.committed("sink", "kafka_offset") >= end)
        self.kept.append((len(self.sink_lines()), lines))

    def committed(self, connector, kind):
        answer = self.worker.ask(f"/connectors/{connector}/offsets")
        return max((one["offset"][kind] for one in answer["offsets"]), default=0) if answer else 0

    def sink_lines(self):
        return [line for line in self.sink.read_text().splitlines(keepends=True) if line.endswith("\n")]

    def internal_topics_are_compacted(self):
        admin = self.admin()
        for topic, answer in admin.describe_configs([ConfigResource(ResourceType.TOPIC, one) for one in INTERNAL.values()]).items():
            policy = answer.result()["cleanup.policy"].value
            if policy != "compact":
                raise Failure(f"{topic.name} has cleanup.policy {policy}, expected compact")

    def judge(self):
        """Each line is in the sink, first in its place; what was committed before a kill is not there again after it."""
        self.worker.kill()
        first, twice = [], 0
        seen, sink = set(), self.sink_lines()
        for at, lines in self.kept:
            again = [line for line in sink[at:] if int(line.split()[1]) < lines]
            if again:
                raise Failure(f"{len(again)} lines were committed and came again, of them {again[:3]}")
        for line in sink:
            if line in seen:
                twice += 1
            else:
                seen.add(line)
                first.append(line)
        expected = self.source.read_text().splitlines(keepends=True)
        if first != expected:
            at = next((i for i, pair in enumerate(zip(first, expected)) if pair[0] != pair[1]), min(len(first), len(expected)))
            raise Failure(f"the sink's line {at} is {first[at:at + 1]}, expected {expected[at:at + 1]}; "
                         f"{len(expected)} lines, of them {len(set(expected) - seen)} not in the sink")  # fmt: skip
        return len(expected), twice

    def end(self):
        self.lines.stopping.set()
        self.worker.kill()


@pytest.mark.installs("tests/interop/install")
@pytest.mark.parametrize(
    "exactly_once",
    [
        pytest.param(False, id="at-least-once", marks=pytest.mark.long),
        pytest.param(True, id="exactly-once", marks=pytest.mark.short),
    ],
)
def test_a_file_is_copied_in_order(exactly_once, binary, folder, cleanup):
    broker = cleanup.enter_context(node_in(binary, folder, "group.initial.rebalance.delay.ms=200").running())
    copy = Copy(broker, folder, exactly_once)
    cleanup.callback(copy.end)

    try:
        lines, twice = copy.run()
        topic = f"each once in the topic, beside {copy.check_topic()} aborted; in the sink " if exactly_once else ""
    except Failure as failure:
        said = [line for line in copy.worker.log.read_text().splitlines() if line[:1].strip()]
        failure.add_note("\n".join(said[-30:]))
        raise
    steps = ", ".join(f"{step} {seconds:.1f} s" for step, seconds in copy.took.items())
    print(f"{lines} lines, {topic}each in its place, {twice} twice; {steps}")
