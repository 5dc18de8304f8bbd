//! Reads snapshots and reports the offset of any defect.

use super::error::{SnapshotError, SnapshotFault};
use super::format::{FORMAT_VERSION, format_version};
use super::writer::{HEADER_BYTES, SECTION_HEADER_BYTES};
use crate::protocol::optional::Optional;

/// Reads the sections of a snapshot in order.
#[derive(Debug)]
pub struct Sections<'a> {
    bytes: &'a [u8],
    cursor: usize,
    format: u32,
}

impl<'a> Sections<'a> {
    /// Checks the header.
    pub fn open(bytes: &'a [u8], magic: [u8; 8]) -> Result<Self, SnapshotError> {
        let error = |offset, fault| SnapshotError { section: [0; 4], offset, fault };
        let found = bytes.first_chunk().copied().unwrap_or_default();
        if found != magic {
            return Err(error(0, SnapshotFault::Magic(found)));
        }
        let mut header =
            Reader { bytes, cursor: 8, end: HEADER_BYTES.min(bytes.len()), field_offset: 8, section: [0; 4] };
        let format = header.u32()?;
        if !(1..=FORMAT_VERSION).contains(&format) {
            return Err(error(8, SnapshotFault::Version(format)));
        }
        let reserved = header.u32()?;
        header.check(reserved == 0, "reserved field is not zero")?;
        if header.u64()? != bytes.len() as u64 {
            return Err(error(16, SnapshotFault::Length));
        }
        Ok(Self { bytes, cursor: HEADER_BYTES, format })
    }

    /// Returns the format version.
    pub fn format(&self) -> u32 {
        self.format
    }

    /// Checks that the format version matches `logic_version`.
    pub fn check_format(&self, logic_version: u32) -> Result<(), SnapshotError> {
        let fault = SnapshotFault::Value("format version does not match the logic version");
        let is_expected = self.format == format_version(logic_version);
        if is_expected { Ok(()) } else { Err(SnapshotError { section: [0; 4], offset: 8, fault }) }
    }

    /// Returns true if the next section has this name.
    pub fn is_next(&self, name: [u8; 4]) -> bool {
        self.bytes[self.cursor..].starts_with(&name)
    }

    /// Reads the next section with `read`, which must consume all of it. Fails if the section has another name.
    pub fn read<T>(
        &mut self,
        name: [u8; 4],
        read: impl FnOnce(&mut Reader<'a>) -> Result<T, SnapshotError>,
    ) -> Result<T, SnapshotError> {
        let error = |offset, fault| Err(SnapshotError { section: name, offset, fault });
        let Some((header, rest)) = self.bytes[self.cursor..].split_at_checked(SECTION_HEADER_BYTES) else {
            return error(self.cursor, SnapshotFault::Length);
        };
        if header[..4] != name {
            return error(self.cursor, SnapshotFault::Section);
        }
        let length = u64::from_le_bytes(header[8..].try_into().expect("eight bytes"));
        let Some(payload) = usize::try_from(length).ok().and_then(|length| rest.get(..length)) else {
            return error(self.cursor + 8, SnapshotFault::Length);
        };
        if crc32c::crc32c(payload).to_le_bytes() != header[4..8] {
            return error(self.cursor + 4, SnapshotFault::Checksum);
        }
        let cursor = self.cursor + SECTION_HEADER_BYTES;
        let end = cursor + payload.len();
        let value = Reader { bytes: self.bytes, cursor, end, field_offset: cursor, section: name }.read_all(read)?;
        self.cursor = end;
        Ok(value)
    }

    /// Checks that nothing follows the last section.
    pub fn finish(self) -> Result<(), SnapshotError> {
        let Self { bytes, cursor, .. } = self;
        let is_at_end = cursor == bytes.len();
        if is_at_end {
            Ok(())
        } else {
            Err(SnapshotError { section: [0; 4], offset: cursor, fault: SnapshotFault::Length })
        }
    }
}

/// Reads the fields of one section.
#[derive(Debug)]
pub struct Reader<'a> {
    bytes: &'a [u8],
    cursor: usize,
    end: usize,
    /// Offset of the last field read.
    field_offset: usize,
    section: [u8; 4],
}

impl<'a> Reader<'a> {
    /// Reads the payload of a section that stands alone with `read`, which must consume all of it.
    pub(super) fn read_payload<T>(
        bytes: &'a [u8],
        section: [u8; 4],
        read: impl FnOnce(&mut Self) -> Result<T, SnapshotError>,
    ) -> Result<T, SnapshotError> {
        Self { bytes, cursor: 0, end: bytes.len(), field_offset: 0, section }.read_all(read)
    }

