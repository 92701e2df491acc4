//! `highwater produce`: sends records from files or standard input.

mod check;
mod copied_keys;
mod delay;
mod encoding;
mod fit;
mod resume;
mod topics;

use std::borrow::Cow;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use check::Checker;
use copied_keys::CopiedKeys;
use delay::{Delay, DelayingTopics};
use encoding::{Encoders, Schemas};
use fit::TopicChecks;
pub(crate) use fit::{SchemaRule, TopicRules};
use futures_util::FutureExt;
use highwater_client::admin::{Admin, Operation};
use highwater_client::{
    Acks, Client, Compression, Delivery, Error, ErrorCode, Header, Kind, Partitioner, Producer, RecordMeta,
    Unacknowledged,
};
use highwater_common::record::CliRecord;
use highwater_common::{units, wording};
use resume::{EarlierRun, ResumePoint, ResumeTracker};
use serde_json::json;
use tokio::sync::mpsc;
pub(crate) use topics::wait_for_partitions;
use topics::{KnownTopics, Source};

use crate::connect::Connect;
use crate::failure::Failure;
use crate::format::{Format, InputFormat};
use crate::input::{CsvFlags, CsvOptions, Input, Layout, RecordName, Records};
use crate::progress::Progress;
use crate::{confirm, output};

/// The most records that wait for acknowledgement. The producer limits their bytes.
const MAX_PENDING: usize = 100_000;
/// The producer's defaults for `buffer.memory` and `max.request.size`.
const BUFFER_BYTES: usize = 16 << 20;
const REQUEST_BYTES: usize = 1 << 20;
/// How long to wait for the topic's offsets, which only the advice after a failure needs.
const OFFSETS_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a dry run tries to reach a cluster that it can do without.
const DRY_RUN_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a record may wait for its acknowledgement before the reason is reported.
const REPORT_DELAY: Duration = Duration::from_secs(2);
/// The maximum number of failed records that are reported individually.
const MAX_SHOWN_FAILURES: u64 = 10;
/// The argument that stands for the topic that each record names.
const OWN_TOPIC: &str = "-";

/// The advice after a failed run that read from a pipe. A consuming group counts a record as done once it has left the
/// pipe, even if it was never produced.
const READ_AHEAD_ADVICE: &str = "if the input came from `consume --group` or `--share`, that group has passed records that \
    were not written: move it back with `highwater group reset` before you run the command again";

const EXAMPLES: &str = "\
Examples:
  # Send each line as a record
  printf 'one\\ntwo\\n' | highwater produce orders
  # Send lines of key and value
  highwater produce orders people.csv -f '%k;%v\\n'
  # Send each row as a JSON object
  highwater produce orders orders.csv.gz --input csv
  # Show the columns and the first records
  highwater produce orders orders.csv --input csv --key-column id --dry-run
  # Delete the key 42 from a compacted topic
  echo | highwater produce orders -k 42 -Z
  # Let share groups get a record in ten minutes
  echo 'call back' | highwater produce jobs --delay 10m
  # Encode each line of JSON with the latest schema
  highwater produce orders orders.jsonl --schema orders-value
  # Change records on their way to another topic; see also `topic copy`
  highwater consume orders -e | ./mask | highwater produce masked --input json";

