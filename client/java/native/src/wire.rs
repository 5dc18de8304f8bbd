//! The format of the byte arrays that cross JNI: little-endian 64-bit numbers, and bytes after their count. `Wire.java`
//! is the other side. Both are in one jar, so malformed input is a fault and panics.

#[derive(Default)]
pub struct Writer(pub Vec<u8>);

impl Writer {
    pub fn number(&mut self, value: u64) -> &mut Self {
        self.0.extend_from_slice(&value.to_le_bytes());
        self
    }

    pub fn signed(&mut self, value: i64) -> &mut Self {
        self.number(value as u64)
    }

    /// Writes a flag, and the value if there is one.
    pub fn optional<T>(&mut self, value: Option<T>, write: impl FnOnce(&mut Self, T)) -> &mut Self {
        self.number(value.is_some().into());
        if let Some(value) = value {
            write(self, value);
        }
        self
    }

    /// Writes a count, and that many items.
    pub fn list<T>(&mut self, items: &[T], write: impl Fn(&mut Self, &T)) -> &mut Self {
        self.number(items.len() as u64);
        items.iter().for_each(|item| write(self, item));
        self
    }

    pub fn bytes(&mut self, bytes: impl AsRef<[u8]>) -> &mut Self {
        self.number(bytes.as_ref().len() as u64).0.extend_from_slice(bytes.as_ref());
        self
    }
}

pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    pub fn number(&mut self) -> u64 {
        let (first, rest) = self.0.split_first_chunk().expect("a number follows");
        self.0 = rest;
        u64::from_le_bytes(*first)
    }

    pub fn flag(&mut self) -> bool {
        self.number() != 0
    }

    pub fn bytes(&mut self) -> &'a [u8] {
        let length = self.number() as usize;
        self.0.split_off(..length).expect("the bytes follow")
    }

    pub fn text(&mut self) -> &'a str {
        str::from_utf8(self.bytes()).expect("Java writes UTF-8")
    }

    /// Reads a count, and that many items.
    pub fn list<T>(&mut self, mut read: impl FnMut(&mut Self) -> T) -> Vec<T> {
        (0..self.number()).map(|_| read(self)).collect()
    }
}
