//! Writes a snapshot: a header, then sections, each with its length and checksum, all little-endian.

/// Size of the header: magic, format version, a zero, and the total length.
pub(super) const HEADER_BYTES: usize = 24;
/// Size of a section header: name, CRC-32C of the payload, and payload length.
pub(super) const SECTION_HEADER_BYTES: usize = 16;

/// Writes the sections of a snapshot.
#[derive(Debug)]
pub struct Writer {
    bytes: Vec<u8>,
}

impl Writer {
    /// Starts a snapshot with this magic and format version.
    pub fn new(magic: [u8; 8], version: u32) -> Self {
        let mut writer = Self { bytes: Vec::new() };
        writer.bytes(&magic);
        writer.u32(version);
        writer.u32(0);
        writer.u64(0); // the total length, set by `finish`
        writer
    }

    /// Appends a payload to `bytes`, without any header.
    pub(super) fn append(bytes: &mut Vec<u8>, write: impl FnOnce(&mut Self)) {
        let mut writer = Self { bytes: std::mem::take(bytes) };
        write(&mut writer);
        *bytes = writer.bytes;
    }

    /// Writes a `u32` count and the entries.
    pub(super) fn list<T>(&mut self, entries: impl IntoIterator<Item = T>, mut write: impl FnMut(&mut Self, T)) {
        let (start, mut count) = (self.bytes.len(), 0_u32);
        self.u32(count);
        for entry in entries {
            write(self, entry);
            count += 1;
        }
        self.bytes[start..start + 4].copy_from_slice(&count.to_le_bytes());
    }

    /// Writes a section.
    pub fn section(&mut self, name: [u8; 4], write: impl FnOnce(&mut Self)) {
        let start = self.bytes.len();
        self.bytes(&name);
        self.bytes(&[0; SECTION_HEADER_BYTES - 4]);
        write(self);
        let payload = &self.bytes[start + SECTION_HEADER_BYTES..];
        let (checksum, length) = (crc32c::crc32c(payload), payload.len() as u64);
        self.bytes[start + 4..start + 8].copy_from_slice(&checksum.to_le_bytes());
        self.bytes[start + 8..start + 16].copy_from_slice(&length.to_le_bytes());
    }

    /// Completes the header and returns the snapshot.
    pub fn finish(mut self) -> Vec<u8> {
        let length = self.bytes.len() as u64;
        self.bytes[16..HEADER_BYTES].copy_from_slice(&length.to_le_bytes());
        self.bytes
    }

    /// Reserves capacity for `bytes` more bytes.
    pub fn reserve(&mut self, bytes: usize) {
        self.bytes.reserve(bytes);
    }

    /// Writes raw bytes.
    #[inline]
    pub fn bytes(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Writes a `u8`.
    #[inline]
    pub fn u8(&mut self, value: u8) {
        self.bytes.push(value);
    }

    /// Writes a boolean as 0 or 1.
    #[inline]
    pub fn flag(&mut self, value: bool) {
        self.u8(u8::from(value));
    }

    /// Writes a `u32`.
    #[inline]
    pub fn u32(&mut self, value: u32) {
        self.bytes(&value.to_le_bytes());
    }

    /// Writes a `u64`.
    #[inline]
    pub fn u64(&mut self, value: u64) {
        self.bytes(&value.to_le_bytes());
    }

    /// Writes an `i64`.
    #[inline]
    pub fn i64(&mut self, value: i64) {
        self.bytes(&value.to_le_bytes());
    }

    /// Writes an `i128`.
    pub fn i128(&mut self, value: i128) {
        self.bytes(&value.to_le_bytes());
    }

    /// Writes a presence flag and a `u32`, which is 0 if absent.
    pub fn optional_u32(&mut self, value: Option<u32>) {
        self.flag(value.is_some());
        self.u32(value.unwrap_or(0));
    }

    /// Writes an element count as a `u32`.
    ///
    /// # Panics
    /// If the count does not fit 32 bits, which the limits rule out.
    pub fn count(&mut self, count: usize) {
        self.u32(u32::try_from(count).expect("limits keep counts in 32 bits"));
    }
}
