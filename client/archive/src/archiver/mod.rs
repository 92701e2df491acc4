//! The archiver: reads a topic from its table's offsets on, and commits files together with the offsets after them.
//!
//! The table is its only state, so it may be killed at any time. A commit counts only if the table still has the offsets at
//! which its records begin. Otherwise the archiver drops them, and begins again at the table's offsets.

mod group;
mod maintenance;
mod pending;
mod setup;
mod tombstones;

use std::time::{Duration, SystemTime};

use highwater_common::archive::group_of;
use highwater_iceberg::{Offsets, Outcome, Position, Table};
use tokio::sync::watch;
use tokio::time::Instant;

use group::Group;
use pending::Pending;
pub use setup::{check_registry, create_table, first_topic, prepare_table, stored_format};
pub(crate) use tombstones::MISSED_TOMBSTONES;
pub use tombstones::{tombstone_retention, warn_about_tombstones};

use crate::error::{Error, Result};
use crate::reader::{Decisions, Ends, Gap, Reader, Source, Step};

const TABLE: &str = "the table";
/// The interval for periodic work whose cost grows with the number of partitions.
const TICK: Duration = Duration::from_millis(50);
/// How often an idle archiver reloads the table, which somebody may have rolled back.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The minimum time for which records must stay unarchived before a standby considers the active archiver stuck.
const STUCK_TIME: Duration = Duration::from_secs(10);
const STANDBY_CHECK_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Debug)]
pub struct Options {
    /// The time between two commits.
    pub every: Duration,
    /// The size of pending Parquet data that triggers a commit before the interval is over.
    pub commit_bytes: u64,
    /// Whether the archiver stops at the current end of the topic, instead of following it.
    pub exits: bool,
    pub decisions: Decisions,
    /// Merges files and expires snapshots.
    pub maintains: bool,
    pub group_prefix: String,
}

/// What an archiver has done.
#[derive(Clone, Debug)]
pub enum Event {
    /// The archiver has read more records. It reports how many, and an estimate of how many are left.
    Read {
        records: u64,
        left: u64,
    },
    Committed(Commit),
    /// The archiver has merged small files into larger ones.
    Merged {
        read: usize,
        written: usize,
    },
    Expired {
        snapshots: usize,
        files: usize,
    },
    OrphansDeleted {
        files: usize,
    },
}

#[derive(Clone, Debug)]
pub struct Commit {
    pub snapshot_id: Option<i64>,
    pub records: u64,
    /// The number of committed records that have a `kafka_error`.
    pub misfits: u64,
    pub files: usize,
    pub bytes: u64,
    pub offsets: Offsets,
}

/// Archives until the end, or until `stop` is true, and then commits what it has read.
pub async fn run(
    source: &Source,
    table: Table,
    options: &Options,
    stop: watch::Receiver<bool>,
    report: &dyn Fn(Event),
) -> Result<()> {
    let backlog = source.ends().await?;
    warn_about_tombstones(source, &table, &backlog).await;
    let name = group_of(&options.group_prefix, &source.topic, table.uuid());
    let group = Group::start(source, name, !options.exits).await?;

    let no_progress = backlog.0.keys().map(|partition| (*partition, Position { offset: 0, epoch: -1 })).collect();
    let mut archiver =
        Archiver { source, table, options, stop, report, group, backlog: Some(backlog), is_substitute: false };
    let result = archiver.run().await;

    // The group's offsets were deleted with the old topic, and without any there is no lag and no alert.
    if matches!(result, Err(Error::Gap(Gap::Replaced { .. }))) {
        archiver.group.show(Some(Offsets { next: no_progress, ..Offsets::default() }));
    }
    archiver.group.leave().await;
    result
}

struct Archiver<'a> {
    source: &'a Source,
    table: Table,
    options: &'a Options,
    stop: watch::Receiver<bool>,
    report: &'a dyn Fn(Event),
    group: Group,
    /// The topic's end offsets when the archiver started. Once they are reached, it commits without waiting for its
    /// interval.
    backlog: Option<Ends>,
    /// Whether this standby is working in place of a stuck active archiver, until that one commits again.
    is_substitute: bool,
}

/// Why the archiver stops to collect records for a commit.
enum Pause {
    Due,
    /// The end is reached, or the archiver is asked to stop.
    Finished,
    /// The reader has failed. The records that it returned before are valid.
    Failed(Error),
    Overtaken,
    Standby,
}

