"""Follows docs/operate/kubernetes.md under a checked load. `run` starts this on the host of a new Kubernetes."""

import json
import os
import ssl
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.harness.programs import ROOT
from tests.kubernetes.declared import declared
from tests.kubernetes.growing import growing, growing_by_kubectl
from tests.kubernetes.load import Load
from tests.kubernetes.mistakes import failed_installs
from tests.kubernetes.steps import (
    APPLY,
    CERTIFICATE,
    HEALTHY,
    HOST,
    HW,
    IMAGE,
    MANUAL,
    PLAIN,
    RESTART,
    ROLLED,
    SECRET,
    SERVICE,
    TIMEOUT_S,
    TLS,
    add_image,
    checked_load,
    each_pod_restarts_alone,
    from_manual,
    is_balanced,
    no_pod_restarts,
    pod,
    refused,
    run,
    step,
    uninstall,
    until,
    write_values,
)

LAST_RELEASE = "a2328299"
LAST_PROGRAM = ROOT / f"target/released/{LAST_RELEASE}/highwater"


def bad_day() -> None:
    values = {"tls": {"enabled": True}, "external": {"enabled": True, "type": "NodePort", "domain": "example"}}
    write_values(**values)
    run(f"echo {HOST} highwater-{{0..5}}.example >> /etc/hosts")
    assert CERTIFICATE in MANUAL
    run(CERTIFICATE + " --host=highwater-{0..4}.example")
    from_manual(SECRET, APPLY, ROLLED, HEALTHY)

    with checked_load(TLS | {"bootstrap.servers": "highwater-0.example:31092"}, TLS) as load:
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
        until("its node runs", lambda: pod(1, ".status.containerStatuses[0].state.running"))
        started = time.monotonic()
        run("kubectl wait --for condition=Ready pod/highwater-1 --timeout 15s")
        print(f"the pod was ready at its new address after {time.monotonic() - started:.0f} s")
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
    with step("growing to four", load), no_pod_restarts(0, 1, 2):
        refused(APPLY + " --set replicaCount=7,external.enabled=false", "the certificate does not name highwater-6.highwater-nodes")
        refused(APPLY + " --set replicaCount=6", "the certificate does not name highwater-5.example")
        refused(APPLY + " --set external.domain=exam", "the certificate does not name highwater-0.exam,")
        write_values(replicaCount=4, **values)
        from_manual(APPLY, ROLLED)
        until("node 4 has its share of the replicas", is_balanced)
    with step("shrinking to three", load):
        write_values(replicaCount=3, **values)
        refused(APPLY, "highwater cluster remove 4 --wait --yes")
        from_manual("hw cluster remove 4 --wait --yes", APPLY, "kubectl delete pvc data-highwater-3")


def shows_new_certificate(ordinal: int) -> bool:
    return ssl.get_server_certificate((pod(ordinal, ".status.podIP"), 9092)) in Path(f"tls/{SERVICE}/tls.crt").read_text()


def upgrade() -> None:
    add_image("old", LAST_PROGRAM)
    run(f"{LAST_PROGRAM} generate kubernetes --image {IMAGE}:old --share-hosts | kubectl apply -f -")
    run(f"kubectl wait --for jsonpath=.status.readyReplicas=3 statefulset/highwater --timeout {TIMEOUT_S}s")
    from_manual(HEALTHY)

    with checked_load(PLAIN, PLAIN) as load:
        with step(f"from the manifests of {LAST_RELEASE} to the chart", load), each_pod_restarts_alone():
            write_values()
            from_manual(APPLY + " --take-ownership --force-conflicts")
        assert all(pod(ordinal, ".spec.containers[0].image") == f"{IMAGE}:new" for ordinal in range(3))
        from_manual("hw cluster upgrade finish --yes")


def old_chart() -> None:
    add_image("last", LAST_PROGRAM)
    run(f"mkdir last; git -C {ROOT} archive {LAST_RELEASE}:broker/chart | tar -x -C last")
    write_values(image={"repository": IMAGE, "tag": "last"}, tls={"enabled": True}, settings={"num.partitions": 2})
    from_manual(CERTIFICATE, SECRET)
    run("helm install highwater ./last --values values.yaml")
    from_manual(ROLLED, HEALTHY)

    # --reuse-values leaves out the defaults of all new values.
    with checked_load(TLS, TLS) as load:
        # The pods restart only if the chart has changed their template.
        with step(f"from the chart of {LAST_RELEASE}, with its values and its image", load):
            run("helm upgrade highwater broker/chart --reuse-values --wait --wait-for-jobs --timeout 9m")
        with step("to the new image", load), each_pod_restarts_alone():
            run(APPLY + " --set image.tag=new")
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


PARTS = {
    "failed-installs": failed_installs,
    "growing": growing,
    "kubectl": growing_by_kubectl,
    "declared": declared,
    "bad-day": bad_day,
    "old-chart": old_chart,
    "upgrade": upgrade,
    "limits": limits,
}


@pytest.fixture(scope="module")
def operators_folder(binary: str) -> Iterator[None]:
    """Works in a folder with the chart and the program, as the manual's reader does. Imports the program's image."""
    if "WORK" not in os.environ:
        pytest.fail("this test runs on the host of a new Kubernetes: start it with tests/kubernetes/run", pytrace=False)
    work = Path(os.environ["WORK"]) / "operator"
    work.mkdir()
    (work / "broker").symlink_to(ROOT / "broker")
    (work / "highwater").symlink_to(binary)

    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(work)
        patch.setenv("PATH", str(work), prepend=":")
        assert HW in MANUAL
        add_image("new", Path(binary))
        run("ctr -n k8s.io content ls --quiet | xargs -n 1 ctr -n k8s.io content get | grep --count Healthcheck")
        yield


@pytest.mark.long
@pytest.mark.root
@pytest.mark.usefixtures("operators_folder")
@pytest.mark.parametrize("part", PARTS)
def test_operation(part: str) -> None:
    try:
        PARTS[part]()
    except Exception:
        print(run("kubectl get pods -o wide; kubectl events | tail -20; kubectl logs -l app.kubernetes.io/instance --prefix", may_fail=True))
        raise
    uninstall()
