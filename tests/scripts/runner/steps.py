"""Runs commands side by side, each with a log, and reports what they took."""

import os
import queue
import re
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# How the commands that count their tests end.
COUNTS = re.compile(r"(\d+) passed, (\d+) failed(?:, \d+ skipped)?")
# How pytest ends, as in "=== 1 failed, 3 passed, 2 deselected, 1 error in 65.20s (0:01:05) ===".
PYTEST_COUNTS = re.compile(r"=+ (\d+ .*) in [\d.]+s.* =+")
SHOWN_CHARACTERS = 130


@dataclass(frozen=True)
class Step:
    name: str
    command: str
    log: Path
    has_low_priority: bool = False


@dataclass(frozen=True)
class Result:
    name: str
    has_passed: bool
    clock_seconds: float
    processor_seconds: float
    last_line: str

    def line(self) -> str:
        verdict = "passed" if self.has_passed else "FAILED"
        times = f"clock {self.clock_seconds:4.0f} s  processor {self.processor_seconds:4.0f} s"
        return f"{verdict}  {times}  {self.name:<14}  {self.last_line.strip('= ')[:SHOWN_CHARACTERS]}"

    def counts(self) -> tuple[int, int]:
        """Returns the tests that passed and that failed. A command that does not count its tests is one test."""
        if counted := COUNTS.fullmatch(self.last_line):
            passed, failed = (int(number) for number in counted.groups())
        elif counted := PYTEST_COUNTS.fullmatch(self.last_line):
            passed = sum(map(int, re.findall(r"(\d+) passed", counted[1])))
            failed = sum(map(int, re.findall(r"(\d+) (?:failed|error)", counted[1])))
        else:
            passed, failed = int(self.has_passed), 0
        return passed, max(failed, int(not self.has_passed))


class Runner:
    """Use it in a `with`: when that ends, also by Ctrl-C or SIGTERM, it ends the commands that still run."""

    def __init__(self, on_result: Callable[[Step, Result], None]) -> None:
        self.on_result = on_result
        self.lock = threading.Lock()
        self.process_groups: set[int] = set()
        self.is_stopping = False

    def __enter__(self) -> Runner:
        signal.signal(signal.SIGTERM, signal.default_int_handler)
        return self

    def __exit__(self, *_: object) -> None:
        with self.lock:
            self.is_stopping = True
            for group in self.process_groups:
                end_group(group)

    def run(self, *lanes: tuple[int, list[list[Step]]]) -> None:
        """Takes pairs of a number of lanes and their jobs. A lane runs the steps of a job in order, and then takes the next job."""
        threads = []
        for count, jobs in lanes:
            waiting: queue.SimpleQueue[list[Step]] = queue.SimpleQueue()
            for job in [*jobs, *[[]] * count]:
                waiting.put(job)
            threads += [threading.Thread(target=self.run_lane, args=[waiting], daemon=True) for _ in range(count)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def run_lane(self, waiting: queue.SimpleQueue[list[Step]]) -> None:
        while job := waiting.get():
            for step in job:
                self.run_step(step)

    def run_step(self, step: Step) -> None:
        priority = ["chrt", "--idle", "0", "nice", "-n", "19"] if step.has_low_priority else []
        command = [*priority, "bash", "-o", "pipefail", "-c", step.command]
        step.log.parent.mkdir(parents=True, exist_ok=True)
        begun = time.monotonic()
        with self.lock, step.log.open("w") as log:
            if self.is_stopping:
                return
            print(f"$ {step.command}", file=log, flush=True)
            process = subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log, process_group=0)
            self.process_groups.add(process.pid)

        # Unlike `wait`, this returns the processor time.
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        last_line = step.log.read_text(errors="replace").strip().splitlines()[-1]
        result = Result(step.name, status == 0, time.monotonic() - begun, usage.ru_utime + usage.ru_stime, last_line)

        with self.lock:
            self.process_groups.remove(process.pid)
            # A test that has failed may leave its brokers behind.
            end_group(process.pid)
            if not self.is_stopping:
                self.on_result(step, result)


def end_group(group: int) -> None:
    try:
        os.killpg(group, signal.SIGTERM)
    except ProcessLookupError:
        pass


def closing_line(results: list[Result]) -> str:
    passed, failed = (sum(column) for column in zip((0, 0), *(result.counts() for result in results), strict=True))
    return f"tests: {passed} passed, {failed} failed"
