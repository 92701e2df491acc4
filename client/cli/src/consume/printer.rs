//! Prints records in the form that the arguments ask for.

use highwater_client::ConsumerRecord;
use highwater_common::json;
use highwater_common::record::CliRecord;

use super::{ConsumeArguments, Output};
use crate::failure::Failure;
use crate::format::Format;
use crate::output;

pub(super) struct Printer {
    format: Option<Format>,
    output: Output,
    count: i64,
}

impl Printer {
    pub(super) fn new(arguments: &ConsumeArguments) -> Self {
        Self { format: arguments.format.clone(), output: arguments.output, count: 0 }
    }

    /// How many records were printed.
    pub(super) fn count(&self) -> i64 {
        self.count
    }

    /// Appends a record to `out`.
    pub(super) fn print(&mut self, record: ConsumerRecord, out: &mut Vec<u8>) -> Result<(), Failure> {
        self.count = self.count.saturating_add(1);
        let record = CliRecord::from(record);
        let value = record.value.as_deref().unwrap_or_default();
        let written = match (&self.format, self.output) {
            (Some(format), _) => format.write(&record, self.count, out),
            (None, Output::Json) => json::command_line::write(&record, output::is_terminal(), out),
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
        written.map_err(|why| {
            let (partition, offset) = (record.partition.unwrap_or(-1), record.offset.unwrap_or(-1));
            Failure::Error(format!("{}-{partition} at offset {offset}: {why}", record.topic))
        })
    }
}