/// Arguments of `produce`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = format!("{EXAMPLES}\n\n{}", crate::format::HELP))]
pub struct ProduceArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Topic to write to; - stands for the topic that each record names.
    #[arg(value_name = "TOPIC", required_unless_present = "topic")]
    first: Option<PathBuf>,
    /// Name the topic, as in Kafka's tools; all other arguments are then files.
    #[arg(short, long, value_name = "TOPIC")]
    topic: Option<String>,
    /// Files to read; - is standard input (default: standard input).
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Use this key for records without one.
    #[arg(short, long)]
    key: Option<String>,
    /// Add a header to every record; kcat's KEY=VALUE works too.
    #[arg(short = 'H', long = "header", value_name = "KEY:VALUE", value_parser = header)]
    headers: Vec<(String, String)>,
    /// Read records in this format, as in '%k %v\n'.
    #[arg(short, long, value_parser = reading, allow_hyphen_values = true, conflicts_with = "input")]
    format: Option<InputFormat>,
    /// Divide the input into records in this way.
    #[arg(long, value_enum, default_value_t, ignore_case = true)]
    input: InputKind,
    #[command(flatten)]
    csv: CsvFlags,
    /// Read lines and formats byte for byte: decompress nothing, and keep a byte-order mark and the CR of lines that end with CRLF.
    #[arg(long)]
    binary: bool,
    /// Compress with none, gzip, snappy, lz4 or zstd (default: lz4).
    #[arg(short = 'z', long, value_name = "CODEC", value_parser = codec)]
    compression: Option<Compression>,
    /// Write every record to this partition; -1 chooses by key, even if a record names a partition.
    #[arg(short, long, value_name = "N", allow_negative_numbers = true, value_parser = units::number::<i32>(-1))]
    partition: Option<i32>,
    /// Hash keys with this partitioner of librdkafka, whose default is consistent_random (default: murmur2_random, as in Java).
    #[arg(long, value_name = "NAME")]
    partitioner: Option<Partitioner>,
    /// Wait until no replica (0), the leader (1) or a majority of the replicas (all) have stored a record.
    #[arg(long, value_parser = acks)]
    acks: Option<Acks>,
    /// Send empty values as null, which deletes the key in a compacted topic.
    #[arg(short = 'Z', long)]
    tombstone: bool,
    #[command(flatten)]
    delay: Delay,
    #[command(flatten)]
    schemas: Schemas,
    /// Create missing topics; copies get the partitions and settings of the topic that their records come from.
    #[arg(long)]
    create: bool,
    /// Look for the original of a copied topic in this cluster (default: the cluster that is written to).
    #[arg(long, value_name = "HOST[:PORT]")]
    source: Option<String>,
    /// Check the input, show its columns and first records, and send nothing.
    #[arg(long)]
    dry_run: bool,
    /// Skip the records that a failed run has written; its message names the point.
    #[arg(long, value_name = "POINT", value_parser = ResumePoint::parse, conflicts_with = "dry_run")]
    resume: Option<ResumePoint>,
    /// Send records that the topic would not keep, or copied keys to unusual partitions, without a prompt. A script or a pipe needs this.
    #[arg(short, long)]
    yes: bool,
    /// Omit the summary.
    #[arg(short, long)]
    quiet: bool,
    /// Print a JSON object with the number of written and failed records.
    #[arg(long)]
    json: bool,
}

#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
enum InputKind {
    /// Each line is a value.
    #[default]
    Lines,
    /// Each object is a record, as `consume` and `kcat -J` print them; a value that is not a string is sent as JSON.
    Json,
    /// Each element of a JSON array is a value.
    Array,
    /// Each row after the header is a value, as a JSON object.
    Csv,
    /// Each file is a value.
    Raw,
}

fn reading(text: &str) -> Result<InputFormat, String> {
    let format = Format::parse(text)?;
    crate::format::hint(&format);
    format.for_reading()
}

fn header(text: &str) -> Result<(String, String), String> {
    let Some((key, value)) = text.split_once(':').or_else(|| text.split_once('=')) else {
        return Err(format!("{text} is not KEY:VALUE"));
    };
    Ok((key.to_owned(), value.to_owned()))
}

fn codec(text: &str) -> Result<Compression, String> {
    Compression::from_name(&text.to_ascii_lowercase())
        .ok_or_else(|| format!("codec {text}: write none, gzip, snappy, lz4 or zstd"))
}

fn acks(text: &str) -> Result<Acks, String> {
    match text.to_ascii_lowercase().as_str() {
        "0" => Ok(Acks::None),
        "1" => Ok(Acks::Leader),
        "all" | "-1" => Ok(Acks::All),
        _ => Err(format!("acks {text}: write 0, 1 or all")),
    }
}

