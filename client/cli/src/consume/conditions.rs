//! The flags of `consume` and `topic copy` that filter records, as the parameters of the HTTP routes do.

use bytes::Bytes;
use highwater_client::ConsumerRecord;
use highwater_common::json::command_line::Decoding;
use highwater_filter::Filter;
use highwater_protocol::records::record::Record;

use crate::failure::Failure;
use crate::output;

/// The ids of the flags of [`Conditions`]. Groups allow none, because they would consume what is not printed.
pub(super) const FLAGS: [&str; 4] = ["with_key", "with_text", "with_header", "with_field"];

/// Conditions that a record must all meet.
#[derive(clap::Args, Clone, Default, Debug)]
pub(crate) struct Conditions {
    /// Take only records with exactly this key.
    #[arg(long = "key", value_name = "KEY")]
    with_key: Option<String>,
    /// Take only records that contain this text in their key, value or headers; repeat for several.
    #[arg(long = "text", value_name = "TEXT")]
    with_text: Vec<String>,
    /// Take only records with this header; repeat for several.
    #[arg(long = "header", value_name = "NAME[=VALUE]")]
    with_header: Vec<String>,
    /// Take only records whose JSON value meets a comparison, as in 'price > 400'; repeat for several.
    #[arg(long = "where", value_name = "COMPARISON")]
    with_field: Vec<String>,
}

impl Conditions {
    /// Returns each kind of condition with its texts.
    pub(crate) fn by_kind(&self) -> [(&'static str, &[String]); 4] {
        [
            ("key", self.with_key.as_slice()),
            ("text", self.with_text.as_slice()),
            ("header", self.with_header.as_slice()),
            ("where", self.with_field.as_slice()),
        ]
    }

    /// Whether a condition looks at more than the key, and so may differ between the records of one key.
    pub(crate) fn looks_beyond_key(&self) -> bool {
        [&self.with_text, &self.with_header, &self.with_field].iter().any(|texts| !texts.is_empty())
    }

    /// Returns only the condition on the key.
    pub(crate) fn on_key(&self) -> Self {
        Self { with_key: self.with_key.clone(), ..Self::default() }
    }

    pub(crate) fn filter(&self) -> Result<Filter, Failure> {
        let mut filter = Filter::default();
        for (kind, texts) in self.by_kind() {
            for text in texts {
                filter
                    .add(kind, text)
                    .map_err(|why| Failure::Usage(format!("--{kind} {}: {why}", output::escaped(text))))?;
            }
        }
        Ok(filter)
    }
}

/// Whether a record passes a filter. A key that was decoded to a JSON string is compared without its quotes.
pub(crate) fn passes(filter: &Filter, record: &ConsumerRecord, key_decoding: &Decoding) -> bool {
    if filter.is_empty() {
        return true;
    }
    let mut key = record.key.clone();
    if matches!(key_decoding, Decoding::Done(..))
        && let Ok(text) = serde_json::from_slice::<String>(record.key.as_deref().unwrap_or_default())
    {
        key = Some(Bytes::from(text));
    }
    filter.matches(&Record { key, value: record.value.clone(), headers: record.headers.clone(), ..Record::default() })
}
