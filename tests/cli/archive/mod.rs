//! `highwater archive`. `tests/archive` reads its tables with other people's programs.

mod following;
mod formats;
mod gaps;

use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::Child;
use std::sync::mpsc::{self, Receiver};

use highwater_tests::command::{CommandOutput, DEADLINE, KillOnDrop, OK, exit_code, finish, spawn_with};
use highwater_tests::node::TestNode;
use highwater_tests::s3::KEYS;
use highwater_tests::wait;
use parquet::file::reader::SerializedFileReader;
use parquet::record::Field;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use tempfile::TempDir;

const SETTINGS: &[(&str, &str)] = &[
    ("group.initial.rebalance.delay.ms", "0"),
    ("offsets.topic.num.partitions", "1"),
    ("transaction.state.log.num.partitions", "1"),
];

/// A node with the topic `t`, and a folder for its table.
struct ArchivedTopic {
    broker: TestNode,
    folder: TempDir,
}

/// An archiver that follows its topic.
struct Running {
    child: KillOnDrop,
    events: Receiver<String>,
    messages: Receiver<String>,
}

impl ArchivedTopic {
    fn new() -> Self {
        let fixture = Self { broker: TestNode::start(SETTINGS), folder: tempfile::tempdir().expect("a folder") };
        fixture.ok("topic create t -p 1", "");
        fixture
    }

    /// Spaces separate the arguments, and `~` is the folder.
    fn spawn(&self, command: &str) -> Child {
        let folder = self.folder.path().to_str().expect("text");
        let words: Vec<String> = command.split_whitespace().map(|word| word.replace('~', folder)).collect();
        let address = self.broker.process.kafka().to_string();
        let variables = [("HIGHWATER_BOOTSTRAP", address.as_str()), KEYS[0], KEYS[1]];
        spawn_with(&words.iter().map(String::as_str).collect::<Vec<_>>(), &variables)
    }

    #[track_caller]
    fn run(&self, code: i32, command: &str, input: &str) -> CommandOutput {
        let done = finish(self.spawn(command), input.as_bytes());
        assert_eq!(done.code, code, "{command} says {}", done.stderr);
        done
    }

    #[track_caller]
    fn ok(&self, command: &str, input: &str) -> CommandOutput {
        self.run(OK, command, input)
    }

    /// Archives up to the end, and checks the exit status and a part of the messages.
    #[track_caller]
    fn archive(&self, flags: &str, code: i32, expected: &str) {
        let stderr = self.run(code, &format!("archive t --to ~ -e {flags}"), "").stderr;
        assert!(stderr.contains(expected), "{stderr}");
    }

    fn follow(&self, flags: &str) -> Running {
        let mut child = self.spawn(&format!("archive t --json {flags}"));
        let (events, messages) = (lines(child.stdout.take()), lines(child.stderr.take()));
        Running { child: KillOnDrop(child), events, messages }
    }

    /// Waits until the only group has this lag in its partitions.
    fn wait_for_lag(&self, expected: &[i64]) {
        wait::until("the lag", DEADLINE, || {
            let groups = self.ok("group list --json", "").objects();
            let Some(group) = groups.first().and_then(|group| group["group"].as_str()) else { return false };
            assert!(group.starts_with("highwater-archive.t."), "{group}");
            let lags = self.ok(&format!("group lag {group} --json"), "").objects();
            lags.iter().map(|one| one["lag"].as_i64()).eq(expected.iter().copied().map(Some))
        });
    }

    /// Returns some columns of the rows in all data files, by partition and offset. Bytes are shown as text.
    fn rows(&self, columns: &[&str]) -> Value {
        let mut rows = Vec::new();
        for path in files_below(&self.folder.path().join("data")) {
            let reader = SerializedFileReader::new(std::fs::File::open(path).expect("opens")).expect("is Parquet");
            for row in reader {
                let row = row.expect("reads");
                let cell =
                    |name: &str| row.get_column_iter().find(|(column, _)| *column == name).map(|(_, one)| cell(one));
                let position = ["kafka_partition", "kafka_offset"].map(|name| cell(name).and_then(|one| one.as_i64()));
                rows.push((position, columns.iter().map(|name| json!(cell(name))).collect::<Value>()));
            }
        }
        rows.sort_by_key(|(position, row)| (*position, row.to_string()));
        rows.into_iter().map(|(_, row)| row).collect()
    }

    /// Returns the offsets and values of a table of the format `raw`.
    fn values(&self) -> Value {
        self.rows(&["kafka_offset", "kafka_value"])
    }
}

impl Running {
    /// Waits for a commit that has records, and returns their number.
    #[track_caller]
    fn committed(&self) -> u64 {
        loop {
            let Ok(line) = self.events.recv_timeout(DEADLINE) else {
                panic!("no commit: {:?}", self.messages.try_iter().collect::<Vec<_>>())
            };
            let event: Value = serde_json::from_str(&line).expect("an object");
            if let Some(records @ 1..) = event["records"].as_u64() {
                return records;
            }
        }
    }

    #[track_caller]
    fn says(&self, text: &str) {
        while !self.messages.recv_timeout(DEADLINE).expect(text).contains(text) {}
    }

    fn stop(&mut self) -> i32 {
        kill_process(Pid::from_child(&self.child.0), Signal::TERM).expect("it runs");
        exit_code(&mut self.child.0)
    }
}

fn lines(pipe: Option<impl Read + Send + 'static>) -> Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    let lines = BufReader::new(pipe.expect("piped")).lines();
    std::thread::spawn(move || lines.map_while(Result::ok).try_for_each(|line| sender.send(line)));
    receiver
}

fn files_below(path: &Path) -> Vec<PathBuf> {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| files_below(&entry.expect("an entry").path())).collect(),
        Err(_) => path.is_file().then(|| path.to_owned()).into_iter().collect(),
    }
}

fn cell(field: &Field) -> Value {
    match field {
        Field::Null => Value::Null,
        Field::Bool(value) => json!(value),
        Field::Int(number) => json!(number),
        Field::Long(number) | Field::TimestampMicros(number) => json!(number),
        Field::Str(text) => json!(text),
        Field::Bytes(bytes) => json!(String::from_utf8_lossy(bytes.data())),
        other => json!(other.to_string()),
    }
}