/// Runs `produce`.
pub(crate) async fn run(arguments: ProduceArguments) -> Result<(), Failure> {
    check_input_flags(&arguments)?;
    if arguments.dry_run {
        return dry_run(&arguments).await;
    }
    let client = arguments.connect.client().await?;
    let topic = arguments.topic();
    let keeps_own_topics = topic == OWN_TOPIC;

    // A topic that is named here, and must exist, is checked before any input is read. Others are checked with their records.
    let is_checked_now = !keeps_own_topics && !arguments.create;
    if is_checked_now {
        client
            .admin()
            .describe_topic(&topic)
            .await
            .map_err(|error| with_create_hint(error.needing(Operation::Write)))?;
    }

    let is_delayed = arguments.delay.is_set();
    let source = source(&arguments).await?;
    let copied_keys = arguments.partition.is_none().then(|| CopiedKeys::new(client.admin(), source.clone()));
    let source = source.unwrap_or_else(|| client.admin());
    let topics = arguments.create.then(|| KnownTopics::new(&arguments, client.admin(), source));

    let mut delaying = DelayingTopics::new(client.admin());
    if is_checked_now && is_delayed {
        delaying.check(&topic.as_ref().into()).await?;
    }

    let mut encoders = arguments.schemas.encoders(&arguments.connect, &client).await?;
    if is_checked_now && let Some(encoders) = &mut encoders {
        encoders.of(&topic.as_ref().into()).await?;
    }

    let producer = build_producer(&arguments, &client)?;
    let layout = arguments.layout(encoders.as_mut()).await?;
    let mut checks = TopicChecks::new(&arguments, &client)?;
    let files = check_files(&arguments, &layout, encoders.as_mut(), Some(&mut checks)).await;
    if files.is_err() {
        Report::default().print(&arguments)?;
    }
    let mut files = files?;
    if !is_checked_now {
        // A topic that does not exist yet has no context for its schemas.
        encoders = arguments.schemas.encoders(&arguments.connect, &client).await?;
    }

    let point = arguments.resume.clone().unwrap_or_default();
    let earlier = EarlierRun::read(&client, &topic, point.clone()).await?;
    let tracker = ResumeTracker::new(point, known_ends(&client, &topic).await);
    let has_outage = Arc::new(AtomicBool::new(false));
    let (sent, waiting) = mpsc::channel(MAX_PENDING);
    let is_typed = arguments.is_stdin_read() && std::io::stdin().is_terminal();
    let progress = (!arguments.quiet && !is_typed).then(|| Progress::start("records", None));
    let (progress, line) = progress.unzip();
    let progress = progress.unwrap_or_default();
    count_bytes(&mut files, &progress);
    let reporter = DelayReporter { producer: producer.clone(), progress, reported: None };
    let report = tokio::spawn(collect_deliveries(waiting, reporter, tracker, Arc::clone(&has_outage)));

    let may_read_group = arguments.input == InputKind::Json && files.iter().any(|records| !records.file.is_regular());
    let sender = RecordSender {
        arguments: &arguments,
        producer: &producer,
        topics,
        delaying,
        encoders,
        checks,
        copied_keys,
        earlier,
        has_outage,
        sent,
    };
    let read = sender.send_all(files).await;
    // The summary reports the records that failed.
    drop(producer.close().await);
    if let Some(line) = line {
        line.end();
    }

    // The records that were sent before an error in the input are reported too.
    let report = report.await.map_err(|error| Failure::Error(error.to_string()))?;
    report.print(&arguments)?;
    if (read.is_err() || report.failed > 0) && (report.may_have_written || arguments.resume.is_some()) {
        eprintln!("highwater: {}", report.tracker.advice());
    }
    if (read.is_err() || report.failed > 0) && may_read_group {
        eprintln!("highwater: {READ_AHEAD_ADVICE}");
    }
    read?;
    report.result()
}

