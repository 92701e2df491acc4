"""Follows docs/operate/kubernetes.md under a checked load. `run` starts this on the host of a new Kubernetes."""

import contextlib
import json
import os
import ssl
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from load import TOPIC, Load

ROOT = Path(__file__).resolve().parents[2]
MANUAL = (ROOT / "docs/operate/kubernetes.md").read_text()
OLD_RELEASE = ROOT / "target/released/d7336341/highwater"
SERVICE = "highwater.default.svc"
HOST = "10.10.0.1"
IMAGE = "registry.example/highwater"
TIMEOUT_S = 600

HW = 'hw() { kubectl exec -i highwater-0 -- highwater "$@"; }'
APPLY = "helm upgrade --install highwater broker/chart --values values.yaml"
ROLLED = "kubectl rollout status statefulset/highwater"
RESTART = "kubectl rollout restart statefulset/highwater"
FORGET_ROLLBACK = "kubectl delete secret --selector owner=helm,name=highwater,status=pending-rollback"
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
    deadline = time.monotonic() + TIMEOUT_S
    while not holds():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(1)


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
def step(name: str, load: Load) -> Iterator[None]:
    begun = time.monotonic()
    yield
    from_manual(ROLLED, HEALTHY)
    load.wait_for_more(20)
    print(f"{name}: {time.monotonic() - begun:.0f} s; the slowest record took {load.take_longest_wait_s():.1f} s")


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


def bad_day() -> None:
    values = {"tls": {"enabled": True}, "external": {"enabled": True, "type": "NodePort", "domain": "example"}}
    write_values(**values)
    run(f"echo {HOST} highwater-{{0..5}}.example >> /etc/hosts")
    assert CERTIFICATE in MANUAL
    run(CERTIFICATE + " --host=highwater-{0..5}.example")
    from_manual(SECRET, APPLY, ROLLED, HEALTHY)

    tls = {"security.protocol": "SSL", "ssl.ca.location": "tls/ca.crt"}
    tls |= {"ssl.certificate.location": f"tls/{SERVICE}/tls.crt", "ssl.key.location": f"tls/{SERVICE}/tls.key"}
    with checked_load(tls | {"bootstrap.servers": "highwater-0.example:31092"}, tls | {"bootstrap.servers": SERVICE}) as load:
        lose_pods(load)
        resize(load, values)
        with step("a renewed certificate", load):
            from_manual("highwater certificates tls --renew", SECRET)
            until("all nodes show it", lambda: all(shows_new_certificate(ordinal) for ordinal in range(3)))
        with step("all pods deleted at once", load):
            run("kubectl delete pod highwater-{0..2}")


def lose_pods(load: Load) -> None:
    with step("a deleted pod", load):
        run("kubectl delete pod highwater-1")
    with step("a lost volume", load):
        volume = "kubectl get pvc data-highwater-1 -o 'jsonpath={.spec.volumeName}'"
        before = run(volume)
        from_manual("kubectl delete pvc/data-highwater-1 pod/highwater-1", ROLLED)
        assert run(volume) != before
    with step("a rollout", load), each_pod_restarts_alone():
        from_manual(RESTART)

    with step("a refused eviction, and a rollout while the first pod is down", load):
        run("kubectl drain host-1 --pod-selector statefulset.kubernetes.io/pod-name=highwater-0")
        refused("kubectl drain host-1 --timeout 8s", "would violate the pod's disruption budget")
        from_manual(RESTART)
        until("the rollout takes the last pod", lambda: pod(2, ".metadata.deletionTimestamp"))
        # No pod can start, so these records prove that the hook holds the second node.
        load.wait_for_more(400)
        run("kubectl uncordon host-1")


def resize(load: Load, values: dict[str, Any]) -> None:
    with step("growing to four", load):
        write_values(replicaCount=7, **values)
        refused(APPLY, "the certificate does not name highwater-6")
        write_values(replicaCount=4, **values)
        from_manual(APPLY, ROLLED)
        until("node 4 has its share of the replicas", is_balanced)
    with step("shrinking to three", load):
        write_values(replicaCount=3, **values)
        refused(APPLY, "highwater cluster remove 4 --wait --yes")
        refused("helm rollback highwater 1", "still has node 4")
        from_manual(FORGET_ROLLBACK)
        from_manual("hw cluster remove 4 --wait --yes", APPLY, "kubectl delete pvc data-highwater-3")


