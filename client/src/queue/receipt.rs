//! A receipt, and its text: URL-safe base64 of
//!
//! ```text
//! version u8 | group tag 4 | topic id 16 | partition i32 | offset i64 | lock, up to 32 | checksum 4
//! ```

use std::fmt;
use std::str::FromStr;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use ring::digest::{SHA256, digest};
use uuid::Uuid;

use crate::error::{Error, Kind, Result};

const VERSION: u8 = 1;
/// The maximum length of a receipt's text.
const TEXT_BYTES: usize = 92;

/// Names one delivery of a record. It is not a secret: settling needs the same rights as receiving.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Receipt {
    /// A short hash of the group's id. The locks of two groups can look the same, so this keeps a receipt from
    /// finishing a record of another group.
    pub(super) group_tag: [u8; 4],
    pub(super) topic_id: Uuid,
    pub(super) partition: i32,
    pub(super) offset: i64,
    pub(super) lock: Bytes,
}

impl Receipt {
    /// Returns the id of the record's topic.
    pub fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    /// Returns the record's partition.
    pub fn partition(&self) -> i32 {
        self.partition
    }

    /// Returns the record's offset.
    pub fn offset(&self) -> i64 {
        self.offset
    }

    /// Returns whether the record was received by this group.
    pub fn is_of_group(&self, group: &str) -> bool {
        self.group_tag == tag(group.as_bytes())
    }

    fn decode(text: &str) -> Option<Self> {
        if text.len() > TEXT_BYTES {
            return None;
        }
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (fields, checksum) = bytes.split_last_chunk()?;
        if tag(fields) != *checksum {
            return None;
        }

        let (group_tag, rest) = fields.strip_prefix(&[VERSION])?.split_first_chunk()?;
        let (topic_id, rest) = rest.split_first_chunk()?;
        let (partition, rest) = rest.split_first_chunk()?;
        let (offset, lock) = rest.split_first_chunk()?;
        Some(Self {
            group_tag: *group_tag,
            topic_id: Uuid::from_bytes(*topic_id),
            partition: i32::from_be_bytes(*partition),
            offset: i64::from_be_bytes(*offset),
            lock: Bytes::copy_from_slice(lock),
        })
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut bytes = vec![VERSION];
        bytes.extend(self.group_tag);
        bytes.extend(self.topic_id.as_bytes());
        bytes.extend(self.partition.to_be_bytes());
        bytes.extend(self.offset.to_be_bytes());
        bytes.extend_from_slice(&self.lock);
        // Without it, one wrong letter could finish another record.
        bytes.extend(tag(&bytes));
        to.write_str(&URL_SAFE_NO_PAD.encode(bytes))
    }
}

impl FromStr for Receipt {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        Self::decode(text.trim()).ok_or_else(|| {
            let start: String = text.chars().take(TEXT_BYTES + 1).collect();
            Error::new(Kind::Config, format!("{start:?} is not a receipt: copy the whole receipt of a received record"))
        })
    }
}

/// Returns the first four bytes of the SHA-256 hash of `bytes`.
pub(super) fn tag(bytes: &[u8]) -> [u8; 4] {
    *digest(&SHA256, bytes).as_ref().first_chunk().expect("SHA-256 has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_exact_text_of_a_receipt_parses() {
        let (group_tag, lock) = (tag(b"billing"), Bytes::from_static(&[0xff; 32]));
        let receipt = Receipt { group_tag, topic_id: Uuid::from_u128(7), partition: 3, offset: 1 << 60, lock };
        let text = receipt.to_string();
        assert_eq!(text.len(), TEXT_BYTES);
        assert_eq!(format!(" {text}\r\n").parse::<Receipt>().expect("parses"), receipt);
        assert!(receipt.is_of_group("billing") && !receipt.is_of_group("shipping"));

        for at in 0..text.len() {
            let other = if &text[at..=at] == "x" { "y" } else { "x" };
            assert!(format!("{}{other}{}", &text[..at], &text[at + 1..]).parse::<Receipt>().is_err(), "letter {at}");
            assert!(text[..at].parse::<Receipt>().is_err(), "{at} letters");
        }
    }
}
