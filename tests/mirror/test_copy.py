"""`topic copy` reads a topic from Apache Kafka, which has a login of its own."""

import subprocess

import pytest

from tests.harness.check import expect
from tests.harness.node import create_certificates
from tests.harness.pipeline import Pipeline
from tests.mirror.apache import Kafka

RECORDS = 3000
FORMAT = r"%k %v %d\n"


@pytest.mark.long
@pytest.mark.installs("tests/mirror/install", "4.4")
def test_a_topic_of_kafka_is_repartitioned_with_its_settings_and_a_group(run: Pipeline) -> None:
    create_certificates(run.binary, run.folder / "tls", "--nodes", "127.0.0.1")
    tls = run.folder / "tls/127.0.0.1"
    kafka = Kafka(run, "4.4", 1, tls)
    create = [run.binary, "topic", "create", "orders", "-p", "3", "--if-not-exists", "-b", kafka.inside]
    run.wait_for("Kafka", lambda: subprocess.run(create, capture_output=True).returncode == 0, interval=2)

    (run.folder / "password").write_text("a password that only Kafka was told")
    kafka.admin("user", "create", "reader", "--new-password-file", "password")
    kafka.admin("acl", "allow", "reader", "read,describe-configs", "topic:orders")
    kafka.admin("acl", "allow", "reader", "describe", "group:billing")
    lines = "".join(f"key-{number % 100}:{number}\n" for number in range(RECORDS))
    kafka.admin("produce", "orders", "-f", r"%k:%v\n", "--partitioner", "consistent_random", text=lines)
    kafka.admin("group", "reset", "billing", "-t", "orders", "--to", 500, "--yes")

    login = ["--source-tls", tls / "ca.crt", "--source-user", "reader", "--source-password-file", "password"]
    summary = run.highwater("topic", "copy", "orders", "orders", "-p", 6, "--group", "billing", "--json", "--source", kafka.address, *login)
    assert '"partitioner":"librdkafka"' in summary

    copied = run.highwater("consume", "orders", "-e", "-f", FORMAT)
    original = kafka.admin("consume", "orders", "-e", "-f", FORMAT)
    expect("the records", sorted(copied.splitlines()), sorted(original.splitlines()))
    unread = run.highwater("consume", "orders", "-e", "--group", "billing", "-f", FORMAT)
    unread_at_kafka = kafka.admin("consume", "orders", "-e", "-o", 500, "-f", FORMAT)
    expect("the group's records", sorted(unread.splitlines()), sorted(unread_at_kafka.splitlines()))

    # The topic inherits this from Kafka's log.retention.ms.
    settings = run.highwater("topic", "describe", "orders").splitlines()
    assert ["retention.ms", "-1", "topic"] in [line.split() for line in settings]
