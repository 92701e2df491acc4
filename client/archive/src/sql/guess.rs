//! Chooses the format of a topic that has no table.

use serde_json::value::RawValue;

use crate::rows::{Format, Record, propose};

/// Returns the format that most of these values have. The others still become rows, with their errors.
pub fn guess_format(sample: &[&[u8]]) -> Format {
    let most = |is_so: &dyn Fn(&[u8]) -> bool| 2 * sample.iter().filter(|value| is_so(value)).count() > sample.len();
    if most(&|value| Record { value: Some(value), ..Record::default() }.schema_id().is_some()) {
        return Format::Schema;
    }
    let columns = propose(sample);
    if sample.is_empty() || !columns.is_empty() || most(&|value| serde_json::from_slice::<&RawValue>(value).is_ok()) {
        return Format::Json(columns);
    }
    Format::Raw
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
