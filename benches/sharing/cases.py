"""For each shared resource, what a greedy caller does, and what a modest one does beside it. Both are the same user."""

import http.server
import itertools
import json
import os
import queue
import socket
import struct
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

from benches.sharing import clients
from benches.sharing.clients import HOST, MODEST_HOST, Http, Kafka
from benches.sharing.node import SharedNode
from tests.harness.kafka_encoding import array, batch, sized, text

SMALL = batch([b"job"])
TIERED = {"remote.storage.enable": "true", "local.retention.bytes": "0", "segment.bytes": str(5 << 20)}
# How long a slow caller keeps its connection, in seconds.
STALL = 60


@dataclass
class Case:
    resources: str
    description: str
    # Each of this many threads repeats `greedy`.
    threads: int
    greedy: Callable[[], object]
    modest: Callable[[], object]
    # Between two of its calls, in seconds.
    pause: float = 0.05


def words(count: int) -> list[bytes]:
    return [os.urandom(500).hex().encode() for _ in range(count)]


def two_topics(node: SharedNode, partitions: int = 1, settings: dict[str, str] | None = None) -> Kafka:
    kafka = Kafka(node.kafka_port, MODEST_HOST)
    kafka.create(["greedy", "modest"], partitions, settings)
    return kafka


def compressed_topics(node: SharedNode) -> Kafka:
    """Gives the greedy caller 400 MB of records, and the modest one 20 kB."""
    kafka = two_topics(node)
    large = batch(words(10) * 400, is_compressed=True)
    for _ in range(100):
        kafka.produce("greedy", large)
    kafka.produce("modest", batch(words(20), is_compressed=True))
    return kafka


def work(node: SharedNode, topic: str, outcome: str, most: int) -> None:
    caller = Http(node.http_port)
    records = caller.json(f"/v1/queues/{topic}/receive", {"topics": [topic], "max": most, "wait_ms": 30_000})["records"]
    caller.read(f"/v1/queues/{topic}/settle", {outcome: [record["receipt"] for record in records]})


def requests(node: SharedNode) -> Case:
    kafka = two_topics(node)
    records = batch(words(200))
    start = struct.pack(">i", 90 << 20) + bytes(7 << 20)

    def greedy() -> None:
        connection = Kafka(node.kafka_port)
        connection.socket.sendall(start)
        connection.socket.recv(1)

    return Case("request_bytes wide_buffers", "40 unfinished requests of 7 MiB", 40, greedy, lambda: kafka.produce("modest", records))


def responses(node: SharedNode) -> Case:
    kafka = Kafka(node.kafka_port, MODEST_HOST)
    names = [f"topic-{number}" for number in range(1000)]
    kafka.create(names)
    settings = array(b"\2" + text(name) + struct.pack(">i", -1) for name in names) + b"\1\1"

    def greedy() -> None:
        connection = Kafka(node.kafka_port)
        for _ in range(3):
            connection.send(clients.DESCRIBE_CONFIGS, 3, settings)
        time.sleep(STALL)

    def modest() -> None:
        kafka.call(clients.METADATA, 1, struct.pack(">i", -1))

    return Case("response_bytes broad_request_threads", "200 clients do not read the settings of 1,000 topics", 200, greedy, modest)


def batches(node: SharedNode) -> Case:
    kafka = two_topics(node, settings={"compression.type": "gzip"})
    large = batch(words(900))

    def greedy() -> None:
        Kafka(node.kafka_port).produce("greedy", large)

    return Case("batch_threads batch_work_bytes", "32 producers have 900 kB compressed", 32, greedy, lambda: kafka.produce("modest", SMALL))


def disk(node: SharedNode) -> Case:
    kafka = compressed_topics(node)

    def find_time(client: Kafka, topic: str) -> None:
        client.call(clients.LIST_OFFSETS, 1, struct.pack(">i", -1) + array([text(topic) + array([struct.pack(">iq", 0, 1)])]))

    def greedy() -> None:
        find_time(Kafka(node.kafka_port), "greedy")

    return Case("disk_read_bytes", "64 searches by time in batches of 4 MB", 64, greedy, lambda: find_time(kafka, "modest"))


