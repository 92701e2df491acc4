//! `highwater archive` as a service, and its table as DuckDB reads it.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::Receiver;

use highwater_tests::process::lines;
use highwater_tests::programs::binary;
use serde_json::Value;
use tempfile::TempDir;

use super::ledger::Content;
use super::promises::Arrival;
use super::sites::{Site, objects};
use super::topics::Topic;

/// The exit status of an archiver that could not reach its cluster at its start.
const FAILED_START: i32 = 1;

pub(super) struct Archiver {
    pub(super) topic: Topic,
    command: Command,
    process: Child,
    events: Receiver<String>,
    /// The next offset of each partition, as of the newest commit.
    next_offsets: BTreeMap<i32, i64>,
    /// Has the table and the messages of all runs.
    folder: TempDir,
}

impl Archiver {
    pub(super) fn start(site: &Site, topic: Topic) -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        // A trim may be faster than the archiver. The final check tells such records from lost ones.
        let options = if topic == Topic::Validated { "--format schema" } else { "--accept-loss" };
        let mut command = site.user_command(&format!("archive {} --every 2s --json {options}", topic.name()));
        command.arg("--to").arg(folder.path().join("table"));
        let messages = File::create(folder.path().join("messages")).expect("a file");
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(messages);

        let (process, events) = spawn(&mut command);
        Self { topic, command, process, events, next_offsets: BTreeMap::new(), folder }
    }

    pub(super) fn kill_and_start(&mut self) {
        self.kill();
        self.read_events();
        (self.process, self.events) = spawn(&mut self.command);
    }

    pub(super) fn kill(&mut self) {
        self.process.kill().expect("kills");
        self.process.wait().expect("waits");
    }

    /// Notes the commits, and starts the archiver again as a service manager would.
    pub(super) fn supervise(&mut self) {
        self.read_events();
        if let Some(status) = self.process.try_wait().expect("waits") {
            assert_eq!(status.code(), Some(FAILED_START), "the archiver of {:?} has stopped", self.topic);
            self.kill_and_start();
        }
    }

    fn read_events(&mut self) {
        for line in self.events.try_iter() {
            let event: Value = serde_json::from_str(&line).expect("an object on each line");
            if event["event"] == "commit" {
                self.next_offsets = serde_json::from_value(event["offsets"].clone()).expect("offsets by partition");
            }
        }
    }

    pub(super) fn has_committed(&self, partition: i32, offset: i64) -> bool {
        self.next_offsets.get(&partition).is_some_and(|next| *next > offset)
    }

    pub(super) fn rows(&self) -> Vec<Arrival> {
        let topic = self.topic;
        let text = if topic == Topic::Validated { "text" } else { "decode(kafka_value)" };
        let query = format!(
            "select decode(kafka_headers[1].value)::bigint as id, kafka_partition, kafka_offset, decode(kafka_key) as key, \
             {text} as text from {} order by kafka_partition, kafka_offset",
            topic.name()
        );
        let duckdb = Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/archive/bin/duckdb");
        let mut command = Command::new(binary());
        command.args(["sql", topic.name(), "--archive-only", "--json", "-c", &query]);
        command.arg("--archive").arg(self.folder.path().join("table")).arg("--duckdb").arg(duckdb);

        let mut arrivals = Vec::new();
        for row in objects(&mut command).expect("DuckDB, which tests/archive/install installs, reads the table") {
            let number = |column: &str| row[column].as_i64().unwrap_or_else(|| panic!("{column} is missing in {row}"));
            let content = Content {
                topic,
                partition: number("kafka_partition") as i32,
                key: row["key"].as_str().unwrap_or_default().to_owned(),
                text: row["text"].as_str().map(str::to_owned),
            };
            arrivals.push(Arrival { id: number("id") as usize, content, offset: number("kafka_offset") });
        }
        arrivals
    }
}

impl Drop for Archiver {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            let messages = std::fs::read_to_string(self.folder.path().join("messages")).unwrap_or_default();
            eprintln!("messages of the archiver of {:?}:\n{messages}", self.topic);
        }
    }
}

fn spawn(command: &mut Command) -> (Child, Receiver<String>) {
    let mut process = command.spawn().expect("the binary starts");
    let events = lines(process.stdout.take().expect("it is piped"));
    (process, events)
}
