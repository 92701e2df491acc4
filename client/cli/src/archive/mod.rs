//! `highwater archive`: writes a topic to an Iceberg table.

mod address;
mod format;
mod report;

use std::time::Duration;

use highwater_archive::RetryPolicy;
use highwater_archive::archiver::{self, Options};
use highwater_archive::reader::{Decisions, IfReplaced, IfUnreadable, Source};
use highwater_archive::rows::Format;
use highwater_client::Client;
use highwater_client::registry::Codec;
use highwater_common::archive::GROUP_PREFIX;
use highwater_common::units;
use highwater_iceberg::{Table, TableAddress};
use tokio::sync::watch;

pub(crate) use address::AddressFlags;
pub(crate) use format::FormatFlags;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::TopicName;
use crate::progress::Progress;
use crate::registry::RegistryFlags;
use crate::signals::StopSignals;
use crate::topic_codecs::TopicCodecs;

/// How long `--exit` waits for what is unavailable, unless `--max-wait` is given.
const EXIT_MAX_WAIT: Duration = Duration::from_secs(300);
/// How long the last commit may take after a signal. Kubernetes kills a process after 30 s.
const LAST_COMMIT_TIMEOUT: Duration = Duration::from_secs(25);

const EXAMPLES: &str = "\
Examples:
  # Archive up to the present end, with values as bytes
  highwater archive orders --to lake/orders -e
  # Propose columns, and follow the topic
  highwater archive orders --to lake/orders --format json
  highwater archive orders --to s3://lake/orders --column id:long --column city:string=/address/city
  highwater archive orders --catalog https://catalog.example --table lake.orders --format schema

A new table has the format raw, unless you choose one. After that, the table knows its format and its offsets.
Types of --column: boolean, int, long, float, double, decimal(P,S), string, uuid, binary, json, date, time, timestamp,
timestamptz, and for numbers since 1970 timestamp_s, timestamp_ms, timestamp_us and timestamp_ns.
The exit status is 4 if the topic does not continue the table: the message says how to continue.";

/// Arguments of `archive`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct ArchiveArguments {
    #[command(flatten)]
    pub(crate) topic: TopicName,
    /// Write the table to this folder, or to s3://BUCKET/PREFIX.
    #[arg(long, value_name = "PLACE", required_unless_present = "catalog", conflicts_with = "catalog")]
    to: Option<String>,
    #[command(flatten)]
    pub(crate) format: FormatFlags,
    /// Take the columns that --format json proposes for a new table, without a prompt.
    #[arg(short, long)]
    yes: bool,
    /// Stop at the present end of the topic.
    #[arg(short, long)]
    exit: bool,
    /// Commit new records at this interval.
    #[arg(long, value_name = "DURATION", default_value = "5m", value_parser = units::duration)]
    every: Duration,
    /// Commit earlier, once the records take this much as Parquet.
    #[arg(long, value_name = "SIZE", default_value = "256m", value_parser = units::size)]
    commit_size: usize,
    /// Fail if the cluster, the registry or the table is unavailable for this long [default: never; with --exit, 5m].
    #[arg(long, value_name = "DURATION", value_parser = units::duration)]
    max_wait: Option<Duration>,
    /// Continue if records were deleted before they were archived, are unreadable or do not fit the format, or if the log was truncated.
    #[arg(long)]
    accept_loss: bool,
    /// Continue there if the topic is another one than the archived one, as after it was deleted and created again.
    #[arg(long, value_name = "WHERE", ignore_case = true)]
    if_replaced: Option<Continuation>,
    /// Leave merging small files and expiring snapshots to another program.
    #[arg(long)]
    no_maintenance: bool,
    /// Show the lag in the consumer group PREFIX.TOPIC.ID.
    #[arg(long, value_name = "PREFIX", default_value = GROUP_PREFIX)]
    group_prefix: String,
    #[command(flatten)]
    registry: RegistryFlags,
    /// Print JSON, one object per commit.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    pub(crate) address: AddressFlags,
    #[command(flatten)]
    pub(crate) connect: Connect,
}

#[derive(clap::ValueEnum, Clone, Copy, Debug)]
enum Continuation {
    SameOffsets,
    LogStart,
}

impl ArchiveArguments {
    fn options(&self) -> Options {
        let if_replaced = self.if_replaced.map(|continuation| match continuation {
            Continuation::SameOffsets => IfReplaced::SameOffsets,
            Continuation::LogStart => IfReplaced::LogStart,
        });
        let if_unreadable = if self.accept_loss { IfUnreadable::Skip } else { IfUnreadable::Fail };
        Options {
            every: self.every,
            commit_bytes: self.commit_size as u64,
            exits: self.exit,
            decisions: Decisions { accepts_loss: self.accept_loss, if_replaced, if_unreadable },
            maintains: !self.no_maintenance,
            group_prefix: self.group_prefix.clone(),
        }
    }