def bucket(node: SharedNode) -> Case:
    partitions = 48
    kafka = two_topics(node, partitions, TIERED)
    records = batch(words(100))
    for topic in ["greedy", "modest"] * 53:
        kafka.produce(topic, records, partitions)
    while node.metric("highwater_log_bytes") > 50e6:
        time.sleep(1)
    turns = itertools.cycle(range(partitions))

    def greedy() -> None:
        work(node, "greedy", "done", 1)

    def modest() -> None:
        Http(node.http_port).read(f"/v1/topics/modest/partitions/{next(turns)}/records/0/value")

    # Each read keeps a block of 5 MiB for 5 s, so a quicker reader would fill its own share.
    return Case("bucket_cache_bytes bucket_downloads bucket_copy_bytes", "a worker on 48 tiered partitions", 1, greedy, modest, pause=0.6)


def letters(node: SharedNode) -> Case:
    kafka = two_topics(node, 64)
    kafka.create(["dlq.greedy", "dlq.modest"], 1, {"errors.deadletterqueue.group.enable": "true"})
    for group in ["greedy", "modest"]:
        node.run("group", "alter", group, "--set", f"errors.deadletterqueue.topic.name=dlq.{group}")
    kafka.produce("greedy", batch([b"job"] * 20_000), 64)
    offsets = itertools.count()

    def modest() -> None:
        kafka.produce("modest", SMALL)
        work(node, "modest", "reject", 1)
        Http(node.http_port).read(f"/v1/topics/dlq.modest/partitions/0/records?from={next(offsets)}&wait_ms=30000")

    return Case("dead_letter_writes", "4 workers reject all of 64 partitions", 4, lambda: work(node, "greedy", "reject", 1000), modest)


def new_groups(node: SharedNode) -> Case:
    kafka = Kafka(node.kafka_port, MODEST_HOST)
    kafka.create(["greedy"], 500, None)
    kafka.create(["modest"], 1, None)
    numbers = itertools.count()

    def greedy() -> None:
        Http(node.http_port).read(f"/v1/queues/greedy-{next(numbers) % 200}/receive", {"topics": ["greedy"], "wait_ms": 1000})

    def modest() -> None:
        kafka.produce("modest", SMALL)
        work(node, "modest", "done", 1)

    return Case("queue_looks", "200 new groups on 500 partitions", 200, greedy, modest)


def schemas(node: SharedNode) -> Case:
    fields = "".join(f"string field_number_{number} = {number}; " for number in range(1, 21))
    large = 'syntax = "proto3";' + "".join(f"message M{number} {{ {fields}}}" for number in range(700))
    numbers = itertools.count()

    def greedy() -> None:
        Http(node.http_port).read(f"/compatibility/subjects/large-{next(numbers)}/versions", {"schema": large, "schemaType": "PROTOBUF"})

    def modest() -> None:
        Http(node.http_port).read(f"/subjects/small-{next(numbers)}/versions", {"schema": '"string"'})

    return Case("schema_threads", "24 callers test schemas of 400 kB", 24, greedy, modest)


def read_modestly(node: SharedNode) -> Callable[[], object]:
    return lambda: Http(node.http_port).read("/v1/topics/modest/partitions/0/records")


def stall(node: SharedNode, path: str) -> None:
    caller = Http(node.http_port)
    with caller.begin(path):
        time.sleep(STALL)


def answers(node: SharedNode) -> Case:
    compressed_topics(node)
    for number in range(15):
        schema = {"type": "record", "name": f"R{number}", "fields": [], "doc": "x" * 1_000_000}
        Http(node.http_port).read(f"/subjects/s{number}/versions", {"schema": json.dumps(schema)})
    return Case("http_bytes", "200 callers do not read 15 MB of schemas", 200, lambda: stall(node, "/schemas"), read_modestly(node))


