//! Exact numbers, between decimal text and the big-endian two's complement of their digits.

use crate::limits;

/// The largest scale at which a decimal is printed without an exponent. A larger or a negative scale gets an exponent
/// instead of many zeros.
const PLAIN_SCALE: usize = 100;

/// The number `digits` × 10^-`scale`. `digits` has no leading zeros, so it is empty for zero.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Decimal {
    is_negative: bool,
    digits: String,
    pub scale: i32,
}

impl Decimal {
    pub(crate) fn parse(text: &str) -> Option<Decimal> {
        let unsigned = text.strip_prefix('-').unwrap_or(text);
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits = [whole, fraction].concat();
        if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }

        let scale = i32::try_from(fraction.len()).ok()?.checked_sub(exponent.parse().ok()?)?;
        Some(Decimal { is_negative: text.starts_with('-'), digits: digits.trim_start_matches('0').to_owned(), scale })
    }

    /// Returns the same number with another scale, unless that rounds it or takes more than `precision` digits.
    pub(crate) fn rescale(mut self, precision: usize, scale: i32) -> Option<Decimal> {
        if !self.digits.is_empty() {
            let length = usize::try_from(self.digits.len() as i64 + i64::from(scale) - i64::from(self.scale)).ok()?;
            if length < self.digits.trim_end_matches('0').len() || length > precision.min(limits::DECIMAL_DIGITS) {
                return None;
            }
            self.digits.truncate(length);
            self.digits.extend(std::iter::repeat_n('0', length - self.digits.len()));
        }
        Some(Decimal { scale, ..self })
    }

    pub(crate) fn precision(&self) -> usize {
        self.digits.len().max(1)
    }

    pub(crate) fn to_integer(&self) -> Option<i64> {
        let magnitude: i128 = format!("0{}", self.digits).parse().ok()?;
        i64::try_from(if self.is_negative { -magnitude } else { magnitude }).ok()
    }

    /// Returns the unscaled value in big-endian two's complement, in as few bytes as possible but at least `size`.
    pub(crate) fn to_bytes(&self, size: usize) -> Vec<u8> {
        // Little-endian, with room for the sign.
        let mut bytes = vec![0_u8; self.digits.len() / 2 + 2];
        for chunk in self.digits.as_bytes().chunks(16) {
            let factor = 10_u64.pow(chunk.len() as u32);
            let mut carry = chunk.iter().fold(0, |number, digit| number * 10 + u64::from(digit - b'0'));
            for byte in &mut bytes {
                carry += u64::from(*byte) * factor;
                *byte = carry as u8;
                carry >>= 8;
            }
        }
        bytes.reverse();
        if self.is_negative {
            negate(&mut bytes);
        }

        let shortest = without_padding(&bytes);
        let mut padded = vec![bytes[0]; size.saturating_sub(shortest.len())];
        padded.extend(shortest);
        padded
    }
}

/// Appends `bytes` × 10^-`scale` as a JSON number. Returns `None` if it has too many digits.
pub(crate) fn print(bytes: &[u8], scale: i32, out: &mut Vec<u8>) -> Option<()> {
    let bytes = without_padding(bytes);
    let is_negative = bytes.first().is_some_and(|first| *first >= 0x80);
    if is_negative {
        out.push(b'-');
    }

    let start = out.len();
    if bytes.len() <= 16 {
        let number = bytes.iter().fold(-i128::from(is_negative), |number, byte| number << 8 | i128::from(*byte));
        serde_json::to_writer(&mut *out, &number.unsigned_abs()).ok()?;
    } else {
        print_long(bytes, is_negative, out)?;
    }

    match usize::try_from(scale) {
        Ok(0) => {}
        Ok(scale @ ..=PLAIN_SCALE) => {
            for _ in out.len() - start..=scale {
                out.insert(start, b'0');
            }
            out.insert(out.len() - scale, b'.');
        }
        _ => out.extend(format!("e{}", -i64::from(scale)).bytes()),
    }
    Some(())
}

/// Appends the decimal digits of a large two's complement integer, without its sign. It uses long division, which takes
/// quadratic time, and returns `None` if there are too many digits.
fn print_long(bytes: &[u8], is_negative: bool, out: &mut Vec<u8>) -> Option<()> {
    const DIVISOR: u64 = 10_u64.pow(16);
    if bytes.len() > limits::DECIMAL_DIGITS / 2 {
        return None;
    }
    let mut magnitude = bytes.to_vec();
    if is_negative {
        negate(&mut magnitude);
    }

    let mut digits = String::new();
    while let Some(first) = magnitude.iter().position(|byte| *byte != 0) {
        let mut remainder = 0;
        for byte in &mut magnitude[first..] {
            remainder = remainder << 8 | u64::from(*byte);
            *byte = (remainder / DIVISOR) as u8;
            remainder %= DIVISOR;
        }
        digits.insert_str(0, &format!("{remainder:016}"));
    }
    let digits = digits.trim_start_matches('0');
    (digits.len() <= limits::DECIMAL_DIGITS).then(|| out.extend(digits.bytes()))
}

/// Strips the leading bytes of a two's complement integer that only extend its sign.
fn without_padding(mut bytes: &[u8]) -> &[u8] {
    while let [0, ..0x80, ..] | [0xff, 0x80..=0xff, ..] = bytes {
        bytes = &bytes[1..];
    }
    bytes
}

fn negate(bytes: &mut [u8]) {
    let mut carry = true;
    for byte in bytes.iter_mut().rev() {
        (*byte, carry) = (!*byte).overflowing_add(u8::from(carry));
    }
}
