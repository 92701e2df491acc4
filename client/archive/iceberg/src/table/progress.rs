//! Finds the offsets that a table's current snapshot covers, after whatever other programs have done to it.

use crate::Offsets;
use crate::format::metadata::{Metadata, Properties, Snapshot};

/// The key of the archived offsets, both in the summary of each snapshot that an archiver writes and in the table's
/// properties.
pub(super) const OFFSETS: &str = "highwater.offsets";
/// The property with the sequence number of the snapshot that has set [`OFFSETS`] last.
const SEQUENCE_NUMBER: &str = "highwater.offsets.sequence-number";

pub(super) struct Progress {
    pub offsets: Option<Offsets>,
    pub was_rolled_back: bool,
}

impl Progress {
    pub(super) fn of(metadata: &Metadata) -> Result<Self, String> {
        let ancestry = metadata.ancestry(metadata.current_snapshot_id);
        let property = metadata.properties.get(OFFSETS);
        if let Some(id) = cherry_picked(metadata, &ancestry) {
            return Err(format!(
                "the archiver's snapshot {id} was cherry-picked, so no offsets describe its rows: roll it back to before that"
            ));
        }

        // A rollback does not change properties, so a summary knows better.
        if let Some(summary) = ancestry.iter().find_map(|snapshot| snapshot.summary.get(OFFSETS)) {
            let was_rolled_back = property.is_some_and(|property| property != summary);
            return Ok(Self { offsets: Some(parse(summary)?), was_rolled_back });
        }

        let (Some(property), Some(oldest)) = (property, ancestry.last()) else {
            if ancestry.first().is_some_and(|current| current.may_have_rows()) {
                return Err(format!("it has rows but no {OFFSETS}, so it is no archive: choose a new table"));
            }
            return Ok(Self { offsets: None, was_rolled_back: property.is_some() });
        };
        if metadata.number_property(SEQUENCE_NUMBER).is_some_and(|last| last > oldest.sequence_number) {
            return Err(format!(
                "it was rolled back to a snapshot whose offsets have expired: set the property {OFFSETS} to the offsets \
                 after its last rows and remove {SEQUENCE_NUMBER}, or choose a new table"
            ));
        }
        Ok(Self { offsets: Some(parse(property)?), was_rolled_back: false })
    }
}

/// Returns the id of a snapshot of ours that was copied after our last commit. The copy has its rows, but not its offsets.
fn cherry_picked(metadata: &Metadata, ancestry: &[&Snapshot]) -> Option<i64> {
    for foreign in ancestry.iter().take_while(|snapshot| !is_ours(snapshot)) {
        let source_id = foreign.summary.get("source-snapshot-id").and_then(|id| id.parse().ok());
        if source_id.is_some() && metadata.ancestry(source_id).first().is_some_and(|source| is_ours(source)) {
            return source_id;
        }
    }
    None
}

/// Whether an archiver has written a snapshot.
pub(super) fn is_ours(snapshot: &Snapshot) -> bool {
    snapshot.summary.contains_key(OFFSETS)
}

/// Puts the offsets into a new snapshot, and returns the properties that go into the same commit.
pub(super) fn record(snapshot: &mut Snapshot, offsets: &Offsets) -> Properties {
    let text = serde_json::to_string(offsets).expect("numbers are valid keys");
    snapshot.summary.insert(OFFSETS.to_owned(), text.clone());
    Properties::from([(OFFSETS.to_owned(), text), (SEQUENCE_NUMBER.to_owned(), snapshot.sequence_number.to_string())])
}

fn parse(text: &str) -> Result<Offsets, String> {
    serde_json::from_str(text).map_err(|error| format!("its {OFFSETS} is invalid: {error}"))
}