def decoding(node: SharedNode) -> Case:
    compressed_topics(node)

    def greedy() -> None:
        Http(node.http_port).read("/v1/topics/greedy/partitions/0/records?text=absent")

    return Case("http_decoding_threads", "32 reads filter compressed records", 32, greedy, read_modestly(node))


def tails(node: SharedNode) -> Case:
    two_topics(node)

    def greedy() -> None:
        Http(node.http_port).read("/v1/tail?topic=greedy")

    return Case("tails", "1,010 tails", 1010, greedy, lambda: Http(node.http_port).begin("/v1/tail?topic=modest").close())


def searches(node: SharedNode) -> Case:
    compressed_topics(node)

    def search(topic: str) -> None:
        Http(node.http_port).read(f"/v1/topics/{topic}/search?text=absent")

    return Case("searches search_threads", "20 searches of 400 MB", 20, lambda: search("greedy"), lambda: search("modest"))


def push_modestly(node: SharedNode, kafka: Kafka) -> Callable[[], object]:
    """Returns a function that produces a record, and waits until it is pushed."""
    arrivals: queue.Queue[bytes] = queue.Queue()

    class Endpoint(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            arrivals.put(self.rfile.read(int(self.headers["content-length"])))
            self.send_response_only(204)
            self.end_headers()

    server = http.server.HTTPServer((HOST, 0), Endpoint)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    node.run("subscription", "create", "modest", "--topic", "modest", "--url", f"http://{HOST}:{server.server_port}/")
    records = batch(words(1), is_compressed=True)

    def modest() -> None:
        kafka.produce("modest", records)
        arrivals.get(timeout=60)

    return modest


def push(node: SharedNode) -> Case:
    kafka = two_topics(node, 4)
    silent = socket.create_server((HOST, 0), backlog=2000)
    for number in range(40):
        url = f"http://{HOST}:{silent.getsockname()[1]}/{number}"
        node.run("subscription", "create", f"greedy-{number}", "--topic", "greedy", "--url", url)
    records = batch(words(900))

    def greedy() -> None:
        with silent:
            Kafka(node.kafka_port).produce("greedy", records, 4)
            time.sleep(STALL)

    resources = "push_requests push_request_bytes push_waiting_bytes"
    return Case(resources, "40 subscriptions of an endpoint that hangs", 1, greedy, push_modestly(node, kafka))


def filters(node: SharedNode) -> Case:
    kafka = compressed_topics(node)
    numbers = itertools.count()
    options = ["--topic", "greedy", "--url", f"http://{HOST}:{node.login_port}/", "--set", "start=earliest", "--set", "filter.text=absent"]

    def greedy() -> None:
        node.run("subscription", "create", f"greedy-{next(numbers)}", *options)
        time.sleep(STALL)

    return Case("push_threads push_read_bytes", "20 subscriptions filter 400 MB each", 20, greedy, push_modestly(node, kafka))


def passwords(node: SharedNode) -> Case:
    """A right password is remembered, so the modest one is wrong, too."""

    def log_in(host: str) -> None:
        kafka = Kafka(node.login_port, host)
        kafka.call(clients.SASL_HANDSHAKE, 1, text("PLAIN"))
        kafka.call(clients.SASL_AUTHENTICATE, 0, sized(b"\0ann\0guess"))

    return Case("password_threads", "32 clients guess passwords", 32, lambda: log_in(HOST), lambda: log_in(MODEST_HOST))


def metrics(node: SharedNode) -> Case:
    two_topics(node, 250)

    def scrape(host: str) -> None:
        Http(node.http_port, host).read("/metrics")

    return Case("metrics_pages metrics_threads probe_bytes", "64 scrapers of 500 partitions", 64, lambda: scrape(HOST), lambda: scrape(MODEST_HOST))


CASES = [
    requests, responses, batches, disk, bucket, letters, new_groups, schemas,
    answers, decoding, tails, searches, push, filters, passwords, metrics,
]  # fmt: skip
