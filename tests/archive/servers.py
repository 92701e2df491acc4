"""MinIO and Iceberg's REST catalog, for the checks."""

import os
import subprocess
from pathlib import Path

from tests.harness.pipeline import INSTALLED, Pipeline
from tests.harness.ports import is_listening
from tests.harness.process import Process
from tests.harness.programs import JAVA

S3_ENDPOINT = "http://127.0.0.1:9000"
CATALOG_URL = "http://127.0.0.1:8181"
KEY, SECRET, REGION = "test-key", "test-secret", "us-east-1"


def start_minio(run: Pipeline) -> Process:
    """Starts a server with the bucket `lake`, and sets the variables by which all later programs find it."""
    os.environ.update(AWS_ACCESS_KEY_ID=KEY, AWS_SECRET_ACCESS_KEY=SECRET, AWS_REGION=REGION, AWS_ENDPOINT_URL=S3_ENDPOINT)
    variables = dict(os.environ, MINIO_ROOT_USER=KEY, MINIO_ROOT_PASSWORD=SECRET, MINIO_BROWSER="off", MINIO_UPDATE="off")
    minio = run.start("minio", "minio", "server", "--quiet", "--address", "127.0.0.1:9000", run.folder / "minio", env=variables)

    create = ["curl", "-fs", "-X", "PUT", "--aws-sigv4", f"aws:amz:{REGION}:s3", "-u", f"{KEY}:{SECRET}"]
    create += ["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", f"{S3_ENDPOINT}/lake"]
    run.wait_for("MinIO to create a bucket", lambda: subprocess.run(create).returncode == 0)
    return minio


def start_catalog(run: Pipeline) -> Process:
    """Starts a catalog whose tables are in MinIO."""
    properties = [f"uri=jdbc:sqlite:{run.folder}/catalog.db", "clients=1", "warehouse=s3://lake/warehouse"]
    properties += ["io-impl=org.apache.iceberg.aws.s3.S3FileIO", f"s3.endpoint={S3_ENDPOINT}", "s3.path-style-access=true"]
    source = Path(__file__).parent / "catalog/Catalog.java"
    catalog = run.start("catalog", *JAVA, "-cp", f"{INSTALLED}/iceberg-catalog/*", source, 8181, *properties)
    run.wait_for("the catalog", lambda: is_listening(8181))
    return catalog