/// Shows the progress in bytes, unless an input is a pipe.
fn count_bytes(files: &mut [Records<'_>], progress: &Progress) {
    let Some(total) = files.iter().map(|records| records.file.bytes).sum() else { return };
    progress.set_total_bytes(total);
    for records in files {
        records.file.progress = progress.clone();
    }
}

/// Validates and previews the input without sending it. Unless schemas are used, this also works without a cluster.
async fn dry_run(arguments: &ProduceArguments) -> Result<(), Failure> {
    let mut encoders = None;
    let client = if arguments.schemas.is_used() {
        let client = arguments.connect.client().await?;
        encoders = arguments.schemas.encoders(&arguments.connect, &client).await?;
        Some(client)
    } else {
        let connected = tokio::time::timeout(DRY_RUN_TIMEOUT, arguments.connect.client()).await;
        let client = connected.unwrap_or_else(|_| Err(Failure::error("the cluster does not answer")));
        client.inspect_err(|why| fit::warn_unchecked("the topic's settings", &why.to_string())).ok()
    };
    let mut checks = client.as_ref().map(|client| TopicChecks::new(arguments, client)).transpose()?;
    let layout = arguments.layout(encoders.as_mut()).await?;
    check_files(arguments, &layout, encoders.as_mut(), checks.as_mut()).await.map(drop)
}

/// Finds all input files, and validates the regular ones, which can be read twice. A dry run sends nothing, so it
/// validates pipes too.
async fn check_files<'a>(
    arguments: &ProduceArguments,
    layout: &'a Layout,
    encoders: Option<&mut Encoders>,
    topics: Option<&mut TopicChecks<'_>>,
) -> Result<Vec<Records<'a>>, Failure> {
    let files = arguments.files().into_iter().map(|path| Records::find(path, layout, arguments.quiet));
    let mut files = files.collect::<Result<Vec<_>, _>>()?;

    let mut checker = Checker { arguments, encoders, topics, max_record_bytes: arguments.max_record_bytes()? };
    for records in files.iter_mut().filter(|records| records.file.is_regular() || arguments.dry_run) {
        checker.check(records).await?;
    }
    let warnings = checker.topics.map(TopicChecks::finish).unwrap_or_default();
    confirm::deletion(&warnings, "send these records", arguments.yes || arguments.dry_run)?;
    Ok(files)
}

/// Returns the end offset of each partition, or `None` if the lookup fails or times out. A missing topic counts as
/// empty.
async fn known_ends(client: &Client, topic: &str) -> Option<Vec<i64>> {
    if topic == OWN_TOPIC {
        return None;
    }
    match tokio::time::timeout(OFFSETS_TIMEOUT, resume::end_offsets(&client.admin(), topic)).await.ok()? {
        Err(Failure::NotFound(_)) => Some(vec![0]),
        ends => ends.ok(),
    }
}

fn check_input_flags(arguments: &ProduceArguments) -> Result<(), Failure> {
    if arguments.input != InputKind::Csv
        && let Some(flag) = arguments.csv.first_given()
    {
        return Err(Failure::Usage(format!("{flag} needs --input csv")));
    }
    if arguments.binary && matches!(arguments.input, InputKind::Array | InputKind::Csv) {
        return Err(Failure::Usage("CSV and JSON arrays are text: leave out --binary".to_owned()));
    }
    Ok(())
}

fn build_producer(arguments: &ProduceArguments, client: &Client) -> Result<Producer, Failure> {
    let buffer_bytes = BUFFER_BYTES.max(arguments.max_record_bytes()?);
    let defaults = client.producer().max_request_bytes(REQUEST_BYTES).max_buffered_bytes(buffer_bytes);
    // Without `--create` nothing is created, also where the broker would create topics for any producer.
    let mut builder = arguments.connect.producer(defaults)?.create_topics(false);
    if let Some(compression) = arguments.compression {
        builder = builder.compression(compression);
    }
    if let Some(partitioner) = arguments.partitioner {
        builder = builder.partitioner(partitioner);
    }
    if let Some(acks) = arguments.acks {
        builder = builder.acks(acks);
    }
    Ok(builder.build())
}

/// Connects to the cluster that copied records come from, if the arguments name one.
async fn source(arguments: &ProduceArguments) -> Result<Option<Admin>, Failure> {
    match &arguments.source {
        Some(source) => Ok(Some(arguments.connect.to(source).client().await?.admin())),
        None => Ok(None),
    }
}

