"""Clients of the group tests, and how to start a member."""

import itertools
import sys

from tests.harness.programs import DEBUG_BUILD, INTEROP, ROOT, java_client

SOURCES = ROOT / "tests/interop"


class Client:
    def __init__(self, *program, protocol="classic", static=True, growth="seen"):
        self.program, self.protocol, self.static, self.growth = program, protocol, static, growth

    def command(self, bootstrap, group, topic, name, instance):
        return [*self.program, bootstrap, group, topic, name, *([instance] if instance else [])]


class Mixed(Client):
    """A group of two clients: members 1, 3 and 5 use the first, members 2, 4 and 6 the second."""

    def __init__(self, *clients):
        super().__init__()
        self.turns = itertools.cycle(clients)

    def command(self, *arguments):
        return next(self.turns).command(*arguments)


def protocol(variant):
    return "consumer" if variant == "consumer" else "classic"


def python(client, variant="classic", **lacks):
    return Client(sys.executable, "-B", SOURCES / "python" / "member.py", client, variant, protocol=protocol(variant), **lacks)


def java(version, variant="classic"):
    return Client(*java_client(version, "Member"), variant, protocol=protocol(variant))


def go(client, variant="classic", **lacks):
    return Client(INTEROP / "go-clients", "member", client, variant, protocol=protocol(variant), **lacks)


def node(client, variant="classic", **lacks):
    home = INTEROP / "node"
    return Client("node", home / "member.js", client, variant, protocol=protocol(variant), **lacks)


def ours(variant="classic"):
    return Client(DEBUG_BUILD / "group_member", variant, protocol=protocol(variant))


# To add a client, write a program that prints what python/member.py prints, and add a line here.
# "consumer" is the protocol of KIP-848. "classic" uses the client's default assignor: range for ours, librdkafka, Java, sarama,
# kafka-go and the Python clients, cooperative-sticky for franz-go, round-robin for the JavaScript clients.
CLIENTS = {
    "highwater": ours(),
    "highwater cooperative": ours("cooperative"),
    "highwater consumer": ours("consumer"),
    "java-4.4 consumer": java("4.4", "consumer"),
    "java-4.4": java("4.4"),
    "java-4.4 cooperative": java("4.4", "cooperative"),
    "java-3.9": java("3.9"),
    "confluent-kafka": python("confluent-kafka"),
    "confluent-kafka cooperative": python("confluent-kafka", "cooperative"),
    "confluent-kafka consumer": python("confluent-kafka", "consumer"),
    # A static leader that returns does not learn that it leads (before JoinGroup 9, KIP-814). So new partitions are assigned only
    # with the next rebalance.
    "kafka-python": python("kafka-python", growth="late"),
    "aiokafka": python("aiokafka", growth="late"),
    "franz-go": go("franz-go"),
    "franz-go consumer": go("franz-go", "consumer"),
    "sarama": go("sarama", growth="late"),
    "sarama cooperative": go("sarama", "cooperative", growth="late"),
    # kafka-go and KafkaJS have no static members.
    "kafka-go": go("kafka-go", static=False),
    "kafkajs": node("kafkajs", static=False),
    # Three bugs of this client: the leader of a classic group may assign partitions from old metadata; with the consumer protocol it
    # ends with a TypeError when it gets a partition that its metadata lacks; and its static members leave permanently (epoch -1).
    "platformatic": node("platformatic", growth=None),
    "platformatic consumer": node("platformatic", "consumer", growth=None, static=False),
}

CLIENTS["java-4.4 and confluent-kafka"] = Mixed(CLIENTS["java-4.4"], CLIENTS["confluent-kafka"])

# Groups that change from the classic to the consumer protocol and back, member by member.
MIGRATIONS = {
    f"{client} migration": (CLIENTS[client], CLIENTS[f"{client} consumer"]) for client in ("java-4.4", "confluent-kafka")
}

# Every client in one of its variants, and one migration.
ONCE = [
    "confluent-kafka migration", "highwater consumer", "java-4.4 consumer", "java-3.9", "confluent-kafka cooperative", "kafka-python",
    "aiokafka", "franz-go", "sarama", "kafka-go", "kafkajs", "platformatic",
]  # fmt: skip
