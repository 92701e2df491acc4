"""Waits for a condition with a deadline."""

import time
from collections.abc import Callable


def until[T](condition: Callable[[], T | None], seconds: float, meanwhile: Callable[[], None], interval: float = 0.1) -> T | None:
    """Returns the first true result of the condition, or `None` after the time. `meanwhile` raises if waiting has become pointless."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        meanwhile()
        if time.monotonic() >= deadline:
            return None
        time.sleep(interval)
    return result
