"""Rotates a password on three nodes, under Java, librdkafka and Rust clients and a webhook that all belong to its user.

Each client makes new connections for every record. No request and no login may fail.
"""

import contextlib
import json
import os
import threading
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest

from tests.harness.cluster import Cluster, cluster_in
from tests.harness.node import create_certificates
from tests.harness.wait import wait_for
from tests.interop.driver import Client, record, write

HOST = "127.0.0.1"
USER = "app"
TOPIC = "orders"
MECHANISMS = {"java-4.4": "SCRAM-SHA-512", "confluent-kafka": "SCRAM-SHA-256"}
# How many records each client writes in each phase of the rotation.
RECORDS_PER_PHASE = 3


class Writer(threading.Thread):
    """Writes one record after the other, until it is stopped or fails."""

    def __init__(self, name: str, write_record: Callable[[], object]) -> None:
        super().__init__(name=name)
        self.write_record = write_record
        self.written = 0
        self.failure: Exception | None = None
        self.stopping = threading.Event()

    def run(self) -> None:
        try:
            while not self.stopping.is_set():
                self.write_record()
                self.written += 1
        except Exception as failure:
            self.failure = failure

    def check(self) -> None:
        assert self.failure is None, f"{self.name}: {self.failure}"

    def stop(self) -> None:
        self.stopping.set()
        self.join()
        self.check()

    def write_more(self) -> None:
        """Waits for more records. The first of them may have begun before the call, so it does not count."""
        goal = self.written + 1 + RECORDS_PER_PHASE
        wait_for(f"records of {self.name}", lambda: self.written >= goal, meanwhile=self.check)


@contextlib.contextmanager
def webhook() -> Iterator[tuple[str, set[str]]]:
    """Runs an endpoint, and yields its address and the ids of the records that it has received."""
    received: set[str] = set()

    class Endpoint(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            batch = json.loads(self.rfile.read(int(self.headers["content-length"])))
            received.update(one["id"] for one in batch["records"])
            self.send_response(204)
            self.end_headers()

        def log_message(self, format: str, *arguments: Any) -> None:
            pass

    with HTTPServer((HOST, 0), Endpoint) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"{HOST}:{server.server_port}", received
        finally:
            server.shutdown()


def login_flags(tls: Path, password_file: Path) -> list[object]:
    return ["--tls", tls, "--user", USER, "--password-file", password_file]


def producing(client: Client, records: str) -> Callable[[], object]:
    return lambda: client.ask("produce", topic=TOPIC, partition=0, codec="none", acks="all", idempotent=True, file=records)


def deploy(running: contextlib.ExitStack, cluster: Cluster, tls: Path, password_file: Path) -> list[Writer]:
    """Starts one writer of each client with this password. They stop when `running` is closed."""
    records = write(password_file.with_suffix(".records"), [record(value=b"order")])
    writers = [Writer("rust", lambda: cluster.run("produce", TOPIC, *login_flags(tls, password_file), text="order\n"))]
    for name, mechanism in MECHANISMS.items():
        security = password_file.with_suffix(f".{name}.json")
        login = {"sasl.mechanism": mechanism, "user": USER, "password": password_file.read_text()}
        security.write_text(json.dumps({"security.protocol": "SASL_SSL", "ca": str(tls / "ca.crt"), **login}))
        os.environ["INTEROP_SECURITY"] = str(security)
        client = running.enter_context(contextlib.closing(Client(name, cluster.address)))
        writers.append(Writer(name, producing(client, records)))

    for writer in writers:
        writer.start()
        running.callback(writer.stop)
    return writers


def write_more(writers: list[Writer]) -> None:
    for writer in writers:
        writer.write_more()


@pytest.mark.long
@pytest.mark.installs("tests/interop/install")
def test_no_request_fails_during_a_rotation(binary: str, folder: Path, cleanup: contextlib.ExitStack) -> None:
    tls = folder / "tls"
    create_certificates(binary, tls, "--nodes", HOST, "--client", "ann")
    endpoint, received = cleanup.enter_context(webhook())
    flags: list[str | Path] = ["--tls", tls / HOST, "--push-allow", endpoint]
    cluster = cleanup.enter_context(cluster_in(binary, folder, 3, "super.users=User:CN=ann", flags=flags).running())
    old_password = folder / "old"
    old_password.write_text("the old password")
    new_password = folder / "new"
    new_password.write_text("the new password")

    def administer(*words: object) -> str:
        return cluster.run(*words, "--tls", tls / "ann")

    def clients(password: str) -> list[dict[str, Any]]:
        rotation = json.loads(administer("user", "rotation", "list", USER, "--json"))
        assert not rotation["unanswered_nodes"]
        return [client for client in rotation["clients"] if client["password"] == password]

    administer("user", "create", USER, "--new-password-file", old_password)
    administer("acl", "allow", USER, "all", f"topic:{TOPIC}", "group:billing")
    administer("topic", "create", TOPIC, "-p", 3)
    subscription = ["billing", "--topic", TOPIC, "--url", f"http://{endpoint}/orders", "--set", "start=earliest"]
    cluster.run("subscription", "create", *subscription, *login_flags(tls, old_password))

    with contextlib.ExitStack() as new_deployment:
        with contextlib.ExitStack() as old_deployment:
            old_writers = deploy(old_deployment, cluster, tls, old_password)
            write_more(old_writers)
            administer("user", "password", USER, "--keep-old", "1h", "--new-password-file", new_password)
            write_more(old_writers)
            assert not clients("new")

            new_writers = deploy(new_deployment, cluster, tls, new_password)
            write_more(old_writers + new_writers)
            for password in ["old", "new"]:
                assert {"producer", "rdkafka", "highwater"} <= {client["client_id"].split("-")[0] for client in clients(password)}

        wait_for("the old connections to close", lambda: not any(client["connections"] for client in clients("old")))
        # Each Java producer has another client id, so some of the old ones have never used the new password.
        administer("user", "rotation", "finish", USER, "--yes")
        write_more(new_writers)

    written = sum(writer.written for writer in old_writers + new_writers)
    wait_for(lambda: f"{written} records at the webhook, not {len(received)}", lambda: len(received) == written)
    assert not any("wrong password" in node.read_log() for node in cluster.nodes)
    with pytest.raises(AssertionError, match="wrong user or password"):
        cluster.run("topics", *login_flags(tls, old_password))
