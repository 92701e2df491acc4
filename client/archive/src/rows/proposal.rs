//! Proposes columns for the format `json` from a sample of values.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use highwater_iceberg::Type;
use highwater_schema::Outline;

use super::columns::DECIMAL_DIGITS;
use super::format::json_names;
use super::json::{BYTE_ORDER_MARK, Json, Kind, is_number};
use super::{DeclaredColumn, number, scalar};
use crate::limits;

/// The first type that all values of a key fit is proposed.
const CANDIDATES: [(Kind, Outline); 7] = [
    (Kind::Boolean, Outline::Boolean),
    (Kind::Number, Outline::Long),
    (Kind::Number, Outline::Decimal { precision: DECIMAL_DIGITS, scale: 0 }),
    (Kind::Number, Outline::Double),
    (Kind::String, Outline::Timestamp),
    (Kind::String, Outline::LocalTimestamp),
    (Kind::String, Outline::Date),
];

/// What the sample has at one path, beside nulls.
#[derive(Default)]
struct Observed {
    /// Counts the paths in the order in which they first came.
    rank: usize,
    values: usize,
    objects: usize,
    /// Objects and arrays.
    nested: usize,
    /// Without quotes, or such as `"NaN"`.
    numbers: usize,
    /// Of the numbers with or without quotes that have no exponent: how many have so many digits after the point.
    scales: BTreeMap<usize, usize>,
    /// The most that they have before it.
    whole_digits: usize,
    is_ruled_out: [bool; CANDIDATES.len()],
    inner: HashMap<String, Observed>,
}

/// Returns a column for each of the most frequent keys, also in inner objects. It ignores values that are no JSON objects.
pub fn propose(sample: &[&[u8]]) -> Vec<DeclaredColumn> {
    let mut root = Observed::default();
    let mut paths = 0;
    let mut tokens = Vec::new();
    for value in sample {
        if let Ok(json) = Json::parse(value.strip_prefix(BYTE_ORDER_MARK).unwrap_or(value), &mut tokens) {
            root.observe(json, 0, &mut paths);
        }
    }

    let mut leaves = Vec::new();
    root.collect(&[], &mut leaves);
    leaves.sort_by_key(|(_, observed)| (Reverse(observed.values), observed.rank));
    leaves.truncate(limits::PROPOSED_COLUMNS);

    // A key's own name wins over one that is made of several keys, and that over one with a number.
    leaves.sort_by_key(|(path, observed)| (path.len(), observed.rank));
    let mut names = json_names();
    names.keep_free(leaves.iter().map(|(path, _)| path.join("_")));
    let mut by_rank = BTreeMap::new();
    for (path, observed) in leaves {
        let name = names.choose(&path.join("_"), &Type::String);
        by_rank.insert(observed.rank, DeclaredColumn { name, outline: observed.outline(), epoch_scale: None, path });
    }
    by_rank.into_values().collect()
}

/// Returns the columns that no JSON value of the sample has anything for. Without any JSON, there is nothing to tell.
pub fn unmatched<'a>(mut columns: Vec<&'a DeclaredColumn>, sample: &[&[u8]]) -> Vec<&'a DeclaredColumn> {
    let mut has_json = false;
    let mut tokens = Vec::new();
    for value in sample {
        if let Ok(json) = Json::parse(value.strip_prefix(BYTE_ORDER_MARK).unwrap_or(value), &mut tokens) {
            has_json = true;
            columns.retain(|column| column.path.iter().try_fold(json, |json, key| json.member(key)).is_none());
        }
    }
    if has_json { columns } else { Vec::new() }
}

impl Observed {
    fn observe(&mut self, json: Json<'_>, level: usize, paths: &mut usize) {
        self.values += 1;
        self.nested += usize::from(matches!(json.kind(), Kind::Object | Kind::Array));
        self.numbers += usize::from(json.is_double());
        self.count_digits(&json.content());

        for (is_ruled_out, (kind, outline)) in self.is_ruled_out.iter_mut().zip(&CANDIDATES) {
            // A number such as `10.0` is whole only by chance.
            let is_fraction =
                *kind == Kind::Number && *outline != Outline::Double && json.raw().contains(['.', 'e', 'E']);
            let fits = || match outline {
                Outline::Double => number::double(json.raw()).is_some(),
                _ => scalar::convert(json, outline).is_some(),
            };
            *is_ruled_out = *is_ruled_out || json.kind() != *kind || is_fraction || !fits();
        }
        if json.kind() != Kind::Object || level == limits::PROPOSED_LEVELS {
            return;
        }

        self.objects += 1;
        for (key, value) in json.members().filter(|(_, value)| value.kind() != Kind::Null) {
            let key = key.content();
            if !self.inner.contains_key(&*key) && *paths < limits::SAMPLED_KEYS && is_printable(&key) {
                *paths += 1;
                self.inner.insert(key.to_string(), Observed { rank: *paths, ..Observed::default() });
            }
            if let Some(inner) = self.inner.get_mut(&*key) {
                inner.observe(value, level + 1, paths);
            }
        }
    }

