"""Installs the values of the manual, with racks, an archiver and an Ingress, and then changes them."""

from pathlib import Path
from typing import Any

import yaml

from tests.kubernetes.steps import (
    APPLY,
    CERTIFICATE,
    MANUAL,
    SECRET,
    SERVICE,
    TLS,
    checked_load,
    from_manual,
    no_pod_restarts,
    nodes,
    refused,
    run,
    step,
    until,
    write_values,
)

# It does not answer, which must not keep nodes from starting.
PROVIDER = "https://127.0.0.1:9998"
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def set_password(password: str) -> None:
    keys = f"--from-literal shop={password} --from-literal archiver=unchanged"
    run(f"kubectl create secret generic passwords {keys} --dry-run=client -o yaml | kubectl apply -f -")


def produce(password: str) -> str:
    return f"echo order | HIGHWATER_PASSWORD={password} highwater produce orders --bootstrap {SERVICE} --tls ca-only --user shop"


def first_values() -> dict[str, Any]:
    example = MANUAL.split("```yaml\ndeclared:")[1].split("```")[0]
    objects = yaml.safe_load(example)
    objects["users"]["archiver"] = {"password_file": "passwords/archiver"}
    objects["acls"].append({"user": "archiver", "allow": "consume", "on": ["topic:orders", "group:highwater-archive.orders.*"]})
    objects["subscriptions"] = {"billing": {"topics": ["orders"], "url": "http://127.0.0.1:9999/orders"}}
    objects["limits"] = {"orders": {"disk": "500MiB", "partitions": 10}}
    objects["user_groups"] = {"sales": {"members": ["shop"]}}
    archiver = {"to": "/lake", "existingClaim": "lake", "args": ["--every", "2s"], "user": "archiver", "passwordSecret": "passwords/archiver"}
    return {
        "tls": {"enabled": True},
        "rack": {"enabled": True, "readFromFollowers": True},
        "ingress": {"enabled": True, "host": "kafka.example"},
        "sso": {"enabled": True, "issuer": PROVIDER, "jwksUrl": f"{PROVIDER}/keys", "clientId": "highwater"},
        "settings": {"push.allow": "127.0.0.1:9999"},
        "declared": objects,
        "archivers": {"orders": archiver},
        "extraObjects": [{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "lake"}, "spec": CLAIM}],
    }


def declared() -> None:
    values = first_values()
    write_values(**values)
    from_manual(CERTIFICATE, SECRET)
    run("install -D -t ca-only tls/ca.crt; kubectl label node host-1 topology.kubernetes.io/zone=north")
    set_password("first")
    run(APPLY + " --wait")

    run(produce("first"))
    assert [node["rack"] for node in nodes()] == ["north"] * 3
    assert "[subscriptions.billing]" in run("hw export")
    assert "sales" in run("hw user-group list")
    refused("hw topic create orders-2 --partitions 5", "its limit is 10")
    assert "https://kafka.example/console/sso/login" in run(f"curl --silent --cacert tls/ca.crt https://{SERVICE}:8080/v1/sso")
    assert "highwater-0.highwater-nodes.default.svc:9092" in run("hw user create other --show java")
    assert run(f"curl --silent --cacert tls/ca.crt --user shop:first https://{SERVICE}:8080/subjects").strip() == "[]"
    until("the archiver has written the record", lambda: list(Path("/var/lib/volumes").glob("*/data/**/*.parquet")))

    with checked_load(TLS, TLS) as load, no_pod_restarts(0, 1, 2):
        with step("a changed password", load):
            set_password("second")
            from_manual(APPLY)
            run(produce("second"))
            refused(produce("first"), "password")
        with step("mistakes in the declared objects", load):
            refused(APPLY + " --set declared.topics.orders.partition=7", "did you mean partitions?")
            refused(APPLY + " --set declared.users.shop.password_file=missing/shop", "missing/shop")
        with step("pruned users", load):
            assert "other" in run("hw user list")
            run(APPLY + " --set prune={users}")
            assert "other" not in run("hw user list")
