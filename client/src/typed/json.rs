//! Values as JSON, through serde.

use serde::{Deserialize, Serialize};

use super::DecodeError;
use crate::error::{Error, Kind};
use crate::record::{ConsumerRecord, Record};

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

impl Record {
    /// Sets the value to this one, as JSON. Needs the feature `json`.
    ///
    /// Fails only for a type that JSON cannot hold, such as a map whose keys are structs.
    pub fn json<T: Serialize + ?Sized>(self, value: &T) -> Result<Self, Error> {
        match serde_json::to_vec(value) {
            Ok(bytes) => Ok(self.value(bytes)),
            Err(error) => {
                let message = format!("cannot write {} as JSON: {error}", std::any::type_name::<T>());
                Err(Error::new(Kind::Config, message).with_source(error))
            }
        }
    }
}

impl ConsumerRecord {
    /// Decodes the value from JSON. An `Option` is `None` for a tombstone. Needs the feature `json`.
    pub fn json<'a, T: Deserialize<'a>>(&'a self) -> Result<T, DecodeError> {
        let bytes = self.value.as_deref().unwrap_or(b"null");
        let text = bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes);
        serde_json::from_slice(text).map_err(|error| DecodeError::new::<T>(self, reason(self.value.as_deref(), &error)))
    }
}

fn reason(value: Option<&[u8]>, error: &serde_json::Error) -> String {
    match value {
        None => "it is a tombstone, without a value; decode it as an Option".to_owned(),
        Some([0, 0, _, _, _, ..]) => "it begins like a value with a schema; decode it with registry::Codec".to_owned(),
        Some([0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [b'{', 0, ..] | [0, b'{', ..]) => {
            "it is UTF-16, and JSON must be UTF-8".to_owned()
        }
        Some(_) => error.to_string(),
    }
}