def is_balanced() -> bool:
    replicas: list[int] = [json.loads(node)["replicas"] for node in run("hw cluster nodes --json").splitlines()]
    return len(replicas) == 4 and max(replicas) - min(replicas) <= 1


def shows_new_certificate(ordinal: int) -> bool:
    return ssl.get_server_certificate((pod(ordinal, ".status.podIP"), 9092)) in Path(f"tls/{SERVICE}/tls.crt").read_text()


def upgrade() -> None:
    add_image("old", OLD_RELEASE)
    run(f"{OLD_RELEASE} generate kubernetes --image {IMAGE}:old --share-hosts | kubectl apply -f -")
    run(f"kubectl wait --for jsonpath=.status.readyReplicas=3 statefulset/highwater --timeout {TIMEOUT_S}s")
    from_manual(HEALTHY)

    plain = {"bootstrap.servers": SERVICE}
    with checked_load(plain, plain) as load:
        with step("from the manifests of d7336341 to the chart", load), each_pod_restarts_alone():
            write_values()
            from_manual(APPLY + " --take-ownership --force-conflicts")
        assert all(pod(ordinal, ".spec.containers[0].image") == f"{IMAGE}:new" for ordinal in range(3))
        from_manual("hw cluster upgrade finish --yes")


def limits() -> None:
    write_values(resources={"requests": {"cpu": "600m"}, "limits": {"cpu": 1, "memory": "1Gi"}})
    from_manual(APPLY, ROLLED, HEALTHY)
    run("hw topic create bench --partitions 48 --replicas 3")
    bench = f"--bootstrap {SERVICE} --json --connections 8 --for 20s"
    produce = f"highwater bench produce {bench} --batch-size 900000 --depth 16"

    # Until the page cache has filled the limit. The benchmark ends when a leader changes, which a busy host can cause.
    begun = time.monotonic()
    written = 0
    while written < 1500 << 20:
        output = run(f"highwater bench consume {bench} & {produce}; wait $!" if written else produce, may_fail=True)
        assert time.monotonic() - begun < TIMEOUT_S, output
        written = min(json.loads(node)["log_bytes"] or 0 for node in run("hw cluster nodes --json").splitlines())
    took_s = time.monotonic() - begun

    for ordinal in range(3):
        assert pod(ordinal, ".status.containerStatuses[0].restartCount") == "0"
        inside = f"kubectl exec highwater-{ordinal} --"
        assert str(1 << 30) in run(f"{inside} cat /sys/fs/cgroup/memory{{.max,/memory.limit_in_bytes}}", may_fail=True)
        peak_kib = int(run(f"{inside} grep VmHWM /proc/1/status").split()[1])
        print(f"highwater-{ordinal} took {written >> 20} MiB in {took_s:.0f} s, and had at most {peak_kib >> 10} MiB")


def main() -> None:
    parts = {"bad-day": bad_day, "upgrade": upgrade, "limits": limits}
    work = Path(os.environ["WORK"]) / "operator"
    work.mkdir()
    os.chdir(work)
    Path("broker").symlink_to(ROOT / "broker")
    Path("highwater").symlink_to(os.environ["BINARY"])
    os.environ["PATH"] = f"{work}:{os.environ['PATH']}"
    assert HW in MANUAL
    add_image("new", Path(os.environ["BINARY"]))

    for name in sys.argv[1:] or parts:
        print(f"== {name}")
        try:
            parts[name]()
        except Exception:
            print(run("kubectl get pods -o wide; kubectl events | tail -20; kubectl logs -l app.kubernetes.io/instance --prefix", may_fail=True))
            raise
        from_manual("helm uninstall highwater", "kubectl delete pod,pvc --selector app.kubernetes.io/instance=highwater --grace-period 1")
    print("all operations on Kubernetes have worked")


if __name__ == "__main__":
    main()
