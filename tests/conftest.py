"""The options and fixtures of all Python tests, and the rules for their marks."""

import contextlib
import os
import shutil
import signal
import tempfile
from collections.abc import Generator, Iterator
from pathlib import Path
from unittest import mock

import pytest

from tests.harness import network, programs
from tests.harness.pipeline import Pipeline

HAS_PASSED = pytest.StashKey[bool]()


def pytest_addoption(parser: pytest.Parser) -> None:
    add = parser.getgroup("highwater").addoption
    add("--seed", type=int, help="archive kills, protobuf, transactions: use this seed")
    add("--clients", default="", metavar="PATTERN", help="clients, scenarios, transactions: use the clients that match")
    add("--faults", metavar="FAULT,...", help="transactions: inject only these faults")
    add("--events", default="", metavar="PATTERN", help="scenarios: run the events that match")
    add("--kafka", action="store_true", help="scenarios: run on Apache Kafka, and add its faults to kafka.txt")
    add("--report", type=Path, metavar="FILE", help="clients: write the outcomes as JSON")
    add("--seeds", default="1-20", help="memory: run these mixes, as in 7, 1-20 or 2,5-8")
    add("--days", type=int, default=1, choices=[1, 7, 21], help="age: days that pass before each round of clients")
    add("--idle", type=int, default=60, metavar="SECONDS", help="age: let nodes settle, and measure them, this long")
    add("--count", type=int, help="protobuf: generate this many files")
    add("--folder", type=Path, action="append", help="protobuf: check the files in this folder, with imports from there")
    add("--files", default="**/*.proto", metavar="PATTERN", help="protobuf: check the files of a folder that match")


def pytest_configure() -> None:
    # A stopped test has to end its nodes. Also, a background job inherits an ignored SIGINT, and would pass that on.
    for ending in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(ending, signal.default_int_handler)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if bool(item.get_closest_marker("short")) == bool(item.get_closest_marker("long")):
            raise pytest.UsageError(f"{item.nodeid} needs exactly one of the marks `short` and `long`")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Runs before all fixtures, so that installers and cargo still have the host's network."""
    if item.get_closest_marker("root") and os.geteuid() != 0:
        pytest.fail("this test needs root", pytrace=False)
    for mark in item.iter_markers("installs"):
        programs.script(*mark.args)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    yield
    item.stash[HAS_PASSED] = True


@pytest.fixture(autouse=True)
def restored_environment() -> Iterator[None]:
    """Lets a test set environment variables for the programs that it starts."""
    with mock.patch.dict(os.environ):
        yield


@pytest.fixture(scope="session")
def binary() -> str:
    """The broker under test: the program in BINARY, or else an up-to-date debug build."""
    return programs.broker()


@pytest.fixture
def own_network() -> Iterator[None]:
    """Runs the test in a network namespace that has only the loopback interface."""
    with network.own_network():
        yield


@pytest.fixture
def folder(request: pytest.FixtureRequest) -> Iterator[Path]:
    """An empty folder, which stays if the test fails.

    Pytest's `tmp_path` has parents that only their owner may enter, and other sessions would delete it.
    """
    path = Path(tempfile.mkdtemp(prefix=f"highwater-{request.path.stem.removeprefix('test_')}-"))
    yield path
    if request.node.stash.get(HAS_PASSED, False):
        shutil.rmtree(path)
    else:
        print(f"files and logs are in {path}")


@pytest.fixture
def cleanup(folder: Path) -> Iterator[contextlib.ExitStack]:
    """Ends the processes of a test, before its folder is deleted."""
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def run(binary: str, folder: Path, cleanup: contextlib.ExitStack) -> Pipeline:
    """A running node with default settings, around which the test can start other programs."""
    return Pipeline(binary, folder, cleanup)
