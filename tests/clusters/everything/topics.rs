//! The topics of the test, and the values that they take.

use bytes::Bytes;

/// The partitions of each topic at the start.
pub(super) const PARTITIONS: i32 = 2;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Topic {
    /// Is trimmed, and gets more partitions.
    Plain,
    Compacted,
    /// Keeps only its newest records on the disks. Is archived and trimmed, and gets more partitions.
    Tiered,
    /// Is written only in transactions. They also write to `Compacted` and `Tiered`.
    Transactional,
    /// Takes only Avro of a registered schema. Is archived.
    Validated,
    /// Is deleted and created again.
    Recreated,
}

impl Topic {
    pub(super) const ALL: [Self; 6] =
        [Self::Plain, Self::Compacted, Self::Tiered, Self::Transactional, Self::Validated, Self::Recreated];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::Compacted => "compacted",
            Self::Tiered => "tiered",
            Self::Transactional => "transactional",
            Self::Validated => "validated",
            Self::Recreated => "recreated",
        }
    }

    pub(super) fn named(name: &str) -> Self {
        let topic = Self::ALL.into_iter().find(|topic| topic.name() == name);
        topic.unwrap_or_else(|| panic!("a record comes from the unknown topic {name}"))
    }

    /// Returns the command that creates it. Short segments give compaction and tiering work every few seconds.
    pub(super) fn create_command(self) -> String {
        let settings = match self {
            Self::Compacted => "-c cleanup.policy=compact -c segment.ms=2000 -c min.cleanable.dirty.ratio=0.05",
            Self::Tiered => "-c remote.storage.enable=true -c segment.ms=2000 -c local.retention.bytes=0",
            Self::Validated => "-c confluent.value.schema.validation=true",
            Self::Plain | Self::Transactional | Self::Recreated => "",
        };
        format!("topic create {} -p {PARTITIONS} -r 3 --if-not-exists {settings}", self.name())
    }

    /// Returns the text in a value of this topic.
    pub(super) fn text_of(self, value: &[u8]) -> String {
        let text = if self == Self::Validated { Schema::text_in(value) } else { value };
        String::from_utf8_lossy(text).into_owned()
    }
}

/// A version of the schema of `Topic::Validated`: a text, and one more number with each version.
#[derive(Clone, Copy, Default)]
pub(super) struct Schema {
    pub(super) id: u32,
    pub(super) numbers: usize,
}

impl Schema {
    /// A magic byte and the id of the schema come before the Avro.
    const PREFIX_BYTES: usize = 5;

    pub(super) fn definition(numbers: usize) -> String {
        let mut fields = vec![serde_json::json!({ "name": "text", "type": "string" })];
        for number in 0..numbers {
            fields.push(serde_json::json!({ "name": format!("number_{number}"), "type": "long", "default": 0 }));
        }
        serde_json::json!({ "type": "record", "name": "Note", "fields": fields }).to_string()
    }

    pub(super) fn encode(self, text: &str) -> Bytes {
        assert!(text.len() < 64, "Avro doubles a length, and this one has to fit into seven bits");
        let mut value = vec![0];
        value.extend(self.id.to_be_bytes());
        value.push(text.len() as u8 * 2);
        value.extend(text.as_bytes());
        value.extend(vec![0; self.numbers]);
        value.into()
    }

    fn text_in(value: &[u8]) -> &[u8] {
        let (length, rest) = value[Self::PREFIX_BYTES..].split_first().expect("Avro follows the prefix");
        &rest[..usize::from(length / 2)]
    }
}
