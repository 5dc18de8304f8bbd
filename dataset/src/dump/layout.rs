//! The JSON form of one type of message. Python derives it from the schemas that a journal stores, so that a dump does
//! not depend on the codecs of this release.

use super::json::Json;
use super::{after_message, is_origin};
use sequencer::log::frame::MESSAGE_HEADER_BYTES;

/// The encoding of a field.
pub enum Encoding {
    /// A little-endian integer. The field's null value is written as JSON `null`.
    Integer {
        /// True for two's complement.
        is_signed: bool,
        /// The null value of an optional field, zero-extended.
        null: Option<u64>,
    },
    /// One byte, with the JSON of each valid value: an enum, a set or a character.
    Choice(Vec<Option<String>>),
    /// Text that ends at the first zero.
    Text {
        /// True for ASCII, false for UTF-8.
        is_ascii: bool,
    },
    /// Bytes, which are written in hexadecimal.
    Bytes,
    /// A 16-bit length and that many bytes, after the block and any `Origin`. Its offset and size are 0.
    VarData {
        /// True for UTF-8, false for bytes.
        is_text: bool,
    },
}

/// A field, and the constant JSON in front of its value.
pub struct Field {
    /// The text between the previous value and this one.
    pub prefix: String,
    /// Offset in the message's block.
    pub offset: usize,
    /// Size in bytes.
    pub size: usize,
    /// Its encoding.
    pub encoding: Encoding,
}

/// The members of a JSON object, for all messages with one SBE header.
pub struct Layout {
    /// The message's name.
    pub name: String,
    /// Its fields, including those of composites.
    pub fields: Vec<Field>,
    /// The text after the last value.
    pub suffix: String,
}

impl Layout {
    /// Appends the members, without the braces around them, and returns the bytes after the block. Returns `None`
    /// if the message is truncated or has an invalid value; some members may have been appended by then.
    pub fn write<'a>(&self, message: &'a [u8], json: &mut Json) -> Option<&'a [u8]> {
        let (block, rest) = split_message(message)?;
        let mut var_data = if is_origin(rest) { after_message(rest) } else { rest };
        for field in &self.fields {
            json.raw(&field.prefix);
            field.encoding.write(block.get(field.offset..)?.get(..field.size)?, &mut var_data, json)?;
        }
        json.raw(&self.suffix);
        Some(rest)
    }

    /// Returns true if the message continues after its block, where other commands have a gateway's fields.
    pub fn has_var_data(&self) -> bool {
        self.fields.last().is_some_and(|field| matches!(field.encoding, Encoding::VarData { .. }))
    }
}

/// Returns the block of the message at the start of `bytes`, and the bytes after it.
pub fn split_message(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (header, rest) = bytes.split_first_chunk::<MESSAGE_HEADER_BYTES>()?;
    rest.split_at_checked(u16::from_le_bytes([header[0], header[1]]).into())
}

impl Encoding {
    #[inline]
    fn write(&self, bytes: &[u8], var_data: &mut &[u8], json: &mut Json) -> Option<()> {
        match *self {
            Self::Integer { is_signed, null } => {
                let value = match *bytes {
                    [a] => u64::from(a),
                    [a, b] => u16::from_le_bytes([a, b]).into(),
                    [a, b, c, d] => u32::from_le_bytes([a, b, c, d]).into(),
                    _ => u64::from_le_bytes(bytes.try_into().ok()?),
                };
                let unused_bits = 64 - 8 * bytes.len();
                match (null == Some(value), is_signed) {
                    (true, _) => json.raw("null"),
                    (false, true) => json.value((value << unused_bits) as i64 >> unused_bits),
                    (false, false) => json.value(value),
                }
            }
            Self::Choice(ref texts) => json.raw(texts.get(usize::from(*bytes.first()?))?.as_ref()?),
            Self::Text { is_ascii } => {
                let text = str::from_utf8(bytes.split(|&byte| byte == 0).next()?).ok()?;
                json.value((!is_ascii || text.is_ascii()).then_some(text)?)
            }
            Self::Bytes => json.hex(bytes),
            Self::VarData { is_text } => {
                let (length, rest) = var_data.split_first_chunk()?;
                let (data, rest) = rest.split_at_checked(u16::from_le_bytes(*length).into())?;
                *var_data = rest;
                if is_text { json.value(str::from_utf8(data).ok()?) } else { json.hex(data) }
            }
        };
        Some(())
    }
}
