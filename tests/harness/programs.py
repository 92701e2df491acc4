"""Where the programs of a test are, and how they are built and installed."""

import functools
import os
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DEBUG_BUILD = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).absolute() / "debug"
# What tests/interop/install has installed.
INTEROP = ROOT / "target/interop"
# Short runs on few cores gain nothing from the optimizing compiler or a parallel collector.
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


@functools.cache
def script(name: str, *arguments: str) -> str:
    """Runs an installer or a build, given by its path from the root, once for each process. Returns its output."""
    return subprocess.check_output([ROOT / name, *arguments], cwd=ROOT, text=True).strip()


def broker() -> str:
    """Returns the full path of the program in BINARY, or else of an up-to-date debug build."""
    return os.path.abspath(os.environ.get("BINARY") or script("tests/scripts/debug-broker"))


def build_our_clients() -> None:
    """Brings the test programs and examples in DEBUG_BUILD up to date."""
    script("tests/scripts/shared-build", "build")


def java_client(version: str, main_class: str, heap_mib: int = 128) -> list[str]:
    """Returns the command for a class of tests/interop/java, with this version of Kafka's client."""
    libs = INTEROP / f"java-{version}"
    return [*JAVA, f"-Xmx{heap_mib}m", "-cp", f"{libs}/*:{libs}", main_class]
