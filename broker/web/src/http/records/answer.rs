//! The body of an answer that lists records.

use serde::Serialize;
use serde_json::Value;

/// A JSON object that begins with the list `records`. Each record is serialized when it is added, so that the caller
/// can stop at a size, and no record is kept twice.
pub(in crate::http) struct RecordsAnswer {
    json: Vec<u8>,
    count: usize,
}

impl RecordsAnswer {
    pub(in crate::http) fn new() -> Self {
        Self { json: br#"{"records":["#.to_vec(), count: 0 }
    }

    /// Returns the number of records.
    pub(in crate::http) fn count(&self) -> usize {
        self.count
    }

    /// Returns the size of the JSON so far.
    pub(in crate::http) fn bytes(&self) -> usize {
        self.json.len()
    }

    pub(in crate::http) fn push(&mut self, record: &impl Serialize) {
        if self.count > 0 {
            self.json.push(b',');
        }
        self.serialize(record);
        self.count += 1;
    }

    /// Adds these fields after the records, in this order, and returns the body.
    pub(in crate::http) fn finish(mut self, fields: &[(&str, Value)]) -> Vec<u8> {
        self.json.push(b']');
        for (name, value) in fields {
            self.json.push(b',');
            self.serialize(name);
            self.json.push(b':');
            self.serialize(value);
        }
        self.json.extend(b"}\n");
        self.json.shrink_to_fit();
        self.json
    }

    fn serialize(&mut self, value: &impl Serialize) {
        serde_json::to_writer(&mut self.json, value).expect("its keys are text");
    }
}
