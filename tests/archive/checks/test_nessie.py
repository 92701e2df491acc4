"""A table in Nessie, by a URL with a branch: it is created, continued with a new column, and queried."""

import pytest

from tests.archive.readers import produce
from tests.archive.servers import KEY, REGION, S3_ENDPOINT, SECRET, start_minio
from tests.harness.check import check
from tests.harness.pipeline import INSTALLED, Pipeline, say
from tests.harness.ports import is_listening

pytestmark = [pytest.mark.long, pytest.mark.root, pytest.mark.installs("tests/archive/nessie/install")]

S3 = "nessie.catalog.service.s3.default-options"
SETTINGS = {
    "quarkus.management.port": 9001,
    "quarkus.otel.sdk.disabled": "true",
    "nessie.catalog.default-warehouse": "lake",
    "nessie.catalog.warehouses.lake.location": "s3://lake/warehouse",
    f"{S3}.endpoint": S3_ENDPOINT,
    f"{S3}.path-style-access": "true",
    f"{S3}.region": REGION,
    f"{S3}.access-key": "urn:nessie-secret:quarkus:keys",
    "keys.name": KEY,
    "keys.secret": SECRET,
}


def test_a_table_in_nessie(run: Pipeline) -> None:
    start_minio(run)
    java = ["java", "-XX:TieredStopAtLevel=1", "-Xmx1g"]
    run.start("nessie", *java, *(f"-D{name}={value}" for name, value in SETTINGS.items()), "-jar", *INSTALLED.glob("nessie/*-runner.jar"))
    run.wait_for("Nessie", lambda: is_listening(19120))
    run.highwater("topic", "create", "orders", "-p", 3)

    table = ["orders", "--catalog", "http://127.0.0.1:19120/iceberg/main", "--table", "shop.orders"]
    for ids, column in (range(100), "id:long"), (range(100, 300), "again:long=/id"):
        produce(run, "orders", ids)
        run.highwater("archive", *table, "--column", column, "--exit")
    counts = run.highwater("sql", *table, "--archive-only", "--output", "csv", "-c", "select count(*), count(distinct id), count(again) from orders")
    check(counts.split()[-1] == "300,300,300", f"the counts are {counts}")
    say("Nessie's table has each of 300 records once")
