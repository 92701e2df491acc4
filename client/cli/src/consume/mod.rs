//! `highwater consume`: prints the records of partitions, between two offsets or times, or as a member of a group.

mod conditions;
mod membership;
mod outlet;
mod partition_reader;
mod pipe;
mod printer;
mod ranges;
mod share;
mod stop;

use std::time::Duration;

use highwater_client::{Error, ErrorCode, Isolation};
use highwater_common::partitions::Partitions;
use highwater_common::position::{OffsetRange, Position};
use highwater_common::{units, wording};
use tokio::time::Instant;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::format::Format;
use crate::names::TopicNames;
use crate::now_ms;
use crate::registry::RegistryFlags;
pub(crate) use conditions::{Conditions, passes};
use membership::Membership;
use printer::Printer;

/// Records that are printed with one write.
const MAX_POLL_RECORDS: usize = 1000;
/// How long one poll waits for records, and so how late a signal, a closed pipe or the end of a range is noticed.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

const EXAMPLES: &str = "\
Examples:
  # Print all records, and wait for more
  highwater consume orders
  # Print the last 10 offsets of each partition, counting transaction markers
  highwater consume orders -o -10 -e
  # Print the records of one hour
  highwater consume orders -o @-2h:-1h
  # Print partition, offset, key and value
  highwater consume orders -e -f '%p %o %k %v\\n'
  # Print Avro, Protobuf and JSON Schema records as JSON
  highwater consume orders --decode
  # Print the records that match a filter
  highwater consume orders -e --where 'price > 400'
  # Read as a member of a consumer group
  highwater consume orders --group billing
  # Take one record from a queue
  highwater consume jobs --share workers -n 1";

/// Arguments of `consume`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", crate::format::HELP))]
pub struct ConsumeArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topics: TopicNames,
    #[command(flatten)]
    membership: Membership,
    /// Join this share group, whose members take the records one by one. Accept what the next program has read.
    #[arg(long, value_name = "GROUP", conflicts_with_all = ["group", "protocol", "instance_id", "regex", "partitions"])]
    #[arg(conflicts_with_all = conditions::FLAGS)]
    share: Option<String>,
    /// Offsets or times to read: start, end, 42, +5, -10, 10:20, @-1h, @2026-11-01:1h, … [default: start]
    #[arg(short, long, value_name = "RANGE", allow_hyphen_values = true, value_parser = range)]
    offset: Option<OffsetRange>,
    /// Kafka's name for the default of --offset.
    #[arg(long = "from-beginning", hide = true, conflicts_with = "offset")]
    from_beginning: bool,
    /// Read only these partitions, as in 0,2,4-6 (default: all, also those that are added later).
    #[arg(short, long, value_name = "LIST", value_parser = Partitions::parse, conflicts_with = "group")]
    #[arg(alias = "partition")]
    partitions: Option<Partitions>,
    #[command(flatten)]
    conditions: Conditions,
    /// Also print the records of aborted and open transactions.
    #[arg(long)]
    uncommitted: bool,
    /// Print only committed records, which is the default.
    #[arg(long, conflicts_with = "uncommitted")]
    committed: bool,
    /// Stop after this many records.
    #[arg(short, long, alias = "max-messages", value_name = "N", value_parser = units::number::<u64>(0))]
    num: Option<u64>,
    /// Stop at the current end, or before an open transaction; in a share group, once all records are finished.
    #[arg(short, long)]
    exit: bool,
    /// Stop after this time; fail if --num records did not arrive.
    #[arg(long = "for", value_name = "DURATION", value_parser = units::duration)]
    duration: Option<Duration>,
    /// Stop when no record has arrived for this time.
    #[arg(long, value_name = "DURATION", value_parser = units::duration, conflicts_with = "duration")]
    idle: Option<Duration>,
    /// Print records in this format, as in '%k %v\n'.
    #[arg(short, long, value_parser = Format::parse, allow_hyphen_values = true, conflicts_with = "output")]
    format: Option<Format>,
    /// Print records in this form.
    #[arg(long, value_enum, default_value_t, ignore_case = true)]
    output: Output,
    /// Print keys and values that name a schema of the registry as JSON.
    #[arg(long)]
    decode: bool,
    #[command(flatten)]
    registry: RegistryFlags,
}

impl ConsumeArguments {
    fn range(&self) -> OffsetRange {
        self.offset.unwrap_or(OffsetRange { begin: Position::Earliest, end: None })
    }

    /// Whether the command waits for new records, instead of stopping at an end that is already known.
    fn follows(&self) -> bool {
        !self.exit && self.range().end.is_none_or(ranges::is_future)
    }

    /// Whether it is a failure if fewer than `--num` records arrive in time.
    fn requires_all_records(&self) -> bool {
        self.num.is_some() && self.idle.is_none()
    }

    fn isolation(&self) -> Result<Isolation, Failure> {
        Ok(self.requested_isolation()?.unwrap_or_default())
    }

