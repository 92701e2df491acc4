//! `topic hot`: shows which partitions and keys get most of a topic's recent records.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_common::json::api::UnreadPartition;
use highwater_common::json::command_line::Decoding;
use highwater_common::keys::limits::SAMPLE_RECORDS;
use highwater_common::keys::{HotKey, PartitionLoad, TopicLoad, topic_load};
use highwater_common::{units, wording};
use highwater_protocol::records::record::Record;
use serde::Serialize;
use serde_json::Value;

use crate::connect::Connect;
use crate::decoding::{OptionalDecoder, consumer_record};
use crate::failure::Failure;
use crate::names::TopicName;
use crate::registry::RegistryFlags;
use crate::{now_ms, output};

/// Arguments of `topic hot`.
#[derive(clap::Args, Clone, Debug)]
pub struct HotArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topic: TopicName,
    /// Measure the records with a timestamp in this last period.
    #[arg(long, value_name = "DURATION", value_parser = units::duration, default_value = "5m")]
    last: Duration,
    /// Count the keys of about this many of the newest records; 0 reads no record.
    #[arg(long, value_name = "N", value_parser = units::number::<usize>(0), default_value = "50000")]
    sample: usize,
    /// Show this many partitions and keys. JSON has all partitions.
    #[arg(short, long, value_name = "N", value_parser = units::number::<usize>(1), default_value = "10")]
    num: usize,
    /// Print JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    registry: RegistryFlags,
}

/// A key in the form that `highwater get` takes.
enum KeyText {
    Null,
    Text(String),
    /// The JSON of a key that has a schema.
    Decoded(String),
    Base64(String),
}

/// Runs `topic hot`.
pub(super) async fn run(arguments: HotArguments) -> Result<(), Failure> {
    if arguments.sample > SAMPLE_RECORDS {
        return Err(Failure::Usage(format!("--sample is at most {SAMPLE_RECORDS}")));
    }
    if arguments.last < Duration::from_secs(1) {
        return Err(Failure::Usage("--last is at least 1s".to_owned()));
    }
    let client = arguments.connect.client().await?;
    let topic = arguments.topic.get();
    let since = now_ms().saturating_sub(i64::try_from(arguments.last.as_millis()).unwrap_or(i64::MAX));
    let load = topic_load(&client, topic, since, arguments.sample).await?;

    let mut decoder = OptionalDecoder::new(&client, &arguments.connect, &arguments.registry);
    let mut keys = Vec::new();
    for key in load.keys.iter().take(arguments.num) {
        keys.push((key, key_text(&mut decoder, topic, key).await));
    }
    if arguments.json {
        output::object(&object(&arguments, &load, &keys))?;
    } else {
        print_partitions(&arguments, &load)?;
        print_keys(&load, &keys)?;
    }

    let Some(first) = load.unread.first() else { return Ok(()) };
    let unread: Vec<i32> = load.unread.iter().map(|unread| unread.partition).collect();
    let count = wording::count(unread.len(), "partition");
    let reason = output::escaped(&first.reason);
    Err(Failure::Error(format!("cannot read {count} of {topic} ({}): {reason}", wording::ranges(&unread))))
}

async fn key_text(decoder: &mut OptionalDecoder<'_>, topic: &str, key: &HotKey) -> KeyText {
    let mut record = consumer_record(topic, 0, Record { key: key.key.clone(), ..Record::default() });
    let is_decoded = !key.is_cut && matches!(decoder.decode(&mut record).await, [Decoding::Done(..), _]);
    let Some(bytes) = record.key else { return KeyText::Null };
    match str::from_utf8(&bytes) {
        Ok(json) if is_decoded => KeyText::Decoded(json.to_owned()),
        Ok(text) if !text.contains(char::is_control) => KeyText::Text(text.to_owned()),
        _ => KeyText::Base64(STANDARD.encode(&bytes)),
    }
}

/// Returns how many times the average load a partition has.
fn skew(load: &TopicLoad, partition: &PartitionLoad) -> f64 {
    partition.share * load.partitions.len() as f64
}

fn rate(arguments: &HotArguments, partition: &PartitionLoad) -> f64 {
    partition.recent as f64 / arguments.last.as_secs_f64()
}

fn percent(share: f64) -> String {
    format!("{:.1}%", 100.0 * share)
}

