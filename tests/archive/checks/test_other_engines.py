"""Another engine deletes rows, sets a tag and expires snapshots. The archiver goes on, merges, and deletes only its garbage."""

import pytest
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.io.pyarrow import PyArrowFileIO

from tests.archive.readers import S3_PROPERTIES, check_each_once, produce
from tests.archive.servers import CATALOG_URL, start_catalog, start_minio
from tests.harness.check import check
from tests.harness.pipeline import Pipeline, say

pytestmark = [pytest.mark.long, pytest.mark.root, pytest.mark.installs("tests/archive/catalog/install")]


def test_the_archiver_goes_on_after_another_engine(run: Pipeline) -> None:
    start_minio(run)
    start_catalog(run)
    catalog = RestCatalog("lake", uri=CATALOG_URL, **S3_PROPERTIES)
    run.highwater("topic", "create", "orders")

    def archive(numbers: range, days: int = 1) -> None:
        produce(run, "orders", numbers, days)
        run.highwater("archive", "orders", "--catalog", CATALOG_URL, "--table", "new.orders", "--column", "id:long", "--exit")

    # Each of these rows has a file. The deletion rewrites their manifest, and the merge of today's files rewrites it again.
    archive(range(1, 11), days=10)
    archive(range(11, 30))
    table = catalog.load_table("new.orders")
    with table.transaction() as transaction:
        transaction.set_properties({"write.avro.compression-codec": "zstd"})
    table.delete("id < 5")
    tagged = table.snapshots()[-1].snapshot_id
    table.manage_snapshots().create_tag(tagged, "audit").commit()
    table.maintenance.expire_snapshots().by_ids([snapshot.snapshot_id for snapshot in table.snapshots()[:-1]]).commit()
    with table.transaction() as transaction:
        transaction.set_properties({"history.expire.max-snapshot-age-ms": "1"})

    written = set()
    for number in range(30, 55):
        archive(range(number, number + 1))
        written |= {task.file.file_path for task in table.refresh().scan().plan_files()}
    check_each_once(table, range(5, 55))
    check(table.scan(snapshot_id=tagged).to_arrow().num_rows == 25, "the tag has lost rows")
    check(len(table.snapshots()) <= 4, f"{len(table.snapshots())} snapshots are left")

    scans = (table.scan(snapshot_id=snapshot.snapshot_id) for snapshot in table.snapshots())
    named = {task.file.file_path for scan in scans for task in scan.plan_files()}
    files = PyArrowFileIO(S3_PROPERTIES)
    left = {path for path in written if files.new_input(path).exists()}
    check(left == named & written and left != written, f"{len(left)} data files are left, and snapshots name {len(named)}")
    say(f"of {len(written)} data files, the {len(left)} that snapshots name are left")
