"""Checks the Helm chart without a cluster, and the workflows of GitHub."""

import base64
import difflib
import json
import subprocess
import tomllib
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.harness.pipeline import add_to_path
from tests.harness.programs import ROOT, broker, script

pytestmark = pytest.mark.short

CHART = ROOT / "broker/chart"
EVERYTHING: dict[str, Any] = {
    "tls": {"enabled": True, "issuerRef": {"name": "ca"}},
    "external": {"enabled": True, "type": "NodePort", "domain": "example"},
    "metrics": {"serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}},
    "rack": {"enabled": True, "readFromFollowers": True},
    "ingress": {"enabled": True, "host": "kafka.example"},
    "declared": {"topics": {"orders": {}}},
    "archivers": {"orders": {"to": "s3://lake/orders", "user": "archiver", "passwordSecret": "passwords/archiver"}},
}


@pytest.fixture(autouse=True)
def helm_on_path(restored_environment: None) -> None:
    add_to_path(Path(script("tests/kubernetes/install", "--helm"), "helm"))


def helm(values: dict[str, Any], *release: str) -> subprocess.CompletedProcess[str]:
    command = ["helm", "template", *(release or ["highwater"]), str(CHART), "--values", "-"]
    return subprocess.run(command, input=json.dumps(values), capture_output=True, text=True)


def objects(text: str) -> dict[str, Any]:
    return {f"{item['kind']}/{item['metadata']['name']}": item for item in yaml.safe_load_all(text) if item}


def rendered(values: dict[str, Any], *release: str) -> dict[str, Any]:
    done = helm(values, *release)
    assert done.returncode == 0, done.stderr
    return objects(done.stdout)


def highwater(arguments: str) -> str:
    return subprocess.check_output([broker(), *arguments.split()], text=True)


def container(found: dict[str, Any], name: str = "highwater") -> Any:
    return found[f"StatefulSet/{name}"]["spec"]["template"]["spec"]["containers"][0]


def specs(found: dict[str, Any]) -> list[str]:
    return yaml.safe_dump({name: item.get("spec") or item["data"]["hosts"] for name, item in found.items()}).splitlines()


def job(found: dict[str, Any], step: str) -> Any:
    (only,) = (item for name, item in found.items() if name.startswith(f"Job/highwater-{step}-"))
    return only


def pod_of(owner: Any) -> Any:
    return owner["spec"]["template"]["spec"]


def check_same(flags: str, values: dict[str, Any]) -> None:
    generated = objects(highwater(f"generate kubernetes --name no --namespace y {flags}"))
    charted = rendered({"fullnameOverride": "no"} | values, "no", "--namespace", "y")
    # Only the chart has the jobs, and its two default settings.
    charted = {name: item for name, item in charted.items() if "-resize" not in name and "-repair" not in name}
    del container(charted, "no")["args"][1:3]
    del container(charted, "no")["imagePullPolicy"]
    assert "\n".join(difflib.unified_diff(specs(generated), specs(charted))) == ""


def test_the_workflows_pass_actionlint() -> None:
    subprocess.run(["actionlint", *ROOT.glob(".github/workflows/*.yml")], cwd=ROOT, check=True)


def test_the_chart_passes_helm_lint() -> None:
    subprocess.run(["helm", "lint", "--strict", "--quiet", CHART], check=True)


def test_it_is_what_generate_prints() -> None:
    check_same("", {})
    check_same("--nodes 5 --tls --share-hosts", {"replicaCount": 5, "tls": {"enabled": True}, "podAntiAffinityPreset": "soft"})
    check_same("--storage 2Gi --storage-class 1", {"persistence": {"size": "2Gi", "storageClass": "1"}})
    check_same("--image a/b:1.10 --service-account 1", {"image": {"repository": "a/b", "tag": "1.10"}, "serviceAccount": {"name": "1"}})
    check_same("--bucket file:///mnt/a", {"bucket": {"url": "file:///mnt/a", "existingClaim": "no-bucket"}})
    s3 = {"url": "s3://logs/a", "region": "eu-west-1", "endpoint": "https://s3.example", "existingSecret": "no-bucket"}
    flags = "--bucket s3://logs/a --region eu-west-1 --endpoint https://s3.example --backup-every 1h"
    check_same(flags, {"bucket": s3 | {"backupEverySeconds": 3600}})


def test_it_has_the_version_of_the_binary() -> None:
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert {chart["version"], chart["appVersion"]} == {highwater("--version").split()[1]}


def test_the_alerts_watch_the_job_of_the_monitor() -> None:
    found = rendered({"metrics": {"serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}}})
    monitor = found["ServiceMonitor/highwater"]["spec"]
    job = monitor["endpoints"][0]["relabelings"][0]["replacement"]
    assert found["PrometheusRule/highwater"]["spec"] == yaml.safe_load(highwater(f"generate prometheus-alerts --job {job}"))
    selected = [name for name, item in found.items() if monitor["selector"]["matchLabels"].items() <= item["metadata"]["labels"].items()]
    assert selected == ["Service/highwater-nodes"]


def test_the_monitor_logs_in_over_tls() -> None:
    monitor = {"enabled": True, "passwordSecret": "passwords/prometheus"}
    found = rendered(EVERYTHING | {"metrics": {"serviceMonitor": monitor}})
    (endpoint,) = found["ServiceMonitor/highwater"]["spec"]["endpoints"]
    assert endpoint["scheme"] == "https"
    assert endpoint["tlsConfig"]["serverName"] in found["Certificate/highwater"]["spec"]["dnsNames"]
    assert endpoint["tlsConfig"]["ca"]["secret"]["name"] == found["Certificate/highwater"]["spec"]["secretName"]
    assert endpoint["basicAuth"]["password"] == {"name": "passwords", "key": "prometheus"}
    user = endpoint["basicAuth"]["username"]
    assert base64.b64decode(found[f"Secret/{user['name']}"]["data"][user["key"]]) == b"prometheus"


def test_each_pod_has_an_outside_name_in_the_certificate() -> None:
    found = rendered({"tls": {"enabled": True, "issuerRef": {"name": "ca"}}, "external": {"enabled": True, "domain": "example"}})
    names = set(found["Certificate/highwater"]["spec"]["dnsNames"])
    for pod in ("highwater-0", "highwater-1", "highwater-2"):
        assert found[f"Service/{pod}-external"]["spec"]["publishNotReadyAddresses"]
        assert {"highwater.default.svc.cluster.local", f"{pod}.example", f"{pod}.highwater-nodes.default.svc"} <= names
        annotations = found[f"Service/{pod}-external"]["metadata"]["annotations"]
        assert annotations == {f"external-dns{form}.kubernetes.io/hostname": f"{pod}.example" for form in ("", ".alpha")}


def test_a_node_without_a_limit_is_told_its_request() -> None:
    for resources, is_told in [({}, True), ({"limits": {"memory": "2Gi"}}, False)]:
        (node,) = rendered({"resources": resources})["StatefulSet/highwater"]["spec"]["template"]["spec"]["containers"]
        assert ("POD_MEMORY_REQUEST" in [variable["name"] for variable in node["env"]]) == is_told


def test_a_renewal_raises_no_alert() -> None:
    found = rendered(EVERYTHING)
    rules = [rule for group in found["PrometheusRule/highwater"]["spec"]["groups"] for rule in group["rules"]]
    (alert,) = (rule for rule in rules if rule.get("alert") == "HighwaterCertificateExpiring")
    assert alert["expr"].endswith("< 30 * 24 * 3600") and alert["for"]
    assert int(found["Certificate/highwater"]["spec"]["renewBefore"].split("h")[0]) > 31 * 24


def test_growing_and_declaring_change_no_pod_and_no_existing_job() -> None:
    before = rendered(EVERYTHING)
    after = rendered(EVERYTHING | {"replicaCount": 4, "declared": {"topics": {"new": {}}}, "allowUnsafeRestart": True})
    for name in ("StatefulSet/highwater", "Deployment/highwater-archive-orders"):
        assert before[name]["spec"]["template"] == after[name]["spec"]["template"]
    assert [name for name in before if name.startswith("Job/") and name in after] == []
    assert "pre-rollback" not in json.dumps(after), "kubectl would run that job"


def test_declared_objects_reach_apply_unchanged() -> None:
    declared = {
        "topics": {"a.b": {"partitions": 6, "settings": {"retention.bytes": 10**12, "ratio": 0.5, "policy": ["compact"], "on": True}}},
        "users": {'Ann "$(A)" <M\u00fcller>\n': {"password_file": "passwords/ann"}, "bo": {"password_file": "passwords/bo"}},
        "subscriptions": {"billing": {"headers": {"Authorization": {"value_file": "tokens/billing"}}}},
        "quotas": {},
    }
    found = rendered({"declared": declared | {"acls": [{"true": "topic:a"}]}})
    file = tomllib.loads(found["ConfigMap/highwater-declared"]["data"]["declared.toml"])
    assert json.dumps(file, sort_keys=True) == json.dumps(declared | {"acls": [{"on": "topic:a"}]}, sort_keys=True)

    pod = pod_of(job(found, "apply"))
    assert [volume["secret"]["secretName"] for volume in pod["volumes"][1:]] == ["tokens", "passwords"]
    assert {"name": "PRUNE", "value": ""} in pod["containers"][0]["env"]


def test_nothing_gets_more_than_it_needs() -> None:
    found = rendered(EVERYTHING)
    assert all(rule["resourceNames"] for rule in found["Role/highwater-repair"]["rules"])
    assert "api-token" not in json.dumps(container(found))
    assert pod_of(found["Deployment/highwater-archive-orders"])["volumes"][0]["secret"]["items"] == [{"key": "ca.crt", "path": "ca.crt"}]
    for path in found["Ingress/highwater"]["spec"]["rules"][0]["http"]["paths"]:
        assert not (path["pathType"] == "Prefix" and "/metrics".startswith(path["path"]))


def test_single_sign_on_returns_to_the_ingress() -> None:
    sso = {"enabled": True, "issuer": "https://id.example", "jwksUrl": "https://id.example/keys", "clientId": "1", "clientSecret": "a/b"}
    node = container(rendered(EVERYTHING | {"sso": sso, "settings": {"sasl.oauthbearer.expected.audience": "kafka"}}))
    expected = {"-Dsso.url=https://kafka.example", "-Dsso.client.id=1", "-Dsasl.oauthbearer.expected.audience=kafka"}
    assert expected <= set(node["args"])
    assert "/run/sso" in [mount["mountPath"] for mount in node["volumeMounts"]]
    assert "tls.enabled=true" in helm({"sso": sso}).stderr


def test_one_value_lets_consumers_read_in_their_zone() -> None:
    selector = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
    by_hand = rendered({"rack": {"enabled": True}, "settings": selector})
    by_value = rendered({"rack": {"readFromFollowers": True}})
    assert by_value["StatefulSet/highwater"] == by_hand["StatefulSet/highwater"]
    assert any(name.startswith("ClusterRole/") for name in by_value)
    assert "replica.selector.class" not in helm({"rack": {"enabled": True}}).stdout


def test_only_extra_objects_in_text_are_templates() -> None:
    extra = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "{{ .Release.Name }}"}}
    assert {"Secret/highwater", "Secret/{{ .Release.Name }}"} <= set(rendered({"extraObjects": [extra, yaml.safe_dump(extra)]}))


def test_settings_keep_their_values() -> None:
    settings = {"a": 10_000_000_000, "b": 0.5, "c": False, "d": 'RULE:^"(.*)$/$(POD_NAME)/', "cluster.balance": None, "http.hosts": None}
    expected = ["serve", "-Da=10000000000", "-Db=0.5", "-Dc=false", '-Dd=RULE:^"(.*)$$/$$(POD_NAME)/']
    assert container(rendered({"settings": settings}))["args"] == expected


def test_other_platforms_get_what_they_need() -> None:
    labels = {"app.kubernetes.io/component": "kafka"}
    text = helm({"openShift": True, "resizeJob": {"podAnnotations": {"a": "b"}}, "commonLabels": labels, "settings": None}).stdout
    assert "runAsUser" not in text
    assert "-Dcluster.balance=auto" in text
    assert job(objects(text), "resize")["spec"]["template"]["metadata"]["annotations"] == {"a": "b"}
    assert text.count("/component") == json.dumps(objects(text)).count("/component"), "a key stands twice"


def test_harmful_values_are_refused(subtests: pytest.Subtests) -> None:
    cases: list[tuple[dict[str, Any], str]] = [
        ({"replicas": 5}, "replicas"),
        ({"settings": {"a": 2**63 - 1}}, "maximum"),
        ({"external": {"port": 9092}}, "port"),
        ({"image": {"repository": "a/b:1"}}, "repository"),
        ({"podSecurityContext": {"enabled": False}}, "enabled"),
        ({"tls": {"enabled": True, "issuerRef": {"kind": "Issuer"}}}, "issuerRef.name"),
        ({"serviceAccount": {"annotations": {"a": "b"}}}, "serviceAccount.create"),
        ({"replicaCount": 2}, "use 1, or 3 or more"),
        ({"image": {"tag": 1.1}}, "tag"),
        ({"persistence": {"size": "100"}}, "size"),
        ({"fullnameOverride": "a" * 53}, "at most 52"),
        ({"tls": {"secretName": "mine"}}, "tls.enabled=true"),
        ({"metrics": {"serviceMonitor": {"passwordSecret": "a/b"}}}, "without logins"),
        ({"settings": {"log.dirs": "/tmp"}}, "the chart sets itself"),
        ({"bucket": {"backupEverySeconds": 60}}, "without bucket.url"),
        ({"bucket": {"url": "file:///mnt/a"}}, "existingClaim"),
        ({"external": {"enabled": True, "domain": "example"}}, "without TLS"),
        ({"external": {"enabled": True}, "tls": {"enabled": True}}, "external.domain"),
        ({"declared": {"users": {"a": {"password": "b"}}}}, "plain text"),
        ({"declared": {"users": {"a": {"password_env": "B"}}}}, "SECRET/KEY"),
        ({"declared": {"users": {"a": {"password_file": "../tls/tls.key"}}}}, "SECRET/KEY"),
        ({"declared": {"topics": {"a": None}}}, "write {}"),
        ({"declared": {"settings": {"a": 2**63 - 1}}}, "in quotes"),
        ({"prune": ["topics"]}, "would delete them all"),
        ({"rack": {"enabled": True}, "settings": {"broker.rack": "a"}}, "one rack"),
        ({"ingress": {"enabled": True, "host": "a"}}, "without logins"),
        ({"archivers": {"a": {"to": "/lake"}}}, "existingClaim"),
    ]
    for values, reason in cases:
        with subtests.test(json.dumps(values)):
            assert reason in helm(values).stderr
