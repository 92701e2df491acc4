//! The output of `kafka-dump-log.sh --cluster-metadata-decoder`. It has a part for each snapshot and each segment of the log:
//!
//! ```text
//! Snapshot end offset: 120, epoch: 1                or      Log starting offset: 97
//! baseOffset: 97 lastOffset: 98 count: 2 … isControl: false …
//! | offset: 97 … payload: {"type":"USER_SCRAM_CREDENTIAL_RECORD","version":0,"data":{"name":"ann",…}}
//! ```
//!
//! The users are those of the newest snapshot, with the changes in the log from its end on. A record that is missing may have
//! deleted a user or changed a password, so a dump with a gap is rejected.

use std::collections::BTreeMap;
use std::ops::Range;

use highwater_client::ScramMechanism;
use highwater_client::admin::StoredPassword;
use serde::Deserialize;

use super::{Passwords, password};

const WHICH_FILES: &str =
    "dump the newest .checkpoint file and all .log files in __cluster_metadata-0 of one controller";
const DAMAGED_RECORD: &str = "the record of a password is damaged, or lacks its keys: make the dump again";

/// The state collected so far from a dump of Kafka's metadata log.
#[derive(Default)]
pub(super) struct MetadataLog {
    /// The snapshot or segment that is being read.
    part: Option<DumpedFile>,
    /// The newest snapshot.
    snapshot: Option<DumpedFile>,
    /// The offsets of each segment.
    segments: Vec<Range<i64>>,
    /// The last change of each password in the segments.
    changes: PasswordChanges,
    /// The time of the newest batch, in ms since 1970.
    pub(super) written_at: Option<i64>,
}

/// The last change of the password of each user and mechanism.
type PasswordChanges = BTreeMap<(String, ScramMechanism), PasswordChange>;

struct PasswordChange {
    /// The first offset of its batch. Records have no offsets with `--skip-record-metadata`.
    offset: i64,
    /// `None` if the password was deleted.
    password: Option<StoredPassword>,
}

/// A snapshot or a segment.
#[derive(Default)]
struct DumpedFile {
    /// For a snapshot, the offset in the log at which it ends.
    snapshot_end: Option<i64>,
    /// The offsets that were read. Those of a snapshot count from 0.
    offsets: Range<i64>,
    batch: DumpedBatch,
    changes: PasswordChanges,
}

#[derive(Default)]
struct DumpedBatch {
    base_offset: i64,
    is_control: bool,
    /// Metadata records that have not been read yet.
    missing: i64,
}

#[derive(Deserialize)]
struct Payload {
    data: CredentialRecord,
}

/// A SCRAM credential record of Kafka's metadata log. A removal record has only `name` and `mechanism`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct CredentialRecord {
    name: String,
    mechanism: i8,
    salt: Option<String>,
    stored_key: Option<String>,
    server_key: Option<String>,
    iterations: Option<i32>,
}

impl MetadataLog {
    /// Returns whether the line is a part of a dump.
    pub(super) fn add_line(&mut self, line: &str) -> Result<bool, String> {
        if let Some(part) = DumpedFile::begun_by(line) {
            self.end_file()?;
            self.part = Some(part);
            return Ok(true);
        }
        let Some(part) = &mut self.part else { return Ok(false) };
        if line.starts_with("baseOffset: ") {
            part.add_batch(line)?;
            self.written_at = self.written_at.max(number(line, "Time: "));
        } else if let Some((_, payload)) = line.split_once("payload: ") {
            part.add_record(payload)?;
        }
        Ok(true)
    }

    /// Ends the part that is being read.
    pub(super) fn end_file(&mut self) -> Result<(), String> {
        let Some(part) = self.part.take() else { return Ok(()) };
        part.batch.check_whole()?;
        let Some(end) = part.snapshot_end else {
            self.segments.push(part.offsets);
            for (key, change) in part.changes {
                if self.changes.get(&key).is_none_or(|known| known.offset < change.offset) {
                    self.changes.insert(key, change);
                }
            }
            return Ok(());
        };

        // A snapshot begins and ends with a control batch.
        if !part.batch.is_control || part.batch.base_offset == 0 {
            return Err(format!("the end of the snapshot of offset {end} is missing: make the dump again"));
        }
        if self.snapshot.as_ref().is_none_or(|newest| newest.snapshot_end < part.snapshot_end) {
            self.snapshot = Some(part);
        }
        Ok(())
    }

    /// Returns the number of passwords in memory.
    pub(super) fn size(&self) -> usize {
        self.changes.len() + self.part.iter().chain(&self.snapshot).map(|part| part.changes.len()).sum::<usize>()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.snapshot.is_none() && self.segments.is_empty()
    }

