"""Runs the commands and programs of some pages as they are printed, and compares the output that the pages show.

The pages share a temporary directory. Each has a network namespace, so its ports are free. A build of their own takes too long
for tests/run. So `cargo run --` and `target/debug/highwater` lead to the binary of the tests, or to BINARY,
and `cargo build` does nothing. With TEST_SIZE=long, the pages run with the real cargo in a fresh clone of the last commit.

The README and the tutorial run in the clone. Each other page runs in a directory of its own, with the README's build on the PATH.
The quick starts skip their downloads, and get the Kafka clients of tests/interop/install instead.

A block fenced as `sh` runs once, and each of its commands must succeed. Words after `sh` change that:

    server   runs in a terminal of its own until the page ends; the page continues when the node is ready
    waits    runs in a terminal of its own until its output contains the expected one, and must then end at Ctrl-C
    poll     is repeated until it has the expected output
    fails    must fail
    skip     does not run: this is for the commands that run the tests, download something, or need Docker

A block fenced as `text` is the output of the block before it. `…` stands for any text within a line, and the width of spaces does not
count. With `text varies`, numbers may differ. Each link to 127.0.0.1 must answer at the place where the page has it.

A block in another language is a file. The paragraph before it ends with the file's name in backticks, and a colon.
"""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.harness.check import Failure
from tests.harness.network import own_network
from tests.harness.node import HTTP
from tests.harness.programs import INTEROP, ROOT, broker
from tests.harness.wait import poll, wait_for

PAGES_IN_CLONE = ["README.md", "docs/start/tutorial.md"]
QUICK_STARTS = [f"docs/start/{language}.md" for language in ("python", "java", "go", "nodejs")]
TASKS = [f"docs/operate/{task}.md" for task in ("topics", "copy", "keys", "consumer-groups")]
PAGES = [*PAGES_IN_CLONE, *TASKS, *QUICK_STARTS]
IS_LONG = os.environ.get("TEST_SIZE") == "long"
DEADLINE_SECONDS = 90
BUILD_DEADLINE_SECONDS = 2 * 3600
POLL_SECONDS = 0.25
CLOSE_SECONDS = 3

CARGO_WITHOUT_BUILDS = """#!/bin/sh
case "$*" in
  build) ;;
  "run -- "*) shift 2; exec target/debug/highwater "$@" ;;
  *) echo "the test of the manual does not know: cargo $*" >&2; exit 1 ;;
esac
"""
FENCED_BLOCK_OR_LINK = re.compile(r"^```(?P<words>[^\n]*)\n(?P<text>.*?)^```$|<(?P<url>http://127\.0\.0\.1[^>]*)>", re.MULTILINE | re.DOTALL)
FILE_NAME = re.compile(r"`(?P<name>[\w/.-]+)`:\n\n\Z")
# Bash prints this at some time after a background job was killed.
KILLED_JOB = re.compile(r"^.*: line \d+: +\d+ Killed .*\n", re.MULTILINE)


@dataclass
class Block:
    """Commands of a page, and the output that it shows for them."""

    commands: str
    words: set[str]
    expected: re.Pattern[str] | None = None

    def deadline_seconds(self) -> int:
        return BUILD_DEADLINE_SECONDS if IS_LONG and "cargo " in self.commands else DEADLINE_SECONDS


@dataclass
class Link:
    """An address that the reader opens in a browser."""

    url: str


@dataclass
class File:
    """A file that the reader saves."""

    name: str
    text: str

    def save(self, directory: Path) -> None:
        path = directory / self.name
        path.parent.mkdir(exist_ok=True)
        path.write_text(self.text)


Step = Block | Link | File


@dataclass
class Reader:
    """The clone and the environment variables of somebody who follows the pages."""

    clone: Path
    environment: dict[str, str]


