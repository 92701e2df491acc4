//! What the commands for topics say about the bucket.

use highwater_client::admin::{Admin, RemotePartition};
use highwater_common::json::status::RemoteStatus;
use highwater_common::remote::Remote;
use highwater_common::units::{human_duration, human_size};
use highwater_common::wording;
use serde::Serialize;

use crate::failure::Failure;
use crate::output;

/// The field `remote` of a partition in `topic describe --json`.
#[derive(Serialize)]
pub(super) struct RemoteObject {
    #[serde(flatten)]
    status: RemoteStatus,
    local_start_offset: i64,
    remote_bytes: i64,
    remote_end_offset: Option<i64>,
    objects: i32,
    upload_lag_bytes: i64,
    upload_lag_ms: Option<u128>,
}

impl From<&RemotePartition> for RemoteObject {
    fn from(partition: &RemotePartition) -> Self {
        Self {
            status: partition.into(),
            local_start_offset: partition.local_start,
            remote_bytes: partition.remote_bytes,
            remote_end_offset: partition.remote_end,
            objects: partition.objects,
            upload_lag_bytes: partition.waiting_bytes,
            upload_lag_ms: partition.waiting_for.map(|waited| waited.as_millis()),
        }
    }
}

/// Prints a table of the partitions of one topic, if there are any. Standard error has the first failure.
pub(super) fn print(partitions: &[&RemotePartition]) -> Result<(), Failure> {
    let Some(first) = partitions.first() else { return Ok(()) };
    let mut names = vec!["PARTITION", "LOCAL"];
    if first.is_tiered {
        names.extend(["REMOTE", "LOCAL-START", "UPLOAD-LAG"]);
    }
    names.extend(["LAST-BACKUP", "STATE"]);

    let mut rows = Vec::new();
    for partition in partitions {
        let mut row = vec![partition.partition.to_string(), human_size(partition.local_bytes)];
        if first.is_tiered {
            row.extend([human_size(partition.remote_bytes), partition.local_start.to_string(), upload_lag(partition)]);
        }
        row.extend([last_backup(partition), state(partition).to_owned()]);
        rows.push(row);
    }
    output::table(&names, &rows)?;

    let (failed, reasons): (Vec<i32>, Vec<&String>) =
        partitions.iter().filter_map(|partition| Some((partition.partition, partition.failure.as_ref()?))).unzip();
    if let Some(reason) = reasons.first() {
        let failed = wording::ranges(&failed);
        let reason = output::escaped(reason);
        eprintln!("highwater: work in the bucket fails for partitions {failed}: {reason}");
    }
    Ok(())
}

/// Whether the topic is backed up, as far as this client may know that.
pub(super) async fn has_backups(admin: &Admin, name: &str) -> bool {
    let Ok(topic) = admin.describe_topic(name).await else { return false };
    let remote = Remote::of_topics(admin, &[topic]).await;
    remote.partitions_of(name).any(|partition| partition.backup.is_some() && !partition.is_copy_disabled)
}

/// Prints the command that brings deleted records back from their backup.
pub(super) fn say_how_to_restore(restore_flags: &str) {
    eprintln!(
        "records that were backed up can be restored within remote.delete.delay.ms (a day by default): `highwater restore \
         {restore_flags}`. They may stay in the bucket for longer: see `highwater backup delete`"
    );
}

fn upload_lag(partition: &RemotePartition) -> String {
    let bytes = human_size(partition.waiting_bytes);
    match partition.waiting_for {
        Some(waited) => format!("{bytes} for {}", human_duration(waited)),
        None => bytes,
    }
}

fn last_backup(partition: &RemotePartition) -> String {
    match partition.backup.map(|backup| backup.age) {
        Some(Some(age)) => format!("{} ago", human_duration(age)),
        Some(None) => "pending".to_owned(),
        None => "off".to_owned(),
    }
}

fn state(partition: &RemotePartition) -> &'static str {
    match partition {
        RemotePartition { is_restoring: true, .. } => "restoring",
        RemotePartition { failure: Some(_), .. } => "failing",
        RemotePartition { is_copy_disabled: true, .. } => "copy disabled",
        _ => "ok",
    }
}
