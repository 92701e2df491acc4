//! `dead-letter list`: lists letters, with their records and the reason of each.

use highwater_client::ConsumerRecord;
use highwater_common::dead_letters::{DeadLetter, Selection};
use highwater_common::json::command_line::{self, Decoding};
use highwater_common::record::CliRecord;
use highwater_common::units;
use serde_json::{Value, json};

use super::ChosenDeadLetters;
use crate::decoding::OptionalDecoder;
use crate::failure::Failure;
use crate::output;
use crate::registry::RegistryFlags;

/// Rows of the table, unless `--num` says otherwise. It is kept in memory to find the widths of its columns.
const TABLE_ROWS: usize = 1000;
/// Characters of a value that the table shows.
const VALUE_CHARACTERS: usize = 40;

/// Arguments of `dead-letter list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    letters: ChosenDeadLetters,
    /// List the letters that were sent again, too.
    #[arg(short, long, conflicts_with = "chosen")]
    all: bool,
    /// Stop after this many letters (default: 1000, and with --json no limit).
    #[arg(short, long, value_name = "N", value_parser = units::number::<usize>(1))]
    num: Option<usize>,
    /// Print JSON, one object per letter, with its whole copy of the record.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    registry: RegistryFlags,
}

/// Runs `dead-letter list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let client = arguments.letters.connect.client().await?;
    let letters = arguments.letters.find_with(&client).await?;
    let mut decoder = OptionalDecoder::new(&client, &arguments.letters.connect, &arguments.registry);
    let selection = if arguments.all { Selection::All } else { arguments.letters.selection() };
    let mut reader = letters.read(&selection).await?;
    let limit = arguments.num.unwrap_or(if arguments.json { usize::MAX } else { TABLE_ROWS });
    let mut rows = Vec::new();
    let mut count = 0;
    while count <= limit
        && let Some(found) = reader.next().await?
    {
        for letter in found.iter().take(limit - count) {
            // The failed record's topic decides in which context its schemas are.
            let mut decoded = ConsumerRecord { topic: letter.topic.as_str().into(), ..letter.record.clone() };
            let decodings = if letter.is_copy { decoder.decode(&mut decoded).await } else { Default::default() };
            if arguments.json {
                output::object(&object(letter, &decoded, &decodings)?)?;
            } else {
                rows.push(row(letter, &decoded));
            }
        }
        count += found.len();
    }

    if !arguments.json {
        output::table(&["LETTER", "TIME", "TOPIC", "PARTITION", "OFFSET", "ATTEMPTS", "REASON", "VALUE"], &rows)?;
    }
    for sentence in &reader.merged {
        eprintln!("not listed: {sentence}");
    }
    super::report_skipped(&letters, reader.skipped);
    if count > limit && arguments.num.is_none() {
        eprintln!("there are more than {limit} letters: add --num or --json");
    }
    Ok(())
}

/// Returns the JSON of a letter. `copy` has the bytes of its record, and `decoded` the JSON of those that name a schema.
fn object(letter: &DeadLetter, decoded: &ConsumerRecord, decodings: &[Decoding; 2]) -> Result<Value, Failure> {
    let copy = if letter.is_copy { content(&letter.record, &Default::default())? } else { Value::Null };
    let mut object = json!({
        "letter": letter.id().to_string(), "timestamp": letter.record.timestamp, "group": letter.group,
        "topic": letter.topic, "partition": letter.partition, "offset": letter.offset,
        "attempts": letter.delivery_count, "reason": letter.reason, "copy": copy,
    });
    if !matches!(decodings, [Decoding::None, Decoding::None]) {
        object["decoded"] = content(decoded, decodings)?;
    }
    Ok(object)
}

/// Returns the fields that `consume` prints for the key, the value and the headers of a record.
fn content(record: &ConsumerRecord, decodings: &[Decoding; 2]) -> Result<Value, Failure> {
    let mut text = Vec::new();
    command_line::write_decoded(&CliRecord::from(record.clone()), decodings, false, &mut text)
        .map_err(Failure::Error)?;
    let mut fields: serde_json::Map<String, Value> =
        serde_json::from_slice(&text).map_err(|error| Failure::error(error.to_string()))?;
    fields.retain(|name, _| ["key", "value", "headers"].iter().any(|content| name.starts_with(content)));
    Ok(fields.into())
}

fn row(letter: &DeadLetter, decoded: &ConsumerRecord) -> Vec<String> {
    let value = match &decoded.value {
        Some(value) if letter.is_copy => output::shortened(&String::from_utf8_lossy(value), VALUE_CHARACTERS),
        _ => "-".to_owned(),
    };
    vec![
        letter.id().to_string(),
        output::time(letter.record.timestamp),
        output::shortened(&letter.topic, output::CELL_CHARACTERS),
        letter.partition.to_string(),
        letter.offset.to_string(),
        output::or_dash(letter.delivery_count.map(i64::from)),
        output::shortened(&letter.reason, output::CELL_CHARACTERS),
        value,
    ]
}
