//! Broker settings of the bucket, for tiered storage and backups.

use crate::config::tiering::BucketCredentials;

crate::settings! {
    /// Where tiered records and backups go: `s3://NAME/PREFIX`, `az://CONTAINER/PREFIX` or `file:///PATH`. `highwater
    /// dev` uses a folder by default. To change it without a restart, you must set it for all nodes, and the new value
    /// cannot be a folder. If topics are tiered, [copy the bucket
    /// first](../operate/tiering.md#moving-to-another-bucket).
    REMOTE_BUCKET: Option<String> = "remote.bucket".flag("--bucket").highwater_only();

    /// The region of the bucket. If it is not set, the node uses `AWS_REGION`, `AWS_DEFAULT_REGION` or `us-east-1`.
    REMOTE_REGION: Option<String> = "remote.region".highwater_only();

    /// The URL of an S3-compatible server or an Azure storage account. If it is not set, the node uses
    /// `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL` or AWS.
    REMOTE_ENDPOINT: Option<String> = "remote.endpoint".read_only().highwater_only();

    /// The source of the bucket's credentials: `environment` for the AWS variables, or `instance` for the EC2 instance
    /// role.
    REMOTE_CREDENTIALS: BucketCredentials = "remote.credentials"
        .default("environment").any_case().hide_invalid_value().read_only().highwater_only();

    /// How often the cluster is [backed up](../operate/backup.md). -1 turns backups off.
    REMOTE_BACKUP_MS: i64 = "remote.backup.ms".default("-1").at_least(1000).or(-1).highwater_only();

    /// How long to keep objects that are no longer needed, including those of deleted topics.
    REMOTE_DELETE_DELAY_MS: i64 = "remote.delete.delay.ms".default("86400000").at_least(1000).highwater_only();

    /// Memory for records that were downloaded from the bucket.
    REMOTE_CACHE_BYTES: i64 = "remote.cache.bytes".default("268435456").at_least(1024 * 1024).highwater_only();

    /// How many downloads for consumers a node runs at a time.
    REMOTE_LOG_READER_THREADS: i32 = "remote.log.reader.threads".default("10").at_least(1);

    /// How long a fetch waits for records from the bucket. If the client asks for a longer maximum wait, the client's
    /// value applies.
    REMOTE_FETCH_MAX_WAIT_MS: i32 = "remote.fetch.max.wait.ms".default("500").at_least(1);

    /// How long an offset lookup by timestamp waits for the bucket.
    REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS: i64 = "remote.list.offsets.request.timeout.ms".default("30000").at_least(1);

    /// Upload rate limit of a node.
    REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND: i64 = "remote.log.manager.copy.max.bytes.per.second"
        .default("9223372036854775807").at_least(1);

    /// Download rate limit of a node, for records.
    REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND: i64 = "remote.log.manager.fetch.max.bytes.per.second"
        .default("9223372036854775807").at_least(1);

    /// Has no effect: `remote.bucket` switches tiered storage on.
    REMOTE_LOG_STORAGE_SYSTEM_ENABLE: bool = "remote.log.storage.system.enable".default("false").read_only();
}
