"""What each check of an archive gets: the readers on its PATH, and a network namespace in which all ports are free."""

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.harness import network
from tests.harness.pipeline import add_to_path
from tests.harness.programs import script


@pytest.fixture(autouse=True)
def isolated(binary: str, restored_environment: None) -> Iterator[None]:
    """Asks for the broker, and installs the programs, while the test still has the host's network."""
    add_to_path(Path(script("tests/archive/install"), "duckdb"), Path(script("tests/bucket/install")))
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        del os.environ[name]
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    with network.own_network():
        yield
