//! The file of events: one JSON object a line, the oldest first. A reader skips every other line, such as a torn one.

use std::collections::{HashMap, VecDeque};
use std::fs::{File, OpenOptions};
use std::hash::Hash;
use std::io::{BufRead, BufReader, ErrorKind, Result, Seek, SeekFrom, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use super::Event;
use super::limits::{EVENT_FILE_BYTES, UNWRITTEN_EVENT_BYTES};

pub(super) const NAME: &str = "events.jsonl";

/// Number of bytes at the end of the file in which a starting node looks for the last event.
const TAIL_BYTES: u64 = 16 * 1024;

/// Which events to read: the newest `limit` of those that are recent enough.
#[derive(Clone, Copy)]
pub struct EventSelection {
    pub since_ms: i64,
    pub after_sequence: i64,
    pub limit: usize,
}

/// The events of a data directory. The file is open only while it is used, so an operator may delete it.
pub(super) struct EventFile {
    path: PathBuf,
    /// The sequence number of the last event. `None` before the first event of this process.
    last_sequence: Option<i64>,
    /// Events that have not been written to the file yet.
    unwritten: Vec<Event>,
}

impl EventFile {
    pub(super) fn new(dir: &Path) -> Self {
        Self { path: dir.join(NAME), last_sequence: None, unwritten: Vec::new() }
    }

    /// Numbers events and writes them. After a failure, the next call writes them.
    pub(super) fn append(&mut self, events: Vec<Event>) -> Result<()> {
        for mut event in events {
            let last = self.last_sequence.or_else(|| Some(self.stored(TAIL_BYTES).ok()?.last()?.sequence));
            // The time makes the numbers grow after the file was lost, too.
            event.sequence = last.unwrap_or(0).saturating_add(1).max(event.timestamp_ms.saturating_mul(1000));
            self.last_sequence = Some(event.sequence);
            self.unwritten.push(event);
        }
        if self.unwritten.is_empty() {
            return Ok(());
        }
        let written = self.write_unwritten();
        let unwritten = std::mem::take(&mut self.unwritten);
        written.inspect_err(|_| self.unwritten = thinned(unwritten, UNWRITTEN_EVENT_BYTES))
    }

    /// Returns events, the oldest first.
    pub(super) fn read(
        &self,
        EventSelection { since_ms, after_sequence, limit }: EventSelection,
    ) -> Result<Vec<Event>> {
        if self.last_sequence.is_some_and(|last| last <= after_sequence) {
            return Ok(Vec::new());
        }
        let mut newest = VecDeque::new();
        let all = self.stored(EVENT_FILE_BYTES)?.chain(self.unwritten.iter().cloned());
        for event in all.filter(|event| event.timestamp_ms >= since_ms && event.sequence > after_sequence) {
            newest.push_back(event);
            if newest.len() > limit {
                newest.pop_front();
            }
        }
        Ok(newest.into())
    }

    /// Returns the events in the last `bytes` of the file.
    fn stored(&self, bytes: u64) -> Result<impl Iterator<Item = Event> + use<>> {
        let mut file = match File::open(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            file => Some(file?),
        };
        if let Some(file) = &mut file {
            file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(bytes)))?;
        }
        let lines = file.into_iter().flat_map(|file| BufReader::new(file).split(b'\n')).map_while(Result::ok);
        Ok(lines.filter_map(|line| serde_json::from_slice(&line).ok()))
    }

    fn write_unwritten(&self) -> Result<()> {
        let mut lines: String = self.unwritten.iter().map(Event::line).collect();
        let mut file = OpenOptions::new().read(true).append(true).create(true).open(&self.path)?;
        let length = file.metadata()?.len();
        let mut last = *b"\n";
        file.read_at(&mut last, length.saturating_sub(1))?;
        if last != *b"\n" {
            lines.insert(0, '\n');
        }
        if length + lines.len() as u64 > EVENT_FILE_BYTES {
            return self.rewrite();
        }
        // Without the truncation, the next attempt would repeat the lines that did fit.
        file.write_all(lines.as_bytes()).inspect_err(|_| drop(file.set_len(length)))
    }

    /// Replaces the file by one that has the unwritten events, and drops enough old events to leave space for more.
    fn rewrite(&self) -> Result<()> {
        let all = self.stored(EVENT_FILE_BYTES)?.chain(self.unwritten.iter().cloned()).collect();
        let lines: String = thinned(all, EVENT_FILE_BYTES / 4 * 3).iter().map(Event::line).collect();
        let new = self.path.with_added_extension("tmp");
        let replace = || {
            let mut file = File::create(&new)?;
            file.write_all(lines.as_bytes())?;
            file.sync_data()?;
            std::fs::rename(&new, &self.path)
        };
        replace().inspect_err(|_| drop(std::fs::remove_file(&new)))
    }
}

/// Returns the events that fit into `bytes`. Drops the oldest of the most frequent kinds, and within a kind those of the
/// most frequent hosts: a noisy client displaces only its own events.
fn thinned(mut events: Vec<Event>, bytes: u64) -> Vec<Event> {
    events.reverse();
    interleave(&mut events, |event| (event.message.clone(), event.host().to_owned()));
    interleave(&mut events, |event| event.message.clone());
    let mut used = 0;
    events.retain(|event| {
        used += event.line().len() as u64;
        used <= bytes
    });
    events.sort_by_key(|event| event.sequence);
    events
}

/// Reorders events: the first of each key, then the second of each key, and so on.
fn interleave<K: Eq + Hash>(events: &mut Vec<Event>, key: impl Fn(&Event) -> K) {
    let mut counts: HashMap<K, usize> = HashMap::new();
    let mut ranked: Vec<(usize, Event)> = Vec::with_capacity(events.len());
    for event in events.drain(..) {
        let count = counts.entry(key(&event)).or_default();
        ranked.push((*count, event));
        *count += 1;
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    events.extend(ranked.into_iter().map(|(_, event)| event));
}
