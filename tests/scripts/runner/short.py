"""Runs the short form of every subject, and first installs and builds what they need. This is CI.

The output of each step is in target/logs. A step that fails does not stop the others, and its output is printed at the end.
tests/scripts/runner/subjects.py has the commands, and docs/internals/testing.md says what they prove.
"""

import argparse
import os
import sys
import time

from tests.scripts.runner.steps import ROOT, Result, Runner, Step, closing_line
from tests.scripts.runner.subjects import SUBJECTS, Subject

LOGS = ROOT / "target/logs"
# Tests of brokers wait for much of their time, so several subjects keep two cores busy.
LANES = 3
SHOWN_LINES = 300
CHECKS = {
    "format": "cargo fmt --all --check",
    "lint": "tests/scripts/lint",
    "links": "tests/manual/links",
    "books": "tests/manual/books",
    "licences": "target/tools/bin/cargo-deny check -D warnings bans licenses sources",
}


def main() -> int:
    names = [subject.name for subject in SUBJECTS if subject.short]
    parser = argparse.ArgumentParser("tests/run", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("subjects", nargs="*", metavar="SUBJECT", help=f"run only these: {' '.join(names)}")
    wanted = parser.parse_args().subjects or names
    if unknown := set(wanted) - set(names):
        parser.error(f"there is no subject {', '.join(sorted(unknown))}, only {' '.join(names)}")
    subjects = [subject for subject in SUBJECTS if subject.name in wanted]
    os.environ["TEST_SIZE"] = "full"
    os.environ.setdefault("BINARY", str(ROOT / "target/debug/highwater"))
    os.environ.setdefault("PROPTEST_RNG_SEED", "1")

    begun = time.monotonic()
    finished: list[tuple[Step, Result]] = []

    def report(step: Step, result: Result) -> None:
        finished.append((step, result))
        print(result.line(), flush=True)

    with Runner(report) as runner:
        runner.run((1, [[step("build", "tests/scripts/cached-build")]]), (1, [installs_and_checks(subjects)]))
        prepared = len(finished)
        if all(result.has_passed for _, result in finished):
            waiting = [steps_of(subject) for subject in subjects if not subject.computes]
            computing = [steps_of(subject) for subject in subjects if subject.computes]
            runner.run((LANES, waiting), (1, computing))

    failures = [(step, result) for step, result in finished if not result.has_passed]
    for failed, _ in failures:
        lines = failed.log.read_text(errors="replace").splitlines()
        print(f"\n== the end of {failed.log.relative_to(ROOT)}", *lines[-SHOWN_LINES:], sep="\n")
    print("", *(result.line() for _, result in failures), sep="\n")
    processor_seconds = sum(result.processor_seconds for _, result in finished)
    print(f"{time.monotonic() - begun:.0f} s on the clock, {processor_seconds:.0f} s of processor time")
    print(closing_line([result for _, result in finished[prepared:] or failures]))
    return 1 if failures else 0


def step(name: str, command: str, has_low_priority: bool = False) -> Step:
    return Step(name, command, LOGS / f"{name}.log", has_low_priority)


def installs_and_checks(subjects: list[Subject]) -> list[Step]:
    installs = ["tests/scripts/install-tools", "tests/interop/install", *(subject.install for subject in subjects if subject.install)]
    return [step("install", " && ".join(installs)), *(step(name, command) for name, command in CHECKS.items())]


def steps_of(subject: Subject) -> list[Step]:
    return [step(subject.name, " && ".join(subject.short), subject.computes)]


if __name__ == "__main__":
    sys.exit(main())
