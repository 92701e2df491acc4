//! Prints records in the form that the arguments ask for.

use highwater_client::registry::Part;
use highwater_client::{Client, ConsumerRecord};
use highwater_common::json::command_line::{self, Decoding};
use highwater_common::record::CliRecord;
use highwater_common::wording;
use highwater_filter::Filter;

use super::{ConsumeArguments, Output, conditions};
use crate::decoding::{decode_part, names_schema};
use crate::failure::Failure;
use crate::format::Format;
use crate::output;
use crate::topic_codecs::TopicCodecs;

/// The maximum number of decoding failures of keys and values that are reported individually on standard error.
const MAX_SHOWN_FAILURES: u64 = 100;

pub(super) struct Printer {
    format: Option<Format>,
    output: Output,
    filter: Filter,
    count: i64,
    /// The codecs that decode keys and values, or `None` without `--decode`.
    codecs: Option<TopicCodecs>,
    failures: u64,
    /// Values that name a schema and were printed as bytes, in a format that cannot mark them. A key may only seem to name one.
    undecoded_values: u64,
    /// Whether the output is a terminal, and the hint about `--decode` is still to be printed.
    may_hint: bool,
}

impl Printer {
    pub(super) async fn new(arguments: &ConsumeArguments, client: &Client) -> Result<Self, Failure> {
        let filter = arguments.conditions.filter()?;
        let mut codecs = None;
        if arguments.decode {
            let registry = arguments.registry.open(&arguments.connect).await?;
            codecs = Some(TopicCodecs::new(client, registry));
        }

        let may_hint = !arguments.decode && output::is_terminal();
        Ok(Self {
            format: arguments.format.clone(),
            output: arguments.output,
            filter,
            count: 0,
            codecs,
            failures: 0,
            undecoded_values: 0,
            may_hint,
        })
    }

    /// How many records were printed.
    pub(super) fn count(&self) -> i64 {
        self.count
    }

    /// Whether a filter may keep records from being printed.
    pub(super) fn has_filter(&self) -> bool {
        !self.filter.is_empty()
    }

    /// Fails if `--decode` had to leave values undecoded, and the output format cannot mark them.
    pub(super) fn check_all_decoded(&self) -> Result<(), Failure> {
        if self.undecoded_values == 0 {
            return Ok(());
        }
        let values = wording::count(self.undecoded_values, "value");
        Err(Failure::Error(format!("printed {values} without decoding: --output json marks such records")))
    }

    /// Appends a record to `out` if it passes the filter, and returns whether it did. After a failure, the record must
    /// not be committed or accepted.
    pub(super) async fn print(&mut self, mut record: ConsumerRecord, out: &mut Vec<u8>) -> Result<bool, Failure> {
        if self.may_hint && names_schema(&record, Part::Value) {
            self.may_hint = false;
            eprintln!("highwater: a value seems to name a schema: --decode prints such records as JSON");
        }
        let decodings = self.decode(&mut record).await.map_err(|failure| failure.about(place(&record)))?;
        if !conditions::passes(&self.filter, &record, &decodings[0]) {
            return Ok(false);
        }
        for (part, decoding) in [Part::Key, Part::Value].into_iter().zip(&decodings) {
            if !self.is_json()
                && let Decoding::Failed(why) = decoding
            {
                self.report(&record, part, why);
            }
        }

        self.count = self.count.saturating_add(1);
        let record = CliRecord::from(record);
        let value = record.value.as_deref().unwrap_or_default();
        let written = match (&self.format, self.output) {
            (Some(format), _) => format.write(&record, self.count, out),
            (None, Output::Json) => command_line::write_decoded(&record, &decodings, output::is_terminal(), out),
            (None, Output::Lines) => {
                out.extend_from_slice(value);
                out.push(b'\n');
                Ok(())
            }
            (None, Output::Raw) => {
                out.extend_from_slice(value);
                Ok(())
            }
        };
        written.map(|()| true).map_err(|why| {
            let partition = record.partition.unwrap_or(-1);
            let offset = record.offset.unwrap_or(-1);
            Failure::Error(format!("{}-{partition} at offset {offset}: {why}", record.topic))
        })
    }

    fn is_json(&self) -> bool {
        self.format.is_none() && self.output == Output::Json
    }

    /// Replaces key and value by their JSON.
    async fn decode(&mut self, record: &mut ConsumerRecord) -> Result<[Decoding; 2], Failure> {
        // Most keys are plain text, also where values have a schema.
        let needs_key = self.is_json() || self.has_filter() || self.format.as_ref().is_some_and(Format::has_key);
        let Some(codecs) = &mut self.codecs else { return Ok(Default::default()) };
        let codec = codecs.of(&record.topic).await?;

        let mut key = Decoding::None;
        if needs_key && names_schema(record, Part::Key) && !codec.has_long_key(record).await? {
            key = decode_part(codec, record, Part::Key).await?;
        }
        let value = decode_part(codec, record, Part::Value).await?;
        Ok([key, value])
    }

    fn report(&mut self, record: &ConsumerRecord, part: Part, why: &str) {
        self.failures += 1;
        self.undecoded_values += u64::from(part == Part::Value && names_schema(record, part));
        if self.failures <= MAX_SHOWN_FAILURES {
            eprintln!("highwater: {}: the {} is not decoded: {}", place(record), part.name(), output::escaped(why));
        } else if self.failures == MAX_SHOWN_FAILURES + 1 {
            eprintln!("highwater: more records are not decoded: --output json shows the reason of each");
        }
    }
}

fn place(record: &ConsumerRecord) -> String {
    format!("{}-{} at offset {}", record.topic, record.partition, record.offset)
}
