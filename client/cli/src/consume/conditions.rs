//! The flags of `consume` that filter records, as the parameters of the HTTP routes do.

use bytes::Bytes;
use highwater_client::ConsumerRecord;
use highwater_common::json::command_line::Decoding;
use highwater_filter::Filter;
use highwater_protocol::records::record::Record;

use crate::failure::Failure;
use crate::output;

/// Conditions that a printed record must all meet. Groups have none, because they would consume what is not printed.
#[derive(clap::Args, Clone, Debug)]
pub(super) struct Conditions {
    /// Print only records with exactly this key.
    #[arg(long = "key", value_name = "KEY", conflicts_with_all = ["group", "share"])]
    with_key: Option<String>,
    /// Print only records that contain this text in their key, value or headers; repeat for several.
    #[arg(long = "text", value_name = "TEXT", conflicts_with_all = ["group", "share"])]
    with_text: Vec<String>,
    /// Print only records with this header; repeat for several.
    #[arg(long = "header", value_name = "NAME[=VALUE]", conflicts_with_all = ["group", "share"])]
    with_header: Vec<String>,
    /// Print only records whose JSON value meets a comparison, as in 'price > 400'; repeat for several.
    #[arg(long = "where", value_name = "COMPARISON", conflicts_with_all = ["group", "share"])]
    with_field: Vec<String>,
}

impl Conditions {
    pub(super) fn filter(&self) -> Result<Filter, Failure> {
        let mut filter = Filter::default();
        for (kind, texts) in [
            ("key", self.with_key.as_slice()),
            ("text", self.with_text.as_slice()),
            ("header", self.with_header.as_slice()),
            ("where", self.with_field.as_slice()),
        ] {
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
pub(super) fn passes(filter: &Filter, record: &ConsumerRecord, key_decoding: &Decoding) -> bool {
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
