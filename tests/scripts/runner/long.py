"""Runs the long form of every subject, which takes hours. Run it in the background:

    tests/long > target/long.txt 2>&1 &
    tests/long --continue                    # only the steps that have not passed yet
    tests/long cluster fuzz                  # only these subjects

The broker is a release, as users get it, or else the program in BINARY.

A step that fails does not stop the others. The last lines say what has passed, and on which commit. The output of each step is in
target/long/logs. tests/scripts/runner/subjects.py has the commands.
"""

import argparse
import dataclasses
import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from tests.scripts.runner.steps import ROOT, Result, Runner, Step, closing_line
from tests.scripts.runner.subjects import SUBJECTS, Subject

LOGS = ROOT / "target/long/logs"
# Tests of brokers wait for much of their time, so several subjects keep two cores busy.
LANES = 3


class Results:
    """The newest result of each step, with its commit. Each has a file, so that a stopped run can continue, and so that a subject can be
    repeated beside the others."""

    def __init__(self) -> None:
        self.commit = output_of("git describe --always --dirty")

    def of(self, step: Step) -> Result | None:
        saved = self.read(step)
        return Result(**saved["result"]) if saved else None

    def has_passed(self, step: Step) -> bool:
        result = self.of(step)
        return result is not None and result.has_passed

    def line(self, step: Step) -> str:
        saved = self.read(step)
        return f"{saved['commit']:<14}  {Result(**saved['result']).line()}" if saved else f"not run: {step.name}"

    def add(self, step: Step, result: Result) -> None:
        new = self.file(step).with_suffix(".new")
        new.write_text(json.dumps({"command": step.command, "commit": self.commit, "result": dataclasses.asdict(result)}))
        new.replace(self.file(step))
        print(result.line(), flush=True)

    def forget(self, steps: list[Step]) -> None:
        for step in steps:
            self.file(step).unlink(missing_ok=True)

    def read(self, step: Step) -> dict[str, Any] | None:
        """A result does not count if the step had another command."""
        if not self.file(step).exists():
            return None
        saved: dict[str, Any] = json.loads(self.file(step).read_text())
        return saved if saved["command"] == step.command else None

    def file(self, step: Step) -> Path:
        return step.log.with_suffix(".json")


def main() -> int:
    names = [subject.name for subject in SUBJECTS]
    parser = argparse.ArgumentParser("tests/long", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("subjects", nargs="*", metavar="SUBJECT", help=f"run only these: {' '.join(names)}")
    parser.add_argument("--continue", dest="continues", action="store_true", help="leave out the steps that have passed")
    given = parser.parse_args()
    if unknown := set(given.subjects) - set(names):
        parser.error(f"there is no subject {', '.join(sorted(unknown))}, only {' '.join(names)}")
    subjects = [subject for subject in SUBJECTS if subject.name in (given.subjects or names)]
    steps = [step for subject in subjects for step in steps_of(subject)]
    os.environ["TEST_SIZE"] = "long"

    begun = time.monotonic()
    results = Results()
    if not given.continues:
        results.forget(steps)
    try:
        install_and_build(subjects)
        run(subjects, results)
    except KeyboardInterrupt:
        print("stopped: `tests/long --continue` runs the rest")

    print(f"== after {(time.monotonic() - begun) / 60:.0f} minutes", *(results.line(step) for step in steps), sep="\n")
    print(closing_line([result for step in steps if (result := results.of(step))]))
    return 0 if all(results.has_passed(step) for step in steps) else 1


def install_and_build(subjects: list[Subject]) -> None:
    installs = [subject.install for subject in subjects if subject.install]
    commands = ["tests/scripts/install-tools", "tests/interop/install", *installs, "tests/scripts/cached-build"]
    if "BINARY" not in os.environ and not all(subject.computes for subject in subjects):
        commands.append("cargo build --release --locked --quiet")
    if subprocess.run(" && ".join(commands), shell=True, cwd=ROOT).returncode:
        sys.exit("the tests cannot run, because an installation or a build has failed")
    os.environ["BINARY"] = os.path.abspath(os.environ.get("BINARY", ROOT / "target/release/highwater"))


def run(subjects: list[Subject], results: Results) -> None:
    waiting: list[list[Step]] = []
    computing: list[list[Step]] = []
    alone: list[list[Step]] = []
    for subject in subjects:
        job = [step for step in steps_of(subject) if not results.has_passed(step)]
        if not job:
            continue
        if subject.runs_alone:
            alone.append(job)
        elif subject.computes:
            computing.append(job)
        else:
            waiting.append(job)

    with Runner(results.add) as runner:
        runner.run((LANES, waiting), (1, computing))
        runner.run((1, alone))


def steps_of(subject: Subject) -> list[Step]:
    steps = []
    for number, command in enumerate(subject.long, start=1):
        name = subject.name if len(subject.long) == 1 else f"{subject.name}-{number}"
        steps.append(Step(name, command, LOGS / f"{name}.log", subject.computes))
    return steps


def output_of(command: str) -> str:
    return subprocess.run(command.split(), cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


if __name__ == "__main__":
    sys.exit(main())
