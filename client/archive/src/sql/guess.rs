//! Chooses the format of a topic that has no table.

use serde_json::value::RawValue;

use crate::rows::{Format, Proposal, Record};

/// Returns the format that most of these values have. The others still become rows, with their errors.
pub fn guess_format(sample: &[&[u8]]) -> Format {
    if holds_for_most(sample, names_schema) {
        return Format::Schema;
    }
    let columns = Proposal::of(sample).exact_columns();
    if sample.is_empty() || !columns.is_empty() || holds_for_most(sample, is_json) {
        return Format::Json(columns);
    }
    Format::Raw
}

fn holds_for_most(sample: &[&[u8]], condition: fn(&[u8]) -> bool) -> bool {
    let matching = sample.iter().filter(|value| condition(value)).count();
    2 * matching > sample.len()
}

fn names_schema(value: &[u8]) -> bool {
    Record { value: Some(value), ..Record::default() }.schema_id().is_some()
}

fn is_json(value: &[u8]) -> bool {
    serde_json::from_slice::<&RawValue>(value).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_values_choose_the_format() {
        let name = |sample: &[&[u8]]| guess_format(sample).name();
        assert_eq!(name(&[b"\0\0\0\0\x01a", b"\0\0\0\0\x02", b"{}"]), "schema");
        assert_eq!(name(&[b"\0\0\0\0\x01a", b"[1]", b"2"]), "json");
        assert_eq!(name(&[b"a line", b"another", b"3"]), "raw");
        assert_eq!(guess_format(&[br#"{"id":1}"#]), Format::Json(vec!["id:long".parse().expect("a column")]));
    }
}
