//! Checks that a new field of the admin client reaches a status.
//!
//! The compiler cannot check that: the client's structs are `non_exhaustive`, so a pattern must ignore unknown fields.
//! This test reads the sources instead.

use std::path::Path;

/// Structs of one file in `client/src/admin`, and the code that shows them.
struct Subject {
    file: &'static str,
    structs: &'static [&'static str],
    /// The files that read the fields, relative to `client`.
    readers: &'static [&'static str],
    /// The fields that are in no status on purpose.
    omitted: &'static [&'static str],
}

const SUBJECTS: [Subject; 5] = [
    Subject {
        file: "mirrors.rs",
        structs: &["Mirror", "MirroredTopic", "MirroredPartition", "MirrorFinding"],
        readers: &["common/src/json/status/mirrors.rs", "common/src/mirror.rs", "cli/src/mirror/status.rs"],
        omitted: &[],
    },
    Subject {
        file: "subscriptions.rs",
        structs: &["Subscription", "PartitionDelivery"],
        readers: &[
            "common/src/json/status/groups.rs",
            "common/src/json/console/queues.rs",
            "cli/src/subscription/describe.rs",
        ],
        omitted: &["is_paused", "is_paused_by_deletion", "since_ms"],
    },
    Subject {
        file: "remote_storage.rs",
        structs: &["RemotePartition"],
        readers: &["common/src/json/status/bucket.rs", "cli/src/topic/remote.rs"],
        omitted: &["topic", "leader", "is_copy_disabled"],
    },
    Subject {
        file: "restore.rs",
        structs: &["BackupReport", "ClusterBackup", "LeftHistory", "RestoreWarning"],
        readers: &["common/src/json/status/bucket.rs"],
        omitted: &[],
    },
    Subject {
        file: "nodes.rs",
        structs: &["NodeStatus", "PartitionMove"],
        readers: &["common/src/json/status/cluster.rs", "../broker/web/src/http/console/nodes.rs"],
        omitted: &["sole_leaders", "refusal", "has_stuck_disk"],
    },
];

#[test]
fn each_field_of_the_admin_client_is_in_a_status() {
    for Subject { file, structs, readers, omitted } in SUBJECTS {
        let declarations = read(&format!("src/admin/{file}"));
        let code: String = readers.iter().map(|reader| read(reader)).collect();
        for name in structs {
            for field in fields(&declarations, name) {
                assert!(
                    omitted.contains(&field) || accesses(&code, field),
                    "no status has {name}::{field}: add it in {}, or to `omitted` in this test",
                    readers[0]
                );
            }
        }
    }
}

fn read(file: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(file)).expect(file)
}

/// Returns the names of the public fields of a struct.
fn fields<'a>(source: &'a str, name: &str) -> impl Iterator<Item = &'a str> {
    let (_, rest) = source.split_once(&format!("pub struct {name} {{")).expect(name);
    let (body, _) = rest.split_once("\n}").expect("the end of the struct");
    body.lines().filter_map(|line| Some(line.trim().strip_prefix("pub ")?.split_once(':')?.0))
}

/// Returns whether code contains `.field`.
fn accesses(code: &str, field: &str) -> bool {
    let is_part_of_name = |character: char| character.is_alphanumeric() || character == '_';
    code.split('.').filter_map(|part| part.strip_prefix(field)).any(|rest| !rest.starts_with(is_part_of_name))
}
