//! How a key or value names its schema.
//!
//! ```text
//! 0, id (4 bytes, big-endian)  or  1, GUID (16 bytes);  Protobuf: the position of the message;  the payload
//! ```
//!
//! If the record has the header of the [`Part`], that holds all but the payload.

use std::borrow::Cow;
use std::fmt;

use uuid::Uuid;

use crate::RecordError;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SchemaId {
    Id(i32),
    Guid(Uuid),
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SchemaId::Id(id) => write!(f, "id {id}"),
            SchemaId::Guid(guid) => write!(f, "GUID {guid}"),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Part {
    Key,
    Value,
}

impl Part {
    pub fn name(self) -> &'static str {
        match self {
            Part::Key => "key",
            Part::Value => "value",
        }
    }

    /// Returns the name of the record header that holds this part's schema id. The last header of that name counts.
    pub fn header(self) -> &'static str {
        match self {
            Part::Key => "__key_schema_id",
            Part::Value => "__value_schema_id",
        }
    }
}

/// Splits a key or value into its schema id and the payload for [`crate::Schema::decode`]. `header` is the value of the
/// record's last [`Part::header`].
pub fn split<'a>(bytes: &'a [u8], header: Option<&[u8]>) -> Result<(SchemaId, Cow<'a, [u8]>), RecordError> {
    let Some(header) = header else {
        let (id, payload) = read_id(bytes, "it")?;
        return Ok((id, payload.into()));
    };
    Ok(match read_id(header, "its header")? {
        (id, []) => (id, bytes.into()),
        (id, position) => (id, [position, bytes].concat().into()),
    })
}

/// Returns the magic byte and the schema id that go before the output of [`crate::Schema::encode`].
pub fn prefix(id: i32) -> [u8; 5] {
    let [a, b, c, d] = id.to_be_bytes();
    [0, a, b, c, d]
}

fn read_id<'a>(bytes: &'a [u8], place: &str) -> Result<(SchemaId, &'a [u8]), RecordError> {
    let id = match bytes {
        [0, rest @ ..] => rest.split_first_chunk().map(|(id, rest)| (SchemaId::Id(i32::from_be_bytes(*id)), rest)),
        [1, rest @ ..] => rest.split_first_chunk().map(|(guid, rest)| (SchemaId::Guid(Uuid::from_bytes(*guid)), rest)),
        [first, ..] => {
            return Err(RecordError(format!("{place} names no schema: its first byte is {first}, and not 0 or 1")));
        }
        [] => None,
    };
    match id {
        Some((SchemaId::Id(id @ ..=0), _)) => {
            Err(RecordError(format!("{place} names no schema: its id would be {id}, and ids start at 1")))
        }
        Some(id) => Ok(id),
        None => Err(RecordError(format!("{place} names no schema: {} bytes are too few for an id", bytes.len()))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_is_in_the_prefix_or_in_the_header() {
        let guid = [[1].as_slice(), &[7; 16]].concat();
        assert_eq!(split(b"\0\0\0\x01\x02ab", None), Ok((SchemaId::Id(258), b"ab".into())));
        assert_eq!(split(b"ab", Some(&prefix(258))), Ok((SchemaId::Id(258), b"ab".into())));
        assert_eq!(split(b"ab", Some(b"\0\0\0\0\x01\x02\x04")), Ok((SchemaId::Id(1), b"\x02\x04ab".into())));
        assert_eq!(split(b"", Some(&guid)), Ok((SchemaId::Guid(Uuid::from_bytes([7; 16])), b"".into())));
    }

    #[test]
    fn other_bytes_name_no_schema() {
        for bytes in [b"".as_slice(), b"\0\0\0\0", b"\x01\0\0\0\0", b"{\"a\":1}"] {
            assert!(split(bytes, None).unwrap_err().0.starts_with("it names no schema"));
            assert!(split(&prefix(1), Some(bytes)).unwrap_err().0.starts_with("its header names no schema"));
        }
    }

    /// Kafka's `LongSerializer` starts a small key with five zeros, so each such key failed with "there is no schema with id 0".
    #[test]
    fn an_id_below_1_names_no_schema() {
        for (key, id) in [(7_i64, 0), (0xff_ffff, 0), (0xff_ffff_ff00_0000, -1)] {
            let message = format!("it names no schema: its id would be {id}, and ids start at 1");
            assert_eq!(split(&key.to_be_bytes(), None), Err(RecordError(message)));
        }
        assert!(split(b"ab", Some(&prefix(0))).unwrap_err().0.starts_with("its header names no schema"));
    }
}
