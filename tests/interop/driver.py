"""Runs clients of other projects against a broker or a cluster, compares the records they read and wrote, and prints the results.

Each client is one process that answers requests, one JSON object a line:

  metadata  topic                                   {"brokers", "partitions"}
  create    topic, partitions
  produce   topic, partition, codec, acks, idempotent, file; in Java, confluent-kafka and sarama, partition -1 is the default partitioner
  oversize  topic, size                             {"refused": the client's name for the broker's error}
  consume   topic, partitions, start, count         {"records"}; start: "earliest", {"offset": n}, {"timestamp": ms}
  latest    topic, file                             {"end", "records"}: starts at the end, then produces the file
  ends      topic, partitions                       {"ends"}; only confluent-kafka, which the driver uses as a helper
  leader    topic, partition                        {"node"}; the same

Each answer may instead be {"error", "message"} or {"na": reason}.

Each producer has a topic with one partition for each combination of codec, acks and idempotence, and writes the same records to
each partition. Every consumer reads every topic and must find the same bytes.

On a cluster one more column, "leader killed", restarts the leader of a partition while the client writes to it, and again while the
client reads. Each record must be there once and in order. The client writes idempotently: others may lose or duplicate records.
"""

import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import random
import subprocess
import sys
import tempfile
import threading
import time
import uuid

from tests.harness.check import Failure, expect
from tests.harness.cluster import Cluster
from tests.harness.programs import INTEROP, java_client
from tests.harness.wait import wait_for

HERE = pathlib.Path(__file__).resolve().parent

SEED = 20
ANSWER_DEADLINE_S = 60
BIG_BYTES = 900_000
OVERSIZE_BYTES = 1_200_000
"""Above the default max.message.bytes of 1,048,588."""

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
ACKS = [("0", False), ("1", False), ("all", False), ("all", True)]
COMBINATIONS = [(codec, acks, idempotent) for codec in CODECS for acks, idempotent in ACKS]


def python(program):
    return lambda bootstrap: [sys.executable, "-B", str(HERE / "python" / program), bootstrap]


def java(version):
    return lambda bootstrap: [*java_client(version, "Client", heap_mib=256), bootstrap]


def go(client):
    return lambda bootstrap: [str(INTEROP / "go-clients"), client, bootstrap]


# How each client is started, and its name for the error MESSAGE_TOO_LARGE.
CLIENTS = {
    "kcat": (python("kcat.py"), "Broker: Message size too large"),
    "confluent-kafka": (python("confluent.py"), "MSG_SIZE_TOO_LARGE"),
    "kafka-python": (python("kafkapython.py"), "MessageSizeTooLargeError"),
    "aiokafka": (python("aio.py"), "MessageSizeTooLargeError"),
    "java-4.4": (java("4.4"), "RecordTooLargeException"),
    "java-3.9": (java("3.9"), "RecordTooLargeException"),
    "franz-go": (go("franz-go"), "MESSAGE_TOO_LARGE"),
    "sarama": (go("sarama"), "ErrMessageSizeTooLarge"),
}
HELPER = "confluent-kafka"

# Records that a client's interface cannot write. They are left out, and the output says so.
NOTHING_AT_ALL = ("a record with neither key nor value", lambda one: one["key"] is None and one["value"] is None)
NAMELESS_HEADER = ("a header without a name", lambda one: any(name == "" for name, _ in one["headers"]))
NULL_HEADER = ("a header whose value is null", lambda one: any(value is None for _, value in one["headers"]))
UNWRITABLE = {
    "kcat": [NOTHING_AT_ALL, NAMELESS_HEADER],
    "kafka-python": [NOTHING_AT_ALL, NULL_HEADER],
    "aiokafka": [NOTHING_AT_ALL],
}

FEATURES = [
    "metadata",
    "create",
    *(f"acks={acks}" + (" idem" if idempotent else "") for acks, idempotent in ACKS),
    "900 KB",
    "over limit",
    "earliest",
    "offset",
    "timestamp",
    "latest",
]
LEADER_KILLED = "leader killed"


class NotOffered(Exception):
    """Reason why a cell does not apply."""


