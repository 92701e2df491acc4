"""Waits for a condition with a deadline."""

import time
from collections.abc import Callable

from tests.harness.check import Failure

DEADLINE_S = 120


def poll[T](
    condition: Callable[[], T | None],
    seconds: float,
    interval: float = 0.1,
    meanwhile: Callable[[], None] = lambda: None,
) -> T | None:
    """Returns the first true result of the condition, or None after the time.

    `meanwhile` runs after each false result, and raises if waiting has become pointless.
    """
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        meanwhile()
        if time.monotonic() >= deadline:
            return None
        time.sleep(interval)
    return result


def wait_for[T](
    what: str | Callable[[], str],
    condition: Callable[[], T | None],
    seconds: float = DEADLINE_S,
    interval: float = 0.1,
    meanwhile: Callable[[], None] = lambda: None,
) -> T:
    """Returns the first true result of the condition, and fails after the time.

    `what` completes "waited for". Pass a function to describe the state at the deadline. `meanwhile` runs after each
    false result, and raises if waiting has become pointless.
    """
    if result := poll(condition, seconds, interval, meanwhile):
        return result
    raise Failure(f"waited {seconds} s for {what if isinstance(what, str) else what()}")
