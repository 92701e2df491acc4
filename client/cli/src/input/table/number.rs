//! Numbers as spreadsheets write them.

/// Placeholders that programs and people write for a missing number, in any letter case.
const MISSING: [&str; 23] = [
    "", "NA", "N/A", "n.a.", "k.A.", "<NA>", "NULL", "None", "nil", "\\N", "-", "--", "–", "—", ".", "..", "...", "?",
    "#N/A", "#NV", "#DIV/0!", "#VALUE!", "#NUM!",
];
/// The thousands separators other than the point and the comma.
const GROUP_MARKS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];

#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DecimalMark {
    /// As in 1,234.5.
    #[value(alias = ".")]
    Point,
    /// As in 1.234,5.
    #[value(alias = ",")]
    Comma,
}

/// The parts of a number as they are written.
pub(super) struct Number<'a> {
    sign: Option<char>,
    whole: &'a str,
    /// The thousands separator, if the number has one.
    pub group_mark: Option<char>,
    pub fraction: &'a str,
    /// The exponent including its `e` or `E`, or empty if there is none.
    exponent: &'a str,
}

impl<'a> Number<'a> {
    pub(super) fn parse(text: &'a str, mark: DecimalMark) -> Option<Self> {
        let (decimal_mark, other_mark) = match mark {
            DecimalMark::Point => ('.', ','),
            DecimalMark::Comma => (',', '.'),
        };
        let sign = text.chars().next().filter(|first| matches!(first, '-' | '−' | '+'));
        let unsigned = &text[sign.map_or(0, char::len_utf8)..];

        let (first_group, mut rest) = split_digits(unsigned);
        let group_mark = rest.chars().next().filter(|next| *next == other_mark || GROUP_MARKS.contains(next));
        if let Some(group_mark) = group_mark {
            if !matches!(first_group.len(), 1..=3) || first_group.starts_with('0') {
                return None;
            }
            rest = skip_groups(rest, group_mark)?;
        }
        let whole = &unsigned[..unsigned.len() - rest.len()];

        let (fraction, exponent) = match rest.strip_prefix(decimal_mark).map(split_digits) {
            Some(("", _)) => return None,
            Some(parts) => parts,
            None if whole.is_empty() => return None,
            None => ("", rest),
        };
        (exponent.is_empty() || is_exponent(exponent)).then_some(Self { sign, whole, group_mark, fraction, exponent })
    }

    /// Whether the number looks like a code, such as `007` or `12E3`. Such cells are read as numbers only if the user
    /// declares that type.
    pub(super) fn is_code(&self) -> bool {
        let has_leading_zero = matches!(self.whole.as_bytes(), [b'0', _, ..]);
        let has_bare_exponent = self.fraction.is_empty() && matches!(self.exponent.as_bytes(), [_, b'0'..=b'9', ..]);
        let is_too_large = self.exponent.len() > "e+308".len();
        has_leading_zero || has_bare_exponent || is_too_large
    }

    /// Whether the number could be a telephone number with a leading plus, such as `+49`.
    pub(super) fn may_be_dialled(&self) -> bool {
        self.sign == Some('+') && !self.is_quantity()
    }

    /// Whether the number cannot be a telephone number, because it is negative, has a fraction or has commas as
    /// thousands separators.
    pub(super) fn is_quantity(&self) -> bool {
        matches!(self.sign, Some('-' | '−')) || !self.fraction.is_empty() || self.group_mark == Some(',')
    }

    /// Whether the number clearly has a fraction, and is not a list such as `1,2`: the fraction begins or ends with 0,
    /// or there is a thousands separator.
    pub(super) fn has_clear_fraction(&self) -> bool {
        let has_zero = self.fraction.starts_with('0') || self.fraction.ends_with('0');
        !self.fraction.is_empty() && (has_zero || self.group_mark.is_some())
    }

    /// Returns the nearest `f64`.
    pub(super) fn value(&self) -> f64 {
        let mut json = Vec::new();
        self.write(&mut json);
        String::from_utf8_lossy(&json).parse().expect("each number of JSON is a float")
    }

    /// Whether the digit groups could also be a telephone number or an IP address.
    pub(super) fn may_be_address(&self) -> bool {
        match self.group_mark {
            Some(' ') => self.fraction.is_empty() && self.whole.len() > "123 456".len(),
            Some('.') => self.fraction.is_empty() && self.whole.matches('.').count() == 3,
            _ => false,
        }
    }

    /// Appends the number as JSON, keeping all its digits.
    pub(super) fn write(&self, json: &mut Vec<u8>) {
        if matches!(self.sign, Some('-' | '−')) {
            json.push(b'-');
        }
        match self.whole.trim_start_matches('0') {
            "" => json.push(b'0'),
            whole if self.group_mark.is_none() => json.extend_from_slice(whole.as_bytes()),
            whole => json.extend(whole.bytes().filter(u8::is_ascii_digit)),
        }
        if !self.fraction.is_empty() {
            json.push(b'.');
            json.extend_from_slice(self.fraction.as_bytes());
        }
        json.extend_from_slice(self.exponent.as_bytes());
    }
}

pub(super) fn is_number(text: &str) -> bool {
    let mut readings =
        [DecimalMark::Point, DecimalMark::Comma].into_iter().filter_map(|mark| Number::parse(text, mark));
    readings.any(|number| !number.is_code() && !number.may_be_dialled())
}

pub(super) fn is_year(text: &str) -> bool {
    text.parse().is_ok_and(|year| (1900..2100).contains(&year))
}

pub(super) fn is_missing(text: &str) -> bool {
    MISSING.iter().any(|mark| text.eq_ignore_ascii_case(mark))
}

/// Returns the canonical string for NaN or an infinity, which JSON cannot represent as numbers, or `None` for any other
/// text.
pub(super) fn special(text: &str) -> Option<&'static str> {
    match text {
        "NaN" | "nan" | "-NaN" | "-nan" => Some("NaN"),
        "inf" | "Inf" | "Infinity" => Some("Infinity"),
        "-inf" | "-Inf" | "-Infinity" => Some("-Infinity"),
        _ => None,
    }
}

fn split_digits(text: &str) -> (&str, &str) {
    let digits = text.bytes().position(|byte| !byte.is_ascii_digit());
    text.split_at(digits.unwrap_or(text.len()))
}

/// Skips the thousands groups at the start of `text`, and returns the rest. Returns `None` if a group does not have
/// three digits.
fn skip_groups(mut text: &str, mark: char) -> Option<&str> {
    while let Some((group, rest)) = text.strip_prefix(mark).map(split_digits) {
        if group.len() != 3 {
            return None;
        }
        text = rest;
    }
    Some(text)
}

fn is_exponent(text: &str) -> bool {
    let Some(signed) = text.strip_prefix(['e', 'E']) else { return false };
    let (digits, rest) = split_digits(signed.strip_prefix(['+', '-']).unwrap_or(signed));
    !digits.is_empty() && rest.is_empty()
}
