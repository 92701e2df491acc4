"""Tests transactions with the clients of several projects, on the same topics of three nodes, first without faults and then with them.

In a round, each client runs a writer and a copier at the same time. A writer's transaction has one record for each partition, with the
value "ID TRANSACTION PARTITION". A copier copies the records of all writers to another topic, and commits its offsets in the same
transactions; in the next round it continues from there. Both abort every third transaction. One more producer abandons a transaction.
In the end the last stable offsets must reach the high watermarks, and both topics must hold exactly what was committed.

Each client is a program with three forms, and none is restarted: an error that is fatal to a client fails the test:

  write BOOTSTRAP TOPIC PARTITIONS ID COUNT
  copy  BOOTSTRAP TOPIC PARTITIONS ID COUNT TO
  read  BOOTSTRAP TOPIC PARTITIONS COUNT       prints the committed values as a JSON list

test_transactions.py chooses the faults.
"""

import collections
import json
import pathlib
import subprocess
import sys
import time
from collections.abc import Iterable

from confluent_kafka import Consumer, IsolationLevel, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec

from tests.harness.check import Failure
from tests.harness.programs import DEBUG_BUILD, INTEROP, java_client
from tests.interop.faults import KINDS, Faults

HERE = pathlib.Path(__file__).resolve().parent
NODES = PARTITIONS = 3
TOPICS = WRITTEN, COPIED = "written", "copied"
# With few internal partitions, each fault hits the coordinator of several clients.
SETTINGS = "transaction.state.log.num.partitions=3", "offsets.topic.num.partitions=3", "group.initial.rebalance.delay.ms=0"
DEADLINE_S = 120
# The timeout of the abandoned transactions, and how long after the last fault they may hold up readers.
TIMEOUT_S = 3
STABLE_WITHIN_S = TIMEOUT_S + 20


def all_clients() -> dict[str, list[str]]:
    return {
        "java-4.4": java_client("4.4", "Transactions", heap_mib=256),
        "java-3.9": java_client("3.9", "Transactions", heap_mib=256),
        "confluent-kafka": [sys.executable, "-B", str(HERE / "python" / "confluent_transactions.py")],
        "franz-go": [str(INTEROP / "go-clients"), "transactions"],
        "sarama": [str(INTEROP / "go-clients"), "sarama-transactions"],
        "highwater": [str(DEBUG_BUILD / "transactions")],
    }


def compare(what: str, values: Iterable[str], committed: Iterable[str]) -> None:
    found, wanted = collections.Counter(values), collections.Counter(committed)
    if found != wanted:
        missing, extra = list(wanted - found), list(found - wanted)
        raise Failure(f"{what}: {len(missing)} values are missing {missing[:5]}, {len(extra)} are aborted or repeated {extra[:5]}")


def partitions_of(*topics: str) -> list[TopicPartition]:
    return [TopicPartition(topic, partition, 0) for topic in topics for partition in range(PARTITIONS)]


