//! Encodes the JSON that a caller writes with the schemas that it names.

use std::sync::Arc;

use highwater_schema::Schema;
use highwater_schema::frame::{self, Part};

use crate::json::Choices;

/// The schema for the keys or for the values of a request.
pub struct Encoder {
    pub id: i32,
    pub schema: Arc<Schema>,
    /// A message of a Protobuf schema. The default is the first.
    pub message: Option<String>,
}

/// The schemas of one request. A part without one is stored as it is.
#[derive(Default)]
pub struct Encoders {
    pub key: Option<Encoder>,
    pub value: Option<Encoder>,
    /// The number of bytes encoded so far, which `max_bytes` limits. A schema's defaults can expand even `{}` into a
    /// large record.
    pub bytes: usize,
    pub max_bytes: usize,
}

impl Encoders {
    /// Returns the schema of a part, if it has one.
    pub fn of(&self, part: Part) -> Option<&Encoder> {
        match part {
            Part::Key => self.key.as_ref(),
            Part::Value => self.value.as_ref(),
        }
    }

    /// Returns what is stored for the text of a key or value.
    pub fn encode(&mut self, part: Part, text: &str) -> Result<Vec<u8>, String> {
        self.encode_as(part, text, &Choices::default())
    }

    /// Returns the bytes to store for the text of a key or value. `own` has the Protobuf message or the Avro branches
    /// that the record itself names.
    pub(super) fn encode_as(&mut self, part: Part, text: &str, own: &Choices) -> Result<Vec<u8>, String> {
        let Some(Encoder { id, schema, message }) = self.of(part) else { return Ok(text.into()) };
        if self.bytes > self.max_bytes {
            return Err(format!("the records exceed {} bytes after encoding: send fewer", self.max_bytes));
        }

        let mut bytes = frame::prefix(*id).to_vec();
        let message = own.message.as_deref().or(message.as_deref());
        let encoded = schema.encode_with_branches(text, message, own.branches.as_deref(), &mut bytes);
        encoded.map_err(|why| format!("the {} does not fit schema {id}: {why}", part.name()))?;
        self.bytes += bytes.len();
        Ok(bytes)
    }

    /// Whether a record header with this name carries a schema id that would conflict with the prefix that these
    /// encoders write.
    pub(super) fn replaces_header(&self, name: &str) -> bool {
        [Part::Key, Part::Value].into_iter().any(|part| part.header() == name && self.of(part).is_some())
    }
}