fn with_create_hint(error: Error) -> Failure {
    match Failure::from(error) {
        Failure::NotFound(text) => Failure::NotFound(format!("{text}: add --create to create the topic")),
        failed => failed,
    }
}

/// A record that was handed to the producer, with the label that error messages use for it.
struct PendingRecord {
    name: RecordName,
    /// The pending delivery, or `None` if the record was skipped because an earlier run has written it.
    delivery: Option<Result<Delivery, Box<Error>>>,
}

impl ProduceArguments {
    pub(crate) fn topic(&self) -> Cow<'_, str> {
        match &self.topic {
            Some(topic) => topic.into(),
            None => self.first.as_ref().expect("one of them is required").to_string_lossy(),
        }
    }

    /// Returns the files to read, or `-` for standard input.
    fn files(&self) -> Vec<&Path> {
        let first = if self.topic.is_some() { self.first.as_ref() } else { None };
        let files: Vec<&Path> = first.into_iter().chain(&self.files).map(PathBuf::as_path).collect();
        if files.is_empty() { vec![Path::new("-")] } else { files }
    }

    fn is_stdin_read(&self) -> bool {
        self.files().iter().any(|file| file.as_os_str() == "-")
    }

    fn max_record_bytes(&self) -> Result<usize, Failure> {
        let setting = self.connect.properties()?.all().rfind(|(key, _)| key == "max.request.size");
        // The producer reports a value that is no number.
        Ok(setting.and_then(|(_, bytes)| bytes.trim().parse().ok()).unwrap_or(REQUEST_BYTES))
    }

    async fn layout(&self, encoders: Option<&mut Encoders>) -> Result<Layout, Failure> {
        Ok(match (&self.format, self.input) {
            (Some(format), _) if self.binary => Layout::Format(format.clone().binary()),
            (Some(format), _) => Layout::Format(format.clone()),
            (None, InputKind::Lines) => Layout::Lines { is_text: !self.binary },
            (None, InputKind::Json) => Layout::Json(self.schemas.parts()),
            (None, InputKind::Array) => Layout::Array,
            (None, InputKind::Csv) => {
                let [key_schema, value_schema] = match encoders {
                    Some(encoders) => encoders.types(&self.topic().into()).await?,
                    None => [None, None],
                };
                let value_schema = value_schema.unwrap_or_default();
                Layout::Csv(Box::new(CsvOptions { flags: self.csv.clone(), key_schema, value_schema }))
            }
            (None, InputKind::Raw) => Layout::Raw,
        })
    }
}

/// Reads records and hands them to the producer.
struct RecordSender<'a> {
    arguments: &'a ProduceArguments,
    producer: &'a Producer,
    /// Creates missing topics. It is `None` without `--create`.
    topics: Option<KnownTopics<'a>>,
    delaying: DelayingTopics,
    /// Encodes keys and values. It is `None` if no schema is used.
    encoders: Option<Encoders>,
    checks: TopicChecks<'a>,
    /// Checks that the keys of copied records belong in their partitions. It is `None` if the user has chosen or
    /// confirmed the partitions.
    copied_keys: Option<CopiedKeys>,
    earlier: EarlierRun,
    /// Whether the cluster has become unavailable. Each further record would wait for it, and then have an unknown
    /// outcome too.
    has_outage: Arc<AtomicBool>,
    sent: mpsc::Sender<PendingRecord>,
}

