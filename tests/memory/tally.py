"""Counts what the nodes have served, and notes what they have not."""

import asyncio
import contextlib
import time
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass, field

# The default of `request.timeout.ms` in Java's clients.
TIMEOUT_SECONDS = 30


class Rejected(Exception):
    """The node has answered with an error."""


@dataclass(frozen=True)
class Rejection:
    """An error, a closed connection or a timeout. It happened at some time between `begun` and `noticed`, by the monotonic clock."""

    kind: str
    cause: str
    begun: float
    noticed: float


@dataclass
class Tally:
    served: Counter[str] = field(default_factory=Counter)
    # The producers, groups and transactional ids. A slow node gets fewer than the mix asks for.
    created: Counter[str] = field(default_factory=Counter)
    rejections: list[Rejection] = field(default_factory=list)

    @contextlib.asynccontextmanager
    async def attempt(self, kind: str, timeout_seconds: float | None = TIMEOUT_SECONDS) -> AsyncIterator[None]:
        """Notes how its block ends, and raises `Rejected` for any failure."""
        begun = time.monotonic()
        try:
            async with asyncio.timeout(timeout_seconds):
                yield
        except (Rejected, ConnectionError, TimeoutError) as error:
            self.reject(kind, cause_of(error), begun)
            raise Rejected(cause_of(error)) from error
        self.served[kind] += 1

    def reject(self, kind: str, cause: str, begun: float) -> None:
        self.rejections.append(Rejection(kind, cause, begun, time.monotonic()))

    @staticmethod
    def describe(rejections: list[Rejection]) -> str:
        counts = Counter(f"{rejection.kind} ({rejection.cause})" for rejection in rejections)
        return ", ".join(f"{count} {name}" for name, count in counts.most_common())


def cause_of(error: Exception) -> str:
    match error:
        case TimeoutError():
            return "timeout"
        case ConnectionError():
            return "closed"
        case _:
            return str(error)
