//! Appends JSON to a buffer, byte for byte as Python's `json.dumps` writes it. That is the released output of
//! `journal dump`; serde_json spaces differently and does not escape non-ASCII text.

use std::fmt::{self, Debug, Write};

const HEX_DIGITS: &[u8; 16] = b"0123456789abcdef";

/// JSON text under construction. It is always ASCII.
#[derive(Default)]
pub struct Json(pub Vec<u8>);

impl Json {
    /// Appends text that is JSON already.
    #[inline]
    pub fn raw(&mut self, text: &str) -> &mut Self {
        self.0.extend_from_slice(text.as_bytes());
        self
    }

    /// Appends a value.
    #[inline]
    pub fn value(&mut self, value: impl Value) -> &mut Self {
        value.write(self);
        self
    }

    /// Appends bytes as a string of hexadecimal digits.
    pub fn hex(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.push(b'"');
        self.digits(bytes);
        self.raw("\"")
    }

    fn digits(&mut self, bytes: &[u8]) {
        let start = self.0.len();
        self.0.resize(start + 2 * bytes.len(), 0);
        for (pair, &byte) in self.0[start..].as_chunks_mut().0.iter_mut().zip(bytes) {
            *pair = [HEX_DIGITS[usize::from(byte >> 4)], HEX_DIGITS[usize::from(byte & 15)]];
        }
    }
}

/// A type with a JSON form.
pub trait Value {
    /// Appends the value as JSON.
    fn write(self, json: &mut Json);
}

macro_rules! integers {
    ($($type:ty),*) => {$(
        impl Value for $type {
            #[inline]
            fn write(self, json: &mut Json) {
                json.raw(itoa::Buffer::new().format(self));
            }
        }
    )*};
}
integers!(u16, u32, u64, i64);

impl Value for bool {
    fn write(self, json: &mut Json) {
        json.raw(if self { "true" } else { "false" });
    }
}

impl<T: Value> Value for Option<T> {
    #[inline]
    fn write(self, json: &mut Json) {
        match self {
            Some(value) => json.value(value),
            None => json.raw("null"),
        };
    }
}

impl Value for &str {
    fn write(self, json: &mut Json) {
        json.0.push(b'"');
        for unit in self.encode_utf16() {
            match unit {
                0x08 => json.raw("\\b"),
                0x09 => json.raw("\\t"),
                0x0a => json.raw("\\n"),
                0x0c => json.raw("\\f"),
                0x0d => json.raw("\\r"),
                0x22 => json.raw("\\\""),
                0x5c => json.raw("\\\\"),
                0x20..=0x7e => {
                    json.0.push(unit as u8);
                    continue;
                }
                _ => {
                    json.raw("\\u").digits(&unit.to_be_bytes());
                    continue;
                }
            };
        }
        json.0.push(b'"');
    }
}

/// A value of one of the schema's enums, written with its name in Python: `GoodTillCancel` as `GOOD_TILL_CANCEL`.
pub struct Name<T>(pub T);

impl<T: Debug> Value for Name<T> {
    fn write(self, json: &mut Json) {
        json.0.push(b'"');
        write!(UpperSnakeCase(&mut json.0), "{:?}", self.0).expect("a vector accepts all bytes");
        json.0.push(b'"');
    }
}

struct UpperSnakeCase<'a>(&'a mut Vec<u8>);

impl Write for UpperSnakeCase<'_> {
    fn write_str(&mut self, name: &str) -> fmt::Result {
        for (index, letter) in name.bytes().enumerate() {
            if index > 0 && letter.is_ascii_uppercase() {
                self.0.push(b'_');
            }
            self.0.push(letter.to_ascii_uppercase());
        }
        Ok(())
    }
}
