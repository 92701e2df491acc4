//! Topic settings of tiered storage.

crate::settings! {
    /// Whether full segments are uploaded to the bucket. This needs a working bucket, and the topic must not be
    /// compacted.
    REMOTE_STORAGE_ENABLE: bool = "remote.storage.enable".default("false");

    /// How long to keep uploaded records on local disk. -2 uses `retention.ms`, and -1 means no limit.
    LOCAL_RETENTION_MS: i64 = "local.retention.ms".default("-2").at_least(-2).synonyms(&["log.local.retention.ms"]);

    /// How many bytes of a partition to keep on each local disk after upload. -2 uses `retention.bytes`, and -1 means
    /// no limit.
    LOCAL_RETENTION_BYTES: i64 = "local.retention.bytes"
        .default("-2").at_least(-2).synonyms(&["log.local.retention.bytes"]);

    /// Upload a segment once its newest record is this old. -1 uses the value of `local.retention.ms`.
    REMOTE_COPY_LAG_MS: i64 = "remote.copy.lag.ms".default("0").at_least(-1).synonyms(&["log.remote.copy.lag.ms"]);

    /// Also upload a segment once this many bytes have been written after it. -1 uses the value of
    /// `local.retention.bytes`.
    REMOTE_COPY_LAG_BYTES: i64 = "remote.copy.lag.bytes"
        .default("-1").at_least(-1).synonyms(&["log.remote.copy.lag.bytes"]);

    /// Whether to stop all uploads of the topic, including backups. Records already in the bucket stay readable.
    REMOTE_LOG_COPY_DISABLE: bool = "remote.log.copy.disable".default("false");

    /// Whether you may turn off `remote.storage.enable`. Turning it off deletes the records that exist only in the
    /// bucket.
    REMOTE_LOG_DELETE_ON_DISABLE: bool = "remote.log.delete.on.disable".default("false");
}
