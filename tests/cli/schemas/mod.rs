//! `highwater schema`, and schemas in `consume`, `produce`, `apply` and `export`.

mod connection;
mod files;
mod records;
mod transfer;

use highwater_tests::command::{CommandOutput, OK};
use highwater_tests::node::TestNode;
use serde_json::Value;
use tempfile::TempDir;

const ORDER: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}"#;
/// Is compatible with `ORDER`.
const WITH_NOTE: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":"string","default":""}]}"#;
/// Is not.
const WITH_TOTAL: &str =
    r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"total","type":"int"}]}"#;

/// A node, and a folder for files.
struct NodeWithFolder {
    broker: TestNode,
    folder: TempDir,
}

impl NodeWithFolder {
    fn new() -> Self {
        let broker = TestNode::start(&[("offsets.topic.num.partitions", "1")]);
        Self { broker, folder: tempfile::tempdir().expect("a folder") }
    }

    fn url(&self) -> String {
        format!("http://{}", self.broker.process.http())
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.folder.path().join(name);
        std::fs::create_dir_all(path.parent().expect("a folder")).expect("creates");
        std::fs::write(path, content).expect("writes");
    }

    /// Runs a command that must end with `code`. Spaces separate its arguments, and `~` is the folder, also in its messages.
    fn feed(&self, code: i32, command: &str, input: &str) -> CommandOutput {
        let folder = self.folder.path().to_str().expect("text");
        let arguments: Vec<String> = command.split(' ').map(|word| word.replace('~', folder)).collect();
        let mut done = self.broker.run(&arguments.iter().map(String::as_str).collect::<Vec<_>>(), input);
        done.stderr = done.stderr.replace(folder, "~");
        assert_eq!(done.code, code, "{command} says {}{}", String::from_utf8_lossy(&done.stdout), done.stderr);
        done
    }

    fn ok(&self, command: &str) -> String {
        self.feed(OK, command, "").text().to_owned()
    }

    /// Checks that a command ends with `code` and prints `expected`.
    fn says(&self, code: i32, command: &str, expected: &str) {
        let done = self.feed(code, command, "");
        let all = format!("{}{}", done.text(), done.stderr);
        assert!(all.contains(expected), "{command} says {all}");
    }

    fn objects(&self, command: &str) -> Vec<Value> {
        self.feed(OK, command, "").objects()
    }

    fn register(&self, subject: &str, avro: &str) {
        self.feed(OK, &format!("schema register - --type avro -s {subject}"), avro);
    }

    /// Returns `SUBJECT:VERSION` of the latest version of each subject.
    fn latest(&self) -> Vec<String> {
        let name = |one: &Value| format!("{}:{}", one["subject"].as_str().expect("text"), one["version"]);
        self.objects("schema list --json").iter().map(name).collect()
    }
}
