//! Proposes columns for the format `json` from the values that they are to hold.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use highwater_iceberg::Type;
use highwater_schema::Outline;

use super::columns::DECIMAL_DIGITS;
use super::format::json_names;
use super::json::{BYTE_ORDER_MARK, Json, Kind, Token, is_number};
use super::{DeclaredColumn, OPEN_SCALE, number, scalar};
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

/// Whole numbers with at most this many digits can grow a thousandfold, and still be exact as doubles.
const SMALL_DIGITS: usize = 12;

/// Statistics about the keys of sampled JSON values, including those of nested objects, from which columns are
/// proposed. Values that are not JSON objects are ignored.
#[derive(Default)]
pub struct Proposal {
    root: Observed,
    paths: usize,
    tokens: Vec<Token>,
}

/// Statistics about the non-null values at one JSON path.
#[derive(Default)]
struct Observed {
    /// The position of this path in the order in which the paths first appeared.
    rank: usize,
    values: usize,
    objects: usize,
    /// The number of values that are objects or arrays.
    nested: usize,
    /// The number of values that are unquoted numbers.
    numbers: usize,
    /// The numbers that a program may have printed for a double, and those such as `"NaN"`.
    doubles: usize,
    /// Counts the numbers, quoted or not, by their digits after the point.
    scales: BTreeMap<usize, usize>,
    /// The largest number of digits before the decimal point.
    whole_digits: usize,
    is_ruled_out: [bool; CANDIDATES.len()],
    inner: HashMap<String, Observed>,
}

impl Proposal {
    /// Creates a proposal from a sample of values.
    pub fn of(values: &[&[u8]]) -> Self {
        let mut proposal = Self::default();
        values.iter().for_each(|value| proposal.add(value));
        proposal
    }

    pub fn add(&mut self, value: &[u8]) {
        if let Ok(json) = Json::parse(value.strip_prefix(BYTE_ORDER_MARK).unwrap_or(value), &mut self.tokens) {
            self.root.observe(json, 0, &mut self.paths);
        }
    }

    /// Returns how many of the values were JSON.
    pub fn values(&self) -> usize {
        self.root.values
    }

    /// Returns a column for each of the most frequent keys, with the narrowest type that holds the values so far.
    pub fn exact_columns(&self) -> Vec<DeclaredColumn> {
        self.columns(|_, observed| observed.outline())
    }

    /// Returns a column for each of the most frequent keys, with types that are wide enough for a table, which must
    /// also hold later values.
    pub fn columns_with_headroom(&self) -> Vec<DeclaredColumn> {
        self.columns(|key, observed| observed.outline_with_headroom(key))
    }

    fn columns(&self, outline_of: fn(&str, &Observed) -> Outline) -> Vec<DeclaredColumn> {
        let mut leaves = Vec::new();
        self.root.collect(&[], &mut leaves);
        leaves.sort_by_key(|(_, observed)| (Reverse(observed.values), observed.rank));
        leaves.truncate(limits::PROPOSED_COLUMNS);

        // A key's own name wins over one that is made of several keys, and that over one with a number.
        leaves.sort_by_key(|(path, observed)| (path.len(), observed.rank));
        let mut names = json_names();
        names.keep_free(leaves.iter().map(|(path, _)| path.join("_")));
        let mut by_rank = BTreeMap::new();
        for (path, observed) in leaves {
            let name = names.choose(&path.join("_"), &Type::String);
            let outline = outline_of(path.last().expect("a leaf has a key"), observed);
            by_rank.insert(observed.rank, DeclaredColumn { name, outline, epoch_scale: None, path });
        }
        by_rank.into_values().collect()
    }
}

/// Returns the columns that no JSON value of the sample has anything for. Without any JSON, there is nothing to tell.
pub fn unmatched<'a>(mut columns: Vec<&'a DeclaredColumn>, sample: &[&[u8]]) -> Vec<&'a DeclaredColumn> {
    let mut has_json = false;
    let mut tokens = Vec::new();
    for value in sample {
        if let Ok(json) = Json::parse(value.strip_prefix(BYTE_ORDER_MARK).unwrap_or(value), &mut tokens) {
            has_json = true;
            columns.retain(|column| column.find(json).is_none());
        }
    }
    if has_json { columns } else { Vec::new() }
}

impl Observed {
    fn observe(&mut self, json: Json<'_>, level: usize, paths: &mut usize) {
        self.values += 1;
        self.nested += usize::from(matches!(json.kind(), Kind::Object | Kind::Array));
        let is_number = json.kind() == Kind::Number;
        let double = if is_number { number::double(json.raw()) } else { None };
        self.numbers += usize::from(is_number);
        self.doubles += usize::from(if is_number { double.is_some() } else { json.is_double() });
        self.count_digits(json);

        for (is_ruled_out, (kind, outline)) in self.is_ruled_out.iter_mut().zip(&CANDIDATES) {
            let fits = || match outline {
                Outline::Double => double.is_some_and(|double| number::keeps_digits(json.raw(), double)),
                // A number such as `10.0` is whole only by chance.
                _ if is_number && json.raw().contains(['.', 'e', 'E']) => false,
                _ => scalar::convert(json, outline).is_some(),
            };
            *is_ruled_out = *is_ruled_out || json.kind() != *kind || !fits();
        }
        if json.kind() != Kind::Object || level == limits::PROPOSED_LEVELS {
            return;
        }

        self.objects += 1;
        for (key, value) in json.members().filter(|(_, value)| value.kind() != Kind::Null) {
            let key = key.content();
            // The keys of a map get no columns, so they need not use up the limit.
            let is_below_limit =
                *paths < limits::SAMPLED_KEYS && (level == 0 || self.inner.len() <= limits::PROPOSED_INNER_KEYS);
            if !self.inner.contains_key(&*key) && is_below_limit && is_printable(&key) {
                *paths += 1;
                self.inner.insert(key.to_string(), Observed { rank: *paths, ..Observed::default() });
            }
            if let Some(inner) = self.inner.get_mut(&*key) {
                inner.observe(value, level + 1, paths);
            }
        }
    }

