//! Avro's `int` and `long`: a number in zigzag form, seven bits to a byte, the lowest first.

/// Why bytes are not a valid Avro `long`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LongError {
    /// The input ends before the number does.
    EndsEarly,
    /// The number has more than 64 bits.
    TooLarge,
}

/// Appends a number as an Avro `long`, a zigzag varint.
#[inline]
pub fn put_long(number: i64, out: &mut Vec<u8>) {
    prost::encoding::encode_varint(((number << 1) ^ (number >> 63)) as u64, out);
}

/// Reads an Avro `long`, a zigzag varint, from the start of the input.
#[inline]
pub fn take_long(input: &mut &[u8]) -> Result<i64, LongError> {
    let mut zigzag = 0_u64;
    for (index, byte) in input.iter().enumerate() {
        if index == 9 && *byte > 1 {
            return Err(LongError::TooLarge);
        }
        zigzag |= u64::from(byte & 0x7f) << (7 * index);
        if *byte < 0x80 {
            *input = &input[index + 1..];
            return Ok((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64));
        }
    }
    Err(LongError::EndsEarly)
}
