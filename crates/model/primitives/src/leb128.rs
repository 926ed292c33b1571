//! Unsigned LEB128: seven bits to a byte, the lowest first. The log, packed batches and rows of fields use it.

/// The bytes do not begin with a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The last byte is missing.
    #[error("it is cut off")]
    Truncated,
    /// The number does not fit into a `u64`.
    #[error("a number exceeds 64 bits")]
    Overflow,
}

/// Passes each byte of `number` to `push`.
#[inline]
pub fn write(mut number: u64, mut push: impl FnMut(u8)) {
    while number >= 0x80 {
        push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    push(number.to_le_bytes()[0]);
}

/// Reads the number at the start of `bytes`, and advances `bytes` past it.
#[inline]
pub fn read(bytes: &mut &[u8]) -> Result<u64, Error> {
    if let [small @ ..0x80, rest @ ..] = *bytes {
        *bytes = rest;
        return Ok((*small).into());
    }
    read_long(bytes)
}

fn read_long(bytes: &mut &[u8]) -> Result<u64, Error> {
    let mut number = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = *bytes.split_off_first().ok_or(Error::Truncated)?;
        number |= u64::from(byte & 0x7F) << shift;
        if byte < 0x80 && (shift < 63 || byte <= 1) {
            return Ok(number);
        }
    }
    Err(Error::Overflow)
}

#[test]
fn numbers_survive_a_round_trip_and_damage_is_refused() {
    for number in [0, 127, 128, 1 << 63, u64::MAX] {
        let mut bytes = Vec::new();
        write(number, |byte| bytes.push(byte));
        assert_eq!(read(&mut &bytes[..]), Ok(number));
        assert_eq!(read(&mut &bytes[..bytes.len() - 1]), Err(Error::Truncated));
    }
    assert_eq!(read(&mut &[[0xFF; 9].as_slice(), &[2]].concat()[..]), Err(Error::Overflow));
}