    /// Returns the passwords at the end of the log.
    pub(super) fn passwords(self) -> Result<Passwords, String> {
        // What a node was formatted with counts only if a leader has copied it into the log.
        let snapshot = self.snapshot.filter(|snapshot| snapshot.snapshot_end > Some(0)).unwrap_or_default();
        let snapshot_end = snapshot.snapshot_end.unwrap_or(0);
        check_continuous(self.segments, snapshot_end)?;

        let mut passwords = Passwords::new();
        for (key, change) in snapshot.changes {
            passwords.insert(key, change.password);
        }
        for (key, PasswordChange { offset, password }) in self.changes {
            if offset >= snapshot_end {
                passwords.insert(key, password);
            } else {
                // The snapshot is newer. If it lacks the password, that was deleted.
                passwords.entry(key).or_insert(None);
            }
        }
        Ok(passwords)
    }
}

/// Checks that the segments have every offset from the end of the snapshot to their own end.
fn check_continuous(mut segments: Vec<Range<i64>>, snapshot_end: i64) -> Result<(), String> {
    segments.retain(|segment| segment.end >= snapshot_end);
    if segments.is_empty() {
        return Err(format!("the dump lacks the log from offset {snapshot_end} on: {WHICH_FILES}"));
    }
    segments.sort_by_key(|segment| segment.start);
    let mut next = snapshot_end;
    for Range { start, end } in segments {
        if start > next {
            return Err(format!("the dump lacks the offsets {next} to {}: {WHICH_FILES}", start - 1));
        }
        next = next.max(end);
    }
    Ok(())
}

impl DumpedFile {
    fn begun_by(line: &str) -> Option<Self> {
        if line == "KRaft bootstrap snapshot" {
            return Some(Self { snapshot_end: Some(0), ..Self::default() });
        }
        if line.starts_with("Snapshot end offset: ") {
            return Some(Self { snapshot_end: Some(number(line, "offset: ")?), ..Self::default() });
        }
        let start = line.strip_prefix("Log starting offset: ")?.parse().ok()?;
        Some(Self { offsets: start..start, ..Self::default() })
    }

    fn add_batch(&mut self, line: &str) -> Result<(), String> {
        self.batch.check_whole()?;
        let fields = ["baseOffset: ", "lastOffset: ", "count: "].map(|name| number(line, name));
        let ([Some(base_offset), Some(last_offset), Some(count)], true) = (fields, line.contains(" isvalid: ")) else {
            return Err("the head of a batch is damaged: make the dump again".to_owned());
        };
        if base_offset != self.offsets.end {
            let expected = self.offsets.end;
            return Err(format!("a batch has offset {base_offset}, and not {expected}: import the whole dump"));
        }
        if line.contains(" isvalid: false") {
            return Err(format!("the batch at offset {base_offset} is corrupt: dump the files of another controller"));
        }

        let is_control = line.contains(" isControl: true");
        self.offsets.end = last_offset.saturating_add(1);
        self.batch = DumpedBatch { base_offset, is_control, missing: if is_control { 0 } else { count } };
        Ok(())
    }

    fn add_record(&mut self, payload: &str) -> Result<(), String> {
        let Some((kind, _)) = payload.strip_prefix(r#"{"type":""#).and_then(|rest| rest.split_once('"')) else {
            return Ok(());
        };
        if !payload.ends_with("}}") {
            return Err("the record is cut off: make the dump again".to_owned());
        }
        self.batch.missing = self.batch.missing.saturating_sub(1);
        let is_removal = match kind {
            "USER_SCRAM_CREDENTIAL_RECORD" => false,
            "REMOVE_USER_SCRAM_CREDENTIAL_RECORD" => true,
            _ => return Ok(()),
        };

        let Payload { data: record } = serde_json::from_str(payload).map_err(|_| DAMAGED_RECORD)?;
        let mechanism = match record.mechanism {
            1 => ScramMechanism::Sha256,
            2 => ScramMechanism::Sha512,
            other => return Err(format!("SCRAM mechanism {other} is unknown")),
        };
        let password = if is_removal { None } else { Some(record.password().ok_or(DAMAGED_RECORD)?) };
        let change = PasswordChange { offset: self.batch.base_offset, password };
        self.changes.insert((record.name, mechanism), change);
        Ok(())
    }
}

impl DumpedBatch {
    fn check_whole(&self) -> Result<(), String> {
        if self.missing <= 0 {
            return Ok(());
        }
        Err(format!(
            "records of the batch at offset {} are missing, or not decoded: use kafka-dump-log.sh of the cluster's release with \
             --cluster-metadata-decoder, and import all of its output",
            self.base_offset
        ))
    }
}

impl CredentialRecord {
    fn password(&self) -> Option<StoredPassword> {
        password(self.iterations?, [self.salt.as_deref()?, self.stored_key.as_deref()?, self.server_key.as_deref()?])
    }
}

/// Returns the number after a name.
fn number(line: &str, name: &str) -> Option<i64> {
    let (_, after_name) = line.split_once(name)?;
    let digits = after_name.split([' ', ',']).next()?;
    digits.parse().ok()
}
