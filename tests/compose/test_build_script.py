"""Tests broker/container/compile without Docker: its number of jobs, and its cache with a tiny workspace and the real cargo."""

import os
import runpy
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import pytest

from tests.harness.programs import ROOT

pytestmark = pytest.mark.short

SCRIPT = ROOT / "broker/container/compile"
FUNCTIONS = runpy.run_path(str(SCRIPT))
GIB = 1 << 30
LONG_AGO = 1_000_000_000


def write_files(folder: Path, files: dict[str, str]) -> None:
    for name, text in files.items():
        file = folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        os.utime(file, (LONG_AGO, LONG_AGO))


def check_memory(cgroups: str, files: dict[str, str], expected_mib: int) -> None:
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        write_files(root, {"proc/meminfo": "MemTotal: 16777216 kB\nMemAvailable: 8388608 kB\n", "proc/self/cgroup": cgroups})
        write_files(root / "sys/fs/cgroup", files)
        assert FUNCTIONS["available_mib"](root) == expected_mib


def test_without_a_limit_the_available_memory_counts() -> None:
    check_memory("0::/\n", {}, 8192)
    check_memory("0::/\n", {"memory.max": "max\n"}, 8192)
    check_memory("4:memory:/\n", {"memory/memory.stat": "hierarchical_memory_limit 9223372036854771712\n"}, 8192)


def test_the_lowest_limit_counts() -> None:
    check_memory("0::/\n", {"memory.max": f"{2 * GIB}\n"}, 2048)
    check_memory("0::/a/b\n", {"a/b/memory.max": f"{4 * GIB}\n", "a/memory.high": f"{3 * GIB}\n"}, 3072)
    check_memory("4:memory:/docker/a\n0::/\n", {"memory/memory.stat": f"rss 1\nhierarchical_memory_limit {2 * GIB}\n"}, 2048)


def test_memory_lowers_the_number_of_jobs() -> None:
    for profile, requested, memory_mib, expected in [
        ("dev", 8, 2048, 1),
        ("dev", 8, 3500, 2),
        ("dev", 2, 65536, 2),
        ("release", 8, 4096, 1),
        ("release", 8, 8192, 2),
    ]:
        assert FUNCTIONS["choose_jobs"](profile, requested, memory_mib) == expected


def test_too_little_memory_stops_the_build() -> None:
    with pytest.raises(SystemExit, match="only 1024 MiB are available.*give Docker more memory"):
        FUNCTIONS["choose_jobs"]("dev", 1, 1024)
    with pytest.raises(SystemExit, match="only 2048 MiB are available.*BUILD_PROFILE=dev"):
        FUNCTIONS["choose_jobs"]("release", 1, 2048)


def test_jobs_are_requested_as_from_cargo() -> None:
    for setting, expected in [("", 4), ("default", 4), ("8", 8), ("-1", 3), ("-9", 1)]:
        assert FUNCTIONS["requested_jobs"](setting, 4) == expected
    for setting in ["0", "many"]:
        with pytest.raises(SystemExit, match="CARGO_BUILD_JOBS"):
            FUNCTIONS["requested_jobs"](setting, 4)


class TestCache:
    @pytest.fixture(autouse=True)
    def use_folder(self, folder: Path) -> None:
        self.work = folder
        self.cache = self.work / "cache"

    def checkout(self, word: str) -> Path:
        """Returns a new checkout of a program that prints the word. All its files are older than any build."""
        folder = Path(tempfile.mkdtemp(dir=self.work))
        packages = '[[package]]\nname = "highwater"\nversion = "0.0.0"\ndependencies = ["base"]\n[[package]]\nname = "base"\nversion = "0.0.0"\n'
        files = {
            "rust-toolchain.toml": (ROOT / "rust-toolchain.toml").read_text(),
            "Cargo.toml": '[workspace]\n[package]\nname = "highwater"\nedition = "2024"\n[dependencies]\nbase.path = "base"\n',
            "Cargo.lock": f"version = 4\n{packages}",
            "base/Cargo.toml": '[package]\nname = "base"\nedition = "2024"\n',
            "base/src/lib.rs": "",
            "src/main.rs": 'fn main() { print!(include_str!("word")) }',
            "src/word": word,
        }
        write_files(folder, files)
        return folder

    def check_build(self, checkout: Path, expected_word: str, expected_crates: list[str]) -> None:
        environment = dict(os.environ, CARGO_TERM_COLOR="never", CARGO_TERM_QUIET="false")
        build = subprocess.run([sys.executable, SCRIPT, "dev", self.cache], cwd=checkout, env=environment, capture_output=True, text=True)
        assert build.returncode == 0, build.stderr

        assert subprocess.check_output([self.cache / "highwater"], text=True) == expected_word
        compiled = [line.split()[1] for line in build.stderr.splitlines() if "Compiling" in line]
        assert compiled == expected_crates

    def test_each_checkout_gets_its_own_code_and_shares_unchanged_crates(self) -> None:
        old = self.checkout("old")
        new = self.checkout("new")
        self.check_build(new, "new", ["base", "highwater"])
        self.check_build(old, "old", ["highwater"])
        self.check_build(new, "new", ["highwater"])

        os.utime(new / "base/src/lib.rs")
        self.check_build(new, "new", [])

    def test_a_change_counts_after_an_interrupted_build(self) -> None:
        self.check_build(self.checkout("old"), "old", ["base", "highwater"])
        new = self.checkout("new")
        FUNCTIONS["update_sources"](new, self.cache)
        self.check_build(new, "new", ["highwater"])

    def test_a_change_counts_after_the_clock_has_jumped_back(self) -> None:
        self.check_build(self.checkout("old"), "old", ["base", "highwater"])
        tomorrow = time.time() + 86400
        for file in (self.cache / "target").rglob("*"):
            os.utime(file, (tomorrow, tomorrow))
        self.check_build(self.checkout("new"), "new", ["highwater"])

    def test_the_copy_follows_deletions_and_links(self) -> None:
        first = self.work / "first"
        write_files(first, {"deleted": "1", "folder/file": "2", "link": "3", "other": "4"})
        second = self.work / "second"
        write_files(second, {"folder": "now a file", "other": "4"})
        (second / "link").symlink_to("other")

        FUNCTIONS["update_sources"](first, self.cache)
        FUNCTIONS["update_sources"](second, self.cache)
        copied = {file.name: file.read_text() for file in (self.cache / "source").iterdir()}
        assert copied == {"folder": "now a file", "link": "4", "other": "4"}
