//! `dead-letter list`: lists letters, with their records and the reason of each.

use highwater_common::dead_letters::{DeadLetter, Selection};
use highwater_common::record::CliRecord;
use highwater_common::{json, units};
use serde_json::{Value, json};

use super::ChosenDeadLetters;
use crate::failure::Failure;
use crate::output;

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
}

/// Runs `dead-letter list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let letters = arguments.letters.find().await?;
    let selection = if arguments.all { Selection::All } else { arguments.letters.selection() };
    let mut reader = letters.read(&selection).await?;
    let limit = arguments.num.unwrap_or(if arguments.json { usize::MAX } else { TABLE_ROWS });
    let mut rows = Vec::new();
    let mut count = 0;
    while count <= limit
        && let Some(found) = reader.next().await?
    {
        for letter in found.iter().take(limit - count) {
            if arguments.json {
                output::object(&object(letter)?)?;
            } else {
                rows.push(row(letter));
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

fn object(letter: &DeadLetter) -> Result<Value, Failure> {
    let mut copy = Value::Null;
    if letter.is_copy {
        let mut text = Vec::new();
        json::command_line::write(&CliRecord::from(letter.record.clone()), false, &mut text).map_err(Failure::Error)?;
        let mut fields: serde_json::Map<String, Value> =
            serde_json::from_slice(&text).map_err(|error| Failure::error(error.to_string()))?;
        fields.retain(|name, _| ["key", "value", "headers"].iter().any(|content| name.starts_with(content)));
        copy = fields.into();
    }
    Ok(json!({
        "letter": letter.id().to_string(), "timestamp": letter.record.timestamp, "group": letter.group,
        "topic": letter.topic, "partition": letter.partition, "offset": letter.offset,
        "attempts": letter.delivery_count, "reason": letter.reason, "copy": copy,
    }))
}

fn row(letter: &DeadLetter) -> Vec<String> {
    let value = match &letter.record.value {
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