    /// Returns the isolation that a flag or a property names.
    fn requested_isolation(&self) -> Result<Option<Isolation>, Failure> {
        let setting = self.connect.value_of("isolation.level")?;
        let level = setting.map(|level| level.parse()).transpose()?;
        match level {
            Some(Isolation::ReadUncommitted) if self.committed => {
                Err(Failure::Usage("--committed contradicts isolation.level=read_uncommitted: remove one".to_owned()))
            }
            Some(Isolation::ReadCommitted) if self.uncommitted => {
                Err(Failure::Usage("--uncommitted contradicts isolation.level=read_committed: remove one".to_owned()))
            }
            None if self.committed => Ok(Some(Isolation::ReadCommitted)),
            None if self.uncommitted => Ok(Some(Isolation::ReadUncommitted)),
            level => Ok(level),
        }
    }
}

#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Output {
    /// One JSON object per record.
    #[default]
    Json,
    /// Values, each followed by a line feed.
    Lines,
    /// Values with nothing between them.
    Raw,
}

fn range(text: &str) -> Result<OffsetRange, String> {
    OffsetRange::parse(text, now_ms())
}

/// Runs `consume`.
pub(crate) async fn run(arguments: ConsumeArguments) -> Result<(), Failure> {
    if let Some(format) = &arguments.format {
        crate::format::hint(format);
    }
    arguments.registry.check_is_used(arguments.decode, "--decode")?;
    let deadline = arguments.duration.or(arguments.idle).map(|duration| Instant::now() + duration);
    let client = arguments.connect.client().await?;
    let printer = Printer::new(&arguments, &client).await?;
    match (&arguments.membership.group, &arguments.share) {
        (Some(group), _) => membership::run(group, &client, &arguments, printer, deadline).await,
        (None, Some(group)) => share::run(group, &client, &arguments, printer, deadline).await,
        (None, None) => partition_reader::run(&client, &arguments, printer, deadline).await,
    }
}

/// Says that a partition is read only up to its last stable offset, although it has more records.
pub(crate) fn warn_of_open_transaction(topic: &str, partition: i32, offset: i64) {
    eprintln!(
        "highwater: {topic}-{partition} has an open transaction at offset {offset}; stopping there. \
         See `highwater txn list --topic {topic}`"
    );
}

/// Remembers whether the log has lost a consumer's position, so that the consumer had to continue elsewhere.
#[derive(Default)]
struct Gaps {
    first: Option<String>,
}

impl Gaps {
    /// Prints an error that the consumer recovers from, and notes it if it reports a gap.
    fn report(&mut self, error: &Error) {
        if error.code() == Some(ErrorCode::OffsetOutOfRange) {
            self.add(error.to_string());
        } else {
            eprintln!("highwater: {error}");
        }
    }

    /// Prints the description of a gap, and notes it.
    fn add(&mut self, gap: String) {
        eprintln!("highwater: {gap}");
        self.first.get_or_insert(gap);
    }

    /// Returns the result of reading, or a failure in place of a success if there was a gap.
    fn check(&self, read: Result<(), Failure>) -> Result<(), Failure> {
        match (&self.first, read) {
            (Some(gap), Ok(()) | Err(Failure::OutputClosed)) => {
                Err(Failure::Error(format!("records may be missing from the output: {gap}")))
            }
            (_, read) => read,
        }
    }
}

/// The conditions that end `consume` in every mode: a number of records, a deadline and an idle timeout.
struct Limits {
    /// Records that may still be printed.
    records: u64,
    deadline: Option<Instant>,
    /// The idle timeout of `--idle`. Each record resets the deadline to this long from now.
    idle: Option<Duration>,
}

impl Limits {
    fn new(arguments: &ConsumeArguments, deadline: Option<Instant>) -> Self {
        Self { records: arguments.num.unwrap_or(u64::MAX), deadline, idle: arguments.idle }
    }

    /// How many records the next poll may return, and how long it may wait.
    fn next_poll(&self) -> (usize, Duration) {
        let now = Instant::now();
        let wait = self.deadline.map_or(POLL_INTERVAL, |deadline| deadline.saturating_duration_since(now));
        let records = usize::try_from(self.records).unwrap_or(usize::MAX);
        (MAX_POLL_RECORDS.min(records), wait.min(POLL_INTERVAL))
    }

    /// Restarts the `--idle` timer. Time that records spend waiting for a slow reader of the output does not count as
    /// idle.
    fn records_arrived(&mut self) {
        if let Some(idle) = self.idle {
            self.deadline = Some(Instant::now() + idle);
        }
    }

    fn is_time_over(&self) -> bool {
        self.deadline.is_some_and(|deadline| deadline <= Instant::now())
    }

    /// The error for `--num` records that did not all arrive.
    fn missing_records(&self, printer: &Printer) -> Failure {
        Failure::TimedOut(format!("{} arrived, {} did not", wording::count(printer.count(), "record"), self.records))
    }
}