class Terminal:
    """A shell that keeps its variables, directory and background jobs from one block to the next."""

    def __init__(self, directory: Path, environment: dict[str, str]) -> None:
        self.files = Path(tempfile.mkdtemp(dir=directory.parent))
        self.shell = subprocess.Popen(["bash"], stdin=subprocess.PIPE, text=True, cwd=directory, env=environment, start_new_session=True)
        self.type("set -o pipefail -o errtrace; trap 'block_status=$?' ERR; trap : INT")

    def type(self, line: str) -> None:
        assert self.shell.stdin
        print(line, file=self.shell.stdin, flush=True)

    def start(self, block: Block) -> None:
        # Background jobs of earlier blocks keep the old file.
        (self.files / "output").unlink(missing_ok=True)
        (self.files / "output").touch()
        (self.files / "status").write_text("")
        (self.files / "commands").write_text(block.commands)
        self.type(f"block_status=0; source '{self.files}/commands' < /dev/null &> '{self.files}/output'")
        self.type(f"echo $block_status > '{self.files}/status'")

    def output(self) -> str:
        return KILLED_JOB.sub("", (self.files / "output").read_text())

    def status(self) -> int | None:
        """Returns the status of the block's last command that failed, 0 if none did, and None while it runs."""
        status = (self.files / "status").read_text()
        return int(status) if status else None

    def press_ctrl_c(self) -> None:
        os.killpg(self.shell.pid, signal.SIGINT)

    def close(self) -> None:
        """Ends the shell and all its jobs, and waits for them, because the next page needs their ports."""
        os.killpg(self.shell.pid, signal.SIGKILL)
        self.shell.wait()
        with contextlib.suppress(ProcessLookupError):
            # The signal 0 raises the error once the last process is gone.
            poll(lambda: os.killpg(self.shell.pid, 0), CLOSE_SECONDS, 0.02)


@pytest.fixture(scope="module")
def reader() -> Iterator[Reader]:
    with tempfile.TemporaryDirectory(prefix="highwater-manual-") as folder:
        clone = Path(folder) / "clone"
        yield Reader(clone, prepare_clone(clone))


@pytest.mark.short
@pytest.mark.root
@pytest.mark.installs("tests/interop/install")
@pytest.mark.parametrize("page", PAGES)
def test_a_page_works_as_printed(page: str, reader: Reader) -> None:
    try:
        with own_network():
            run_page(page, reader.clone, reader.environment)
    except Failure:
        for log in sorted(reader.clone.glob("target/*/*.log")):
            print(f"== {log.name}\n{log.read_text()}")
        raise


def run_page(page: str, clone: Path, environment: dict[str, str]) -> None:
    steps = read_steps(ROOT / page)
    if page in PAGES_IN_CLONE:
        run_steps(steps, clone, environment)
        return

    directory = Path(tempfile.mkdtemp(dir=clone.parent))
    environment = environment | {"PATH": f"{clone}/target/debug:{environment['PATH']}"}
    if page in QUICK_STARTS:
        environment = provide_clients(directory, environment)
    run_steps(steps, directory, environment)


def provide_clients(directory: Path, environment: dict[str, str]) -> dict[str, str]:
    """Puts the Kafka clients where the downloads of the quick starts would, and returns the environment that finds them."""
    (directory / "lib").symlink_to(INTEROP / "java-4.4")
    (directory / "node_modules").symlink_to(INTEROP / "node/node_modules")
    for name in ("go.mod", "go.sum"):
        shutil.copy(ROOT / "tests/interop/go" / name, directory)
    return environment | {"PATH": f"{Path(sys.executable).parent}:{environment['PATH']}", "PYTHONUNBUFFERED": "1"}


def read_steps(page: Path) -> list[Step]:
    text = page.read_text()
    if "\n\n    " in FENCED_BLOCK_OR_LINK.sub("block", text):
        raise Failure(f"{page} has an indented block, which would not be run: fence it")

    steps: list[Step] = []
    for match in FENCED_BLOCK_OR_LINK.finditer(text):
        if match["url"]:
            steps.append(Link(match["url"]))
            continue
        language, *words = match["words"].split() or [""]
        if language == "sh" and set(words) <= {"server", "waits", "poll", "fails", "skip"}:
            steps.append(Block(match["text"], set(words)))
        elif language == "text" and set(words) <= {"varies"} and steps and isinstance(steps[-1], Block):
            steps[-1].expected = output_pattern(match["text"], varies=bool(words))
        elif language not in ("sh", "text") and (file := FILE_NAME.search(text, endpos=match.start())):
            steps.append(File(file["name"], match["text"]))
        else:
            raise Failure(f"{page} has a block that is neither commands, their output nor a file: ```{match['words']}")
    if not steps:
        raise Failure(f"{page} has no commands")
    return steps


