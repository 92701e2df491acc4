"""The commands of the manual, and the checks around them, for all parts of `test_operate.py`."""

import contextlib
import json
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from tests.harness.programs import ROOT
from tests.harness.wait import wait_for
from tests.kubernetes.load import TOPIC, Load

MANUAL = "".join(page.read_text() for page in ROOT.glob("docs/operate/kubernetes*.md"))
SERVICE = "highwater.default.svc"
HOST = "10.10.0.1"
IMAGE = "registry.example/highwater"
TIMEOUT_S = 600

PLAIN = {"bootstrap.servers": SERVICE}
TLS = PLAIN | {"security.protocol": "SSL", "ssl.ca.location": "tls/ca.crt"}
TLS |= {"ssl.certificate.location": f"tls/{SERVICE}/tls.crt", "ssl.key.location": f"tls/{SERVICE}/tls.key"}

HW = 'hw() { kubectl exec -i highwater-0 -- highwater "$@"; }'
APPLY = "helm upgrade --install highwater broker/chart --values values.yaml"
ROLLED = "kubectl rollout status statefulset/highwater"
RESTART = "kubectl rollout restart statefulset/highwater"
HEALTHY = "hw cluster health --wait 5m"
CERTIFICATE = f"highwater certificates tls --nodes {SERVICE} --host={SERVICE}.cluster.local --host=highwater-{{0..5}}.highwater-nodes.default.svc"
SECRET = f"kubectl create secret generic highwater-tls --from-file tls/{SERVICE} --dry-run=client -o yaml | kubectl apply -f -"


def run(command: str, may_fail: bool = False) -> str:
    shell = ["bash", "-eo", "pipefail", "-c", f"{HW}\n{command}"]
    done = subprocess.run(shell, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT_S)
    assert may_fail or done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    return done.stdout + done.stderr if done.returncode else done.stdout


def from_manual(*commands: str) -> None:
    for command in commands:
        assert command in MANUAL, f"the manual lacks: {command}"
        run(command)


def refused(command: str, reason: str) -> None:
    output = run(f"! {command} 2>&1")
    assert reason in output, output


def until(what: str, holds: Callable[[], object]) -> None:
    wait_for(f"this: {what}", holds, TIMEOUT_S, interval=1)


def pod(ordinal: int, path: str) -> str:
    return run(f"kubectl get pod highwater-{ordinal} --ignore-not-found -o 'jsonpath={{{path}}}'")


def write_values(**values: Any) -> None:
    # There is one host, with two cores.
    here = {"image": {"repository": IMAGE, "tag": "new"}, "podAntiAffinityPreset": "soft", "resources": {"requests": {"cpu": "100m"}}}
    Path("values.yaml").write_text(json.dumps(here | values))


def add_image(tag: str, binary: Path) -> None:
    run(f"broker/container/archive image.tar {IMAGE}:{tag} amd64={binary}; ctr -n k8s.io images import image.tar; rm image.tar")


@contextlib.contextmanager
def checked_load(of_producer: dict[str, Any], of_consumer: dict[str, Any]) -> Iterator[Load]:
    run(f"hw topic create {TOPIC} --partitions 6 --replicas 3")
    load = Load(of_producer, of_consumer)
    try:
        load.wait_for_more(20)
        yield load
        load.finish()
    finally:
        load.stop()
    stored = run(f"hw consume {TOPIC} --exit --output lines").split()
    assert sorted(map(int, stored)) == list(range(load.sent))
    print(f"{load.sent} records were acknowledged, read, and are stored once")


@contextlib.contextmanager
def step(name: str, load: Load, longest_wait_s: float = TIMEOUT_S) -> Iterator[None]:
    begun = time.monotonic()
    yield
    from_manual(ROLLED, HEALTHY)
    load.wait_for_more(20)
    waited_s = load.take_longest_wait_s()
    print(f"{name}: {time.monotonic() - begun:.0f} s; the slowest record took {waited_s:.1f} s")
    assert waited_s <= longest_wait_s


@contextlib.contextmanager
def each_pod_restarts_alone() -> Iterator[None]:
    fields = '{.metadata.name} {.metadata.deletionTimestamp}{.status.conditions[?(@.type=="Ready")].status}.{"\\n"}'
    command = ["kubectl", "get", "pods", "--selector", "app.kubernetes.io/name=highwater", "--watch", "-o", f"jsonpath={fields}"]
    watch = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    try:
        yield
        from_manual(ROLLED)
    finally:
        watch.kill()

    away: set[str] = set()
    restarted: set[str] = set()
    for name, state in map(str.split, watch.communicate()[0].splitlines()):
        away = away - {name} if state == "True." else away | {name}
        restarted |= away
        assert len(away) <= 1, f"{away} were away at once"
    assert len(restarted) == 3, restarted


@contextlib.contextmanager
def no_pod_restarts(*ordinals: int) -> Iterator[None]:
    def containers() -> list[str]:
        return [pod(ordinal, ".status.containerStatuses[0].containerID") + pod(ordinal, ".metadata.deletionTimestamp") for ordinal in ordinals]

    before = containers()
    yield
    assert containers() == before


def nodes() -> list[dict[str, Any]]:
    return [json.loads(node) for node in run("hw cluster nodes --json").splitlines()]


def is_balanced() -> bool:
    replicas: list[int] = [node["replicas"] for node in nodes()]
    return len(replicas) == 4 and max(replicas) - min(replicas) <= 1


def uninstall() -> None:
    if run("helm list --short"):
        from_manual("helm uninstall highwater")
    # The kubelet lets a running hook wait for all of stopWaitSeconds.
    run("for ordinal in {0..3}; do kubectl exec highwater-$ordinal -- kill 1 || true; done")
    from_manual("kubectl delete job,pod,pvc --selector app.kubernetes.io/instance=highwater --grace-period 1")
    run("rm -rf tls /var/lib/volumes/*/*")
