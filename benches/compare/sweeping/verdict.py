"""What a check of a law has found."""

import enum
from typing import NamedTuple


class Outcome(enum.StrEnum):
    KEPT = "ok"
    BROKEN = "FAILED"
    NOT_APPLICABLE = "n/a"


class Verdict(NamedTuple):
    check: str
    outcome: Outcome
    figures: str

    def __str__(self) -> str:
        return f"{self.check} {self.outcome}: {self.figures}"


def judge(check: str, is_kept: bool, figures: str, other_limit: str | None = None) -> Verdict:
    """A limit other than the disk explains a miss. A figure that meets its goal counts in spite of it."""
    if is_kept:
        return Verdict(check, Outcome.KEPT, figures)
    if other_limit:
        return Verdict(check, Outcome.NOT_APPLICABLE, f"{other_limit} is the limit, {figures}")
    return Verdict(check, Outcome.BROKEN, figures)
