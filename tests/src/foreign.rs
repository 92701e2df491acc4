//! Clients of other projects, each in its own process, which keep working while brokers are killed.

use std::io;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;

use highwater_checker::history::{Action, Moment, Operation, Outcome, Read};
use highwater_checker::value::{Partition, Value};

use crate::calls;
use crate::process::lines;
use crate::wire::Wire;

/// A client library.
#[derive(Clone, Copy, Debug)]
pub enum Library {
    /// librdkafka, through Python.
    Librdkafka,
    /// Apache Kafka's client, in Java.
    Kafka,
}

impl Library {
    /// Returns the command for a program in `tests/interop`. Both libraries have programs with the same names.
    fn command(self, program: &str) -> Command {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let target = root.join("../target");
        match self {
            Self::Librdkafka => {
                let mut python = Command::new(target.join("tools/bin/python3"));
                python.arg("-B").arg(root.join("interop/python").join(format!("{}.py", program.to_lowercase())));
                python
            }
            Self::Kafka => {
                let classes = target.join("interop/java-4.4").display().to_string();
                let mut java = Command::new("java");
                // For a short run the second compiler costs more than it saves.
                java.args(["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xmx128m", "-cp"]);
                java.arg(format!("{classes}:{classes}/*")).arg(program);
                java
            }
        }
    }
}

/// A process that runs until its input ends, and prints what it does.
struct Program {
    child: Child,
    said: mpsc::Receiver<String>,
}

impl Program {
    fn start(library: Library, name: &str, arguments: &[&str]) -> Self {
        let mut command = library.command(name);
        let started = command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn();
        let mut child = started.unwrap_or_else(|error| {
            panic!(
                "{command:?} does not run ({error}): run tests/scripts/install-tools and tests/interop/install first"
            )
        });
        let said = lines(child.stdout.take().expect("piped"));
        Self { child, said }
    }

    /// Ends the input, and returns the remaining lines.
    fn finish(&mut self) -> Vec<String> {
        drop(self.child.stdin.take());
        let rest = self.said.iter().collect();
        let status = self.child.wait().expect("waits");
        assert!(status.success(), "a client did all that it had to: {status}");
        rest
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // The process may have ended already.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// A producer of numbered records. Each partition has its own numbers, from 0 on.
pub struct Producer {
    program: Program,
    client: u32,
}

/// How fast a producer writes.
#[derive(Clone, Copy)]
pub struct Pace {
    /// Records that wait for their acknowledgement.
    pub in_flight: usize,
    /// `linger.ms`
    pub linger_ms: usize,
}

/// An acknowledged record.
pub struct Acknowledged {
    partition: u32,
    /// Unknown if the broker only reported a duplicate.
    offset: Option<i64>,
    number: u64,
    sent: Moment,
    heard: Moment,
}

impl Producer {
    /// Starts to write to an existing topic. `client` is its number in a history.
    pub fn start(library: Library, bootstrap: &str, topic: &str, partitions: usize, client: u32, pace: Pace) -> Self {
        let numbers = [partitions, client as usize, pace.in_flight, pace.linger_ms].map(|number| number.to_string());
        let [partitions, number, waiting, linger] = numbers.each_ref().map(String::as_str);
        let arguments = [bootstrap, topic, partitions, number, waiting, linger];
        Self { program: Program::start(library, "Producer", &arguments), client }
    }

    /// Returns the records acknowledged since the last call.
    pub fn acknowledged(&self) -> Vec<Acknowledged> {
        self.program.said.try_iter().map(|line| Acknowledged::read(&line)).collect()
    }

    /// Stops the producer once all its records are acknowledged, and returns the last ones.
    pub fn finish(&mut self) -> Vec<Acknowledged> {
        self.program.finish().iter().map(|line| Acknowledged::read(line)).collect()
    }

    /// Returns the operation of an acknowledgement.
    pub fn operation(&self, acknowledged: &Acknowledged) -> Operation {
        let Acknowledged { partition, offset, number, sent, heard } = *acknowledged;
        let partition = Partition { topic: 0, index: partition };
        let value = Value { run: 0, client: self.client, epoch: 0, sequence: number, partition };
        let action = Action::Produce { value, outcome: Outcome::Acknowledged(offset) };
        Operation { invoked: sent, completed: heard, action }
    }
}

impl Acknowledged {
    fn read(line: &str) -> Self {
        let words: Vec<&str> = line.split(' ').collect();
        let [partition, offset, number, sent, heard] = words[..] else { panic!("no acknowledgement: {line}") };
        let moment = |word: &str| word.parse().expect("a moment");
        Self {
            partition: partition.parse().expect("a partition"),
            offset: offset.parse().ok().filter(|offset| *offset >= 0),
            number: number.parse().expect("a number"),
            sent: moment(sent),
            heard: moment(heard),
        }
    }
}

/// The only member of a group, which reads and commits.
pub struct Member {
    program: Program,
    client: u32,
    group: u32,
    /// Lines that were read already.
    begun: Vec<String>,
}

impl Member {
    /// Starts to read a topic. `client` and `group` are the numbers in a history.
    pub fn start(library: Library, bootstrap: &str, topic: &str, client: u32, (group, name): (u32, &str)) -> Self {
        let program = Program::start(library, "Reader", &[bootstrap, topic, name]);
        Self { program, client, group, begun: Vec::new() }
    }

    /// Waits for the first commit.
    pub fn wait_for_a_commit(&mut self) {
        let is_commit = |line: &String| line.starts_with("commit") && line.ends_with('1');
        while !self.begun.last().is_some_and(is_commit) {
            self.begun.push(self.program.said.recv().expect("it commits before it ends"));
        }
    }

    /// Stops the member and returns its operations.
    pub fn finish(mut self) -> Vec<Operation> {
        let rest = self.program.finish();
        self.begun.iter().chain(&rest).map(|line| self.operation(line)).collect()
    }

    fn operation(&self, line: &str) -> Operation {
        let client = self.client;
        let words: Vec<&str> = line.split(' ').collect();
        let number = |word: &str| word.parse::<u64>().expect("a number");
        let partition = |word: &str| Partition { topic: 0, index: word.parse().expect("a partition") };
        match words[..] {
            ["assigned", place] => {
                Operation { invoked: 0, completed: 0, action: Action::Seek { client, partition: partition(place) } }
            }
            ["read", now, place, offset, value] => {
                let reads = vec![Read::new(number(offset).cast_signed(), &from_hexadecimal(value))];
                let action = Action::Poll { client, partition: partition(place), reads };
                Operation { invoked: number(now), completed: number(now), action }
            }
            ["commit", begun, now, place, offset, taken] => {
                let outcome = if taken == "1" { Outcome::Acknowledged(()) } else { Outcome::Unknown };
                let (partition, offset) = (partition(place), number(offset).cast_signed());
                let action = Action::Commit { group: self.group, partition, offset, outcome };
                Operation { invoked: number(begun), completed: number(now), action }
            }
            _ => panic!("a reader says {line}"),
        }
    }
}

fn from_hexadecimal(text: &str) -> Vec<u8> {
    let digits = |at: usize| text.get(at..at + 2).expect("two digits a byte");
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(digits(at), 16).expect("hexadecimal")).collect()
}

/// Enough to keep a broker busy.
const BUSY: Pace = Pace { in_flight: 1500, linger_ms: 2 };

/// A topic with a single producer, in which record number `n` of a partition must have offset `n`.
pub struct Numbered {
    writer: Producer,
    topic: String,
    partitions: Vec<Log>,
}

#[derive(Clone, Default)]
struct Log {
    /// The offset after the last acknowledged record.
    acknowledged: i64,
    /// Number of acknowledged records.
    count: u64,
    /// The next offset to read.
    end: i64,
}

impl Numbered {
    /// Starts to write to a topic.
    pub fn start(bootstrap: &str, topic: &str, partitions: usize) -> Self {
        let writer = Producer::start(Library::Librdkafka, bootstrap, topic, partitions, 0, BUSY);
        Self { writer, topic: topic.to_owned(), partitions: vec![Log::default(); partitions] }
    }

