//! The filter `where`: compares one field of a JSON value, as in `price > 400`.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde::de::{Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

/// Maximum number of field names in a JSON path.
const PATH_NAMES: usize = 64;
/// Each comparison operator, with the orderings that satisfy it. `None` stands for comparing values of different types.
/// Longer operators come first.
const OPERATORS: [(&str, &[Option<Ordering>]); 7] = [
    ("==", &[Some(Ordering::Equal)]),
    ("!=", &[Some(Ordering::Less), Some(Ordering::Greater), None]),
    ("<=", &[Some(Ordering::Less), Some(Ordering::Equal)]),
    (">=", &[Some(Ordering::Greater), Some(Ordering::Equal)]),
    ("=", &[Some(Ordering::Equal)]),
    ("<", &[Some(Ordering::Less)]),
    (">", &[Some(Ordering::Greater)]),
];
const OPERATOR_SIGNS: [char; 4] = ['=', '!', '<', '>'];

/// A field, an operator and a literal.
pub struct Comparison {
    path: String,
    accepts: &'static [Option<Ordering>],
    literal: Literal,
}

enum Literal {
    Number(Decimal),
    Text(String),
    /// `true`, `false` or `null`.
    Word(String),
}

impl FromStr for Comparison {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FORM: &str = "write FIELD OPERATOR VALUE, as in price > 400; the operators are = != < <= > >=";
        let (path, rest) = text.split_at(text.find(OPERATOR_SIGNS).ok_or(FORM)?);
        let (operator, accepts) = OPERATORS.into_iter().find(|(operator, _)| rest.starts_with(operator)).ok_or(FORM)?;
        let path = path.trim().replace('[', ".").replace(']', "");
        let path = path.trim_start_matches("$.").trim_start_matches('.');
        let literal = rest[operator.len()..].trim();
        if path.is_empty() || literal.is_empty() || literal.starts_with(OPERATOR_SIGNS) {
            return Err(FORM);
        }
        const _: () = assert!(PATH_NAMES == 64, "the message names the limit");
        if path.split('.').count() > PATH_NAMES {
            return Err("a path has 64 names at most");
        }
        let literal = Literal::parse(literal, operator.starts_with(['<', '>']))?;
        Ok(Self { path: path.to_owned(), accepts, literal })
    }
}

impl Literal {
    fn parse(text: &str, is_ordered: bool) -> Result<Self, &'static str> {
        let in_single_quotes = text.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\''));
        let in_single_quotes = in_single_quotes.filter(|inner| !inner.contains('\'')).map(str::to_owned);
        if let Some(quoted) = serde_json::from_str(text).ok().or(in_single_quotes) {
            return Ok(Self::Text(quoted));
        }
        match Decimal::parse(text) {
            Some(number) => Ok(Self::Number(number)),
            None if text.contains(OPERATOR_SIGNS) => Err("write one comparison, and repeat `where` for another"),
            None if text.starts_with(['"', '\'']) => Err("the quotes around the text do not match"),
            None if is_ordered => Err("compare with a number such as 412.5, or with a text in quotes"),
            None if ["true", "false", "null"].contains(&text) => Ok(Self::Word(text.to_owned())),
            None => Ok(Self::Text(text.to_owned())),
        }
    }
}

impl Comparison {
    /// Whether a value is JSON, has the field, and the comparison holds.
    pub fn matches(&self, value: &[u8]) -> bool {
        let json = str::from_utf8(value).unwrap_or_default().trim_start_matches('\u{feff}');
        let Some(field) = find(json, &self.path) else { return false };
        let text = field.starts_with('"').then(|| serde_json::from_str::<String>(field).ok()).flatten();
        let outcome = match &self.literal {
            // Programs often write amounts and ids as text, so that they stay exact.
            Literal::Number(number) => Decimal::parse(text.as_deref().unwrap_or(field)).map(|own| own.compare(number)),
            Literal::Text(other) => text.map(|text| text.cmp(other)),
            Literal::Word(word) => (field == word).then_some(Ordering::Equal),
        };
        self.accepts.contains(&outcome)
    }
}

/// Returns the JSON at a path. A name may contain dots itself, as in `{"http.status":200}`.
fn find<'a>(json: &'a str, path: &str) -> Option<&'a str> {
    let mut parser = serde_json::Deserializer::from_str(json);
    let steps = parser.deserialize_any(FirstStep(path)).ok()?;
    parser.end().ok()?;
    steps.into_iter().find_map(|(length, value)| match path.get(length + 1..) {
        None => Some(value.get()),
        Some(rest) => find(value.get(), rest),
    })
}

/// A JSON visitor that finds the items of an array or object whose names begin a path, and returns them by the lengths
/// of their names. It keeps no other items, because a list of all items would be many times larger than the JSON.
struct FirstStep<'a>(&'a str);

impl<'de> Visitor<'de> for FirstStep<'_> {
    type Value = BTreeMap<usize, &'de RawValue>;

    fn expecting(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("an array or an object")
    }

    /// Finds nothing in a string. The default implementation would copy the whole string into an error.
    fn visit_str<E>(self, _: &str) -> Result<Self::Value, E> {
        Ok(BTreeMap::new())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        let name = self.0.split('.').next().unwrap_or_default();
        let wanted = name.parse::<usize>().ok();
        let mut index = 0;
        let mut steps = BTreeMap::new();
        while let Some(item) = items.next_element()? {
            if Some(index) == wanted {
                steps.insert(name.len(), item);
            }
            index += 1;
        }
        Ok(steps)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Self::Value, A::Error> {
        let mut steps = BTreeMap::new();
        while let Some(name) = fields.next_key::<String>()? {
            if self.0.strip_prefix(&name).is_some_and(|rest| rest.is_empty() || rest.starts_with('.')) {
                steps.insert(name.len(), fields.next_value()?);
            } else {
                fields.next_value::<IgnoredAny>()?;
            }
        }
        Ok(steps)
    }
}

/// A number of any size and precision: `sign × 0.digits × 10^exponent`. The digits neither begin nor end with a zero.
struct Decimal {
    sign: i8,
    exponent: i64,
    digits: String,
}

impl Decimal {
    fn parse(text: &str) -> Option<Self> {
        let (sign, text) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all = [whole, fraction].concat();
        if all.is_empty() || !all.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let exponent = i64::from(exponent.parse::<i32>().ok()?);
        let digits = all.trim_start_matches('0');
        if digits.is_empty() {
            return Some(Self { sign: 0, exponent: 0, digits: String::new() });
        }
        let exponent = exponent + i64::try_from(digits.len()).ok()? - i64::try_from(fraction.len()).ok()?;
        Some(Self { sign, exponent, digits: digits.trim_end_matches('0').to_owned() })
    }

    fn compare(&self, other: &Self) -> Ordering {
        let size = (self.exponent, &self.digits).cmp(&(other.exponent, &other.digits));
        self.sign.cmp(&other.sign).then(if self.sign < 0 { size.reverse() } else { size })
    }
}
