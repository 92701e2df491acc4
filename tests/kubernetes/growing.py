"""Grows clusters on good and bad days, and checks which upgrades are refused."""

import json

from tests.kubernetes.load import Load
from tests.kubernetes.steps import (
    APPLY,
    HEALTHY,
    IMAGE,
    PLAIN,
    ROLLED,
    checked_load,
    from_manual,
    is_balanced,
    no_pod_restarts,
    nodes,
    pod,
    refused,
    run,
    step,
    until,
    write_values,
)

LONGEST_WAIT_S = 5
TEMPLATE = "helm template highwater broker/chart --values values.yaml"
FORGET_ROLLBACK = "kubectl delete secret --selector owner=helm,name=highwater,status=pending-rollback"
OR_ROLL_BACK = APPLY + " --rollback-on-failure --timeout 75s"


def growing() -> None:
    write_values(image={"repository": IMAGE, "tag": "new", "pullPolicy": "Never"})
    from_manual(APPLY, ROLLED, HEALTHY)
    with checked_load(PLAIN, PLAIN) as load:
        fail_to_grow(load)
        grow_with_a_pod_down(load)
        repair_by_upgrades(load)


def take_down(ordinal: int) -> None:
    run(f"kubectl set image pod/highwater-{ordinal} highwater={IMAGE}:missing")
    until("the pod is down", lambda: pod(ordinal, ".status.containerStatuses[0].state.waiting"))


def modes() -> list[str]:
    return [node["mode"] for node in nodes()]


def fail_to_grow(load: Load) -> None:
    # One new node joins, and the other gets no volume.
    with step("a failed growth and its rollback", load, LONGEST_WAIT_S), no_pod_restarts(0, 1, 2):
        run("kubectl create quota claims --hard persistentvolumeclaims=4")
        refused(OR_ROLL_BACK + " --set replicaCount=5", "has been rolled back")
        assert modes() == ["active"] * 3
        run("kubectl delete quota claims")
        run("kubectl delete pvc data-highwater-{3,4} --ignore-not-found")


def grow_with_a_pod_down(load: Load) -> None:
    with step("a refused restart, and growing with a pod down", load, LONGEST_WAIT_S), no_pod_restarts(0, 2):
        take_down(1)
        refused(APPLY + " --set podLabels.a=b", "the cluster cannot spare one")
        run("helm rollback highwater")
        run(APPLY + " --set replicaCount=4")
        until("node 4 has joined", lambda: modes() == ["active"] * 4)
        load.wait_for_more(200)
        run("kubectl delete pod highwater-1")
        until("node 4 has its share of the replicas", is_balanced)
    with step("a rollback of that growth", load), no_pod_restarts(0, 2):
        # The removal needs the node that is down.
        take_down(1)
        revision = json.loads(run("helm status highwater -o json"))["version"] - 1
        refused(f"helm rollback highwater {revision} --timeout 20s", "Error")
        run("kubectl delete pod highwater-1")
        from_manual(FORGET_ROLLBACK, HEALTHY)
        run(f"helm rollback highwater {revision}")
        assert modes() == ["active"] * 3


def repair_by_upgrades(load: Load) -> None:
    with step("a mistyped setting in a cluster that runs, and its correction", load):
        with no_pod_restarts(0, 1):
            run(APPLY + r" --set 'settings.num\.partition=6'")
            until("the last pod fails", lambda: pod(2, ".status.containerStatuses[0].lastState.terminated"))
        run(APPLY + r" --set 'settings.num\.partitions=6'")
    with step("an upgrade that repairs the first pod", load):
        take_down(0)
        run(APPLY + " --set allowUnsafeRestart=true")


def growing_by_kubectl() -> None:
    write_values()
    from_manual(TEMPLATE + " | kubectl apply -f -", ROLLED, HEALTHY)
    with checked_load(PLAIN, PLAIN) as load, step("growing by kubectl apply", load, LONGEST_WAIT_S), no_pod_restarts(0, 1, 2):
        write_values(replicaCount=4, declared={"topics": {"orders": {}}})
        from_manual(TEMPLATE + " | kubectl apply -f -")
        until("node 4 has its share of the replicas", is_balanced)
        until("the declared topic exists", lambda: "orders" in run("hw topics"))
    run(TEMPLATE + " | kubectl delete --ignore-not-found -f -")