fn print_partitions(arguments: &HotArguments, load: &TopicLoad) -> Result<(), Failure> {
    let period = units::human_duration(arguments.last);
    let recent: i64 = load.partitions.iter().map(|partition| partition.recent).sum();
    let partitions = wording::count(load.partitions.len(), "partition");
    output::line(&format!("{} in the last {period}, in {partitions}.", wording::count(recent, "record")))?;
    let Some(busiest) = load.partitions.first().filter(|busiest| busiest.share > 0.0) else { return Ok(()) };
    let whole = if load.is_idle { "all records that the topic keeps" } else { "them" };
    output::line(&format!(
        "Partition {} has {} of {whole}, {:.1} times the average.\n",
        busiest.partition,
        percent(busiest.share),
        skew(load, busiest)
    ))?;

    let mut rows = Vec::new();
    for partition in load.partitions.iter().take(arguments.num) {
        rows.push(vec![
            partition.partition.to_string(),
            partition.leader.to_string(),
            percent(partition.share),
            format!("{:.1}", rate(arguments, partition)),
            partition.recent.to_string(),
            partition.total.to_string(),
        ]);
    }
    output::table(&["PARTITION", "LEADER", "SHARE", "RECORDS/S", "RECENT", "TOTAL"], &rows)
}

fn print_keys(load: &TopicLoad, keys: &[(&HotKey, KeyText)]) -> Result<(), Failure> {
    if keys.is_empty() {
        return Ok(());
    }
    let sample = wording::count(load.sampled, "record");
    output::line(&format!("\nA sample of the newest {sample} has {}.\n", wording::count(load.keys.len(), "key")))?;

    let mut rows = Vec::new();
    for (key, text) in keys {
        let name = match text {
            KeyText::Null => "(no key)".to_owned(),
            KeyText::Text(text) | KeyText::Decoded(text) => text.clone(),
            KeyText::Base64(text) => format!("{text} (base64)"),
        };
        rows.push(vec![
            percent(key.share),
            key.records.to_string(),
            units::human_size(i64::try_from(key.bytes).unwrap_or(i64::MAX)),
            wording::ranges(&key.partitions),
            if key.is_cut { format!("{name}…") } else { name },
        ]);
    }
    output::table(&["SHARE", "RECORDS", "SIZE", "PARTITIONS", "KEY"], &rows)
}

/// The output of `topic hot --json`.
#[derive(Serialize)]
struct LoadObject<'a> {
    topic: &'a str,
    period_seconds: u64,
    /// Whether no partition has a recent record, so that the shares describe all records.
    idle: bool,
    /// How many times the average load the busiest partition has.
    skew: Option<f64>,
    partitions: Vec<PartitionObject>,
    sampled_records: u64,
    sampled_keys: usize,
    keys: Vec<KeyObject<'a>>,
    unread: &'a [UnreadPartition],
}

#[derive(Serialize)]
struct PartitionObject {
    partition: i32,
    leader: i32,
    share: f64,
    records_per_second: f64,
    recent: i64,
    total: i64,
}

#[derive(Serialize)]
struct KeyObject<'a> {
    #[serde(flatten)]
    key: KeyField<'a>,
    /// Whether the key is longer than what is shown.
    cut: bool,
    share: f64,
    records: u64,
    bytes: u64,
    partitions: &'a [i32],
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum KeyField<'a> {
    Key(Value),
    KeyBase64(&'a str),
}

fn object<'a>(arguments: &'a HotArguments, load: &'a TopicLoad, keys: &'a [(&HotKey, KeyText)]) -> LoadObject<'a> {
    let partitions = load.partitions.iter().map(|partition| PartitionObject {
        partition: partition.partition,
        leader: partition.leader,
        share: partition.share,
        records_per_second: rate(arguments, partition),
        recent: partition.recent,
        total: partition.total,
    });
    LoadObject {
        topic: arguments.topic.get(),
        period_seconds: arguments.last.as_secs(),
        idle: load.is_idle,
        skew: load.partitions.first().map(|busiest| skew(load, busiest)),
        partitions: partitions.collect(),
        sampled_records: load.sampled,
        sampled_keys: load.keys.len(),
        keys: keys.iter().map(|(key, text)| key_object(key, text)).collect(),
        unread: &load.unread,
    }
}

fn key_object<'a>(key: &'a HotKey, text: &'a KeyText) -> KeyObject<'a> {
    let field = match text {
        KeyText::Null => KeyField::Key(Value::Null),
        KeyText::Text(text) => KeyField::Key(text.as_str().into()),
        KeyText::Decoded(json) => KeyField::Key(serde_json::from_str(json).unwrap_or_default()),
        KeyText::Base64(text) => KeyField::KeyBase64(text),
    };
    KeyObject {
        key: field,
        cut: key.is_cut,
        share: key.share,
        records: key.records,
        bytes: key.bytes,
        partitions: &key.partitions,
    }
}
