"""Secures a topic with Apache Kafka's own tools, all with `--command-config`, on a node that `--tls` secures: users, passwords, ACLs
and quotas. Then a user writes and reads with Kafka's console clients, and kcat tries what is forbidden.
"""

import os
import subprocess

import pytest

from tests.harness.check import Failure
from tests.harness.node import create_certificates, node_in
from tests.harness.programs import INTEROP, JAVA

ADMIN, PASSWORD = "admin", "admin's password"
USER, FIRST, SECOND = "orders", "first", "second"
DEADLINE_S = 60


class Tools:
    """Kafka's scripts, each of which runs one class, for one user."""

    def __init__(self, address, folder, user, password):
        self.address, self.config = address, folder / f"{user}.properties"
        login = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{password}";'
        self.config.write_text(
            "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n"
            f"ssl.truststore.type=PEM\nssl.truststore.location={folder}/tls/ca.crt\nsasl.jaas.config={login}\n"
        )

    def run(self, name, *arguments, given=""):
        connection = ["--bootstrap-server", self.address, "--command-config", str(self.config)]
        command = [*JAVA, "-Xmx128m", "-cp", f"{INTEROP}/tools/*", f"org.apache.kafka.tools.{name}", *connection, *arguments]
        done = subprocess.run(command, input=given, capture_output=True, text=True, timeout=DEADLINE_S)
        said = done.stdout + done.stderr
        if done.returncode != 0 or "Error" in said:
            raise Failure(f"{name} {arguments}: {said}")
        return done.stdout

    def acls(self, *arguments):
        return self.run("AclCommand", *arguments)

    def configs(self, *arguments):
        return self.run("ConfigCommand", *arguments)

    def set_password(self, password):
        """Both mechanisms in one command are rejected, as by Apache Kafka."""
        scram = f"SCRAM-SHA-512=[iterations=8192,password={password}]"
        self.configs("--entity-type", "users", "--entity-name", USER, "--alter", "--add-config", scram)


class Kcat:
    """The user's other client, which starts quicker."""

    def __init__(self, address, ca):
        self.address, self.ca = address, ca

    def run(self, password, *arguments, given=""):
        settings = {
            "security.protocol": "sasl_ssl",
            "ssl.ca.location": self.ca,
            "sasl.mechanism": "SCRAM-SHA-512",
            "sasl.username": USER,
            "sasl.password": password,
            "message.timeout.ms": 5000,
        }
        options = [word for key, value in settings.items() for word in ("-X", f"{key}={value}")]
        command = ["kcat", "-b", self.address, *options, "-t", "orders", *arguments]
        return subprocess.run(command, input=given, capture_output=True, text=True, timeout=DEADLINE_S)

    def write(self, password):
        done = self.run(password, "-P", given="accepted\n")
        if done.returncode != 0:
            raise Failure(f"kcat cannot write: {done.stderr}")

    def may_not(self, reason, password, *arguments):
        done = self.run(password, *arguments, given="refused\n")
        if done.returncode == 0:
            raise Failure(f"kcat {arguments} succeeds, and should report: {reason}")
        assert reason in done.stderr.lower()


def secure(admin, user, kcat):
    write, read = ("-P",), ("-C", "-e", "-q")
    admin.run("TopicCommand", "--create", "--topic", "orders")
    admin.set_password(FIRST)
    assert "SCRAM-SHA-512=iterations=8192" in admin.configs("--entity-type", "users", "--entity-name", USER, "--describe")
    kcat.may_not("authorization failed", FIRST, *write)

    allow = ("--add", "--allow-principal", f"User:{USER}")
    admin.acls(*allow, "--producer", "--topic", "ord", "--resource-pattern-type", "prefixed")
    user.run("ConsoleProducer", "--topic", "orders", given="accepted\n")
    kcat.may_not("authorization failed", FIRST, *read)
    admin.acls(*allow, "--consumer", "--topic", "orders", "--group", "billing")
    reading = ("--topic", "orders", "--group", "billing", "--from-beginning", "--max-messages", "1")
    assert "accepted\n" in user.run("consumer.ConsoleConsumer", *reading)
    assert "billing" in user.run("consumer.group.ConsumerGroupCommand", "--describe", "--group", "billing")
    listed = admin.acls("--list", "--topic", "orders", "--resource-pattern-type", "match")
    assert f"principal=User:{USER}, host=*, operation=WRITE, permissionType=ALLOW" in listed
    assert "patternType=PREFIXED" in listed

    entity = ("--entity-type", "users", "--entity-name", USER, "--entity-type", "clients", "--entity-default")
    admin.configs(*entity, "--alter", "--add-config", "producer_byte_rate=1048576,consumer_byte_rate=2097152")
    assert "producer_byte_rate=1048576" in admin.configs(*entity, "--describe")

    admin.acls("--remove", "--force", "--topic", "orders")
    kcat.may_not("authorization failed", FIRST, *read)
    admin.set_password(SECOND)
    kcat.may_not("authentication failure", FIRST, *write)
    kcat.write(SECOND)
    admin.configs("--entity-type", "users", "--entity-name", USER, "--alter", "--delete-config", "SCRAM-SHA-512")
    kcat.may_not("authentication failure", SECOND, *write)


@pytest.mark.long
@pytest.mark.installs("tests/interop/install")
def test_kafkas_tools_manage_users_acls_and_quotas(binary, folder):
    create_certificates(binary, folder / "tls", "--nodes", "localhost")
    os.environ["HIGHWATER_ADMIN"], os.environ["HIGHWATER_ADMIN_PASSWORD"] = ADMIN, PASSWORD
    with node_in(binary, folder, flags=["--tls", folder / "tls" / "localhost"]).running() as broker:
        admin, user = Tools(broker.address, folder, ADMIN, PASSWORD), Tools(broker.address, folder, USER, FIRST)
        secure(admin, user, Kcat(broker.address, folder / "tls" / "ca.crt"))
