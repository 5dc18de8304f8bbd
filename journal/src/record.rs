//! The file header and the records of the write-ahead log.

use crate::membership::{MEMBERSHIP_BYTES, MemberSet, Membership, field};
use std::ops::Range;

/// Records start at page boundaries and fill whole pages, so a torn write cannot damage an earlier record.
pub const PAGE_BYTES: usize = 4096;
/// Length of a record's header.
pub const HEADER_BYTES: usize = 128;
/// Length of the size field before each block.
pub const PREFIX_BYTES: usize = size_of::<u32>();

const MAGIC: &[u8; 16] = b"seriatim wal 1\0\0";
/// The format version, which is the digit in the magic bytes.
pub const FORMAT_VERSION: u8 = MAGIC["seriatim wal ".len()] - b'0';
const FILE_HEADER_BYTES: usize = 36;
const MEMBERSHIP_OFFSET: usize = 64;
const PARTICIPANTS_OFFSET: usize = MEMBERSHIP_OFFSET + MEMBERSHIP_BYTES;

/// The state that Raft requires on disk before a member responds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    /// The newest term seen.
    pub term: u64,
    /// The member voted for in that term; 0 for none.
    pub vote: u64,
    /// Index of the last block known to be committed. It may lag.
    pub commit: u64,
    /// The newest membership known.
    pub membership: Membership,
    /// The members known to have taken part in the cluster.
    pub participants: MemberSet,
}

/// The header of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RecordHeader {
    /// The record's sequence number: one more than the previous record's.
    pub sequence: u64,
    pub state: HardState,
    /// Index of the first block. The record supersedes all earlier blocks from this index on.
    pub first_index: u64,
    pub count: u32,
    pub body_bytes: u32,
    pub body_crc: u32,
}

impl RecordHeader {
    /// Returns the index of the log's last block after this record.
    pub fn last_index(&self) -> u64 {
        self.first_index + u64::from(self.count) - 1
    }

    /// Returns the size of the record in bytes, rounded up to whole pages.
    pub fn padded_bytes(&self) -> usize {
        padded_bytes(self.body_bytes as usize)
    }

    /// Encodes the header at the start of `record`.
    pub fn write(&self, salt: u64, record: &mut [u8]) {
        let HardState { term, vote, commit, membership, participants } = self.state;
        let (short, long) = record[size_of::<u32>()..MEMBERSHIP_OFFSET].split_at_mut(3 * size_of::<u32>());
        short.copy_from_slice([self.body_crc, self.body_bytes, self.count].map(u32::to_le_bytes).as_flattened());
        let fields = [salt, self.sequence, term, vote, commit, self.first_index];
        long.copy_from_slice(fields.map(u64::to_le_bytes).as_flattened());
        membership.write(record[MEMBERSHIP_OFFSET..].first_chunk_mut().expect("the record has a header"));
        record[PARTICIPANTS_OFFSET..HEADER_BYTES].copy_from_slice(&participants.to_bytes());
        let crc = crc32c::crc32c(&record[size_of::<u32>()..HEADER_BYTES]);
        record[..size_of::<u32>()].copy_from_slice(&crc.to_le_bytes());
    }

    /// Decodes the header at the start of a page. Clients choose most bytes of a block, but do not know `salt`, so
    /// their data cannot pass for a header.
    pub fn read(salt: u64, page: &[u8]) -> Option<Self> {
        if u64_at(page, 16) != salt || u32_at(page, 0) != crc32c::crc32c(&page[4..HEADER_BYTES]) {
            return None;
        }
        let header = Self {
            body_crc: u32_at(page, 4),
            body_bytes: u32_at(page, 8),
            count: u32_at(page, 12),
            sequence: u64_at(page, 24),
            state: HardState {
                term: u64_at(page, 32),
                vote: u64_at(page, 40),
                commit: u64_at(page, 48),
                membership: Membership::read(&field(page, MEMBERSHIP_OFFSET)),
                participants: MemberSet::from_bytes(field(page, PARTICIPANTS_OFFSET)),
            },
            first_index: u64_at(page, 56),
        };
        (header.first_index > 0).then_some(header)
    }