class Workload:
    def __init__(self, clients: dict[str, list[str]], bootstrap: str, directory: pathlib.Path) -> None:
        self.clients, self.bootstrap, self.directory = clients, bootstrap, directory
        self.settings: dict[str, str | int | float | bool] = {"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 200}
        self.programs: dict[str, subprocess.Popen[bytes]] = {}
        self.written: list[str] = []
        self.rounds = 0
        admin = AdminClient(self.settings)
        for created in admin.create_topics([NewTopic(topic, PARTITIONS) for topic in TOPICS]).values():
            created.result()
        self.watcher = self.consumer("read_uncommitted", *TOPICS)

    def consumer(self, isolation: str, *topics: str) -> Consumer:
        settings = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 100}
        consumer = Consumer(self.settings | settings | {"isolation.level": isolation})
        consumer.assign(partitions_of(*topics))
        return consumer

    def start(self, name: str, client: str, form: str, topic: str, *arguments: object) -> None:
        command = [*self.clients[client], form, self.bootstrap, topic, str(PARTITIONS), *map(str, arguments)]
        with open(self.directory / f"{name}.json", "w") as output, open(self.directory / f"{name}.log", "w") as log:
            self.programs[name] = subprocess.Popen(command, stdout=output, stderr=log)

    def running(self) -> set[str]:
        for name, program in self.programs.items():
            if program.poll():
                raise Failure(f"{name} failed: {(self.directory / f'{name}.log').read_text()[-3000:]}")
        return {name for name, program in self.programs.items() if program.returncode is None}

    def start_round(self, count: int) -> None:
        self.rounds += 1
        self.abandon_transaction()
        writers = {client: f"{client}-writer-{self.rounds}" for client in self.clients}
        kept = [transaction for transaction in range(count) if transaction % 3 != 2]
        values = [f"{writer} {one} {partition}" for writer in writers.values() for one in kept for partition in range(PARTITIONS)]
        self.written += values
        for client, writer in writers.items():
            self.start(writer, client, "write", WRITTEN, writer, count)
            self.start(client, client, "copy", WRITTEN, client, len(values), COPIED)

    def abandon_transaction(self) -> None:
        """Leaves a transaction open in front of the copies. Only its timeout can end it."""
        name = f"abandoned-{self.rounds}"
        producer = Producer(self.settings | {"transactional.id": name, "transaction.timeout.ms": TIMEOUT_S * 1000})
        producer.init_transactions(DEADLINE_S)
        producer.list_topics(COPIED, DEADLINE_S)
        producer.begin_transaction()
        for partition in range(PARTITIONS):
            producer.produce(COPIED, name, partition=partition)
        producer.flush()

    def wait_for_progress(self) -> str:
        """Waits until each program has written a new record or has finished. Returns the slowest ones."""
        begun, silent, slowest = time.time(), self.running(), "none"
        while silent := silent & self.running():
            slowest = ", ".join(sorted(silent))
            if time.time() > begun + DEADLINE_S:
                raise Failure(f"no progress within {DEADLINE_S} s: {slowest}")
            for message in self.watcher.consume(10000, 0.05):
                if not message.error() and message.timestamp()[1] >= begun * 1000:
                    silent.discard((message.value() or b"").decode().split()[0])
        return slowest

    def wait_for_programs(self) -> None:
        while self.running():
            self.wait_for_progress()

    def latest_offsets(self, isolation: IsolationLevel) -> dict[str, int]:
        deadline = time.monotonic() + DEADLINE_S
        while True:
            # librdkafka neither retries this request nor refreshes its leaders for it.
            admin = AdminClient(self.settings)
            answers = admin.list_offsets({one: OffsetSpec.latest() for one in partitions_of(*TOPICS)}, isolation_level=isolation)
            try:
                return {f"{one.topic}-{one.partition}": answer.result().offset for one, answer in answers.items()}
            except KafkaException:
                if time.monotonic() > deadline:
                    raise

    def wait_until_stable(self, begun: float) -> float:
        """Waits until all last stable offsets have reached the present high watermarks. Returns the seconds since `begun`."""
        ends = self.latest_offsets(IsolationLevel.READ_UNCOMMITTED)
        while stuck := {name: at for name, at in self.latest_offsets(IsolationLevel.READ_COMMITTED).items() if at < ends[name]}:
            self.running()
            if time.monotonic() > begun + STABLE_WITHIN_S:
                raise Failure(f"after {STABLE_WITHIN_S} s the last stable offsets {stuck} are still below {ends}")
            time.sleep(0.2)
        return time.monotonic() - begun

    def read_to_end(self, topic: str, isolation: str) -> list[str]:
        consumer, values, unfinished = self.consumer(isolation, topic), [], set(range(PARTITIONS))
        while unfinished:
            message = consumer.poll(DEADLINE_S)
            if message is None:
                raise Failure(f"the partitions {unfinished} of {topic} were not read within {DEADLINE_S} s")
            if not (error := message.error()):
                values.append((message.value() or b"").decode())
            elif error.code() == KafkaError._PARTITION_EOF:
                unfinished.discard(message.partition())
        consumer.close()
        return values

    def copies(self) -> list[str]:
        return [f"{client} copied {value}" for client in self.clients for value in self.written]

    def check_topics(self) -> str:
        """Compares both topics, up to their ends, with what was committed. Returns the counts."""
        self.wait_for_programs()
        self.wait_until_stable(time.monotonic())
        aborted = 0
        for topic, committed in ((WRITTEN, self.written), (COPIED, self.copies())):
            compare(f"topic {topic}", self.read_to_end(topic, "read_committed"), committed)
            aborted += len(self.read_to_end(topic, "read_uncommitted")) - len(committed)
        return f"{len(self.written)} records and {len(self.copies())} copies read once, {aborted} aborted records never"

    def check_readers(self) -> None:
        copies = self.copies()
        for client in self.clients:
            self.start(f"{client}-reader", client, "read", COPIED, len(copies))
        self.wait_for_programs()
        for client in self.clients:
            compare(f"{client}-reader", json.loads((self.directory / f"{client}-reader.json").read_text()), copies)

    def run(self, faults: Faults, plan: list[str], count: int) -> None:
        self.start_round(max(count // 6, 3))
        print(f"without faults: {self.check_topics()}", flush=True)
        for kind in plan:
            while not self.running():
                self.start_round(count)
                self.wait_for_progress()
            begun = time.monotonic()
            faults.inject(kind)
            ended, running = time.monotonic(), len(self.running())
            last = self.wait_for_progress()
            print(f"round {self.rounds}: {kind} for {ended - begun:.1f} s; {running} programs continued within "
                  f"{time.monotonic() - ended:.1f} s, last {last}", flush=True)  # fmt: skip
        stable = self.wait_until_stable(ended)
        counts = self.check_topics()
        self.check_readers()
        injected = ", ".join(f"{faults.counts[kind]} {kind}" for kind in KINDS)
        print(f"{len(self.clients)} clients, {injected}: {counts}; stable after {stable:.1f} s")

    def end(self) -> None:
        for program in self.programs.values():
            program.kill()
            program.wait()
        self.watcher.close()
