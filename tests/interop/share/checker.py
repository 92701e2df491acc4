"""Follows each record: it is done or a dead letter, and nobody gets it again after a confirmed acknowledgement."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping

from tests.harness.check import Failure
from tests.interop.share.workers import Delivery, Position

FINAL_VERDICTS = ("accept", "reject")
# A client fetches ahead. So it may still hand out a record whose lock it has lost with a leader, and which another worker has
# finished since. Its own acknowledgement fails then.
FETCHED_AHEAD_S = 15


def unfinished(written: Mapping[Position, str], deliveries: Iterable[Delivery], letters: Collection[Position]) -> list[Position]:
    """Returns the records that no worker has accepted, and that are no dead letters."""
    accepted = {delivery.position for delivery in deliveries if delivery.verdict == "accept"}
    return [position for position in written if position not in accepted and position not in letters]


def check(written: Mapping[Position, str], deliveries: list[Delivery], letters: Mapping[Position, str]) -> None:
    """`written` and `letters` have the value of each record."""
    if missing := unfinished(written, deliveries, letters):
        raise Failure(f"{len(missing)} records are neither done nor dead letters, such as {missing[:5]}")

    for position, value in letters.items():
        if written.get(position) != value:
            raise Failure(f"the dead letter of {position} has the value {value!r}, but the record has {written.get(position)!r}")

    histories: dict[Position, list[Delivery]] = defaultdict(list)
    for delivery in deliveries:
        histories[delivery.position].append(delivery)
    for position, history in histories.items():
        if position not in written:
            raise Failure(f"nobody wrote this record: {history}")
        check_history(history, position in letters)


def check_history(history: list[Delivery], is_letter: bool) -> None:
    finishing = [(delivery.confirmed, delivery.verdict) for delivery in history if delivery.confirmed and delivery.verdict in FINAL_VERDICTS]
    if not finishing:
        return

    confirmed, verdict = finishing[0]
    if len(finishing) > 1:
        raise Failure(f"a record was finished twice: {history}")
    if any(delivery.time > confirmed + FETCHED_AHEAD_S for delivery in history):
        raise Failure(f"a record came again after a confirmed acknowledgement: {history}")
    if is_letter and verdict == "accept":
        raise Failure(f"an accepted record became a dead letter: {history}")