    /// Decodes a header that is invalid because of one flipped bit. The checksum identifies the bit.
    pub fn read_repaired(salt: u64, page: &[u8]) -> Option<Self> {
        if (u64_at(page, 16) ^ salt).count_ones() > 1 || Self::read(salt, page).is_some() {
            return None;
        }
        (0..8 * HEADER_BYTES).find_map(|bit| {
            let mut header: [u8; HEADER_BYTES] = field(page, 0);
            header[bit / 8] ^= 1 << (bit % 8);
            Self::read(salt, &header)
        })
    }

    /// Returns true if a page recognisably begins with a header, which is beyond repair. A torn write leaves none,
    /// because a header lies within one sector.
    pub fn is_garbled(salt: u64, page: &[u8]) -> bool {
        let has_salt = page.len() >= HEADER_BYTES && (u64_at(page, 16) ^ salt).count_ones() <= u8::BITS;
        has_salt
            && u64_at(page, 16) != 0
            && Self::read(salt, page).or_else(|| Self::read_repaired(salt, page)).is_none()
    }

    /// Returns the positions in `file` of the blocks of the record at `offset`, or `None` if its body is corrupt.
    pub fn blocks(&self, file: &[u8], offset: usize) -> Option<Vec<Range<usize>>> {
        let (start, end) = (offset + HEADER_BYTES, offset + HEADER_BYTES + self.body_bytes as usize);
        if crc32c::crc32c(file.get(start..end)?) != self.body_crc {
            return None;
        }
        let mut next = start;
        let blocks = (0..self.count).map(|_| {
            let length = u32::from_le_bytes(*file[..end].get(next..)?.first_chunk()?) as usize;
            next += PREFIX_BYTES + length;
            Some(next - length..next)
        });
        blocks.collect::<Option<_>>().filter(|_| next == end)
    }
}

/// Returns the size of a record whose blocks and their prefixes take `body_bytes`.
pub const fn padded_bytes(body_bytes: usize) -> usize {
    (HEADER_BYTES + body_bytes).next_multiple_of(PAGE_BYTES)
}

/// Returns the first page of a file.
pub(crate) fn file_header(size_bytes: usize, salt: u64) -> Vec<u8> {
    let mut page = [MAGIC.as_slice(), &(size_bytes as u64).to_le_bytes(), &salt.to_le_bytes()].concat();
    page.extend(crc32c::crc32c(&page).to_le_bytes());
    page.resize(PAGE_BYTES, 0);
    page
}

/// Returns the size and the salt that a file's first page states.
pub(crate) fn read_file_header(file: &[u8]) -> Option<(u64, u64)> {
    let header = file.get(..FILE_HEADER_BYTES)?;
    let is_valid = header.starts_with(MAGIC) && has_valid_checksum(header);
    is_valid.then(|| (u64_at(header, 16), u64_at(header, 24)))
}

/// Returns true if a file's header is intact, although it may be of a later format.
pub(crate) fn has_valid_checksum(header: &[u8]) -> bool {
    u32_at(header, 32) == crc32c::crc32c(&header[..32])
}

/// Returns the salt of a file. If the file header is invalid, the salt is read from the record after it.
pub(crate) fn read_salt(file: &[u8]) -> Option<u64> {
    let of_first_record = || file.get(PAGE_BYTES..PAGE_BYTES + HEADER_BYTES).map(|header| u64_at(header, 16));
    read_file_header(file).map(|(_, salt)| salt).or_else(of_first_record)
}

fn u32_at(bytes: &[u8], offset: usize) -> u32 {
    u32::from_le_bytes(field(bytes, offset))
}

fn u64_at(bytes: &[u8], offset: usize) -> u64 {
    u64::from_le_bytes(field(bytes, offset))
}
