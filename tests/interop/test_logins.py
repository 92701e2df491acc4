"""Writes, reads and joins groups with clients of other projects on one node that knows its clients: by SCRAM over TLS, by a
certificate, and by a password in plain text.
"""

import concurrent.futures
import contextlib
import json
import os
import pathlib
from typing import Any

import pytest

from tests.harness.check import Failure
from tests.harness.node import Node, create_certificates
from tests.interop.driver import CLIENTS, HELPER, Client, record, same, write
from tests.interop.groups import clients as members
from tests.interop.groups.group import Member

USER, PASSWORD = "app", "a long password, with a comma"
DEADLINE_S = 60
AT_A_TIME = 4
RECORDS = [record(key=b"%d" % number, value=b"%d" % number) for number in range(20)]
MEMBERS = [
    "java-4.4 consumer", "java-3.9", "confluent-kafka", "kafka-python", "aiokafka", "franz-go", "sarama", "kafka-go", "kafkajs",
    "platformatic",
]  # fmt: skip


def ways(tls):
    """The listener of each way to connect, with what clients need for it."""
    ca, client = {"ca": f"{tls}/ca.crt"}, tls / "app"
    login = {"user": USER, "password": PASSWORD}
    return {
        "SCRAM over TLS": ("SASL_SSL", {"sasl.mechanism": "SCRAM-SHA-512", **login, **ca}),
        "certificate": ("SSL", {"certificate": f"{client}/tls.crt", "key": f"{client}/tls.key", **ca}),
        "password in plain text": ("SASL_PLAINTEXT", {"sasl.mechanism": "PLAIN", **login}),
    }


def start_broker(binary, folder):
    tls = folder / "tls"
    create_certificates(binary, tls, "--nodes", "localhost", "--client", USER)
    return tls, Node(
        binary,
        folder / "data",
        "listeners=SASL_SSL://127.0.0.1:0,SSL://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
        "listener.name.sasl_plaintext.sasl.enabled.mechanisms=PLAIN",
        f"ssl.keystore.location={tls}/localhost",
        f"ssl.truststore.location={tls}/ca.crt",
        "listener.name.ssl.ssl.client.auth=required",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        f"super.users=User:CN={USER}",
        f"security.admin={USER}",
        f"security.admin.password={PASSWORD}",
        "group.initial.rebalance.delay.ms=0",
        kafka=None,
        log=folder / "log",
    )


def write_and_read(name, address, topic, file):
    with contextlib.closing(Client(name, address)) as client:
        client.ask("produce", topic=topic, partition=0, codec="lz4", acks="all", idempotent=True, file=file)
        found = client.ask("consume", topic=topic, partitions=[0], start="earliest", count=len(RECORDS))
        same(found["records"], RECORDS, topic)


def create_topics(address, names, written, file):
    """Creates the topics, for not all clients do that by themselves, and writes the records for groups to one of them."""
    with contextlib.closing(Client(HELPER, address)) as helper:
        for name in names:
            helper.ask("create", topic=name, partitions=1)
        helper.ask("produce", topic=written, partition=0, codec="none", acks="all", idempotent=False, file=file)


def is_done(member):
    return len(member.got) >= len(RECORDS) and not member.uncommitted


def join_group(name, address, topic):
    member = Member(members.CLIENTS[name].command(address, f"{topic}-{name}", topic, "member", None), 1)
    try:
        with member.changed:
            member.changed.wait_for(lambda: member.has_ended or is_done(member), DEADLINE_S)
        if member.has_ended or not is_done(member):
            raise Failure(f"{name} did not read and commit {len(RECORDS)} records: {member.story()}")
        member.leave()
    finally:
        if member.process.poll() is None:
            member.kill()


def run_all_clients(way, address, file):
    """Runs all clients one way. How to connect is a variable of this process, which its clients inherit."""
    prefix = way.split()[0].lower()
    topics = {name: f"{prefix}-{name}" for name in CLIENTS}
    create_topics(address, [prefix, *topics.values()], prefix, file)
    tasks: list[tuple[Any, ...]] = [(write_and_read, name, address, topic, file) for name, topic in topics.items()]
    tasks += [(join_group, name, address, prefix) for name in MEMBERS]
    with concurrent.futures.ThreadPoolExecutor(AT_A_TIME) as pool:
        done = {(act.__name__, name): pool.submit(act, name, *rest) for act, name, *rest in tasks}
    failed = [f"{way}, {act} {name}: {one.exception()}" for (act, name), one in done.items() if one.exception()]
    if failed:
        raise Failure("\n".join(failed))
    print(f"{way}: {len(CLIENTS)} clients write and read, {len(MEMBERS)} join groups", flush=True)


@pytest.mark.short
@pytest.mark.installs("tests/interop/install")
@pytest.mark.parametrize("way", ways(pathlib.Path()))
def test_all_clients_log_in(way, binary, folder):
    tls, broker = start_broker(binary, folder)
    listener, settings = ways(tls)[way]
    security = folder / "security.json"
    security.write_text(json.dumps({"security.protocol": listener, **settings}))
    os.environ["INTEROP_SECURITY"] = str(security)

    with broker.running():
        run_all_clients(way, broker.listeners[listener], write(folder / "records.json", RECORDS))
