"""Every subject of the tests, with its short form for tests/run and its long form for tests/long."""

from dataclasses import dataclass

from tests.scripts.runner.steps import ROOT


@dataclass(frozen=True)
class Subject:
    """Commands are for bash, and run in the root of the project. tests/long continues after the last one that has passed."""

    name: str
    short: list[str]
    long: list[str]
    # Whether it only computes. It then runs at the lowest priority, while the others wait for brokers and disks.
    computes: bool = False
    # Whether its long form has a load at a fixed rate. tests/long runs it after all others, so that neither starves the other.
    runs_alone: bool = False
    # Downloads what the short form needs, while the compiler works. The long form installs what else it needs by itself.
    install: str = ""


def same(name: str, command: str, computes: bool = False, install: str = "") -> Subject:
    """Returns a subject whose command takes its size from TEST_SIZE, or has only one."""
    return Subject(name, [command], [command], computes=computes, install=install)


def python(name: str, arguments: str, computes: bool = False, install: str = "") -> Subject:
    """Returns a subject of pytest. Its short form has the tests with the mark `short`, and its long form has all."""
    command = f"tests/pytest {arguments}"
    return Subject(name, [f"{command} -m short"], [command], computes=computes, install=install)


BROKER = '"${BINARY:-target/debug/highwater}"'
SIMULATOR = "tests/scripts/shared-build optimized && target/long/highwater-sim"
# Builds leave the processors to the tests that run beside them.
OTHER_CHECKOUT = "nice tests/scripts/other-checkout"
BUILD_PREVIOUS_RELEASE = f"{OTHER_CHECKOUT} tests/scripts/old-release a2328299"
PIPELINES = ["shop", "logs", "databases", "legacy", "batch-and-live", "functions", "windows"]
ARCHIVE_CHECKS = sorted(path.relative_to(ROOT) for path in ROOT.glob("tests/archive/checks/test_*.py"))
FUZZ_TARGETS = "requests responses batches inflate tokens journal segment machines text properties jaas http schemas payloads".split()

# The tests that have a subject of their own. The subjects `operations`, `disks` and `units` have all others.
CLUSTER = "clusters --only cluster:: --skip _cluster::"
RESTART = "clusters --only rolling_restart::"
RESTORE = "clusters --only restore::"
UPGRADE = "clusters --only upgrade::"
EVERYTHING = "clusters --only everything::"
KILLS = "faults --only no_acknowledged_record_is_lost"
OTHER_CLUSTERS = "clusters " + " ".join(
    f"--skip {name}" for name in ["lose_no_acknowledged_record", "rolling_restart::", "restore::", "upgrade::", "everything::"]
)
OF_OTHER_SUBJECTS = "clusters faults limits one_node cli agreement broker order_service highwater_client simulator machines storage corpus"

