"""The runner counts the tests of each subject, and no file of tests lacks a subject."""

import re

import pytest

from tests.scripts.runner.steps import ROOT, Result
from tests.scripts.runner.subjects import SUBJECTS

pytestmark = pytest.mark.short


@pytest.mark.parametrize(
    ("last_line", "has_passed", "counts"),
    [
        ("12 passed, 1 failed", False, (12, 1)),
        ("32 passed, 0 failed, 1 skipped", True, (32, 0)),
        ("===== 18 passed, 8 deselected, 27 subtests passed in 20.71s =====", True, (18, 0)),
        ("= 2 failed, 3 passed, 1 warning, 4 errors in 65.20s (0:01:05) =", False, (3, 6)),
        ("===== 2 deselected in 0.10s =====", False, (0, 1)),
        ("all links work", True, (1, 0)),
        ("Killed", False, (0, 1)),
    ],
)
def test_the_last_line_gives_the_counts(last_line: str, has_passed: bool, counts: tuple[int, int]) -> None:
    assert Result("subject", has_passed, 0, 0, last_line).counts() == counts


def test_a_subject_runs_each_file() -> None:
    """A subject names a file, one of its folders, or the script `run` beside it."""
    commands = " ".join(command for subject in SUBJECTS for command in subject.long)
    named = {ROOT / path.removesuffix("/run") for path in re.findall(r"tests/[\w/.-]+", commands)}
    assert [file for file in ROOT.glob("tests/**/test_*.py") if named.isdisjoint([file, *file.parents])] == []
