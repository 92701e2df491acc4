//! Reads the cases of `tests/oracles/avro/run`, and fails if our Avro differs from Java's.
//!
//! The crate `apache-avro` is a second oracle: it has to read our records. Where it differs from Java, this only counts that.

use std::collections::BTreeMap;
use std::process::ExitCode;

use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::schema_compatibility::{Compatibility, SchemaCompatibility};
use highwater_schema::{Checks, Form, Format, Policy, Role, Schema, Source, Steps};
use serde::Deserialize;

#[derive(Deserialize)]
struct Case {
    reference: Option<String>,
    older: Version,
    newer: Version,
    backward: Option<bool>,
    forward: Option<bool>,
}

#[derive(Deserialize)]
struct Version {
    text: String,
    error: Option<String>,
    stored: Option<String>,
    resolved: Option<String>,
    records: Vec<Sample>,
}

#[derive(Deserialize)]
struct Sample {
    bytes: String,
    blocks: String,
    json: String,
    ambiguous: bool,
}

#[derive(Default)]
struct Tally {
    /// The line of the current case.
    line: usize,
    /// The count of each kind of outcome, and the input line in which it first occurred.
    counts: BTreeMap<String, (usize, usize)>,
    differences: usize,
}

fn main() -> ExitCode {
    let mut tally = Tally::default();
    for line in std::io::stdin().lines() {
        tally.line += 1;
        tally.case(&serde_json::from_str(&line.expect("the input is text")).expect("each line is a case"));
    }
    for (what, (count, line)) in &tally.counts {
        println!("{count:7}  {what} (first in line {line})");
    }
    print_known_gaps();
    println!("{} cases, {} differences", tally.line, tally.differences);
    if tally.line > 0 && tally.differences == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

impl Tally {
    fn case(&mut self, case: &Case) {
        let references = Vec::from_iter(case.reference.iter().map(|text| Source { name: "reference", text }));
        let (older, newer) = (self.version(&case.older, &references), self.version(&case.newer, &references));
        let (Some(older), Some(newer), Some(backward), Some(forward)) = (older, newer, case.backward, case.forward)
        else {
            return;
        };

        for (role, expected) in [(Role::Reader, backward), (Role::Writer, forward)] {
            let problems = newer.compare(&older, role, Policy::Strict, &mut Steps::default());
            let what = if expected { "verdict: compatible" } else { "verdict: incompatible" };
            self.expect(what, problems.map(|problems| problems.is_empty()), Ok(expected));
        }
        if let (Some(older), Some(newer)) =
            (self.second_oracle(&case.older, &older), self.second_oracle(&case.newer, &newer))
        {
            self.second_verdict(&older, &newer, backward);
            self.second_verdict(&newer, &older, forward);
        }
    }

    fn version(&mut self, version: &Version, references: &[Source<'_>]) -> Option<Schema> {
        let parsed = Schema::parse(Format::Avro, &version.text, references, Checks::All);
        if let Some(error) = &version.error {
            // Java checks a default before it knows the fields of a record that contains it, or a type that is defined later.
            if parsed.is_ok() && (error.contains("fields not set yet") || error.contains("UnresolvedSchema")) {
                self.count("valid default that Java cannot check");
            } else if parsed.is_ok() && error.contains("MUST be a primitive type") {
                self.count("name of a type in an object, which only older versions of Java accept");
            } else {
                self.expect("invalid schema", parsed.is_err().then_some(error), Some(error));
            }
            return None;
        }
        self.expect("valid schema", parsed.as_ref().err(), None);

        let schema = parsed.ok()?;
        for (what, form, expected) in
            [("stored form", Form::Stored, &version.stored), ("resolved form", Form::Resolved, &version.resolved)]
        {
            match expected {
                Some(expected) => self.expect(what, schema.print(form).as_ref(), Ok(expected)),
                None => self.count(&format!("{what} that Java reads as another schema")),
            }
        }
        for (form, references) in [(Form::Stored, references), (Form::Normalized, references), (Form::Resolved, &[])] {
            let Ok(text) = schema.print(form) else { continue };
            let again = Schema::parse(Format::Avro, &text, references, Checks::All).and_then(|again| again.print(form));
            self.expect("printed form that parses and prints again", again, Ok(text));
        }
        for sample in &version.records {
            self.record(&schema, sample);
        }
        Some(schema)
    }

    fn record(&mut self, schema: &Schema, sample: &Sample) {
        for payload in [from_hex(&sample.bytes), from_hex(&sample.blocks)] {
            let mut json = Vec::new();
            let decoded = schema.validate(&payload).and_then(|()| schema.decode(&payload, &mut json));
            self.expect(
                "decoded record",
                decoded.map(|()| String::from_utf8_lossy(&json)),
                Ok(sample.json.as_str().into()),
            );
        }

        let mut payload = Vec::new();
        let encoded = schema.encode(&sample.json, None, &mut payload);
        if encoded.is_ok() && sample.ambiguous && payload != from_hex(&sample.bytes) {
            self.expect("record encoded with another branch of a union", schema.validate(&payload), Ok(()));
        } else {
            self.expect("record encoded to the same bytes", encoded.map(|()| payload), Ok(from_hex(&sample.bytes)));
        }
    }

    fn second_oracle(&mut self, version: &Version, ours: &Schema) -> Option<apache_avro::Schema> {
        let resolved = version.resolved.as_deref()?;
        let Ok(theirs) = apache_avro::Schema::parse_str(resolved) else {
            self.count("apache-avro: rejects a valid schema");
            return None;
        };
        let printed = serde_json::to_string(&theirs).ok()?;
        let as_value = |text: &str| serde_json::from_str::<serde_json::Value>(text).ok();
        self.count(match () {
            () if printed == resolved => "apache-avro: prints Java's text",
            () if as_value(&printed) == as_value(resolved) => {
                "apache-avro: prints Java's JSON in another order or spelling"
            }
            () => "apache-avro: prints other JSON",
        });

        // Any string fits a branch with the logical type uuid, but this oracle reads only UUIDs from it.
        for sample in version.records.iter().filter(|sample| !(sample.ambiguous && resolved.contains("uuid"))) {
            let mut payload = Vec::new();
            ours.encode(&sample.json, None, &mut payload).ok()?;
            let reader = GenericDatumReader::builder(&theirs).build().ok()?;
            // A record counts only if this oracle can read Java's bytes for it.
            if reader.read_value(&mut from_hex(&sample.bytes).as_slice()).is_err() {
                self.count("apache-avro: cannot read Java's record");
                continue;
            }
            let mut rest = payload.as_slice();
            let left = reader.read_value(&mut rest).map(|_| rest.len()).map_err(|error| error.to_string());
            self.expect("apache-avro: reads our record", left, Ok(0));
        }
        Some(theirs)
    }

    fn second_verdict(&mut self, writer: &apache_avro::Schema, reader: &apache_avro::Schema, java: bool) {
        self.count(match (matches!(SchemaCompatibility::can_read(writer, reader), Ok(Compatibility::Full)), java) {
            (false, true) => "apache-avro: rejects a change that Java accepts",
            (true, false) => "apache-avro: accepts a change that Java rejects",
            _ => "apache-avro: has Java's verdict",
        });
    }

    fn expect<T: PartialEq + std::fmt::Debug>(&mut self, what: &str, ours: T, expected: T) {
        if ours == expected {
            return self.count(what);
        }
        self.differences += 1;
        self.count(&format!("DIFFERS: {what}"));
        println!("line {}: {what}\n  ours:     {ours:?}\n  expected: {expected:?}", self.line);
    }

    fn count(&mut self, what: &str) {
        self.counts.entry(what.to_owned()).or_insert((0, self.line)).0 += 1;
    }
}

/// Says whether `apache-avro` still has the gaps that `docs/decisions/0008` names.
fn print_known_gaps() {
    let parse = |text: &str| apache_avro::Schema::parse_str(text).expect("the schema is valid");
    let record = |name: &str, fields: &str| format!(r#"{{"type":"record","name":{name},"fields":[{fields}]}}"#);
    for text in [
        r#"{"type":"string","avro.java.string":"String"}"#.to_owned(),
        r#"{"type":"long","connect.name":"io.debezium.time.Timestamp"}"#.to_owned(),
        record(r#""A","connect.name":"A""#, ""),
    ] {
        println!("apache-avro prints {text} as {}", serde_json::to_string(&parse(&text)).expect("it is JSON"));
    }

    let inner = record(r#""B""#, "");
    let outer = |[first, second]: [&str; 2]| {
        record(r#""A""#, &format!(r#"{{"name":"{first}","type":{inner}}},{{"name":"{second}","type":"B"}}"#))
    };
    for (change, old, new) in [
        ("a record renamed with an alias", record(r#""A""#, ""), record(r#""B","aliases":["A"]"#, "")),
        ("a moved definition", outer(["a", "b"]), outer(["b", "a"])),
    ] {
        let accepts = SchemaCompatibility::can_read(&parse(&old), &parse(&new)).is_ok();
        println!("apache-avro {} {change}", if accepts { "accepts" } else { "rejects" });
    }
}

fn from_hex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).expect("hexadecimal")).collect()
}
