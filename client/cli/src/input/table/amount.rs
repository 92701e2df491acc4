//! Numbers with a unit or another addition, such as `9,50 €`, `5%` or `(1,200)`. They stay text, but show the decimal mark.

use super::number::{DecimalMark, Number};

/// Unit and currency symbols. Digits next to one of them are an amount, not a version, a time or a list.
const UNITS: [char; 12] = ['%', '‰', '€', '$', '£', '¥', '₹', '₽', '₺', '₩', '₴', '°'];
/// Signs other than units that may precede the digits of an amount.
const SIGNS: &str = "+-−–(<>≤≥~±";
const MAX_AMOUNT_BYTES: usize = 40;
const MAX_UNIT_CHARACTERS: usize = 6;

pub(super) struct Amount {
    /// The decimal mark of the amount, if only one of point and comma can parse it.
    pub mark: Option<DecimalMark>,
    /// Whether the amount has one of the [`UNITS`] or a currency code.
    pub has_known_unit: bool,
}

impl Amount {
    pub(super) fn parse(cell: &str) -> Option<Self> {
        if cell.len() > MAX_AMOUNT_BYTES {
            return None;
        }
        let start = cell.bytes().position(|byte| byte.is_ascii_digit())?;
        let end = cell.bytes().rposition(|byte| byte.is_ascii_digit())? + 1;
        let digits = &cell[start..end];
        let before = cell[..start].trim_matches(|sign| SIGNS.contains(sign));
        let after = cell[end..].trim();

        let mark = match [DecimalMark::Point, DecimalMark::Comma].map(|mark| Number::parse(digits, mark).is_some()) {
            [true, true] => None,
            [true, false] => Some(DecimalMark::Point),
            [false, true] => Some(DecimalMark::Comma),
            [false, false] if has_indian_groups(digits) => None,
            [false, false] => return None,
        };
        let has_unit_before =
            before.contains(UNITS) || before.ends_with(char::is_whitespace) && is_currency(before.trim());
        // Other words before a number mostly make a name of it, as in `Room 12`, but not in `kr 9,50`.
        let is_name = !before.trim().is_empty() && !has_unit_before && mark != Some(DecimalMark::Comma);
        if is_name || before.trim().chars().count() + after.chars().count() > MAX_UNIT_CHARACTERS {
            return None;
        }
        Some(Self { mark, has_known_unit: has_unit_before || after.contains(UNITS) || is_currency(after) })
    }
}

fn is_currency(word: &str) -> bool {
    word.len() == 3 && word.bytes().all(|byte| byte.is_ascii_uppercase())
}

/// Whether the digits use Indian digit grouping, as in `1,23,456.50`.
fn has_indian_groups(digits: &str) -> bool {
    let whole = digits.split_once('.').map_or(digits, |(whole, _)| whole);
    matches!(whole.as_bytes(), [.., b',', _, _, b',', _, _, _])
}
