"""Draws a mix of clients from a seed."""

import random
from dataclasses import dataclass

KIB = 1 << 10
MIB = 1 << 20

# The shares of the limit that a mix asks for.
FITTING_SHARE = 0.45
EXCESSIVE_SHARE = 1.5
# What a node takes without the clients of the mix, and for each replica.
BASE_BYTES = 45 * MIB
REPLICA_BYTES = 15 * KIB

# The partitions of a node to which each idempotent producer writes, and for which each group commits.
EVENT_PARTITIONS = 200
COMMITTED_PARTITIONS = 50
OFFSET_METADATA_BYTES = 1000
TRANSACTIONAL_ID_BYTES = 2000
HTTP_BODY_BYTES = 256 * KIB
# A large request has one batch for each of its partitions.
LARGE_BATCH_BYTES = 1000 * KIB
LARGE_PARTITIONS = 24
HALF_SENT_PARTITIONS = 4

# A mix beyond the limit ends with an overload. It comes last, so that the other clients reach their own limits first.
OVERLOAD_START_SECONDS = 6.0


@dataclass(frozen=True)
class Demand:
    """Clients of one kind. Each node gets that many."""

    kind: str
    count: int
    start_seconds: float


@dataclass(frozen=True)
class Mix:
    seed: int
    is_excessive: bool
    node_count: int
    limit_bytes: int
    # The width of the topic that wide consumers follow.
    idle_partitions: int
    demands: list[Demand]

    def __str__(self) -> str:
        size = "beyond" if self.is_excessive else "within"
        demands = ", ".join(f"{demand.count} {demand.kind}" for demand in self.demands)
        return f"seed {self.seed:2}  {size} {self.node_count} x {self.limit_bytes // MIB} MiB: {self.idle_partitions} partitions, {demands}"


@dataclass(frozen=True)
class Cost:
    """A rough guess at the memory of one client. It only sizes the mix: the laws go by the measured usage."""

    bytes_each: int
    # Keeps the clients of a kind below the limits that do not follow memory, and within the open files and the processors of a small host.
    max_count: int


def costs(idle_partitions: int, node_count: int) -> dict[str, Cost]:
    """Every node holds the state that clients create on any node, so that counts once for each."""
    return {
        "producers": Cost(EVENT_PARTITIONS * 350 * node_count, 2000),
        "groups": Cost(COMMITTED_PARTITIONS * (OFFSET_METADATA_BYTES + 200) * node_count, 20_000),
        "transactional-ids": Cost(2 * TRANSACTIONAL_ID_BYTES * node_count, 50_000),
        "large-requests": Cost(2 * LARGE_PARTITIONS * LARGE_BATCH_BYTES, 30),
        "wide-consumers": Cost(idle_partitions * 400 // node_count, 300),
        "stalled-consumers": Cost(4 * MIB, 400),
        "idle-connections": Cost(12 * KIB, 5000),
        "half-sent-requests": Cost(HALF_SENT_PARTITIONS * LARGE_BATCH_BYTES, 400),
        "http-tails": Cost(64 * KIB, 800),
        "http-bodies": Cost(2 * HTTP_BODY_BYTES, 2000),
    }


def draw(seed: int) -> Mix:
    chance = random.Random(seed)
    is_excessive = seed % 2 == 0
    node_count = 3 if seed % 5 == 0 else 1
    limit_bytes = chance.choice([256, 256, 384, 512, 768, 1024] if node_count == 1 else [256, 384, 512]) * MIB

    widths = [300, 1000, 3000, 8000] if node_count == 1 else [300, 1000]
    if not is_excessive:
        widths = [width for width in widths if width * REPLICA_BYTES < limit_bytes / 8]
    idle_partitions = chance.choice(widths)
    cost_of = costs(idle_partitions, node_count)

    # One kind takes most, which fixed parts of the memory would not allow. In 20 seeds, each kind does so once within and once beyond.
    other_kinds = list(cost_of)
    main_kind = other_kinds.pop(seed // 2 % len(other_kinds))
    kinds = [main_kind, *chance.sample(other_kinds, k=chance.randint(2, 5))]
    weights = [2 * len(kinds) if kind == main_kind else chance.uniform(0.2, 1.5) for kind in kinds]

    if is_excessive:
        total_bytes = limit_bytes * EXCESSIVE_SHARE
    else:
        total_bytes = limit_bytes * FITTING_SHARE - BASE_BYTES - (idle_partitions + EVENT_PARTITIONS * node_count) * REPLICA_BYTES

    demands = []
    for kind, weight in zip(kinds, weights, strict=True):
        cost = cost_of[kind]
        count = min(round(total_bytes * weight / sum(weights) / cost.bytes_each), cost.max_count // node_count)
        if count > 0:
            demands.append(Demand(kind, count, start_seconds=chance.uniform(0, 3)))

    # A node may serve the others with less memory than guessed, or too slowly to fill up. It cannot hold these.
    if is_excessive:
        count = round(total_bytes / cost_of["half-sent-requests"].bytes_each)
        demands.append(Demand("half-sent-requests", count, OVERLOAD_START_SECONDS))
    return Mix(seed, is_excessive, node_count, limit_bytes, idle_partitions, demands)
