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
            entry::<message::$request>(true),
            entry::<message::$response>(false),
        )*]
    };
}

/// All messages by API key, each request before its response.
pub(crate) static ALL: LazyLock<Vec<Entry>> = LazyLock::new(|| highwater_protocol::with_all_messages!(entries));

static SPECS: LazyLock<Vec<Spec>> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("specs/messages");
    highwater_codegen::messages(&folder).expect("specs parse")
});

fn entry<M: Message>(is_request: bool) -> Entry {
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
