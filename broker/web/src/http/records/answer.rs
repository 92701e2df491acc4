//! The body of an answer that lists records.

use serde::Serialize;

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

    /// Adds the fields of a struct after the records, and returns the body. The struct must have at least one field.
    pub(in crate::http) fn finish(mut self, trailer: &impl Serialize) -> Vec<u8> {
        self.json.push(b']');
        // The trailer's closing brace ends the body, and a comma replaces its opening brace.
        let opening_brace = self.json.len();
        self.serialize(trailer);
        self.json[opening_brace] = b',';
        self.json.push(b'\n');
        self.json.shrink_to_fit();
        self.json
    }

    fn serialize(&mut self, value: &impl Serialize) {
        serde_json::to_writer(&mut self.json, value).expect("its keys are text");
    }
}
