"""Every subject of the tests, with its short form for tests/run and its long form for tests/long."""

from dataclasses import dataclass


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


BROKER = '"${BINARY:-target/debug/highwater}"'
PYTHON = "target/interop/venv/bin/python -B"
SIMULATOR = "tests/scripts/shared-build optimized && target/long/highwater-sim"
# Builds leave the processors to the tests that run beside them.
OTHER_CHECKOUT = "nice tests/scripts/other-checkout"
BUILD_PREVIOUS_RELEASE = f"{OTHER_CHECKOUT} tests/scripts/old-release a2328299"
PIPELINES = ["logs", "databases", "legacy", "batch-and-live", "functions", "windows"]
ARCHIVE_CHECKS = "catalog changes current kafka kills minio nessie other-engines partitions schemas small-commits spark sql sql-shell values".split()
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
    Subject("age", [], ["tests/age/run"]),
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
    Subject(
        "mirror",
        ["tests/mirror/run 3.9"],
        ["tests/mirror/run 4.4", "tests/mirror/run 3.9"],
        install="INSTALL_ONLY=1 tests/mirror/run 3.9",
    ),
    Subject(
        "clients",
        ["tests/scripts/with-broker tests/quickstart", "tests/interop/run --nodes 3"],
        ["tests/scripts/with-broker tests/interop/run", "tests/interop/run --nodes 3"],
    ),
    same("compacted", f"{PYTHON} tests/interop/compacted.py {BROKER}"),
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
        [f"tests/memory/mixes {BROKER} --seeds 19"],
        [f"tests/memory/cgroup-v2 {BROKER}", f"tests/memory/mixes {BROKER}"],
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
    Subject(
        "groups",
        ["tests/interop/groups/run --nodes 3 --only '^(java-4.4 consumer|confluent-kafka cooperative|franz-go)$'"],
        ["tests/interop/groups/run", "tests/interop/groups/run --nodes 3 --once"],
    ),
    Subject(
        "scenarios",
        ["tests/interop/scenarios/run --events 'delete|recreate|compact' --clients 'java|librdkafka|rskafka'"],
        ["tests/interop/scenarios/run"],
    ),
    Subject("share", ["tests/interop/share/run --short"], ["tests/interop/share/run"]),
    Subject(
        "transactions",
        [f"{PYTHON} tests/interop/transactions.py {BROKER} 12 --seed 1 --faults kill"],
        [f"{PYTHON} tests/interop/transactions.py {BROKER}"],
    ),
    Subject(
        "connect",
        ["tests/interop/connect/run --exactly-once"],
        ["tests/interop/connect/run", "tests/interop/connect/run --exactly-once"],
    ),
    Subject(
        "logins",
        [f"{PYTHON} tests/interop/secure.py {BROKER}"],
        [f"{PYTHON} tests/interop/secure.py {BROKER}", f"python3 -B tests/interop/tools.py {BROKER}"],
    ),
    Subject(
        "registry",
        ["tests/interop/registry/run --short"],
        ["tests/interop/registry/run"],
        install="tests/interop/registry/install --short",
    ),
    Subject(
        "pipelines",
        ["tests/pipelines/functions/run"],
        [
            "tests/pipelines/databases/run --exactly-once",
            "INSTALL_ONLY=1 tests/pipelines/shop/run && tests/console/own-network tests/pipelines/shop/run",
            *(f"tests/pipelines/{name}/run" for name in PIPELINES),
        ],
        install="INSTALL_ONLY=1 tests/pipelines/functions/run",
    ),
    Subject("archive", ["tests/archive/run minio changes current values"], [f"tests/archive/run {check}" for check in ARCHIVE_CHECKS]),
    Subject(
        "bucket",
        ["tests/bucket/run", "tests/bucket/locked", "tests/bucket/azure"],
        [f"tests/bucket/{script}" for script in ("run", "locked", "azure", "erasure")],
        install="tests/bucket/install && tests/bucket/proxy && INSTALL_ONLY=1 tests/bucket/azure",
    ),
    Subject("generated", ["tests/generated/run --short"], ["tests/generated/run"], install="INSTALL_ONLY=1 tests/generated/run --short"),
    Subject(
        "kubernetes",
        ["tests/kubernetes/check-files"],
        [
            BUILD_PREVIOUS_RELEASE,
            "tests/kubernetes/check-files && tests/kubernetes/run",
        ],
        install="tests/kubernetes/install --helm",
    ),
    # The quick start for Go is compiled without a network.
    Subject("manual", ["tests/manual/run"], [f"{OTHER_CHECKOUT} tests/manual/run"], install="go -C tests/interop/go mod download"),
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
    Subject("compose", ["python3 -B tests/compose/build_script.py"], ["python3 -B tests/compose/build_script.py", "nice tests/compose/run"]),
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
    Subject("protobuf", ["tests/oracles/protobuf/run --count 30"], ["tests/oracles/protobuf/run"], computes=True),
]
