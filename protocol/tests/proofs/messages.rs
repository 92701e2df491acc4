//! A table of all messages, so that tests can use each without naming its type.

use std::path::Path;
use std::sync::LazyLock;

use bytes::{Bytes, BytesMut};
use highwater_codegen::spec::Message as Spec;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::message::{self, Message};
use highwater_protocol::testing::Chance;
use highwater_protocol::wire::{Reader, Writer};
use kafka_protocol::messages as theirs;
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Message as TheirMessage};

/// A request or a response with functions that hide its type.
pub(crate) struct Entry {
    pub(crate) key: ApiKey,
    pub(crate) is_request: bool,
    /// The parsed spec.
    pub(crate) spec: &'static Spec,
    /// Decodes a complete body with this crate.
    pub(crate) decode: fn(BytesMut, i16) -> Result<(), DecodeError>,
    /// Decodes and encodes a body with this crate.
    pub(crate) recode: fn(&[u8], i16) -> Result<Bytes, DecodeError>,
    /// Encodes and decodes a random value. Returns whether it is unchanged, and its encoded size.
    pub(crate) round_trips: fn(&mut Chance, i16) -> (bool, usize),
    /// The versions that the other crate supports.
    pub(crate) their_versions: (i16, i16),
    /// Decodes and encodes a body with the other crate.
    pub(crate) their_recode: fn(&[u8], i16) -> Result<Bytes, String>,
    /// Returns the other crate's header version.
    pub(crate) their_header: fn(i16) -> i16,
    /// Encodes the other crate's default value.
    pub(crate) their_default: fn(i16) -> Result<Bytes, String>,
}

impl Entry {
    /// Returns message and version for the text of an assertion.
    pub(crate) fn at(&self, version: i16) -> String {
        format!("{} version {version}", self.spec.name)
    }

    /// Returns all supported versions.
    pub(crate) fn versions(&self) -> std::ops::RangeInclusive<i16> {
        let (low, high) = self.key.versions();
        low..=high
    }
}

macro_rules! entries {
    ($($request:ident, $response:ident, $origin:ident;)*) => {
        vec![$(
            entry_of!($origin, $request, true),
            entry_of!($origin, $response, false),
        )*]
    };
}

macro_rules! entry_of {
    (kafka, $message:ident, $is_request:expr) => {
        entry::<message::$message, theirs::$message>($is_request)
    };
    (highwater, $message:ident, $is_request:expr) => {
        own_entry::<message::$message>($is_request)
    };
}

/// All messages by API key, each request before its response.
pub(crate) static ALL: LazyLock<Vec<Entry>> = LazyLock::new(|| highwater_protocol::with_all_messages!(entries));

static SPECS: LazyLock<Vec<Spec>> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("specs/messages");
    highwater_codegen::messages(&folder).expect("specs parse")
});

fn entry<M: Message, T: TheirMessage + HeaderVersion + Decodable + Encodable + Default>(is_request: bool) -> Entry {
    Entry {
        their_versions: (T::VERSIONS.min, T::VERSIONS.max),
        their_recode: |bytes, version| {
            let mut left = Bytes::copy_from_slice(bytes);
            let value = T::decode(&mut left, version).map_err(|error| error.to_string())?;
            if !left.is_empty() {
                return Err(format!("{} bytes left", left.len()));
            }
            their_bytes(&value, version)
        },
        their_header: T::header_version,
        their_default: |version| their_bytes(&T::default(), version),
        ..own_entry::<M>(is_request)
    }
}

/// Returns the entry of a message of which the other crate has no version.
fn own_entry<M: Message>(is_request: bool) -> Entry {
    let spec = SPECS.iter().find(|spec| spec.key == M::KEY.number() && spec.is_request == is_request);
    Entry {
        key: M::KEY,
        is_request,
        spec: spec.expect("each message has a spec"),
        decode: |bytes, version| decode::<M>(bytes, version).map(drop),
        recode: |bytes, version| {
            let value = decode::<M>(BytesMut::from(bytes), version)?;
            Ok(encode(&value, version))
        },
        round_trips: |chance, version| {
            let value = M::sample(chance, version);
            let bytes = encode(&value, version);
            let size = bytes.len();
            (decode::<M>(BytesMut::from(&bytes[..]), version).as_ref() == Ok(&value), size)
        },
        their_versions: (0, -1),
        their_recode: |_, _| Err("the other crate lacks the message".to_owned()),
        their_header: |_| -1,
        their_default: |_| Err("the other crate lacks the message".to_owned()),
    }
}

fn decode<M: Message>(bytes: BytesMut, version: i16) -> Result<M, DecodeError> {
    let mut reader = Reader::new(bytes);
    let value = M::decode(&mut reader, version)?;
    reader.finish()?;
    Ok(value)
}

fn encode<M: Message>(value: &M, version: i16) -> Bytes {
    let mut writer = Writer::new();
    value.encode(&mut writer, version).expect("a value that the version carries");
    let length = writer.total_len();
    let bytes = writer.into_bytes();
    assert_eq!(bytes.len(), length, "the length that goes in front of a frame");
    bytes
}

fn their_bytes<T: Encodable>(value: &T, version: i16) -> Result<Bytes, String> {
    let mut out = BytesMut::new();
    value.encode(&mut out, version).map_err(|error| error.to_string())?;
    Ok(out.freeze())
}