impl Archiver<'_> {
    async fn run(&mut self) -> Result<()> {
        let retry = &self.source.retry;
        loop {
            if self.table.was_rolled_back() {
                retry.say("the table was rolled back to an earlier snapshot; archiving its missing records again");
            }
            match self.work().await? {
                Pause::Overtaken => {
                    self.is_substitute = false;
                    retry.say("another program has changed the table, or files have waited for a day; continuing at the table's offsets")
                }
                Pause::Standby => self.stand_by().await,
                _ => return Ok(()),
            }

            if *self.stop.borrow() {
                return Ok(());
            }
            retry.run(TABLE, async || self.table.refresh().await).await?;
        }
    }

    /// Reads from the table's offsets on, and commits, for as long as no other archiver does.
    async fn work(&mut self) -> Result<Pause> {
        let mut committed = self.table.offsets().cloned();
        let ends = if self.options.exits { self.backlog.clone() } else { None };
        let mut reader = tokio::select! {
            reader = Reader::open(self.source, committed.clone(), ends, self.options.decisions) => reader?,
            _ = self.stop.wait_for(|stop| *stop) => return Ok(Pause::Finished),
        };
        let shown = committed.clone().unwrap_or_else(|| reader.offsets().clone());
        self.group.show(Some(shown));

        let mut caught_up = tombstones::snapshot_time(&self.table).unwrap_or_else(SystemTime::now);
        loop {
            let mut pending = Pending::new(&self.table)?;
            let pause = self.collect(&mut reader, &mut pending, committed.as_ref()).await?;
            if matches!(pause, Pause::Overtaken | Pause::Standby) {
                return Ok(pause);
            }

            let read_all_at = (reader.left() == 0).then(SystemTime::now);
            let offsets = reader.offsets();
            if committed.as_ref() != Some(offsets) {
                // This comes first: after the commit, the table no longer shows how far behind it was.
                if let Some(from) = &committed {
                    let noted = self.note_missed_tombstones(from, offsets, pending.records, caught_up).await?;
                    if noted == Outcome::Overtaken {
                        return Ok(Pause::Overtaken);
                    }
                }

                let commit = pending.commit(committed.as_ref(), offsets, &mut self.table, &self.source.retry).await?;
                let Some(commit) = commit else { return Ok(Pause::Overtaken) };

                committed = Some(offsets.clone());
                self.group.show(committed.clone());
                (self.report)(Event::Committed(commit));
            } else if matches!(pause, Pause::Due) {
                self.source.retry.run(TABLE, async || self.table.refresh().await).await?;
            }
            drop(pending);
            caught_up = read_all_at.unwrap_or(caught_up);

            if let Pause::Failed(error) = pause {
                return Err(error);
            }

            self.maintain().await;
            if matches!(pause, Pause::Finished) {
                return Ok(pause);
            }
            if self.table.offsets() != committed.as_ref() {
                return Ok(Pause::Overtaken);
            }
        }
    }

    /// Reads records and uploads the files that fill up, until the archiver has to commit or pause.
    async fn collect(&mut self, reader: &mut Reader, pending: &mut Pending, from: Option<&Offsets>) -> Result<Pause> {
        let started = Instant::now();
        let mut ticked = Instant::now();
        let mut records = 0;
        let pause = loop {
            let step = tokio::select! {
                biased;
                _ = self.stop.wait_for(|stop| *stop) => break Pause::Finished,
                step = reader.next() => step,
            };
            match step {
                Ok(Step::Batch(batch)) => {
                    records += batch.len() as u64;
                    if pending.add(&batch, self.source, &mut self.table).await? == Outcome::Overtaken {
                        break Pause::Overtaken;
                    }
                    if pending.is_full(self.options.commit_bytes) {
                        break Pause::Due;
                    }
                }
                Ok(Step::Idle) => {}
                Ok(Step::End) => break Pause::Finished,
                Err(error) => break Pause::Failed(error),
            }

            if ticked.elapsed() >= TICK {
                ticked = Instant::now();
                (self.report)(Event::Read { records, left: reader.left() });
                records = 0;

                if self.group.is_standby() && !self.is_substitute {
                    break Pause::Standby;
                }
                if self.is_due(started, from, reader.offsets()) || pending.is_old() {
                    break Pause::Due;
                }
            }
        };
        (self.report)(Event::Read { records, left: reader.left() });
        Ok(pause)
    }

    fn is_due(&mut self, started: Instant, from: Option<&Offsets>, to: &Offsets) -> bool {
        let has_caught_up = !self.options.exits && self.backlog.as_ref().is_some_and(|ends| ends.left_after(to) == 0);
        if has_caught_up {
            self.backlog = None;
        }

        if from == Some(to) {
            return started.elapsed() >= self.options.every.max(IDLE_CHECK_INTERVAL);
        }
        has_caught_up || started.elapsed() >= self.options.every
    }

    async fn stand_by(&mut self) {
        let retry = &self.source.retry;
        self.group.show(None);
        retry.say("another archiver of the group writes this table; waiting to take over");

        let mut stop = self.stop.clone();
        let chosen = async {
            while self.group.is_standby() {
                tokio::time::sleep(STANDBY_CHECK_INTERVAL).await;
            }
        };
        let stuck_time = STUCK_TIME.max(self.options.every.saturating_mul(2));
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => {}
            () = chosen => retry.say("taking over as the archiver of this table"),
            backlog = stuck(self.source, &mut self.table, stuck_time) => {
                retry.say("taking over, since the other archiver commits nothing while records wait");
                self.backlog = Some(backlog);
                self.is_substitute = true;
            }
        }
    }
}

/// Waits until the active archiver appears stuck: the table has been behind the topic for `time`, and its offsets have
/// not moved. Returns the topic's end offsets.
async fn stuck(source: &Source, table: &mut Table, time: Duration) -> Ends {
    let mut behind_at = None;
    loop {
        // A standby that reaches no more than the other archiver could not do better.
        let ends = source.ends().await;
        let refreshed = table.refresh().await;
        if let Ok(ends) = ends
            && refreshed.is_ok()
        {
            let offsets = table.offsets().cloned().unwrap_or_default();
            if behind_at.as_ref() == Some(&offsets) {
                return ends;
            }
            behind_at = (ends.left_after(&offsets) > 0).then_some(offsets);
        }
        tokio::time::sleep(time).await;
    }
}
