"""A table in MinIO: the archiver waits while the server is down, and names a wrong secret."""

import os

import pytest

from tests.archive.readers import archived, check_each_once, load, produce, start_archiver
from tests.archive.servers import start_minio
from tests.harness.pipeline import Pipeline

pytestmark = [pytest.mark.short, pytest.mark.root]


def test_a_table_in_minio(run: Pipeline) -> None:
    minio = start_minio(run)
    run.highwater("topic", "create", "orders", "-p", 3)
    arguments = ["orders", "--to", "s3://lake/orders", "--column", "id:long"]
    produce(run, "orders", range(1000), days=40)
    archiver = start_archiver(run, "archiver", *arguments, "--every", "200ms")
    run.wait_for("the first commit", lambda: archived(archiver) == 1000)

    minio.kill()
    produce(run, "orders", range(1000, 2000))
    run.wait_for("the archiver to say that it waits", lambda: "waiting for the table" in archiver.output())
    minio.start()
    run.wait_for("the next commit", lambda: archived(archiver) == 2000)
    archiver.stop()
    check_each_once(load("s3://lake/orders"), range(2000))

    os.environ["AWS_SECRET_ACCESS_KEY"] = "wrong-secret"
    run.check_rejected("the secret key is wrong", run.binary, "archive", *arguments, "-b", run.address)
