"""Checks the Helm chart without a cluster: python3 chart.py BINARY. Needs `helm` on the PATH."""

import difflib
import json
import subprocess
import sys
import unittest
from pathlib import Path
from typing import Any

import yaml

CHART = Path(__file__).resolve().parents[2] / "broker/chart"
BINARY = sys.argv.pop(1)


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
    return subprocess.check_output([BINARY, *arguments.split()], text=True)


def container(found: dict[str, Any], name: str = "highwater") -> Any:
    return found[f"StatefulSet/{name}"]["spec"]["template"]["spec"]["containers"][0]


def specs(found: dict[str, Any]) -> list[str]:
    return yaml.safe_dump({name: item["spec"] for name, item in found.items()}).splitlines()


class Chart(unittest.TestCase):
    def check_same(self, flags: str, values: dict[str, Any]) -> None:
        generated = objects(highwater(f"generate kubernetes --name no --namespace y {flags}"))
        charted = rendered({"fullnameOverride": "no"} | values, "no", "--namespace", "y")
        # Only the chart has the job, and its two default settings.
        del charted["Job/no-resize"]
        del container(charted, "no")["args"][1:3]
        del container(charted, "no")["imagePullPolicy"]
        self.assertEqual("\n".join(difflib.unified_diff(specs(generated), specs(charted))), "")

    def test_it_is_what_generate_prints(self) -> None:
        self.check_same("", {})
        self.check_same("--nodes 5 --tls --share-hosts", {"replicaCount": 5, "tls": {"enabled": True}, "podAntiAffinityPreset": "soft"})
        self.check_same("--storage 2Gi --storage-class 1", {"persistence": {"size": "2Gi", "storageClass": "1"}})
        self.check_same("--image a/b:1.10 --service-account 1", {"image": {"repository": "a/b", "tag": "1.10"}, "serviceAccount": {"name": "1"}})
        self.check_same("--bucket file:///mnt/a", {"bucket": {"url": "file:///mnt/a", "existingClaim": "no-bucket"}})
        s3 = {"url": "s3://logs/a", "region": "eu-west-1", "endpoint": "https://s3.example", "existingSecret": "no-bucket"}
        flags = "--bucket s3://logs/a --region eu-west-1 --endpoint https://s3.example --backup-every 1h"
        self.check_same(flags, {"bucket": s3 | {"backupEverySeconds": 3600}})

    def test_it_has_the_version_of_the_binary(self) -> None:
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        self.assertEqual({chart["version"], chart["appVersion"]}, {highwater("--version").split()[1]})

    def test_the_alerts_watch_the_job_of_the_monitor(self) -> None:
        found = rendered({"metrics": {"serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}}})
        monitor = found["ServiceMonitor/highwater"]["spec"]
        job = monitor["endpoints"][0]["relabelings"][0]["replacement"]
        self.assertEqual(found["PrometheusRule/highwater"]["spec"], yaml.safe_load(highwater(f"generate prometheus-alerts --job {job}")))
        selected = [name for name, item in found.items() if monitor["selector"]["matchLabels"].items() <= item["metadata"]["labels"].items()]
        self.assertEqual(selected, ["Service/highwater-nodes"])

    def test_each_pod_has_an_outside_name_in_the_certificate(self) -> None:
        found = rendered({"tls": {"enabled": True, "issuerRef": {"name": "ca"}}, "external": {"enabled": True, "domain": "example"}})
        names = set(found["Certificate/highwater"]["spec"]["dnsNames"])
        for pod in ("highwater-0", "highwater-1", "highwater-2"):
            self.assertTrue(found[f"Service/{pod}-external"]["spec"]["publishNotReadyAddresses"])
            self.assertLessEqual({"highwater.default.svc.cluster.local", f"{pod}.example", f"{pod}.highwater-nodes.default.svc"}, names)

    def test_settings_keep_their_values(self) -> None:
        settings = {"a": 10_000_000_000, "b": 0.5, "c": False, "d": 'RULE:^"(.*)$/$(POD_NAME)/', "cluster.balance": None, "http.hosts": None}
        expected = ["serve", "-Da=10000000000", "-Db=0.5", "-Dc=false", '-Dd=RULE:^"(.*)$$/$$(POD_NAME)/']
        self.assertEqual(container(rendered({"settings": settings}))["args"], expected)

    def test_other_platforms_get_what_they_need(self) -> None:
        labels = {"app.kubernetes.io/component": "kafka"}
        text = helm({"openShift": True, "resizeJob": {"podAnnotations": {"a": "b"}}, "commonLabels": labels, "settings": None}).stdout
        self.assertNotIn("runAsUser", text)
        self.assertIn("-Dcluster.balance=auto", text)
        self.assertEqual(objects(text)["Job/highwater-resize"]["spec"]["template"]["metadata"]["annotations"], {"a": "b"})
        self.assertEqual(text.count("/component"), json.dumps(objects(text)).count("/component"), "a key stands twice")

    def test_harmful_values_are_refused(self) -> None:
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
            ({"settings": {"log.dirs": "/tmp"}}, "the chart sets itself"),
            ({"bucket": {"backupEverySeconds": 60}}, "without bucket.url"),
            ({"bucket": {"url": "file:///mnt/a"}}, "existingClaim"),
            ({"external": {"enabled": True, "domain": "example"}}, "without TLS"),
            ({"external": {"enabled": True}, "tls": {"enabled": True}}, "external.domain"),
        ]
        for values, reason in cases:
            with self.subTest(values):
                self.assertIn(reason, helm(values).stderr)


if __name__ == "__main__":
    unittest.main()
