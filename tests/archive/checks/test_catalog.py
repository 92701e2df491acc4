"""A table in Iceberg's own REST catalog: two archivers, a restart of the catalog, a new column, merges, and a rollback."""

import os

import pytest
from pyiceberg.catalog.rest import RestCatalog

from tests.archive.readers import S3_PROPERTIES, archived, check_each_once, produce, start_archiver
from tests.archive.servers import CATALOG_URL, start_catalog, start_minio
from tests.harness.check import check
from tests.harness.pipeline import Pipeline

pytestmark = [pytest.mark.long, pytest.mark.root, pytest.mark.installs("tests/archive/catalog/install")]


def test_a_table_in_a_rest_catalog(run: Pipeline) -> None:
    start_minio(run)
    server = start_catalog(run)
    catalog = RestCatalog("lake", uri=CATALOG_URL, **S3_PROPERTIES)
    catalog.create_namespace("shop")
    run.highwater("topic", "create", "orders", "-p", 3)

    os.environ["HIGHWATER_CATALOG_SECRET"] = "client-secret"
    arguments = ["orders", "--catalog", CATALOG_URL, "--table", "shop.orders", "--catalog-client-id", "archiver", "--column", "id:long"]
    # In groups of their own, both work.
    archivers = [start_archiver(run, name, *arguments, "--every", "50ms", "--group-prefix", name) for name in ("one", "two")]
    for end in range(100, 3001, 100):
        produce(run, "orders", range(end - 100, end))
        run.wait_for(f"offset {end}", lambda end=end: archived(*archivers) == end)  # type: ignore[misc]
    check(any('"merge"' in archiver.output() for archiver in archivers), "no files were merged")
    earlier = catalog.load_table("shop.orders").current_snapshot()

    server.kill()
    produce(run, "orders", range(3000, 4000), days=3)
    run.wait_for("an archiver to say that it waits", lambda: "waiting for the table" in archivers[0].output())
    server.start()
    run.wait_for("the next commit", lambda: archived(*archivers) == 4000)
    for archiver in archivers:
        archiver.stop()
        check("client-secret" not in archiver.output(), "the secret is shown")
    check_each_once(catalog.load_table("shop.orders"), range(4000))

    assert earlier
    catalog.load_table("shop.orders").manage_snapshots().rollback_to_snapshot(earlier.snapshot_id).commit()
    check_each_once(catalog.load_table("shop.orders"), range(3000))
    run.highwater("archive", *arguments, "--column", "again:long=/id", "--exit")
    table = catalog.load_table("shop.orders")
    check_each_once(table, range(4000))
    check(table.scan(row_filter="again >= 0").to_arrow().num_rows == 1000, "the new column is not in exactly the new rows")
