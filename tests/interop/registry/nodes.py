"""Three nodes with TLS, logins and ACLs, and requests to their HTTP ports."""

import base64
import json
import os
import ssl
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path
from typing import Any

from confluent_kafka.admin import AdminClient, NewTopic, ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion

from tests.harness.check import Failure
from tests.harness.cluster import cluster_in
from tests.harness.node import create_certificates
from tests.interop.registry.cases import Job

ADMIN, PASSWORD = "admin", "a long password: with a colon"
SETTINGS = [f"security.admin={ADMIN}", f"security.admin.password={PASSWORD}", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1"]
DEADLINE_S = 60


class Nodes:
    def __init__(self, binary: str, folder: Path) -> None:
        self.binary = binary
        self.tls = folder / "tls"
        self.ca = str(self.tls / "ca.crt")
        create_certificates(binary, self.tls, "--nodes", "127.0.0.1")
        self.trust = ssl.create_default_context(cafile=self.ca)

        self.cluster = cluster_in(binary, folder, 3, *SETTINGS, flags=["--tls", self.tls / "127.0.0.1"])

    def url(self, number: int) -> str:
        """Returns the URL of a node. Any number names one, and its two neighbours name the others."""
        return f"https://{self.cluster.brokers[number % 3 + 1].http}"

    def kafka_settings(self, user: str) -> dict[str, Any]:
        return {
            "bootstrap.servers": self.cluster.address, "security.protocol": "sasl_ssl", "ssl.ca.location": self.ca,
            "sasl.mechanisms": "SCRAM-SHA-512", "sasl.username": user, "sasl.password": PASSWORD,
        }  # fmt: skip

    def command(self, *words: str, input: str = "") -> subprocess.CompletedProcess[str]:
        """Runs the command line as the administrator."""
        environment = {**os.environ, "HIGHWATER_BOOTSTRAP": self.cluster.address, "HIGHWATER_TLS": str(self.tls / "127.0.0.1")}
        return subprocess.run([self.binary, *words], input=input, env=environment, capture_output=True, text=True, timeout=DEADLINE_S)

    def create(self, users: list[str], contexts: dict[str, str]) -> None:
        """Creates users without rights, and topics that validate their values, each in its context."""
        admin = AdminClient(self.kafka_settings(ADMIN))
        scram = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096)
        created = admin.alter_user_scram_credentials([UserScramCredentialUpsertion(user, scram, PASSWORD.encode()) for user in users])
        topics = [NewTopic(name, 1, 3, config={"value.schema.validation": "full", "schema.context": context}) for name, context in contexts.items()]
        for future in [*created.values(), *admin.create_topics(topics).values()]:
            future.result(DEADLINE_S)

    def allow(self, user: str, operations: str, *resources: str) -> None:
        self.command("acl", "allow", user, operations, *resources).check_returncode()

    def request(self, url: str, body: Any = None) -> Any:
        """Sends a request as the administrator: POST if it has a body."""
        login = base64.b64encode(f"{ADMIN}:{PASSWORD}".encode()).decode()
        headers = {"Authorization": f"Basic {login}", "Content-Type": "application/vnd.schemaregistry.v1+json"}
        request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), headers)
        try:
            with urllib.request.urlopen(request, timeout=DEADLINE_S, context=self.trust) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            raise Failure(f"{url}: {error.code} {error.read().decode()}") from None

    def register_text(self, job: Job) -> int:
        """Registers the files of a job as they are, as Java's clients and build tools do. Returns the id."""

        def register(subject: str, **fields: Any) -> int:
            url = f"{job.url}/subjects/{urllib.parse.quote(subject, safe='')}/versions"
            return self.request(url, {"schemaType": job.format, **fields})["id"]

        # A reference without a context is in that of its schema.
        prefix = job.subject[: job.subject.rfind(":") + 1]
        for reference in job.references:
            register(prefix + reference["subject"].removeprefix(prefix), schema=reference["schema"])
        references = [{"name": reference["name"], "subject": reference["subject"], "version": 1} for reference in job.references]
        return register(job.subject, schema=job.schema, references=references)
