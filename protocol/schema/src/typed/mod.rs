//! Between records and the Rust types of an application, through serde.
//!
//! A type may hold each value in the form that it has in JSON, or in the one that it has in the record: a time as text
//! or as a number, bytes in base64 or as they are.

mod datum;
mod deserializer;
mod error;
mod serializer;
#[cfg(test)]
mod tests;

pub(crate) use self::datum::{Budget, Datum, Member};
pub(crate) use self::deserializer::from_datum;
pub use self::error::{ReadError, ReadErrorKind};
pub(crate) use self::serializer::{as_bytes, as_variant, to_json};

/// Whether the variant of a Rust enum stands for a name of the schema: `GiftCard` does for `gift_card`.
pub(crate) fn is_variant_of(variant: &str, name: &str) -> bool {
    letters(variant).eq(letters(name))
}

fn letters(name: &str) -> impl Iterator<Item = u8> {
    name.bytes().filter(|byte| *byte != b'_').map(|byte| byte.to_ascii_lowercase())
}
