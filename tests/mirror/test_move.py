"""Moves a shop from Apache Kafka to Highwater while its clients run.

From Kafka 4.4, each side has three nodes, and one of each is killed. From Kafka 3.9, each side has one.
"""

import collections
import contextlib
import json
import os
import subprocess
from pathlib import Path
from typing import Any

import pytest

from tests.harness.check import Failure, check, check_equal
from tests.harness.node import create_certificates
from tests.harness.pipeline import INSTALLED, Pipeline, say
from tests.harness.programs import JAVA
from tests.mirror.apache import Kafka

PASSWORD = "a password that only Kafka was told"
# The log of the clicks starts here, inside a batch.
OLD_CLICKS, FIRST_CLICK = 1000, 777
WRITERS = ["orders", "clicks", "prices"]


class Clients:
    """One Java process with several clients. It can be started again, and keeps its reports."""

    def __init__(self, run: Pipeline, name: str, roles: list[str]) -> None:
        self.run, self.name, self.roles = run, name, roles
        self.logs: list[Path] = []

    def start(self) -> None:
        name = f"{self.name}{len(self.logs)}"
        classes = f"{INSTALLED}/streams/*:{INSTALLED}/mirror-clients"
        java = [*JAVA, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", classes, "Clients", "client.properties", name]
        self.logs.append(self.run.folder / f"{name}.reports")
        with self.logs[-1].open("wb") as reports:
            self.process = self.run.start(name, *java, *self.roles, stdin=subprocess.PIPE, stdout=reports)

    def stop(self) -> None:
        java = self.process.process
        assert java and java.stdin
        java.stdin.close()
        self.run.wait_for(f"the {self.name} to end", lambda: java.poll() == 0)

    def reports(self, *start: str) -> list[list[str]]:
        """Returns the further words of each complete line that starts with these."""
        lines = (line.split() for log in self.logs for line in log.read_text().split("\n")[:-1])
        return [words[len(start) :] for words in lines if tuple(words[: len(start)]) == start]

    def wait_for_more(self, count: int, *start: str) -> None:
        wanted = len(self.reports(*start)) + count
        self.run.wait_for(f"{count} more of {' '.join(start)}", lambda: len(self.reports(*start)) >= wanted, interval=0.5)


class Rehearsal:
    def __init__(self, run: Pipeline, release: str, tls: Path) -> None:
        self.run, self.tls = run, tls
        self.kafka = Kafka(run, release, 3 if run.cluster else 1, tls)
        # Kafka 3.9 has the consumer protocol only as a preview.
        self.protocols = ["classic", "consumer"] if release == "4.4" else ["classic"]
        self.writers, self.readers = Clients(run, "writers", WRITERS), Clients(run, "readers", self.protocols)
        self.streams = Clients(run, "streams", ["totals"])
        (run.folder / "password").write_text(PASSWORD)
        self.login = ["--source-tls", tls / "ca.crt", "--source-user", "mirror", "--source-password-file", "password"]

    def set_up_kafka(self) -> None:
        admin = self.kafka.admin
        self.run.wait_for("Kafka", lambda: self.succeeds_on_kafka("topic", "create", "shop.orders", "-p", 3, "--if-not-exists"), interval=2)
        admin("topic", "create", "shop.clicks", "shop.totals", "-p", 2)
        admin("topic", "create", "shop.prices", "-c", "cleanup.policy=compact", "-c", "segment.ms=1000", "-c", "min.cleanable.dirty.ratio=0.01")
        admin("topic", "create", "shop.secrets", "unrelated")
        admin("user", "create", "shop", "mirror", "--new-password-file", "password")
        admin("acl", "allow", "shop", "all", "topic:shop*", "group:shop*", "transactional-id:shop*")
        admin("acl", "deny", "shop", "read", "topic:shop.secrets")
        admin("quota", "set", "user:shop", "produce=50MiB")
        admin("produce", "shop.clicks", "-p", 0, text="".join(f"old-{number}\n" for number in range(OLD_CLICKS)))
        admin("topic", "trim", "shop.clicks", "-p", 0, "--offset", FIRST_CLICK, "--yes")

    def succeeds_on_kafka(self, *arguments: object) -> bool:
        try:
            self.kafka.admin(*arguments)
        except Failure:
            return False
        return True

    def start_clients(self, address: str) -> None:
        (self.run.folder / "client.properties").write_text(
            f"bootstrap.servers={address}\n"
            "security.protocol=SASL_SSL\n"
            f"ssl.truststore.type=PEM\nssl.truststore.location={self.tls}/ca.crt\n"
            "sasl.mechanism=SCRAM-SHA-512\n"
            f'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="shop" password="{PASSWORD}";\n'
        )
        for clients in self.writers, self.readers, self.streams:
            clients.start()
        self.wait_for_progress()

    def wait_for_progress(self) -> None:
        self.writers.wait_for_more(100, "shop.orders")
        for protocol in self.protocols:
            self.readers.wait_for_more(100, protocol, "shop.orders")

    def wait_for_gaps(self) -> None:
        def has_gaps() -> bool:
            offsets = [record["offset"] for record in records(self.kafka.admin(*consume("shop.prices")))]
            return bool(offsets) and offsets[-1] - offsets[0] >= len(offsets) + 20

        self.run.wait_for("Kafka to compact the prices", has_gaps, interval=2)
        self.run.wait_for("the first totals", lambda: self.kafka.admin(*consume("shop.totals")), interval=2)

    def create_mirror(self) -> None:
        create = ["mirror", "create", "old", "--source", self.kafka.address, "--topics", "shop.*", "--groups", "shop.*", *self.login]
        self.kafka.admin("acl", "allow", "mirror", "describe,describe-configs", "cluster", "topic:*")
        command = [self.run.binary, *create, "--dry-run", "-b", self.run.address]
        blocked = subprocess.run([str(word) for word in command], capture_output=True, text=True, cwd=self.run.folder, timeout=300)
        for text in "READ on topic shop.orders", "DESCRIBE on group shop-classic", "user shop has no password":
            check(blocked.returncode == 4 and text in blocked.stdout + blocked.stderr, f"the dry run does not say {text!r}: {blocked}")

        self.kafka.admin("acl", "allow", "mirror", "read", "topic:*")
        self.kafka.admin("acl", "allow", "mirror", "describe", "group:*")
        print(self.run.highwater(*create, "--dry-run"), flush=True)
        check(not self.run.highwater("topic", "list", "--json"), "a dry run has created topics")
        self.run.highwater(*create)
        self.run.highwater("user", "import", "-", input=self.kafka.dump_metadata())
        self.run.wait_for("the first copies", lambda: "shop.orders" in self.run.highwater("topic", "list"), interval=1)

    def kill_nodes(self) -> None:
        assert self.run.cluster
        leader = records(self.run.highwater("cluster", "info", "--json"))[0]["controller"]
        self.kafka.brokers[2].kill()
        self.run.cluster.kill(leader)
        say(f"killed node 2 of Kafka, and node {leader} of Highwater, which led the controller")
        self.wait_for_progress()
        self.run.highwater("mirror", "status", "old", "--wait", "3m")
        self.kafka.brokers[2].start()
        self.run.cluster.start()
        self.wait_for_progress()

    def promote(self) -> None:
        # The consumers and the application stay behind, so that they need their offsets.
        self.readers.stop()
        self.streams.stop()
        self.writers.wait_for_more(100, "shop.orders")
        self.writers.stop()
        print(self.run.highwater("mirror", "promote", "old", "--timeout", "5m"), flush=True)
        print(self.run.highwater("mirror", "verify", "old", *self.login), flush=True)

        for listing in ("acl", "list", "--json"), ("quota", "list", "--json"):
            theirs, ours = (sorted(text.splitlines()) for text in (self.kafka.admin(*listing), self.run.highwater(*listing)))
            theirs, ours = ([line for line in lines if "User:mirror" not in line] for lines in (theirs, ours))
            check(theirs and theirs == ours, f"{' '.join(listing)} differs: {theirs} on Kafka, {ours} here")
        check("CLUSTER" not in self.run.highwater("acl", "list", "--json"), "a mirror of some topics copied a right on the cluster")
        check("unrelated" not in self.run.highwater("topic", "list"), "a topic outside --topics was copied")
        settings = [line.split()[:2] for line in self.run.highwater("topic", "describe", "shop.orders", "--configs").splitlines()]
        check(["retention.ms", "-1"] in settings, "Kafka's default retention was not copied")

    def check_results(self) -> None:
        self.writers.stop()
        written = {topic: [value for (value,) in self.writers.reports(topic)] for topic in ("shop.orders", "shop.clicks")}
        written["shop.clicks"] += [f"old-{number}" for number in range(FIRST_CLICK, OLD_CLICKS)]
        for protocol in self.protocols:
            for topic, values in written.items():
                self.run.wait_for(f"{protocol} to read {topic}", lambda: set(values) <= self.read(protocol, topic).keys(), interval=1)
        self.readers.stop()
        for protocol in self.protocols:
            for topic, values in written.items():
                check_equal(f"how often {protocol} has read each of {topic}", self.read(protocol, topic), dict.fromkeys(values, 1))

        totals: collections.Counter[str] = collections.Counter()
        for order in written["shop.orders"]:
            _, shop, cents = order.split(":")
            totals[shop] += int(cents)
        # Totals only grow, so one that is too high stays wrong.
        self.run.wait_for("the last totals", lambda: all(int(self.last("shop.totals").get(shop, 0)) >= totals[shop] for shop in totals), interval=2)
        self.streams.stop()
        check_equal("totals", self.last("shop.totals"), {shop: str(total) for shop, total in totals.items()})

        prices = {key: price for key, price in self.writers.reports("shop.prices")}
        check_equal("prices", self.last("shop.prices"), {key: price for key, price in prices.items() if price != "null"})
        counts = " and ".join(f"{len(values)} records of {topic}" for topic, values in written.items())
        say(f"each of {len(self.protocols)} groups has read {counts} once; the totals and {len(prices)} prices are exact")

    def go_back(self) -> None:
        """Takes the steps of "Copy the new records back" for the orders, whose transactions leave gaps."""
        topic, admin, highwater = "shop.orders", self.kafka.admin, self.run.highwater
        for broker in self.kafka.brokers.values():
            broker.start()
        self.run.wait_for("Kafka", lambda: self.succeeds_on_kafka(*consume(topic)), interval=2)
        highwater("group", "reset", "shop-back", "--topic", topic, "--to", "-5", "--yes")

        (mirror,) = records(highwater("mirror", "status", "old", "--partitions", "--json"))
        (mirrored,) = (each for each in mirror["topics"] if each["topic"] == topic)
        copied_ends = {each["partition"]: each["copied_end"] for each in mirrored["partitions"]}
        check_equal("Kafka's ends", ends(admin("topic", "offsets", topic, "--json")), copied_ends)

        for partition, end in ends(highwater("topic", "offsets", topic, "--json")).items():
            first = copied_ends[partition]
            saved = highwater("consume", topic, "--partitions", partition, "--offset", first, "--exit", "--committed", "--output", "json")
            (self.run.folder / "orders.json").write_text(saved)
            admin("produce", topic, "orders.json", "--input", "json")
            offset = min(first, end - 5) + sum(record["offset"] < end - 5 for record in records(saved))
            admin("group", "reset", "shop-back", "--topic", topic, "--partitions", partition, "--to", offset, "--yes")

        for flags in [], ["--group", "shop-back"]:
            ours = contents(highwater(*consume(topic), *flags))
            check_equal(f"the orders in Kafka {flags}", contents(admin(*consume(topic), *flags)), ours)
            say(f"back on Kafka, {'the group' if flags else 'a new reader'} gets the same {sum(map(len, ours.values()))} orders")

    def read(self, protocol: str, topic: str) -> collections.Counter[str]:
        return collections.Counter(value for (value,) in self.readers.reports(protocol, topic))

    def last(self, topic: str) -> dict[str, str]:
        """Returns the last value of each key that is not deleted."""
        values = {record["key"]: record["value"] for record in records(self.run.highwater(*consume(topic)))}
        return {key: value for key, value in values.items() if value is not None}


def consume(topic: str) -> list[str]:
    return ["consume", topic, "--offset", "start", "--exit", "--committed", "--output", "json"]


def records(lines: str) -> list[Any]:
    return [json.loads(line) for line in lines.splitlines()]


def ends(lines: str) -> dict[int, int]:
    return {each["partition"]: each["end_offset"] for each in records(lines)}


def contents(lines: str) -> dict[int, list[Any]]:
    """Returns the records of each partition without their offsets."""
    partitions = collections.defaultdict(list)
    for record in records(lines):
        partitions[record["partition"]].append([record.get(field) for field in ("key", "value", "headers", "timestamp")])
    return partitions


@pytest.mark.parametrize(
    "release",
    [
        pytest.param("4.4", marks=[pytest.mark.long, pytest.mark.installs("tests/mirror/install", "4.4")]),
        pytest.param("3.9", marks=[pytest.mark.short, pytest.mark.installs("tests/mirror/install", "3.9")]),
    ],
)
def test_a_shop_moves_from_kafka(release: str, binary: str, folder: Path, cleanup: contextlib.ExitStack) -> None:
    create_certificates(binary, folder / "tls", "--nodes", "127.0.0.1")
    tls = folder / "tls/127.0.0.1"
    # It secures the nodes, and makes the commands those of an administrator.
    os.environ["HIGHWATER_TLS"] = str(tls)
    settings = "mirror.allow=127.0.0.1:*", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=3"
    run = Pipeline(binary, folder, cleanup, *settings, nodes=3 if release == "4.4" else 1)

    rehearsal = Rehearsal(run, release, tls)
    rehearsal.set_up_kafka()
    rehearsal.start_clients(rehearsal.kafka.address)
    rehearsal.wait_for_gaps()
    say(f"the shop runs on Kafka {release}")

    rehearsal.create_mirror()
    rehearsal.wait_for_progress()
    if run.cluster:
        rehearsal.kill_nodes()
    rehearsal.promote()
    for broker in rehearsal.kafka.brokers.values():
        broker.kill()
    say("promoted, and Kafka is off")

    rehearsal.start_clients(run.address)
    rehearsal.check_results()
    rehearsal.go_back()
