//! Answers the questions of `tests/oracles/protobuf`: one line of JSON for each line that it reads.

use std::error::Error;

use base64::prelude::{BASE64_STANDARD, Engine};
use highwater_schema::{Checks, Form, Format, Schema, Source};
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Deserialize)]
struct Question {
    schema: String,
    /// The name and the text of each referenced schema.
    references: Vec<(String, String)>,
    /// The test records: each one's message name, its payload in base64, and its JSON.
    records: Vec<(String, String, String)>,
}

fn main() -> Result<(), Box<dyn Error>> {
    for line in std::io::stdin().lines() {
        let question = serde_json::from_str(&line?)?;
        println!("{}", answer(&question).unwrap_or_else(|error| json!({ "error": error.to_string() })));
    }
    Ok(())
}

fn answer(question: &Question) -> Result<Value, Box<dyn Error>> {
    let references: Vec<Source<'_>> = question.references.iter().map(|(name, text)| Source { name, text }).collect();
    let schema = Schema::parse(Format::Protobuf, &question.schema, &references, Checks::All)?;

    let mut records = Vec::new();
    for (message, payload, json) in &question.records {
        let (mut decoded, mut encoded) = (Vec::new(), Vec::new());
        schema.decode(&BASE64_STANDARD.decode(payload)?, &mut decoded)?;
        schema.encode(json, Some(message), &mut encoded)?;
        records.push((String::from_utf8(decoded)?, BASE64_STANDARD.encode(encoded)));
    }

    Ok(json!({
        "stored": schema.print(Form::Stored)?,
        "normalized": schema.print(Form::Normalized)?,
        "unordered": schema.print(Form::Unordered)?,
        "serialized": schema.print(Form::Serialized)?,
        "records": records,
    }))
}