class Client:
    """The process of a client. Its standard error is shown only if it dies."""

    def __init__(self, name, bootstrap):
        self.name = name
        self.complaints = tempfile.TemporaryFile()
        self.process = subprocess.Popen(
            CLIENTS[name][0](bootstrap),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self.complaints,
            text=True,
        )

    def ask(self, op, **request):
        line = self.exchange(json.dumps({"op": op, **request}))
        if not line:
            raise Failure(f"{op}: the client died or did not answer within {ANSWER_DEADLINE_S} s: {self.last_words()}")
        answer = json.loads(line)
        if "na" in answer:
            raise NotOffered(answer["na"])
        if "error" in answer:
            raise Failure(f"{op}: {answer['error']}: {answer['message']}")
        return answer

    def exchange(self, line):
        guard = threading.Timer(ANSWER_DEADLINE_S, self.process.kill)
        guard.start()
        try:
            self.process.stdin.write(line + "\n")
            self.process.stdin.flush()
            return self.process.stdout.readline()
        except BrokenPipeError:
            return ""
        finally:
            guard.cancel()

    def last_words(self):
        self.complaints.seek(0)
        return self.complaints.read().decode(errors="replace")[-500:]

    def close(self):
        # A client that has died is among the failures, which are still to be printed.
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
        try:
            self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()


class Cells:
    """Outcomes by (row, column): ok, failed or not applicable, with the reason."""

    def __init__(self):
        self.outcomes = {}

    def run(self, row, column, check):
        begun = time.monotonic()
        try:
            check()
            outcome = {"outcome": "ok"}
        except NotOffered as reason:
            outcome = {"outcome": "n.a.", "reason": str(reason)}
        except Exception as failure:
            # An answer without the expected field fails this cell, not the run.
            outcome = {"outcome": "fail", "reason": f"{type(failure).__name__}: {failure}"[:600]}
        outcome["seconds"] = round(time.monotonic() - begun, 2)
        self.outcomes[row, column] = outcome

    def text(self, row, column):
        return self.outcomes.get((row, column), {"outcome": "-"})["outcome"]

    def failures(self):
        return [(key, cell["reason"]) for key, cell in self.outcomes.items() if cell["outcome"] == "fail"]

    def remarks(self):
        return [(key, cell["reason"]) for key, cell in self.outcomes.items() if cell["outcome"] == "n.a."]

    def report(self):
        tree = {}
        for (row, column), cell in self.outcomes.items():
            tree.setdefault(row, {})[column] = cell
        return tree


