"""Judges the outcome of a mix."""

from tests.memory.mix import MIB, Mix
from tests.memory.tally import TIMEOUT_SECONDS, Rejection
from tests.memory.trial import Outcome

# A node acts on its last measurement, so it may still reject a client for this long after its usage has fallen.
REACTION_SECONDS = 1
# A busy host causes elections, and an election causes these. Without one, they count.
ELECTION_CAUSES = {
    "COORDINATOR_LOAD_IN_PROGRESS",
    "COORDINATOR_NOT_AVAILABLE",
    "NOT_ENOUGH_REPLICAS",
    "REQUEST_TIMED_OUT",
    "_MSG_TIMED_OUT",
    "status 503",
    "timeout",
}


def violations(mix: Mix, outcome: Outcome) -> list[str]:
    # All else would only be a consequence.
    if outcome.ended_node_ids:
        return [f"node {node_id} was killed, or has crashed" for node_id in outcome.ended_node_ids]

    found = []
    if outcome.usage.peak_bytes() > mix.limit_bytes:
        found.append("with its sockets, a node has exceeded its limit: cgroup v2 would have killed it")

    needless = [rejection for rejection in outcome.tally.rejections if is_needless(rejection, mix, outcome)]
    if needless:
        least_mib = min(bytes_in_use(rejection, outcome) for rejection in needless) // MIB
        found.append(f"rejected while less than half was in use, from {least_mib} MiB on: {outcome.tally.describe(needless)}")

    if mix.is_excessive and not outcome.operator.memory_warning:
        found.append("health has not warned about memory")

    if not mix.is_excessive and not outcome.tally.rejections:
        found += [f"no {demand.kind} were served" for demand in mix.demands if not outcome.tally.served[demand.kind]]

    if not outcome.serves_again:
        found.append(f"the nodes do not serve {TIMEOUT_SECONDS} s after the load")
    return found + sorted(outcome.operator.failures)


def is_needless(rejection: Rejection, mix: Mix, outcome: Outcome) -> bool:
    if outcome.had_elections and rejection.cause in ELECTION_CAUSES:
        return False
    return bytes_in_use(rejection, outcome) < mix.limit_bytes / 2


def bytes_in_use(rejection: Rejection, outcome: Outcome) -> int:
    """Returns the highest usage that can have caused a rejection."""
    return outcome.usage.peak_bytes(rejection.begun - REACTION_SECONDS, rejection.noticed)
