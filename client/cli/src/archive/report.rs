//! What `archive` prints: its events, and why it has stopped.

use highwater_archive::Error;
use highwater_archive::archiver::{Commit, Event};
use highwater_archive::reader::{Decisions, Gap, IfReplaced};
use highwater_common::units::human_size;
use highwater_common::wording::count;
use serde_json::{Map, Value, json};

use crate::failure::Failure;
use crate::output;
use crate::progress::Progress;

/// Prints an event: with `--json` as an object, otherwise as a sentence on standard error.
pub(super) fn print(event: &Event, is_json: bool, progress: &Progress) {
    let (object, sentence) = match *event {
        Event::Read { records, left } => {
            progress.add(records);
            return progress.set_left(left);
        }
        Event::Committed(ref commit) => (commit_object(commit), commit_sentence(commit)),
        Event::Merged { read, written } => (
            json!({"event": "merge", "files_read": read, "files_written": written}),
            format!("merged {} into {written}", count(read, "small file")),
        ),
        Event::OrphansDeleted { files } => (
            json!({"event": "orphans", "files_deleted": files}),
            format!("deleted {} that no snapshot names", count(files, "old file")),
        ),
        Event::Expired { snapshots, files } => (
            json!({"event": "expiry", "snapshots": snapshots, "files_deleted": files}),
            format!("expired {}, and deleted {}", count(snapshots, "snapshot"), count(files, "file")),
        ),
    };

    if is_json {
        progress.clear();
        // The table matters more than a reader of the output that has ended.
        let _closed = output::line(&object.to_string());
    } else {
        progress.say(&sentence);
    }
}

fn commit_object(commit: &Commit) -> Value {
    let Commit { snapshot_id, records, misfits, files, bytes, offsets } = commit;
    let next = offsets.next.iter().map(|(partition, position)| (partition.to_string(), json!(position.offset)));
    json!({
        "event": "commit",
        "snapshot_id": snapshot_id,
        "records": records,
        "misfits": misfits,
        "files": files,
        "bytes": bytes,
        "offsets": next.collect::<Map<_, _>>(),
    })
}

fn commit_sentence(commit: &Commit) -> String {
    let records = count(commit.records, "record");
    let files = count(commit.files, "file");
    let sentence = format!("committed {records} in {files} of {}", human_size(commit.bytes.cast_signed()));
    match commit.misfits {
        0 => sentence,
        misfits => format!("{sentence}; {misfits} did not fit: see the columns kafka_error and kafka_value"),
    }
}

/// Adds the flags of `archive` that continue after a gap.
pub(super) fn with_advice(error: Error, decisions: Decisions) -> Failure {
    let gap = match &error {
        Error::Gap(gap) => gap,
        // A service that started again would create a new table.
        Error::Table(highwater_iceberg::Error::Missing(what)) => {
            return Failure::Unhealthy(format!(
                "{what}. Bring the table's files back before you start again, or name a new table"
            ));
        }
        _ => return error.into(),
    };
    let advice = match gap {
        Gap::Deleted { .. } => {
            "To continue without them, add --accept-loss; the table notes their offsets. Keep records in the topic for longer \
             than the archiver may be stopped"
        }
        Gap::Unreadable { .. } => "To continue without its records, add --accept-loss; the table notes their offsets",
        Gap::Truncated { .. } | Gap::Replaced { .. } if decisions.if_replaced == Some(IfReplaced::SameOffsets) => {
            "So this is no whole copy of the archived topic. If it is a new topic, use --if-replaced log-start. Add \
             --accept-loss only to leave out all its records below the table's offsets"
        }
        Gap::Truncated { .. } => {
            "The topic may have other records at these offsets. Check that this is the right cluster. Then name a new table, or \
             add --accept-loss: the table keeps its rows and gets the topic's, so that these offsets may be in it twice"
        }
        Gap::Replaced { .. } => {
            "Check that this is the right cluster. Then name a new table, or add --if-replaced log-start to add all records \
             of this topic to the rows of the old one. For a copy with the same offsets, --if-replaced same-offsets leaves out \
             the records below the table's offsets"
        }
    };
    Failure::Unhealthy(format!("{gap}. {advice}"))
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        match error {
            Error::Gap(gap) => Self::Unhealthy(gap.to_string()),
            Error::TimedOut(text) => Self::TimedOut(text),
            Error::Contradiction(text) => Self::Usage(text),
            Error::Client(error) => error.into(),
            Error::Registry(error) => error.into(),
            Error::Table(error) => error.into(),
        }
    }
}

impl From<highwater_iceberg::Error> for Failure {
    fn from(error: highwater_iceberg::Error) -> Self {
        Self::Error(error.to_string())
    }
}