def output_pattern(shown: str, varies: bool) -> re.Pattern[str]:
    pattern = re.escape(squeeze(shown)).replace("…", ".*")
    if squeeze(shown).endswith("\n…"):
        # A last line with only an ellipsis stands for one or more lines.
        pattern += "(?s:.*)"
    return re.compile(re.sub(r"\d+", r"\\d+", pattern) if varies else pattern)


def squeeze(text: str) -> str:
    return "\n".join(" ".join(line.split()) for line in text.splitlines())


def run_steps(steps: list[Step], directory: Path, environment: dict[str, str]) -> None:
    with contextlib.ExitStack() as terminals:

        def open_terminal() -> Terminal:
            return terminals.enter_context(contextlib.closing(Terminal(directory, environment)))

        terminal = open_terminal()
        for step in steps:
            if isinstance(step, Link):
                open_link(step)
            elif isinstance(step, File):
                step.save(directory)
            elif "server" in step.words:
                start_server(step, open_terminal())
            elif "waits" in step.words:
                run_until_output(step, open_terminal())
            elif "skip" not in step.words:
                run_block(step, terminal)


def prepare_clone(clone: Path) -> dict[str, str]:
    """Creates the reader's clone, or what stands for it, and returns the reader's environment."""
    ours = re.compile(r"HIGHWATER_.*|KAFKA_.*|CARGO_TARGET_DIR|RUSTC_WORKSPACE_WRAPPER|.*_proxy", re.IGNORECASE)
    environment = {name: value for name, value in os.environ.items() if not ours.fullmatch(name)}
    environment["TMPDIR"] = str(clone.parent)
    if IS_LONG:
        subprocess.run(["cargo", "fetch", "--locked"], cwd=ROOT, check=True)
        subprocess.run(["git", "clone", "--quiet", ROOT, clone], check=True)
        return environment

    (clone / "target/debug").mkdir(parents=True)
    (clone / "target/debug/highwater").symlink_to(Path(broker()).resolve())

    cargo = clone.parent / "bin/cargo"
    cargo.parent.mkdir()
    cargo.write_text(CARGO_WITHOUT_BUILDS)
    cargo.chmod(0o755)
    environment["PATH"] = f"{cargo.parent}:{environment['PATH']}"
    return environment


def open_link(link: Link) -> None:
    try:
        HTTP.open(link.url, timeout=DEADLINE_SECONDS).close()
    except OSError as error:
        raise Failure(f"{link.url}: {error}") from error


def start_server(block: Block, terminal: Terminal) -> None:
    terminal.start(block)
    wait_in_terminal(lambda: "highwater is ready" in terminal.output() or terminal.status() is not None, block, terminal)
    if terminal.status() is not None:
        raise Failure(f"the server has ended:\n{block.commands}\n{terminal.output()}")


def run_until_output(block: Block, terminal: Terminal) -> None:
    """Allows more output than the page shows: on a busy host, a client may log its retries."""
    expected = block.expected
    if not expected:
        raise Failure(f"the page shows no output to wait for:\n{block.commands}")

    terminal.start(block)
    wait_in_terminal(lambda: bool(expected.search(squeeze(terminal.output()))) or terminal.status() is not None, block, terminal)
    if terminal.status() is not None:
        raise Failure(f"these commands have ended before Ctrl-C:\n{block.commands}\n{terminal.output()}")

    terminal.press_ctrl_c()
    wait_in_terminal(lambda: terminal.status() is not None, block, terminal)


def run_block(block: Block, terminal: Terminal) -> None:
    def does_as_printed() -> bool:
        terminal.start(block)
        wait_in_terminal(lambda: terminal.status() is not None, block, terminal)
        has_right_status = (terminal.status() != 0) == ("fails" in block.words)
        has_right_output = not block.expected or block.expected.fullmatch(squeeze(terminal.output()))
        return bool(has_right_status and has_right_output)

    if not poll(does_as_printed, block.deadline_seconds() if "poll" in block.words else 0, POLL_SECONDS):
        raise Failure(f"these commands differ from the page:\n{block.commands}\nstatus {terminal.status()}, output:\n{terminal.output()}")


def wait_in_terminal(condition: Callable[[], bool], block: Block, terminal: Terminal) -> None:
    wait_for(lambda: f"these commands:\n{block.commands}\n{terminal.output()}", condition, block.deadline_seconds(), 0.02)