    /// Reads new records and compares them with the acknowledged ones. Returns the number of acknowledged records.
    pub fn check(&mut self, wire: &mut Wire) -> io::Result<u64> {
        self.acknowledged();
        for index in 0..self.partitions.len() {
            self.read(wire, index)?;
        }
        Ok(self.acknowledged())
    }

    /// Returns the number of acknowledged records.
    pub fn acknowledged(&mut self) -> u64 {
        let new = self.writer.acknowledged();
        self.acknowledge(&new);
        self.partitions.iter().map(|partition| partition.count).sum()
    }

    /// Stops the producer and checks all records.
    pub fn finish(mut self, wire: &mut Wire) -> u64 {
        let rest = self.writer.finish();
        self.acknowledge(&rest);
        let records = self.check(wire).expect("reads");
        for (index, partition) in self.partitions.iter().enumerate() {
            assert_eq!(partition.acknowledged, partition.end, "{}-{index} holds what was sent, once", self.topic);
        }
        records
    }

    fn acknowledge(&mut self, new: &[Acknowledged]) {
        for &Acknowledged { partition: index, offset, number, .. } in new {
            let is_there = offset.is_none_or(|offset| offset.cast_unsigned() == number);
            assert!(is_there, "{}-{index} acknowledged a record at the offset of another", self.topic);
            let partition = &mut self.partitions[index as usize];
            partition.acknowledged = partition.acknowledged.max(number.cast_signed() + 1);
            partition.count += 1;
        }
    }

    fn read(&mut self, wire: &mut Wire, index: usize) -> io::Result<()> {
        let name = format!("{}-{index}", self.topic);
        let partition = &mut self.partitions[index];
        let number = i32::try_from(index).expect("few partitions");
        for record in calls::read_all(wire, &self.topic, number, partition.end)? {
            let value = Value::decode(record.value.as_deref().unwrap_or_default()).expect("its bytes are undamaged");
            assert_eq!(record.offset, partition.end, "{name} has a gap in its offsets");
            assert_eq!(value.sequence, partition.end.cast_unsigned(), "{name}: each record once and in order");
            partition.end += 1;
        }
        let (acknowledged, end) = (partition.acknowledged, partition.end);
        assert!(acknowledged <= end, "{name} ends at {end}; acknowledged were records below {acknowledged}");
        Ok(())
    }
}