    /// Collects the paths that become columns, descending into nested objects. An object with very many keys is most
    /// likely a map, and stays one column.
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

    fn count_digits(&mut self, json: Json<'_>) {
        let text = json.content();
        if !is_number(&text) {
            return;
        }
        let (whole_digits, scale) = if !text.contains(['e', 'E']) {
            let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
            (whole.trim_start_matches('-').len(), fraction.len())
        } else if json.kind() == Kind::Number
            && let Some((whole_digits, scale)) = number::digits(&text)
        {
            (whole_digits as usize, scale as usize)
        } else {
            return;
        };
        self.whole_digits = self.whole_digits.max(whole_digits);
        *self.scales.entry(scale).or_default() += 1;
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
        } else if self.doubles == self.values {
            Outline::Double
        } else {
            Outline::String
        }
    }

    /// Returns a column type that is wide enough for later values too. Iceberg cannot later turn an integer into a
    /// fraction, or increase the scale of a decimal.
    fn outline_with_headroom(&self, key: &str) -> Outline {
        match self.outline() {
            exact if is_id(key) => exact,
            // Many programs write 20.0 as 20.
            Outline::Long if self.whole_digits <= SMALL_DIGITS => Outline::Double,
            Outline::Decimal { scale, .. } if scale > OPEN_SCALE && self.doubles == self.values => Outline::Double,
            Outline::Decimal { precision, scale } if scale < OPEN_SCALE => {
                Outline::Decimal { precision, scale: OPEN_SCALE.min(precision - self.whole_digits as u32) }
            }
            exact => exact,
        }
    }

    /// Returns a decimal type for the values, if they fit one. Values that are all strings qualify only if they look
    /// like prices, which a decimal prints unchanged; other strings may be ids or versions.
    fn decimal(&self) -> Option<Outline> {
        let (&scale, &with_that_scale) = self.scales.last_key_value()?;
        let are_prices = scale >= 2 && with_that_scale == self.values;
        let are_numbers = self.numbers > 0 && self.scales.values().sum::<usize>() == self.values;
        let fits = self.whole_digits + scale <= DECIMAL_DIGITS as usize;
        (fits && (are_prices || are_numbers))
            .then_some(Outline::Decimal { precision: DECIMAL_DIGITS, scale: scale as u32 })
    }
}

/// Whether a key is named like `id`, `user_id` or `userId`.
fn is_id(key: &str) -> bool {
    let last_word = key.rsplit(['_', '-', '.', ' ']).next().unwrap_or(key);
    last_word.eq_ignore_ascii_case("id") || key.ends_with("Id")
}

/// Whether a JSON key can be part of a proposed column name. It must have no control characters, because a proposal is
/// shown on a terminal, and be short enough that three nested keys fit into one name.
fn is_printable(key: &str) -> bool {
    key.len() < limits::COLUMN_NAME_BYTES / limits::PROPOSED_LEVELS - 2 && !key.contains(char::is_control)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::Format;

    fn proposal(sample: &[&str]) -> Proposal {
        Proposal::of(&sample.iter().map(|value| value.as_bytes()).collect::<Vec<_>>())
    }

    fn proposed(sample: &[&str]) -> Vec<String> {
        texts(proposal(sample).exact_columns())
    }

    fn texts(columns: Vec<DeclaredColumn>) -> Vec<String> {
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

    /// These were doubles, which changed their last digits.
    #[test]
    fn no_number_gets_a_type_that_rounds_it() {
        let sample = [
            r#"{"cents":99999999999999.99,"mixed":9007199254740993,"huge":9007199254740993}"#,
            r#"{"cents":0.5,"mixed":1e-3,"huge":1e300}"#,
        ];
        let expected = "cents:decimal(38,2)=/cents mixed:decimal(38,3)=/mixed huge:string=/huge";
        assert_eq!(proposed(&sample).join(" "), expected);
    }

    /// A table got `amount:long` while all amounts were whole, and later ones such as 19.99 were null.
    #[test]
    fn the_columns_of_a_table_leave_room() {
        let sample = [r#"{"amount":20,"price":"9.99","at":1799131310573,"userId":7,"rate":0.10000000000000001}"#];
        let expected =
            "amount:double=/amount price:decimal(38,9)=/price at:long=/at userId:long=/userId rate:double=/rate";
        assert_eq!(texts(proposal(&sample).columns_with_headroom()).join(" "), expected);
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
