//! Variable-length integers: LEB128, after zigzag encoding if they are signed.

/// Appends fields to a buffer.
pub struct Encoder<'a>(pub &'a mut Vec<u8>);

impl Encoder<'_> {
    /// Writes an unsigned integer.
    #[inline]
    pub fn unsigned(&mut self, value: impl Into<u128>) {
        let mut value = value.into();
        while value >= 0x80 {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
    }

    /// Writes a signed integer.
    #[inline]
    pub fn signed(&mut self, value: impl Into<i128>) {
        let value = value.into();
        self.unsigned((value << 1 ^ value >> (i128::BITS - 1)) as u128);
    }

    /// Writes the length of a list.
    pub fn count(&mut self, count: usize) {
        self.unsigned(count as u64);
    }

    /// Writes a length and that many bytes.
    pub fn bytes(&mut self, bytes: &[u8]) {
        self.count(bytes.len());
        self.0.extend_from_slice(bytes);
    }
}

/// Reads what an [`Encoder`] wrote. Each method returns `None` if the field is truncated or out of range.
pub struct Decoder<'a>(pub &'a [u8]);

impl<'a> Decoder<'a> {
    /// Reads an unsigned integer.
    #[inline]
    pub fn unsigned<T: TryFrom<u128>>(&mut self) -> Option<T> {
        let mut value = 0;
        for shift in (0..u128::BITS).step_by(7) {
            let byte = *self.0.split_off_first()?;
            value |= u128::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return value.try_into().ok();
            }
        }
        None
    }

    /// Reads a signed integer.
    #[inline]
    pub fn signed<T: TryFrom<i128>>(&mut self) -> Option<T> {
        let zigzag: u128 = self.unsigned()?;
        ((zigzag >> 1) as i128 ^ -((zigzag & 1) as i128)).try_into().ok()
    }

    /// Reads a boolean, which was written as an unsigned integer.
    pub fn flag(&mut self) -> Option<bool> {
        self.unsigned().filter(|flag: &u8| *flag <= 1).map(|flag| flag == 1)
    }

    /// Reads a length and that many bytes.
    pub fn bytes(&mut self) -> Option<&'a [u8]> {
        let length: usize = self.unsigned()?;
        self.0.split_off(..length)
    }

    /// Reads a count and that many items.
    pub fn list<T>(&mut self, mut read: impl FnMut(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.unsigned::<usize>()?).map(|_| read(self)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::{Decoder, Encoder};

    #[test]
    fn extreme_values_round_trip() {
        for value in [0, -1, 63, -64, 64, i128::from(i64::MIN), i128::MIN, i128::MAX] {
            let mut bytes = Vec::new();
            Encoder(&mut bytes).signed(value);
            assert_eq!(Decoder(&bytes).signed(), Some(value));
            assert_eq!(Decoder(&bytes[..bytes.len() - 1]).signed::<i128>(), None);
        }
    }
}
