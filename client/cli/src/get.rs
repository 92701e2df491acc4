//! `highwater get`: prints the newest committed record of a key or its history, or says why there is none.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_common::json::api::KeyOutcome;
use highwater_common::json::command_line;
use highwater_common::keys::limits::HISTORY_RECORDS;
use highwater_common::keys::{BlockingThreads, Key, KeyHistory, KeyLookup, LookupLimits};
use highwater_common::partitions::Partitions;
use highwater_common::record::CliRecord;
use highwater_common::{units, wording};

use crate::connect::Connect;
use crate::decoding::{OptionalDecoder, consumer_record};
use crate::failure::Failure;
use crate::output;
use crate::registry::RegistryFlags;
use crate::schema::VersionName;

/// The records of a history, unless `--num` says otherwise.
const DEFAULT_HISTORY: usize = 100;

const EXAMPLES: &str = "\
Examples:
  # Print the newest record of a key, or say what became of it
  highwater get orders order-4711
  # Print its last 100 records, newest first
  highwater get orders order-4711 --history
  # Look for a key that Java has written as the long 4711
  highwater get orders 0000000000001267 --hex

The exit status is 3 if the key is deleted or has no committed record, and 1 if a partition cannot be read.";

/// Arguments of `get`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
pub struct GetArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Name of the topic.
    pub(crate) topic: String,
    /// The key: text, or JSON if the keys have a schema.
    #[arg(value_name = "KEY", allow_negative_numbers = true)]
    record_key: String,
    /// Print the earlier records of the key too, newest first.
    #[arg(long)]
    history: bool,
    /// Print a history of at most this many records (default with --history: 100).
    #[arg(short, long, value_name = "N", value_parser = units::number::<usize>(1))]
    num: Option<usize>,
    /// Read only these partitions, as in 0,2,4-6 (default: all).
    #[arg(short, long, value_name = "LIST", value_parser = Partitions::parse, alias = "partition")]
    partitions: Option<Partitions>,
    /// Read KEY as bytes in hexadecimal.
    #[arg(long, conflicts_with_all = ["base64", "key_schema"])]
    hex: bool,
    /// Read KEY as bytes in base64, as `consume` prints binary keys.
    #[arg(long, conflicts_with = "key_schema")]
    base64: bool,
    /// Encode KEY with this schema (default: TOPIC-key, if no record has KEY as text).
    #[arg(long, value_name = "SUBJECT[:VERSION]", value_parser = VersionName::parse)]
    key_schema: Option<VersionName>,
    /// Encode KEY as this message of a Protobuf schema (default: the first).
    #[arg(long, value_name = "NAME", requires = "key_schema")]
    key_message: Option<String>,
    #[command(flatten)]
    registry: RegistryFlags,
}

impl GetArguments {
    fn wants_history(&self) -> bool {
        self.history || self.num.is_some()
    }

    /// Returns the key without a schema.
    fn plain_key(&self) -> Result<Key, Failure> {
        let text = &self.record_key;
        let (bytes, form) = match (self.hex, self.base64) {
            (true, _) => (from_hex(text), "pairs of hexadecimal digits"),
            (_, true) => (STANDARD.decode(text).ok(), "base64"),
            _ => return Ok(Key::exact(text.clone())),
        };
        bytes.map(Key::exact).ok_or_else(|| Failure::Usage(format!("the key {} is not {form}", output::escaped(text))))
    }

    /// Returns the key encoded with a version of a subject, by default with the latest.
    async fn encoded_key(
        &self,
        decoder: &mut OptionalDecoder<'_>,
        subject: &str,
        version: Option<i32>,
    ) -> Result<Key, Failure> {
        let mut encoder = decoder.codec(&self.topic).await?.encoder(subject, version).await?;
        if let Some(message) = &self.key_message {
            encoder = encoder.message(message.as_str());
        }
        Ok(Key::encoded(&self.record_key, |json| encoder.encode(json))?)
    }
}

/// Runs `get`.
pub(crate) async fn run(arguments: GetArguments) -> Result<(), Failure> {
    let max = arguments.num.unwrap_or(if arguments.history { DEFAULT_HISTORY } else { 1 });
    if max > HISTORY_RECORDS {
        return Err(Failure::Usage(format!(
            "--num is at most {HISTORY_RECORDS}: for more, use `highwater consume --key`"
        )));
    }
    let key = arguments.plain_key()?;
    let client = arguments.connect.client().await?;
    let mut decoder = OptionalDecoder::new(&client, &arguments.connect, &arguments.registry);
    let topic = arguments.topic.as_str();
    let partitions = arguments.partitions.as_ref().map(|chosen| chosen.0.as_slice());
    let mut lookup = KeyLookup { client: &client, topic, key, partitions, max, limits: LookupLimits::default() };
    if let Some(name) = &arguments.key_schema {
        lookup.key = arguments.encoded_key(&mut decoder, &name.subject, name.number()).await?;
    }
    let mut history = lookup.run(&BlockingThreads).await?;

    let is_text = !arguments.hex && !arguments.base64 && arguments.key_schema.is_none();
    let is_absent = history.records.is_empty() && history.outcome() != KeyOutcome::Uncommitted;
    if is_text && is_absent && history.has_encoded_keys {
        match arguments.encoded_key(&mut decoder, &format!("{topic}-key"), None).await {
            Ok(key) => {
                lookup.key = key;
                history = lookup.run(&BlockingThreads).await?;
            }
            Err(failure) => eprintln!(
                "highwater: some keys of {topic} are not text, and this one was compared only as text: add --hex, \
                 --base64 or --key-schema. Encoding it with the subject {topic}-key has failed: {failure}"
            ),
        }
    }

    for found in &history.records {
        let mut record = consumer_record(topic, found.partition, found.record.clone());
        let decodings = decoder.decode(&mut record).await;
        let mut json = Vec::new();
        command_line::write_decoded(&CliRecord::from(record), &decodings, output::is_terminal(), &mut json)
            .map_err(Failure::Error)?;
        output::write(&json)?;
    }
    conclude(&arguments, &history)
}

/// Says what became of the key, and chooses the exit status.
fn conclude(arguments: &GetArguments, history: &KeyHistory) -> Result<(), Failure> {
    if arguments.wants_history() && history.limit_reached {
        eprintln!(
            "highwater: stopped after {}: the key may have older ones",
            wording::count(history.records.len(), "record")
        );
    }

    let explanation = output::escaped(&history.explanation());
    let message = format!("topic {}: {explanation}", arguments.topic);
    let has_answer =
        if arguments.wants_history() { !history.records.is_empty() } else { history.outcome() == KeyOutcome::Found };
    if !history.is_complete() {
        return Err(Failure::Error(message));
    }
    if !has_answer {
        return Err(Failure::NotFound(message));
    }
    if !explanation.is_empty() {
        eprintln!("highwater: {message}");
    }
    Ok(())
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    let digit = |digit: u8| char::from(digit).to_digit(16);
    let (pairs, []) = text.as_bytes().as_chunks::<2>() else { return None };
    pairs.iter().map(|[high, low]| u8::try_from(16 * digit(*high)? + digit(*low)?).ok()).collect()
}
