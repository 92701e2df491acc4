//! Errors of decoding and encoding.

use crate::api::UnknownVersion;

/// Bytes that are not a valid message. Close the connection that they came from.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum DecodeError {
    /// The bytes end before the value does.
    #[error("{wanted} bytes expected, {left} left")]
    Short {
        /// The bytes that the value needs.
        wanted: usize,
        /// The bytes that are left.
        left: usize,
    },
    /// A length below -1, a null that is not allowed, or a string above 32,767 bytes.
    #[error("invalid length {0}: below -1, a null that is not allowed, or too long for a string")]
    BadLength(i64),
    /// A variable-length integer with too many bytes.
    #[error("a variable-length integer of more than {0} bytes")]
    LongVarint(usize),
    /// A string that is not UTF-8.
    #[error("the string is not valid UTF-8")]
    NotUtf8,
    /// An array with more elements than the remaining bytes can hold.
    #[error("{count} elements announced, but the {left} bytes left hold at most {most}")]
    TooManyElements {
        /// The number of elements that the message announces.
        count: usize,
        /// The bytes that are left.
        left: usize,
        /// The largest number of elements that the remaining bytes can hold.
        most: usize,
    },
    /// Decoding the message would allocate far more memory than its size justifies.
    #[error("decoding the message would allocate more than the limit of {0} bytes")]
    OverBudget(usize),
    /// Tagged fields that are out of order, repeated, or too many.
    #[error("tagged field {tag} is out of order, repeated, or one too many")]
    BadTag {
        /// The tag, or the number of tags if there are too many.
        tag: u32,
    },
    /// Bytes after the end of the message.
    #[error("{0} bytes after the end of the message")]
    Trailing(usize),
    /// A version that this crate does not support.
    #[error(transparent)]
    Version(#[from] UnknownVersion),
    /// A coordinator record in a version that only later releases write.
    #[error("unsupported version {version} of coordinator record type {kind}: a later release wrote it")]
    UnknownRecordVersion {
        /// The type of the record.
        kind: i16,
        /// The version of the record's value.
        version: i16,
    },
    /// An unknown API key.
    #[error("unknown API key {0}")]
    UnknownKey(i16),
    /// A frame length that is negative or above the limit.
    #[error("a frame of {length} bytes exceeds the limit of {limit} bytes")]
    FrameLength {
        /// The length that the frame announces.
        length: i64,
        /// The largest allowed length.
        limit: usize,
    },
}

/// A value that cannot be encoded in a version.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum EncodeError {
    /// The version lacks a field that has a value.
    #[error("version {version} cannot carry field {field}")]
    Missing {
        /// The name of the field that the version lacks.
        field: &'static str,
        /// The version in which the message was to be encoded.
        version: i16,
    },
    /// The version does not allow null in this field.
    #[error("version {version} does not allow null for field {field}")]
    Null {
        /// The name of the field that is null.
        field: &'static str,
        /// The version in which the message was to be encoded.
        version: i16,
    },
    /// The value is longer than its length prefix allows.
    #[error("{length} bytes or elements are too many for the field")]
    TooLong {
        /// The length in bytes or elements.
        length: usize,
    },
    /// A version that this crate does not support.
    #[error(transparent)]
    Version(#[from] UnknownVersion),
}

impl EncodeError {
    pub(crate) fn missing(field: &'static str, version: i16) -> Self {
        Self::Missing { field, version }
    }

    pub(crate) fn null(field: &'static str, version: i16) -> Self {
        Self::Null { field, version }
    }
}
