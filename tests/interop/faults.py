"""Faults of one node in a cluster. Each hits a transaction coordinator, and lasts until other nodes lead its partitions."""

import collections
import concurrent.futures
import contextlib
import random
import signal

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, ClusterMetadata

from tests.harness.cluster import Cluster
from tests.harness.network import Network
from tests.harness.wait import wait_for

KINDS = ("kill", "pause", "cut", "move")
DEADLINE_S = 60


def metadata(bootstrap: str, timeout_s: int = DEADLINE_S) -> ClusterMetadata:
    return AdminClient({"bootstrap.servers": bootstrap, "log_level": 0}).list_topics(timeout=timeout_s)


def leaders(seen: ClusterMetadata) -> dict[tuple[str, int], int]:
    return {(name, index): one.leader for name, topic in seen.topics.items() for index, one in topic.partitions.items()}


class Faults:
    """`long_share` of the faults last until the controller has fenced the node, which removes it from the clients' lists of brokers."""

    def __init__(self, cluster: Cluster, network: Network, seed: int, long_share: float) -> None:
        self.cluster, self.network, self.random = cluster, network, random.Random(seed)
        self.long_share = long_share
        self.counts: collections.Counter[str] = collections.Counter()

    def inject(self, kind: str) -> None:
        """Returns when the fault is over."""
        self.cluster.run("cluster", "health", "--wait", DEADLINE_S)
        partitions = metadata(self.cluster.address).topics["__transaction_state"].partitions.values()
        node = self.random.choice([one.leader for one in partitions if one.leader > 0] or list(self.cluster.brokers))
        getattr(self, kind)(node)
        self.counts[kind] += 1

    def kill(self, node: int) -> None:
        self.cluster.kill(node)
        self.wait_for_failover(node)
        self.cluster.start()

    def pause(self, node: int) -> None:
        broker = self.cluster.brokers[node]
        broker.send_signal(signal.SIGSTOP)
        self.wait_for_failover(node)
        broker.send_signal(signal.SIGCONT)

    def cut(self, node: int) -> None:
        self.network.cut(node)
        self.wait_for_failover(node)
        self.network.heal(node)

    def move(self, node: int) -> None:
        """Transfers all leaderships of a node. Its clients keep their connections."""
        moves = [(*one, "--to", self.peer(node)) for one, leader in leaders(metadata(self.cluster.address)).items() if leader == node]
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda move: self.cluster.run("partition", "transfer-leader", *move), moves))

    def peer(self, node: int) -> int:
        return self.random.choice([peer for peer in self.cluster.brokers if peer != node])

    def wait_for_failover(self, node: int) -> None:
        until_fenced = self.random.random() < self.long_share

        def has_failed_over() -> bool:
            # The client may pick the faulty node, and wait for it in vain.
            with contextlib.suppress(KafkaException):
                seen = metadata(self.cluster.brokers[self.peer(node)].address, 1)
                return {node, -1}.isdisjoint(leaders(seen).values()) and not (until_fenced and node in seen.brokers)
            return False

        wait_for(f"the other nodes to take over from node {node}", has_failed_over, DEADLINE_S, interval=0.2)