impl RecordSender<'_> {
    /// Sends the records of all files, and then closes `sent`, which ends [`collect_deliveries`].
    async fn send_all(mut self, files: Vec<Records<'_>>) -> Result<(), Failure> {
        for mut records in files {
            self.send_file(records.read()?).await?;
        }
        self.earlier.finish()
    }

    /// Sends the records of one file. Reading blocks this thread; the producer works on others.
    async fn send_file(&mut self, mut input: Input) -> Result<(), Failure> {
        while let Some((mut record, source)) = next_record(self.arguments, &mut input)? {
            let name = input.record_name();
            if self.has_outage.load(Ordering::Relaxed) {
                return Err(Failure::Error(format!(
                    "stopped before {name}, because the cluster has failed to take records"
                )));
            }

            if !record.topic.is_empty() {
                if let Some(topics) = &mut self.topics {
                    topics.prepare(&record.topic, record.partition, &source).await?;
                }
                let copies_delay = source.is_copied && !self.arguments.yes && delay::is_due_later(&record);
                if self.arguments.delay.is_set() || copies_delay {
                    self.delaying.check(&record.topic).await?;
                }
                if let Some(encoders) = &mut self.encoders {
                    encoders.encode(&mut record).await.map_err(|failure| failure.about(input.line_name()))?;
                }
            }
            let mut delivery = None;
            if !self.earlier.has_written(&record) {
                self.check_age(&record, &source, &name).await?;
                self.check_partition(&record, &source, &name).await?;
                delivery = Some(self.producer.enqueue(record.into_record()).await.map_err(Box::new));
            }
            if self.sent.send(PendingRecord { name, delivery }).await.is_err() {
                break;
            }
        }
        Ok(())
    }

    /// Fails at a copied record whose key belongs into another partition. With `--yes`, it warns once.
    async fn check_partition(&mut self, record: &CliRecord, source: &Source, name: &RecordName) -> Result<(), Failure> {
        let Some(copied_keys) = &mut self.copied_keys else { return Ok(()) };
        let Some(objection) = copied_keys.objection(record, source).await else { return Ok(()) };
        if !self.arguments.yes {
            return Err(Failure::Usage(format!(
                "stopped before {name}: {objection}. Add -p -1 to choose partitions by key, with --partitioner if the \
                 producers do not hash as Java does, or add --yes to keep the partition numbers"
            )));
        }

        confirm::warn(&[objection]);
        self.copied_keys = None;
        Ok(())
    }

    /// Fails at a record that retention would delete at once. It cannot prompt, because standard input may have the records.
    async fn check_age(&mut self, record: &CliRecord, source: &Source, name: &RecordName) -> Result<(), Failure> {
        if record.topic.is_empty() {
            return Ok(());
        }
        let Some(retention_ms) = self.checks.watch(record).await else { return Ok(()) };
        if self.arguments.yes {
            return Ok(());
        }
        // Retention deletes whole segments, so most topics have records that are overdue. Their copy loses nothing.
        if let Some(topics) = &self.topics
            && topics.is_copy_with_retention(&record.topic, source, retention_ms).await
        {
            return Ok(());
        }
        Err(Failure::Usage(format!("stopped before {name}: raise the retention, or add --yes to send such records")))
    }
}

/// Reads the next record that is to be sent.
fn next_record(arguments: &ProduceArguments, input: &mut Input) -> Result<Option<(CliRecord, Source)>, Failure> {
    const INDENTED_JSON: &str =
        "each line is a record: join indented JSON with `jq -c`, or send the file with --input raw";

    let is_json_per_line =
        arguments.schemas.parts().value && arguments.format.is_none() && arguments.input == InputKind::Lines;
    while let Some(record) = input.next()? {
        let source = Source::of(&record);
        let record = with_arguments(arguments, record);
        if is_json_per_line {
            match record.value.as_deref().map(<[u8]>::trim_ascii) {
                Some(b"") => continue,
                Some(b"{" | b"[") => return Err(Failure::error(INDENTED_JSON).about(input.line_name())),
                _ => {}
            }
        }
        return Ok(Some((record, source)));
    }
    Ok(None)
}

/// Applies the arguments that concern every record.
fn with_arguments(arguments: &ProduceArguments, mut record: CliRecord) -> CliRecord {
    let topic = arguments.topic();
    if topic != OWN_TOPIC {
        record.topic = topic.into();
    }
    if record.key.is_none() {
        record.key = arguments.key.clone().map(Bytes::from);
    }
    if let Some(partition) = arguments.partition {
        record.partition = (partition >= 0).then_some(partition);
    }
    if arguments.tombstone {
        record.value = record.value.filter(|value| !value.is_empty());
    }
    for (key, value) in &arguments.headers {
        record.headers.push(Header { key: Bytes::from(key.clone()), value: Some(Bytes::from(value.clone())) });
    }
    arguments.delay.apply(&mut record);
    record
}