    /// An object with very many keys is most likely a map, and stays one column.
    fn collect<'a>(&'a self, path: &[String], leaves: &mut Vec<(Vec<String>, &'a Observed)>) {
        for (key, inner) in &self.inner {
            let path = [path, std::slice::from_ref(key)].concat();
            if inner.objects == inner.values && (1..=limits::PROPOSED_INNER_KEYS).contains(&inner.inner.len()) {
                inner.collect(&path, leaves);
            } else {
                leaves.push((path, inner));
            }
        }
    }

    fn count_digits(&mut self, text: &str) {
        if is_number(text) && !text.contains(['e', 'E']) {
            let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
            self.whole_digits = self.whole_digits.max(whole.len());
            *self.scales.entry(fraction.len()).or_default() += 1;
        }
    }

    fn outline(&self) -> Outline {
        for ((_, outline), is_ruled_out) in CANDIDATES.into_iter().zip(self.is_ruled_out) {
            if !is_ruled_out {
                return outline;
            }
        }

        if let Some(decimal) = self.decimal() {
            decimal
        } else if self.nested > 0 {
            Outline::Json
        } else if self.numbers == self.values {
            // As text, they would be compared wrongly without a warning.
            Outline::Double
        } else {
            Outline::String
        }
    }

    /// Strings alone count only if they look like prices, which a decimal prints as they are. Others may be ids or versions.
    fn decimal(&self) -> Option<Outline> {
        let (&scale, &with_that_scale) = self.scales.last_key_value()?;
        let are_prices = scale >= 2 && with_that_scale == self.values;
        let are_numbers = self.numbers > 0 && self.scales.values().sum::<usize>() == self.values;
        let fits = self.whole_digits + scale <= DECIMAL_DIGITS as usize;
        (fits && (are_prices || are_numbers))
            .then_some(Outline::Decimal { precision: DECIMAL_DIGITS, scale: scale as u32 })
    }
}

/// A proposal is shown on a terminal, and the names of three levels have to fit into one.
fn is_printable(key: &str) -> bool {
    key.len() < limits::COLUMN_NAME_BYTES / limits::PROPOSED_LEVELS - 2 && !key.contains(char::is_control)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::Format;

    fn proposed(sample: &[&str]) -> Vec<String> {
        let columns = propose(&sample.iter().map(|value| value.as_bytes()).collect::<Vec<_>>());
        Format::Json(columns.clone()).first_schema().unwrap();
        columns.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_key_gets_the_narrowest_type_that_all_its_values_fit() {
        let sample = [
            r#"{"id":1,"price":10.0,"at":"2026-01-01T00:00:00Z","user":{"id":"7","new":true},"tags":[],"odd":1,"no":null}"#,
            r#"{"id":2,"price":3,"day":"2026-01-01","user":null,"odd":"x","big":18446744073709551615}"#,
            "[1]",
            "no JSON",
        ];
        let expected = "id:long=/id price:double=/price at:timestamptz=/at user_id:string=/user/id user_new:boolean=/user/new \
                        tags:json=/tags odd:string=/odd day:date=/day big:decimal(38,0)=/big";
        assert_eq!(proposed(&sample).join(" "), expected);
    }

    #[test]
    fn names_that_are_taken_get_a_number() {
        let sample = [r#"{"value":1,"ID":1,"id":1,"Kafka_Key":1,"":1,"a/b.c":1,"\u001b[2J":1}"#];
        let expected =
            "value_2:long=/value ID:long=/ID id_2:long=/id Kafka_Key_2:long=/Kafka_Key _2:long=/ a/b.c:long=/a~1b.c";
        assert_eq!(proposed(&sample).join(" "), expected);
    }

    #[test]
    fn keys_that_are_data_do_not_crowd_out_the_others() {
        let values: Vec<_> = (0..200).map(|n| format!(r#"{{"k{n}":1,"stock":{{"sku{n}":1}},"id":1}}"#)).collect();
        let columns = proposed(&values.iter().map(String::as_str).collect::<Vec<_>>());
        assert_eq!(columns.len(), limits::PROPOSED_COLUMNS);
        assert_eq!(columns[1..3], ["stock:json=/stock", "id:long=/id"]);
    }

    #[test]
    fn a_key_at_the_top_keeps_its_name() {
        let sample = [r#"{"order":{"status":1},"order_status":1,"order_status_2":1}"#];
        let expected =
            "order_status_3:long=/order/status order_status:long=/order_status order_status_2:long=/order_status_2";
        assert_eq!(proposed(&sample).join(" "), expected);
    }

    #[test]
    fn prices_and_long_numbers_are_decimals() {
        let sample = [
            r#"{"price":"9.99","exact":0.12345678901234567891,"mixed":"7","version":"1.10"}"#,
            r#"{"price":"100.50","exact":1,"mixed":8.5,"version":"1.9"}"#,
        ];
        let expected =
            "price:decimal(38,2)=/price exact:decimal(38,20)=/exact mixed:decimal(38,1)=/mixed version:string=/version";
        assert_eq!(proposed(&sample).join(" "), expected);
        assert_eq!(proposed(&[r#"{"a":1.5}"#, r#"{"a":"NaN"}"#]), ["a:double=/a"]);
    }
}
