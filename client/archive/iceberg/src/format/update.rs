//! The changes of a commit: as a REST catalog takes them, and applied to the metadata where there is no catalog.

use std::collections::HashSet;

use serde_json::{Value, json};

use super::metadata::{LoggedSnapshot, MAIN, Metadata, Properties, Snapshot};
use crate::Schema;

pub(crate) enum Update {
    /// Adds a snapshot, and makes it the current one.
    Snapshot(Snapshot),
    /// Adds a schema, and makes it the current one. Its id is not used.
    Schema(Schema),
    Properties(Properties),
    RemoveSnapshots(Vec<i64>),
}

/// Returns the body of a commit to a REST catalog. It is rejected if anything has changed that the updates rest on.
pub(crate) fn to_request(base: &Metadata, updates: &[Update]) -> Value {
    // Rule 1: the commit fails if `main` has moved.
    let mut requirements = vec![
        json!({"type": "assert-table-uuid", "uuid": base.table_uuid}),
        json!({"type": "assert-ref-snapshot-id", "ref": MAIN, "snapshot-id": base.current_snapshot_id}),
    ];
    let mut actions = Vec::new();
    for update in updates {
        match update {
            Update::Snapshot(snapshot) => {
                let mut main = main_at(base, snapshot);
                main["action"] = "set-snapshot-ref".into();
                main["ref-name"] = MAIN.into();
                actions.extend([json!({"action": "add-snapshot", "snapshot": snapshot}), main]);
            }
            Update::Schema(schema) => {
                requirements.extend([
                    json!({"type": "assert-current-schema-id", "current-schema-id": base.current_schema_id}),
                    json!({"type": "assert-last-assigned-field-id", "last-assigned-field-id": base.last_column_id}),
                ]);
                let last_column_id = last_column_id(base, schema);
                let schema = next_schema(base, schema);
                actions.extend([
                    json!({"action": "add-schema", "schema": schema, "last-column-id": last_column_id}),
                    json!({"action": "set-current-schema", "schema-id": -1}),
                ]);
            }
            Update::Properties(properties) => actions.push(json!({"action": "set-properties", "updates": properties})),
            Update::RemoveSnapshots(ids) => {
                for (name, reference) in base.refs.iter().filter(|(name, _)| *name != MAIN) {
                    let id = &reference["snapshot-id"];
                    requirements.push(json!({"type": "assert-ref-snapshot-id", "ref": name, "snapshot-id": id}));
                }
                // Iceberg's Java library long took only one id in each action.
                actions.extend(ids.iter().map(|id| json!({"action": "remove-snapshots", "snapshot-ids": [id]})));
            }
        }
    }
    json!({"requirements": requirements, "updates": actions})
}

/// Returns the metadata after the updates.
pub(crate) fn apply(base: &Metadata, updates: &[Update], now_ms: i64) -> Metadata {
    let mut next = base.clone();
    // Readers reject a log that goes back in time.
    next.last_updated_ms = now_ms.max(base.last_updated_ms);
    for update in updates {
        match update {
            Update::Snapshot(snapshot) => {
                let Snapshot { snapshot_id, timestamp_ms, .. } = *snapshot;
                next.last_sequence_number = snapshot.sequence_number;
                next.current_snapshot_id = Some(snapshot_id);
                next.refs.insert(MAIN.to_owned(), main_at(base, snapshot));
                next.snapshots.push(snapshot.clone());
                next.snapshot_log.push(LoggedSnapshot { snapshot_id, timestamp_ms });
            }
            Update::Schema(schema) => {
                next.last_column_id = last_column_id(base, schema);
                next.current_schema_id = next_schema_id(base);
                next.schemas.push(next_schema(base, schema));
            }
            Update::Properties(properties) => next.properties.extend(properties.clone()),
            Update::RemoveSnapshots(ids) => remove_snapshots(&mut next, &ids.iter().copied().collect()),
        }
    }

    debug_assert!(
        base.refs.keys().all(|name| next.refs.contains_key(name))
            && base.other.keys().all(|name| next.other.contains_key(name))
            && next.schemas.starts_with(&base.schemas),
        "a commit drops a tag, a branch, an unknown field or a schema (archive rule 6)"
    );
    next
}

/// Returns the branch `main` with another snapshot. It keeps its own rules of retention.
fn main_at(base: &Metadata, snapshot: &Snapshot) -> Value {
    let mut main = base.refs.get(MAIN).filter(|main| main.is_object()).cloned().unwrap_or(json!({"type": "branch"}));
    main["snapshot-id"] = snapshot.snapshot_id.into();
    main
}

/// Returns the JSON of a new schema version with the fields of `schema`. It keeps the current schema's other
/// attributes, such as `identifier-field-ids`.
fn next_schema(base: &Metadata, schema: &Schema) -> Value {
    let mut json = base.schema_json(base.current_schema_id).cloned().unwrap_or_else(|| schema.to_json());
    json["schema-id"] = next_schema_id(base).into();
    json["fields"] = schema.to_json()["fields"].take();
    json
}

fn next_schema_id(base: &Metadata) -> i32 {
    let ids = base.schemas.iter().filter_map(|schema| schema["schema-id"].as_i64());
    ids.max().map_or(0, |id| (id as i32).saturating_add(1))
}

fn last_column_id(base: &Metadata, schema: &Schema) -> i32 {
    schema.field_ids().into_iter().fold(base.last_column_id, i32::max)
}

fn remove_snapshots(metadata: &mut Metadata, ids: &HashSet<i64>) {
    metadata.snapshots.retain(|snapshot| !ids.contains(&snapshot.snapshot_id));

    // With a hole in the log, a query for a time within it would get the snapshot before.
    if let Some(last) = metadata.snapshot_log.iter().rposition(|logged| ids.contains(&logged.snapshot_id)) {
        metadata.snapshot_log.drain(..=last);
    }
    for name in ["statistics", "partition-statistics"] {
        if let Some(Value::Array(files)) = metadata.other.get_mut(name) {
            files.retain(|file| file["snapshot-id"].as_i64().is_none_or(|id| !ids.contains(&id)));
        }
    }
}