class Run:
    def __init__(self, clients, helper, folder, cluster):
        self.clients = clients
        self.helper = helper
        self.cluster = cluster
        self.prefix = f"interop-{uuid.uuid4().hex[:8]}"
        self.features = Cells()
        self.cross = Cells()
        self.records = {client.name: writable(client.name, record_set(random.Random(SEED))) for client in clients}
        self.record_files = {name: write(folder / f"{name}.json", records) for name, records in self.records.items()}
        self.big = [record(key=b"big", value=random.Random(SEED).randbytes(BIG_BYTES))]
        self.big_file = write(folder / "big.json", self.big)
        self.base = (int(time.time()) - 3600) * 1000
        self.dated = [record(value=b"%d" % i, timestamp=self.base + i * 1000) for i in range(10)]
        self.dated_file = write(folder / "dated.json", self.dated)

    def topic(self, name):
        return f"{self.prefix}-{name}"

    def all(self):
        self.helper.ask("create", topic=self.topic("dated"), partitions=1)
        self.helper.ask(
            "produce",
            topic=self.topic("dated"),
            partition=0,
            codec="none",
            acks="all",
            idempotent=False,
            file=self.dated_file,
        )
        for client in self.clients:
            self.write_all(client)
        for client in self.clients:
            self.read_all(client)
        # Last, since clients that do not write idempotently may write twice when leadership changes.
        for client in self.clients if self.cluster else []:
            self.features.run(client.name, LEADER_KILLED, lambda client=client: self.outlive_leaders(client))

    def write_all(self, client):
        name = client.name
        self.features.run(name, "create", lambda: self.create(client))
        self.features.run(name, "metadata", lambda: self.metadata(client))
        for acks, idempotent in ACKS:
            column = f"acks={acks}" + (" idem" if idempotent else "")
            self.features.run(name, column, lambda: self.produce(client, acks, idempotent))
        self.features.run(name, "900 KB", lambda: self.produce_big(client))
        self.features.run(name, "over limit", lambda: self.oversize(client))

    def read_all(self, client):
        name = client.name
        dated = lambda start, first: lambda: self.read_dated(client, start, first)  # noqa: E731
        self.features.run(name, "earliest", dated("earliest", 0))
        self.features.run(name, "offset", dated({"offset": 4}, 4))
        # Between two records: the expected one is the first at or after this time.
        self.features.run(name, "timestamp", dated({"timestamp": self.base + 6500}, 7))
        self.features.run(name, "latest", lambda: self.latest(client))
        for producer in self.clients:
            self.cross.run(producer.name, name, lambda: self.read_cross(client, producer.name))

    def create(self, client):
        topic, records = self.topic(client.name), self.records[client.name]
        try:
            client.ask("create", topic=topic, partitions=len(COMBINATIONS))
        except NotOffered:
            self.helper.ask("create", topic=topic, partitions=len(COMBINATIONS))
            fresh = self.topic(f"{client.name}-auto")
            client.ask(
                "produce",
                topic=fresh,
                partition=0,
                codec="none",
                acks="all",
                idempotent=False,
                file=self.record_files[client.name],
            )
            found = client.ask("consume", topic=fresh, partitions=[0], start="earliest", count=len(records))
            same(found["records"], records, fresh)
            self.wait_for_topic(topic)
            raise
        self.wait_for_topic(topic)

    def wait_for_topic(self, topic):
        """Waits until the brokers know a new topic."""
        end = time.monotonic() + 10
        while time.monotonic() < end:
            try:
                self.helper.ask("ends", topic=topic, partitions=list(range(len(COMBINATIONS))))
                return
            except Failure as failure:
                last = failure
        raise last

    def metadata(self, client):
        seen = client.ask("metadata", topic=self.topic(client.name))
        expect("partitions", seen["partitions"], len(COMBINATIONS))
        if seen["brokers"] < 1:
            raise Failure("metadata names no broker")

    def produce(self, client, acks, idempotent):
        topic = self.topic(client.name)
        partitions = [
            partition
            for partition, combination in enumerate(COMBINATIONS)
            if combination[1:] == (acks, idempotent)
        ]
        for partition in partitions:
            client.ask(
                "produce",
                topic=topic,
                partition=partition,
                codec=COMBINATIONS[partition][0],
                acks=acks,
                idempotent=idempotent,
                file=self.record_files[client.name],
            )
        self.wait_for_ends(topic, partitions, len(self.records[client.name]))

    def wait_for_ends(self, topic, partitions, count):
        """Waits for the records: with acks=0 the client does not."""
        expected = [count] * len(partitions)

        def ends():
            return self.helper.ask("ends", topic=topic, partitions=partitions)["ends"]

        wait_for(lambda: f"the end offsets {expected} of {topic}, not {ends()}", lambda: ends() == expected, 10, 0)

    def produce_big(self, client):
        topic = self.topic(f"{client.name}-big")
        self.helper.ask("create", topic=topic, partitions=1)
        client.ask(
            "produce", topic=topic, partition=0, codec="none", acks="all", idempotent=False, file=self.big_file
        )
        found = client.ask("consume", topic=topic, partitions=[0], start="earliest", count=1)
        same(found["records"], self.big, topic)

    def oversize(self, client):
        topic = self.topic(f"{client.name}-oversize")
        self.helper.ask("create", topic=topic, partitions=1)
        answer = client.ask("oversize", topic=topic, size=OVERSIZE_BYTES)
        expect("refusal", answer["refused"], CLIENTS[client.name][1])
        expect("end offset", self.helper.ask("ends", topic=topic, partitions=[0])["ends"], [0])

    def read_dated(self, client, start, first):
        expected = self.dated[first:]
        answer = client.ask(
            "consume", topic=self.topic("dated"), partitions=[0], start=start, count=len(expected)
        )
        same(answer["records"], expected, "records")
        expect("offsets", [row["offset"] for row in answer["records"]], list(range(first, len(self.dated))))
        stamps = [row["timestamp"] for row in answer["records"]]
        expect("timestamps", stamps, [row["timestamp"] for row in expected])

    def latest(self, client):
        topic = self.topic(f"{client.name}-latest")
        self.helper.ask("create", topic=topic, partitions=1)
        self.helper.ask(
            "produce",
            topic=topic,
            partition=0,
            codec="none",
            acks="all",
            idempotent=False,
            file=self.dated_file,
        )
        answer = client.ask("latest", topic=topic, file=self.record_files[client.name])
        expect("end offset", answer["end"], len(self.dated))
        same(answer["records"], self.records[client.name], "records")
        expect("first offset", answer["records"][0]["offset"], len(self.dated))

    def read_cross(self, client, producer):
        partitions, records = list(range(len(COMBINATIONS))), self.records[producer]
        answer = client.ask(
            "consume",
            topic=self.topic(producer),
            partitions=partitions,
            start="earliest",
            count=len(partitions) * len(records),
        )
        for partition, combination in enumerate(COMBINATIONS):
            rows = [row for row in answer["records"] if row["partition"] == partition]
            same(rows, records, f"{combination}")
            expect(f"offsets of {combination}", [row["offset"] for row in rows], list(range(len(rows))))

    def outlive_leaders(self, client):
        topic, records = self.topic(f"{client.name}-{LEADER_KILLED}".replace(" ", "-")), self.records[client.name]
        self.helper.ask("create", topic=topic, partitions=1)
        asked = {"partition": 0, "codec": "lz4", "acks": "all", "idempotent": True, "file": self.record_files[client.name]}
        written = records * self.while_leader_dies(topic, lambda: client.ask("produce", topic=topic, **asked))

        def read():
            answer = client.ask("consume", topic=topic, partitions=[0], start="earliest", count=len(written))
            same(answer["records"], written, topic)

        self.while_leader_dies(topic, read)
        expect("end offset", self.helper.ask("ends", topic=topic, partitions=[0])["ends"], [len(written)])

    def while_leader_dies(self, topic, act):
        """Repeats an action while the leader of the partition is killed and restarted. Returns how often."""
        leader = self.helper.ask("leader", topic=topic, partition=0)["node"]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            restarted = pool.submit(self.cluster.restart, leader)
            for times in itertools.count(1):
                act()
                if restarted.done():
                    restarted.result()
                    return times


