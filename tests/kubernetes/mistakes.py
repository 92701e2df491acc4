"""Installs with a wrong value, and corrects it by an upgrade."""

import time

from tests.kubernetes.steps import APPLY, HEALTHY, PLAIN, ROLLED, checked_load, from_manual, refused, run, uninstall, until, write_values

# The flags of the install, how its pods fail, and the flags of the upgrade.
MISTAKES = [
    (r"--set 'settings.num\.partition=6'", "CrashLoopBackOff", r"--set 'settings.num\.partitions=6' --wait --wait-for-jobs"),
    ("--set image.tag=wrong,image.pullPolicy=Never", "ErrImageNeverPull", "--wait"),
    ("--set podAntiAffinityPreset=hard", "Unschedulable", ""),
    # A pod without a host is deleted at once, while the StatefulSet still counts it among those with the old values.
    ("--set nodeSelector.disk=none", "Unschedulable", ""),
]


def install_badly(flags: str, symptom: str) -> None:
    run(f"{APPLY} {flags}")
    until(symptom, lambda: run("kubectl get pods --selector app.kubernetes.io/name=highwater -o json").count(f'"{symptom}"') >= 2)


def correct(mistake: str, flags: str) -> None:
    begun = time.monotonic()
    run(f"{APPLY} {flags}")
    from_manual(ROLLED, HEALTHY)
    print(f"after {mistake}: {ready_pods()} ready in {time.monotonic() - begun:.0f} s")


def ready_pods() -> int:
    return int(run("kubectl get statefulset highwater -o jsonpath={.status.readyReplicas}"))


def rollout_partition() -> str:
    return run("kubectl get statefulset highwater -o jsonpath={.spec.updateStrategy.rollingUpdate.partition}")


def failed_installs() -> None:
    write_values()
    for mistake, symptom, correction in MISTAKES:
        install_badly(mistake, symptom)
        correct(mistake, correction)
        assert rollout_partition() == "0", "without it, a deleted pod gets the corrected values only by chance"
        with checked_load(PLAIN, PLAIN):
            assert ready_pods() == 3
        uninstall()

    # This correction leaves the pod template as it is.
    install_badly("--set podAntiAffinityPreset=hard", "Unschedulable")
    correct("more nodes than hosts", "--set podAntiAffinityPreset=hard,replicaCount=1")
    assert ready_pods() == 1

    # A cluster that is down looks the same, but has data.
    run("kubectl wait --for condition=Complete job --all; kubectl set image pod/highwater-0 highwater=NOT-AN-IMAGE")
    run("kubectl wait --for jsonpath=.status.availableReplicas=0 statefulset/highwater")
    refused(APPLY, "replicaCount would change from 1 to 3")
    correct("the only node was down", "--set replicaCount=1")
    correct("growing from one node", "")
    assert ready_pods() == 3
    assert not rollout_partition(), "in a formed cluster, a pod that is deleted before its turn keeps its values"