# Those that take longest come first, so that no lane is left alone at the end.
SUBJECTS = [
    Subject(
        "everything",
        [f"tests/scripts/binaries {EVERYTHING}"],
        [f"tests/scripts/binaries {EVERYTHING}"],
        runs_alone=True,
        install="tests/archive/install",
    ),
    # It waits for its clocks and for idle nodes, which takes too long for a short form.
    Subject("age", [], ["tests/pytest tests/age"]),
    same("operations", f"tests/scripts/binaries {OTHER_CLUSTERS}"),
    Subject(
        "cluster",
        [f"tests/scripts/binaries {CLUSTER}"],
        [
            "tests/scripts/binaries clusters --only cluster::killed_nodes_lose_no_acknowledged_record_with_all_clients",
            "tests/scripts/binaries clusters --only cluster::power_cuts",
            # A hundred rounds of its eight faults take more than an hour, and leave a history of gigabytes.
            *["CLUSTER_ROUNDS=25 tests/scripts/binaries clusters --only cluster::network_and_disk"] * 4,
        ],
    ),
    Subject("node", ["tests/scripts/binaries one_node"], ["tests/scripts/binaries one_node", "tests/client/on-kafka"]),
    python("mirror", "tests/mirror", install="tests/mirror/install 3.9"),
    Subject(
        "clients",
        ["tests/scripts/with-broker tests/quickstart", "tests/pytest tests/interop/test_clients.py -m short"],
        ["tests/pytest tests/interop/test_clients.py"],
    ),
    python("compacted", "tests/interop/test_compacted.py -n 4"),
    Subject("copy", [], ["tests/pytest tests/interop/test_copy.py"]),
    Subject(
        "console",
        ["tests/console/run"],
        ["tests/console/run", "tests/console/with-keycloak"],
        install="INSTALL_ONLY=1 tests/console/run",
    ),
    same("commands", "tests/scripts/binaries cli broker order_service highwater_client"),
    same("limits", "tests/scripts/binaries limits"),
    Subject(
        "memory",
        ["tests/pytest tests/memory -m short"],
        [f"tests/memory/cgroup-v2 {BROKER}", "tests/pytest tests/memory"],
        runs_alone=True,
    ),
    same("agreement", "tests/scripts/binaries agreement"),
    same("disks", "tests/scripts/binaries faults --skip no_acknowledged_record_is_lost"),
    Subject("kills", [f"tests/scripts/binaries {KILLS}"], [f"tests/scripts/binaries --threads 1 {KILLS}"]),
    same("restart", f"tests/scripts/binaries {RESTART}"),
    Subject(
        "upgrade",
        [f"tests/scripts/binaries {UPGRADE}"],
        [BUILD_PREVIOUS_RELEASE, f"tests/scripts/binaries --threads 1 {UPGRADE}"],
    ),
    Subject("restore", [f"tests/scripts/binaries {RESTORE}"], [f"tests/scripts/binaries --threads 1 {RESTORE}"]),
    # Groups wait for much of their time. But with five on one core, a JVM needs more than a minute to start.
    python("groups", "tests/interop/groups -n 3 -rP"),
    python("scenarios", "tests/interop/scenarios"),
    python("share", "tests/interop/share"),
    python("transactions", "tests/interop/test_transactions.py"),
    python("connect", "tests/interop/connect"),
    python("logins", "tests/interop/test_logins.py tests/interop/test_rotation.py tests/interop/test_tools.py"),
    python("registry", "tests/interop/registry", install="tests/interop/registry/install --short"),
    Subject(
        "pipelines",
        ["tests/pipelines/functions/run"],
        [f"tests/pipelines/{name}/run" for name in PIPELINES],
        install="tests/pipelines/functions/install",
    ),
    Subject("archive", ["tests/pytest tests/archive -m short"], [f"tests/pytest {file}" for file in ARCHIVE_CHECKS]),
    Subject(
        "bucket",
        ["tests/bucket/run", "tests/bucket/locked", "tests/bucket/azure"],
        [f"tests/bucket/{script}" for script in ("run", "locked", "azure", "erasure")],
        install="tests/bucket/install && tests/bucket/proxy && INSTALL_ONLY=1 tests/bucket/azure",
    ),
    Subject("generated", ["tests/generated/run --short"], ["tests/generated/run"], install="INSTALL_ONLY=1 tests/generated/run --short"),
    Subject(
        "kubernetes",
        ["tests/pytest tests/kubernetes -m short"],
        [
            BUILD_PREVIOUS_RELEASE,
            "tests/pytest tests/kubernetes -m short && tests/kubernetes/run",
        ],
        install="tests/kubernetes/install --helm",
    ),
    # The quick start for Go is compiled without a network.
    Subject(
        "manual",
        ["tests/pytest tests/manual"],
        [f"{OTHER_CHECKOUT} tests/pytest tests/manual"],
        install="go -C tests/interop/go mod download",
    ),
    # Packages are built from a release, which takes too long for a short form.
    Subject(
        "install",
        [],
        [
            "tests/scripts/apt-install buildah busybox-static && nice broker/package/build --all && broker/package/try tarball deb",
            "tests/portable/run",
            *(f"{OTHER_CHECKOUT} broker/package/try {way}" for way in ("install", "client", "crates")),
        ],
    ),
    # Each long form needs a build of its own.
    Subject("compose", ["tests/pytest tests/compose"], ["tests/pytest tests/compose", "nice tests/compose/run"]),
    Subject("posix", ["tests/portable/three-nodes"], ["CARGO_TARGET_DIR=$PWD/target/posix tests/portable/posix"]),
    Subject("sweep", [], [f"benches/compare/sweep {BROKER} --seed $(date +%s) --draws 40"], runs_alone=True),
    # A fuzzer counts its time and finds hangs by the clock, so it cannot have the lowest priority.
    Subject("fuzz", ["tests/scripts/binaries corpus"], [f"tests/fuzz/run {target} 180" for target in FUZZ_TARGETS]),
    Subject("models", ["tests/scripts/binaries simulator machines"], ["tests/scripts/binaries --optimized simulator machines"], computes=True),
    Subject("crashes", ["tests/scripts/binaries storage"], ["tests/scripts/binaries --optimized storage"], computes=True),
    same("units", f"tests/scripts/binaries --all-but {OF_OTHER_SUBJECTS}", computes=True),
    same("examples", "tests/scripts/shared-build test --doc", computes=True),
    same("api", "tests/client/api-pages", computes=True),
    Subject(
        "macos",
        ["tests/portable/other-systems"],
        ["tests/portable/other-systems --all"],
        computes=True,
        install="INSTALL_ONLY=1 tests/portable/other-systems",
    ),
    Subject(
        "simulation",
        ["target/debug/highwater-sim --seeds 1 --seconds 600"],
        [f"{SIMULATOR} --seed $(($(date +%s) + {first})) --seeds 20 --seconds 1800" for first in range(0, 80, 20)]
        + [f"{SIMULATOR} --ordered --seed $(date +%s) --seeds 10 --seconds 1800"]
        + [f"{SIMULATOR} --sweep --seed $(date +%s) --seeds 500", f"{SIMULATOR} --disk --seed 5001 --seeds 500"],
        computes=True,
    ),
    Subject(
        "bugs",
        ["target/debug/highwater-sim --planted FlushNotAwaited,ViewBeforeCommit --seeds 40 --seconds 300"],
        [f"{SIMULATOR} --planted all --seeds 40 --seconds 300"],
        computes=True,
    ),
    Subject("avro", ["PAIRS=300 tests/oracles/avro/run"], ["tests/oracles/avro/run"], computes=True),
    python("runner", "tests/scripts/runner", computes=True),
    python("protobuf", "tests/oracles/protobuf", computes=True),
]