/// The outcome for all records.
#[derive(Default)]
struct Report {
    written: u64,
    failed: u64,
    first_failure: Option<Error>,
    may_have_written: bool,
    tracker: ResumeTracker,
}

impl Report {
    fn print(&self, arguments: &ProduceArguments) -> Result<(), Failure> {
        let topic = Some(arguments.topic()).filter(|topic| topic != OWN_TOPIC);
        if arguments.json {
            output::object(&json!({ "topic": topic, "records": self.written, "failed": self.failed }))?;
        } else if !arguments.quiet {
            let target = topic.map(|topic| format!(" to {topic}")).unwrap_or_default();
            eprintln!("produced {}{target}", wording::count(self.written, "record"));
        }
        Ok(())
    }

    /// Returns the result of the command. The arguments were valid, so a failed record is never a usage error.
    fn result(self) -> Result<(), Failure> {
        let text = format!("{} failed", wording::count(self.failed, "record"));
        let Some(first) = self.first_failure else { return Ok(()) };
        match first.code() {
            Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId) => {
                Err(Failure::NotFound(format!("{text}: add --create to create missing topics")))
            }
            _ => Err(Failure::Error(text)),
        }
    }
}

/// Reports why records are still unacknowledged, so that the command is not silent until the producer times out.
struct DelayReporter {
    producer: Producer,
    progress: Progress,
    /// The code of the last reported reason.
    reported: Option<Option<ErrorCode>>,
}

impl DelayReporter {
    /// Waits for the acknowledgement of a record.
    async fn wait(&mut self, mut delivery: Delivery) -> Result<RecordMeta, Error> {
        // Most records are acknowledged with the one before, and a timer would cost more than all else here.
        if let Some(result) = (&mut delivery).now_or_never() {
            return result;
        }
        loop {
            match tokio::time::timeout(REPORT_DELAY, &mut delivery).await {
                Ok(Ok(written)) => {
                    self.reported = None;
                    return Ok(written);
                }
                Ok(Err(error)) => return Err(error),
                Err(_) => self.report(),
            }
        }
    }

    fn report(&mut self) {
        let Unacknowledged { records, cause } = self.producer.unacknowledged();
        let code = cause.as_ref().and_then(Error::code);
        if self.reported != Some(code) {
            self.reported = Some(code);
            let records = wording::count(u64::try_from(records).unwrap_or(u64::MAX), "record");
            let cause = cause.map_or_else(|| "no response yet".to_owned(), |cause| cause.to_string());
            self.progress.say(&format!("highwater: retrying, {records} not acknowledged: {cause}"));
        }
    }
}

/// Waits for the acknowledgement of each record, and reports failures.
async fn collect_deliveries(
    mut waiting: mpsc::Receiver<PendingRecord>,
    mut reporter: DelayReporter,
    tracker: ResumeTracker,
    has_outage: Arc<AtomicBool>,
) -> Report {
    let mut report = Report { tracker, ..Report::default() };
    while let Some(PendingRecord { name, delivery }) = waiting.recv().await {
        let done = match delivery {
            Some(Ok(delivery)) => reporter.wait(delivery).await,
            Some(Err(error)) => Err(*error),
            None => {
                report.tracker.add_skipped();
                continue;
            }
        };
        match done {
            Ok(written) => {
                report.tracker.add_written(written.partition, written.offset);
                report.may_have_written = true;
                report.written = report.written.saturating_add(1);
                reporter.progress.add(1);
            }
            Err(error) => {
                report.tracker.add_failed();
                report.may_have_written |= error.possibly_written();
                if error.kind() == Kind::TimedOut || error.possibly_written() {
                    has_outage.store(true, Ordering::Relaxed);
                }
                report.failed = report.failed.saturating_add(1);
                if report.failed <= MAX_SHOWN_FAILURES {
                    let maybe = if error.possibly_written() { " (it may have been written)" } else { "" };
                    reporter.progress.say(&format!("highwater: {name}: {error}{maybe}"));
                }
                report.first_failure.get_or_insert(error);
            }
        }
    }
    report
}