    fn retry(&self, progress: Progress) -> RetryPolicy {
        let max_wait = self.max_wait.or(self.exit.then_some(EXIT_MAX_WAIT));
        RetryPolicy::new(max_wait, move |message| progress.say(&format!("highwater: {message}")))
    }
}

pub(crate) async fn run(arguments: ArchiveArguments) -> Result<(), Failure> {
    let address = arguments.address.address(arguments.to.as_deref())?.expect("--to or --catalog is required");
    let wanted = arguments.format.chosen()?;
    let client = arguments.connect.client().await?;
    let retry = arguments.retry(Progress::default());
    let mut source = Source { client, topic: arguments.topic.get().to_owned(), codec: None, retry };
    let table = open_table(&arguments, &address, wanted, &mut source).await?;

    let signals = StopSignals::new()?;
    let (progress, line) = Progress::start("records", None);
    source.retry = arguments.retry(progress.clone());
    let (stop, stopped) = watch::channel(false);
    let options = arguments.options();
    let report = |event| report::print(&event, arguments.json, &progress);
    let result = tokio::select! {
        result = archiver::run(&source, table, &options, stopped, &report) => {
            result.map_err(|error| report::with_advice(error, options.decisions))
        }
        failure = stop_at_signal(signals, &stop, &progress) => Err(failure),
    };
    line.end();

    result?;
    if arguments.exit && *stop.borrow() {
        return Err(Failure::error(
            "stopped by a signal before the end of the topic: run the command again to continue",
        ));
    }
    Ok(())
}

/// Returns the codec for the schemas of a topic.
pub(crate) async fn codec(
    connect: &Connect,
    registry: &RegistryFlags,
    client: &Client,
    topic: &str,
) -> Result<Codec, Failure> {
    Ok(TopicCodecs::new(client, registry.open(connect).await?).of(&topic.into()).await?.clone())
}

/// Loads or creates the table, and gives the source the codec that its format needs.
async fn open_table(
    arguments: &ArchiveArguments,
    address: &TableAddress,
    wanted: Option<Format>,
    source: &mut Source,
) -> Result<Table, Failure> {
    let topic = source.client.admin().describe_topic(&source.topic).await?;
    let table = Table::load(address).await?;
    let format = match &table {
        Some(table) => archiver::stored_format(table)?,
        None => wanted.clone().unwrap_or(Format::Raw),
    };

    // Before a table is created, so that a mistake in these flags leaves none behind.
    arguments.registry.check_is_used(format == Format::Schema, "a table of the format schema")?;
    let mut registry = None;
    if format == Format::Schema {
        registry = arguments.registry.named_hosts(&arguments.connect)?;
        table.iter().try_for_each(|table| archiver::check_registry(table, registry.is_some()))?;
        source.codec = Some(codec(&arguments.connect, &arguments.registry, &source.client, &source.topic).await?);
    }
    if let Some(warning) = source.registry_warning().await?
        && !arguments.accept_loss
    {
        return Err(Failure::Unhealthy(format!(
            "the registry has none of the schemas that the newest records name: {warning}. Name the producers' registry with \
             --registry, or add --accept-loss to archive such records as bytes, without columns"
        )));
    }

    format::check_pointers(source, wanted.as_ref(), table.is_some().then_some(&format)).await?;

    let (mut table, wanted) = match table {
        Some(table) => (table, wanted),
        None => (create_table(address, source, (&format, registry), arguments).await?, Some(format)),
    };
    archiver::prepare_table(&mut table, &topic, wanted.as_ref(), arguments.options().decisions).await?;
    Ok(table)
}

async fn create_table(
    address: &TableAddress,
    source: &Source,
    (format, registry): (&Format, Option<String>),
    arguments: &ArchiveArguments,
) -> Result<Table, Failure> {
    let format = match format {
        Format::Json(columns) if columns.is_empty() => {
            Format::Json(format::proposed_columns(source, arguments.yes).await?)
        }
        format => format.clone(),
    };
    if !arguments.accept_loss {
        format::check_fit(source, &format).await?;
    }
    let table = archiver::create_table(address, &source.topic, &format, registry).await?;
    let hint = if format == Format::Raw {
        ": values stay bytes. A table with --format json or schema has columns"
    } else {
        ""
    };
    eprintln!("created the table {address} in the format {}{hint}", format.name());
    Ok(table)
}

/// Asks the archiver to stop at the first signal. Returns at the second, or if the last commit takes too long.
async fn stop_at_signal(mut signals: StopSignals, stop: &watch::Sender<bool>, progress: &Progress) -> Failure {
    signals.arrival().await;
    progress.say("highwater: committing what was read; a second signal ends at once");
    stop.send_replace(true);
    let _late = tokio::time::timeout(LAST_COMMIT_TIMEOUT, signals.arrival()).await;
    Failure::error("stopped before the last commit had finished: the next archiver continues at the table's offsets")
}
