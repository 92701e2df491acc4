//! The numbers of JSON as the numbers of columns. All functions take a valid number as it is written.

use super::columns::DECIMAL_DIGITS;

/// The number of significant digits needed to distinguish all doubles. A number with more digits is more precise than a
/// double.
const DOUBLE_DIGITS: usize = 17;
const FLOAT_DIGITS: usize = 9;

/// Returns the number × 10^`scale`, truncated to an integer, and whether that is exact.
pub(super) fn scaled(text: &str, scale: i32) -> Option<(i128, bool)> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let whole = whole.trim_start_matches('-');
    let shift = i64::from(exponent.parse::<i32>().ok()?) + i64::from(scale) - fraction.len() as i64;
    let kept = ((whole.len() + fraction.len()) as i64 + shift.min(0)).max(0) as usize;

    let mut digits = whole.bytes().chain(fraction.bytes());
    let mut number = 0_i128;
    for digit in digits.by_ref().take(kept) {
        number = number.checked_mul(10)?.checked_add(i128::from(digit - b'0'))?;
    }
    if number != 0 && shift > 0 {
        number = number.checked_mul(10_i128.checked_pow(shift.try_into().ok()?)?)?;
    }
    if text.starts_with('-') {
        number = -number;
    }
    let is_exact = digits.all(|digit| digit == b'0');
    Some((number, is_exact))
}

/// Returns the digits of a decimal, unless that rounds the number or takes too many.
pub(super) fn decimal(text: &str, precision: u32, scale: u32) -> Option<i128> {
    let (number, is_exact) = scaled(text, scale.cast_signed())?;
    (is_exact && number.unsigned_abs() < 10_u128.pow(precision)).then_some(number)
}

/// Returns the digits that a number needs before and after the point, if a decimal has so many.
pub(crate) fn digits(text: &str) -> Option<(u32, u32)> {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let exponent = i64::from(exponent.parse::<i32>().ok()?);
    let before = (whole.trim_start_matches(['-', '0']).len() as i64 + exponent).max(0);
    let after = (fraction.trim_end_matches('0').len() as i64 - exponent).max(0);
    (before + after <= i64::from(DECIMAL_DIGITS)).then_some((before as u32, after as u32))
}

/// Parses a 64-bit integer. Accepts forms such as `1.0` and `1e3`, too.
pub(super) fn long(text: &str) -> Option<i64> {
    text.parse().ok().or_else(|| decimal(text, 19, 0)?.try_into().ok())
}

/// Returns the nearest double, unless the number is outside their range.
pub(super) fn nearest_double(text: &str) -> Option<f64> {
    let number: f64 = text.parse().ok()?;
    let is_too_small = number == 0.0 && !significant(text).is_empty();
    (number.is_finite() && !is_too_small).then_some(number)
}

/// Returns the double for which a program may have printed this text.
pub(super) fn double(text: &str) -> Option<f64> {
    let number: f64 = text.parse().ok()?;
    // Up to 15 digits always come back from a double.
    let is_short = text.len() <= 15 && number.is_normal();
    (is_short || stands_for(text, number, &number, DOUBLE_DIGITS)).then_some(number)
}

/// Whether a double still has all digits of its text.
pub(crate) fn keeps_digits(text: &str, number: f64) -> bool {
    let digits = |text: &str| significant(text).replace('.', "");
    text.len() <= 15 || digits(text) == digits(&format!("{number:e}"))
}

/// Whether it is a whole number of which a double changes some digits. Such a number may be an id.
pub(super) fn is_too_long_for_double(text: &str) -> bool {
    text.len() > 15 && text.bytes().all(|byte| matches!(byte, b'-' | b'0'..=b'9')) && double(text).is_none()
}

pub(super) fn float(text: &str) -> Option<f64> {
    let number: f32 = text.parse().ok()?;
    stands_for(text, number.into(), &number, FLOAT_DIGITS).then_some(number.into())
}

/// Whether `text` is a way to print `number`, and not a more exact, larger or smaller one. An integer may be an id, so all its
/// digits count.
fn stands_for(text: &str, number: f64, shortest: &dyn ToString, most_digits: usize) -> bool {
    if !number.is_finite() {
        return false;
    }
    if !text.contains(['.', 'e', 'E']) {
        return text == shortest.to_string() || text == format!("{number:.0}");
    }
    let mantissa = significant(text);
    let digits = mantissa.len() - usize::from(mantissa.contains('.'));
    digits <= most_digits && (number == 0.0) == (digits == 0)
}

/// Returns the mantissa from its first to its last digit that is not 0. It may have a point in it.
fn significant(text: &str) -> &str {
    let mantissa = text.split(['e', 'E']).next().unwrap_or(text);
    mantissa.trim_matches(['-', '0', '.'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_and_decimals_are_exact_or_do_not_fit() {
        let longs = ["-9223372036854775808", "9223372036854775808", "1.0", "1.5", "12e2", "100e-2", "0e99", "1e99"];
        assert_eq!(longs.map(long), [Some(i64::MIN), None, Some(1), None, Some(1200), Some(1), Some(0), None]);

        let decimals = ["-999.99", "1000", "0.001", "0.0100", "1e-999", "1e99999999999"];
        assert_eq!(decimals.map(|text| decimal(text, 5, 2)), [Some(-99_999), None, None, Some(1), None, None]);
    }

    #[test]
    fn floats_take_what_a_program_prints_for_them() {
        for text in ["0", "-0.0", "0.1", "0.10000000000000001", "9007199254740992", "9223372036854776000", "5e-324"] {
            assert_eq!(double(text), text.parse().ok(), "{text}");
        }
        for text in ["9007199254740993", "0.123456789012345678", "1e400", "1e-400"] {
            assert_eq!(double(text), None, "{text}");
        }
        let texts = ["99999999999999.99", "9007199254740993.0", "0.30000000000000004", "-1.234567890123e-300"];
        assert_eq!(texts.map(|text| keeps_digits(text, double(text).unwrap())), [false, false, true, true]);
        let floats = ["1.1", "16777216", "16777217", "1e39", "1e-50", "0.1234567891"];
        assert_eq!(floats.map(float), [Some(1.1_f32.into()), Some(16_777_216.0), None, None, None, None]);
    }
}
