"""Checks whose messages stay short, whatever the size of the data. Unlike `assert`, they work outside pytest, too."""

from pathlib import Path
from typing import Any


class Failure(AssertionError):
    """A node, a client or a page did not do what it must."""


def check(condition: object, problem: str) -> None:
    if not condition:
        raise Failure(problem)


def expect(what: str, actual: object, expected: object) -> None:
    """Checks that two values are equal."""
    if actual != expected:
        raise Failure(f"{what}: {actual!r:.2000} instead of {expected!r:.2000}")


def check_equal(what: str, actual: dict[Any, Any], expected: dict[Any, Any]) -> None:
    """Checks that two dictionaries are equal, and names the first keys that differ."""
    wrong = [key for key in expected | actual if key not in actual or key not in expected or actual[key] != expected[key]]
    examples = "; ".join(f"{key!r} is {actual.get(key)!r:.400}, expected {expected.get(key)!r:.400}" for key in wrong[:3])
    check(not wrong, f"{what}: {len(wrong)} of {len(expected)} differ: {examples}")


def check_page(page: Path, *files: Path) -> None:
    """Checks that the page shows each file in full, in a fenced block."""
    text = page.read_text()
    for file in files:
        check(f"\n{file.read_text()}```\n" in text, f"{page} differs from {file}: copy the file into the page")