def record_set(chance):
    """Returns records of kinds that have broken clients: null and empty fields, binary data, repeated and null headers.

    kcat sets limits: header values have no NUL, comma or equals sign, since kcat takes them as arguments and prints them unescaped;
    no record has an empty key and a null value, since one flag makes both null.
    """
    headers = [("trace", b"\xfe\x01\x80"), ("trace", b"second"), ("trace", b"\xfe\x01\x80"), ("none", None)]
    return [
        record(key=b"key", value=b"value"),
        record(key=None, value=b"null key"),
        record(key=b"tombstone", value=None),
        record(key=None, value=None),
        record(key=b"empty value", value=b""),
        record(key=b"", value=b"empty key"),
        record(key=b"doubled and null headers", value=b"x", headers=headers),
        record(key=b"empty header", value=b"x", headers=[("", b"nameless"), ("empty", b"")]),
        record(key=b"headers in disorder", value=b"x", headers=[("z", b"1"), ("a", b"2"), ("z", b"3")]),
        record(key=bytes(range(256)), value=bytes(reversed(range(256)))),
        record(key="clé ключ 鍵 🔑".encode(), value="Wert значение 値".encode(), headers=[("naïve", b"utf-8")]),
        record(key=b"compresses", value=b"highwater " * 4000),
        record(key=b"does not compress", value=chance.randbytes(20_000)),
        *(record(key=chance.randbytes(8), value=chance.randbytes(chance.randrange(300))) for _ in range(12)),
    ]


def writable(client, records):
    return [one for one in records if not any(is_meant(one) for _, is_meant in UNWRITABLE.get(client, []))]


def record(key=None, value=None, headers=(), timestamp=None):
    return {
        "key": tohex(key),
        "value": tohex(value),
        "headers": [[name, tohex(data)] for name, data in headers],
        "timestamp": timestamp,
    }


def tohex(data):
    return None if data is None else data.hex()


def write(path, records):
    path.write_text(json.dumps(records))
    return str(path)


def same(found, expected, what):
    expect(f"{what}: number of records", len(found), len(expected))
    for i, (one, other) in enumerate(zip(found, expected)):
        for part in ("key", "value", "headers"):
            if one[part] != other[part]:
                raise Failure(f"{what}: {part} of record {i} is {one[part]!s:.80} instead of {other[part]!s:.80}")


def table(title, rows, columns, cells):
    first = max(len(title), *map(len, rows))
    print(" | ".join([title.ljust(first), *columns]))
    print("-+-".join(["-" * first, *("-" * len(column) for column in columns)]))
    for row in rows:
        print(" | ".join([row.ljust(first), *(cells.text(row, column).ljust(len(column)) for column in columns)]))
    print()


def run_clients(
    names: list[str], bootstrap: str, folder: pathlib.Path, cluster: Cluster | None, report_file: pathlib.Path | None
) -> None:
    """Runs all cells of these clients, prints their tables, and fails if a cell has failed."""
    begun = time.monotonic()
    with contextlib.ExitStack() as running:
        helper, *clients = [Client(name, bootstrap) for name in [HELPER, *names]]
        for client in [helper, *clients]:
            running.callback(client.close)
        run = Run(clients, helper, folder, cluster)
        run.all()
    seconds = round(time.monotonic() - begun, 1)

    table("client", names, [*FEATURES, *([LEADER_KILLED] if cluster else [])], run.features)
    table("written by \\ read by", names, names, run.cross)
    for name in names:
        for what, _ in UNWRITABLE.get(name, []):
            print(f"n.a. {name} cannot write {what}")
    for (row, column), reason in run.features.remarks():
        print(f"n.a. {row}, {column}: {reason}")

    failures = run.features.failures() + run.cross.failures()
    if report_file:
        outcome = {
            "seconds": seconds,
            "failures": len(failures),
            "features": run.features.report(),
            "cross": run.cross.report(),
        }
        report_file.write_text(json.dumps(outcome, indent=2) + "\n")
    if failures:
        raise Failure("\n".join(f"{row}, {column}: {reason}" for (row, column), reason in failures))