    fn read_all<T>(mut self, read: impl FnOnce(&mut Self) -> Result<T, SnapshotError>) -> Result<T, SnapshotError> {
        let value = read(&mut self)?;
        let trailing = SnapshotError { section: self.section, offset: self.cursor, fault: SnapshotFault::Length };
        if self.is_empty() { Ok(value) } else { Err(trailing) }
    }

    /// Unless `is_valid`, fails with `message` at the offset of the last field read.
    #[inline]
    pub fn check(&self, is_valid: bool, message: &'static str) -> Result<(), SnapshotError> {
        if is_valid { Ok(()) } else { Err(self.invalid(message)) }
    }

    /// Returns an error at the offset of the last field read.
    #[cold]
    pub fn invalid(&self, message: &'static str) -> SnapshotError {
        SnapshotError { section: self.section, offset: self.field_offset, fault: SnapshotFault::Value(message) }
    }

    /// Reads `count` raw bytes.
    #[inline]
    pub fn bytes(&mut self, count: usize) -> Result<&'a [u8], SnapshotError> {
        self.field_offset = self.cursor;
        if count > self.end - self.cursor {
            return Err(SnapshotError { section: self.section, offset: self.cursor, fault: SnapshotFault::Length });
        }
        self.cursor += count;
        Ok(&self.bytes[self.field_offset..self.cursor])
    }

    /// Returns the offset of the next field from the start of the snapshot.
    pub fn offset(&self) -> usize {
        self.cursor
    }

    /// Returns the number of unread bytes in the section.
    pub fn remaining(&self) -> usize {
        self.end - self.cursor
    }

    /// Returns the `N` bytes that start `distance` bytes ahead, without consuming anything.
    #[inline]
    pub(super) fn peek<const N: usize>(&self, distance: usize) -> Option<&'a [u8; N]> {
        self.bytes[self.cursor..self.end].get(distance..)?.first_chunk()
    }

    /// Returns true if the section has been read completely.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.cursor == self.end
    }

    /// Reads the rest of the section.
    pub fn rest(&mut self) -> Result<&'a [u8], SnapshotError> {
        self.bytes(self.remaining())
    }

    #[inline]
    fn array<const N: usize>(&mut self) -> Result<[u8; N], SnapshotError> {
        self.bytes(N).map(|bytes| bytes.try_into().expect("the slice has N bytes"))
    }

    /// Reads a 16-byte name, such as a user name or a symbol.
    pub fn name(&mut self) -> Result<[u8; 16], SnapshotError> {
        self.array()
    }

    /// Reads a `u8`.
    #[inline]
    pub fn u8(&mut self) -> Result<u8, SnapshotError> {
        self.array().map(|[byte]| byte)
    }

    /// Reads a boolean, encoded as 0 or 1.
    #[inline]
    pub fn flag(&mut self) -> Result<bool, SnapshotError> {
        let flag = self.u8()?;
        self.check(flag <= 1, "invalid boolean")?;
        Ok(flag == 1)
    }

    /// Reads a `u32`.
    #[inline]
    pub fn u32(&mut self) -> Result<u32, SnapshotError> {
        self.array().map(u32::from_le_bytes)
    }

    /// Reads a `u64`.
    #[inline]
    pub fn u64(&mut self) -> Result<u64, SnapshotError> {
        self.array().map(u64::from_le_bytes)
    }

    /// Reads an `i64`.
    #[inline]
    pub fn i64(&mut self) -> Result<i64, SnapshotError> {
        self.array().map(i64::from_le_bytes)
    }

    /// Reads an `i128`.
    pub fn i128(&mut self) -> Result<i128, SnapshotError> {
        self.array().map(i128::from_le_bytes)
    }

    /// Reads an `i64`, where `i64::MIN` means absent.
    #[inline]
    pub(crate) fn optional(&mut self) -> Result<Optional, SnapshotError> {
        let raw = self.i64()?;
        Ok(Some(raw).into())
    }

    /// Reads a `u32` count and the entries, each of which begins with a key above the previous one.
    pub(super) fn sorted_list<K: Copy + Ord>(
        &mut self,
        read_key: impl Fn(&mut Self) -> Result<K, SnapshotError>,
        mut read_rest: impl FnMut(&mut Self, K) -> Result<(), SnapshotError>,
    ) -> Result<(), SnapshotError> {
        let mut previous = None;
        for _ in 0..self.u32()? {
            let key = read_key(self)?;
            self.check(previous.replace(key) < Some(key), "entries out of order")?;
            read_rest(self, key)?;
        }
        Ok(())
    }

    /// Reads a presence flag and a `u32`, which must be 0 if absent.
    pub fn optional_u32(&mut self) -> Result<Option<u32>, SnapshotError> {
        let (is_present, value) = (self.flag()?, self.u32()?);
        self.check(is_present || value == 0, "absent value is not zero")?;
        Ok(is_present.then_some(value))
    }
}
