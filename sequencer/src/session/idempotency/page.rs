//! A page of idempotency keys: records of one session, in the order of their expiry. A record stores its numbers as
//! differences from the page's base. `docs/internals/snapshot-format.md` has the byte format.

use super::SessionKey;
use crate::limits::KEY_PAGE_BYTES;
use crate::session::outcome::Outcome;
use crate::session::tenants::QuotaHolder;
use engine::event::RejectReason;
use messages::outcome_kind::OutcomeKind;
use sha2::{Digest, Sha256};

/// The first 96 bits of the SHA-256 of a session id and a key. Only the keys of one session are compared, so users
/// cannot collide. A new key matches one of 2^28 others by chance with a probability of 2^-68.
pub(super) type Fingerprint = [u8; 12];

/// A record's seq, time, lifetime, order id, client order id and number of events.
pub(super) type Numbers = [u64; 6];

/// A fingerprint, a checksum, a reject reason, and six LEB128 integers.
const RECORD_BYTES_MAX: usize = size_of::<Fingerprint>() + 4 + 1 + 6 * 10;
/// A page is closed by the record that takes it to [`KEY_PAGE_BYTES`].
pub(super) const PAGE_BYTES_MAX: usize = KEY_PAGE_BYTES + RECORD_BYTES_MAX;
const _: () = assert!(PAGE_BYTES_MAX <= u16::MAX as usize, "an offset has 16 bits");

pub(super) fn fingerprint((session, key): &SessionKey) -> Fingerprint {
    let digest = Sha256::new().chain_update(session.to_le_bytes()).chain_update(key).finalize();
    std::array::from_fn(|index| digest[index])
}

/// A key with the outcome of its command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub fingerprint: Fingerprint,
    /// Time at which the key expires.
    pub ends_ns: i64,
    pub outcome: Outcome,
}

impl Record {
    pub fn numbers(&self) -> Numbers {
        let Outcome { seq, time_ns, order_id, cl_ord_id, events, .. } = self.outcome;
        [seq, time_ns as u64, self.ends_ns.wrapping_sub(time_ns) as u64, order_id, cl_ord_id, events.into()]
    }
}

/// Records of one session and holder. A page in the table is never empty.
pub(super) struct Page {
    pub session: u32,
    pub holder: QuotaHolder,
    /// The numbers of the first record that the page had. Its seq identifies the page in every replica.
    pub base: Numbers,
    /// While the page takes more records: the expiry of its last one.
    pub open_from_ns: Option<i64>,
    pub bytes: Vec<u8>,
    /// Offset of the first record that is not evicted.
    pub head: usize,
}

impl Page {
    /// Appends a record that expires no earlier than the others, and returns its offset.
    pub fn push(&mut self, record: &Record) -> usize {
        let offset = self.bytes.len();
        self.bytes.extend_from_slice(&record.fingerprint);
        self.bytes.extend_from_slice(&record.outcome.crc.to_le_bytes());
        self.bytes.push(record.outcome.reason.unwrap_or(RejectReason::NullVal) as u8);
        for (number, base) in record.numbers().into_iter().zip(self.base) {
            write_difference(number.wrapping_sub(base) as i64, &mut self.bytes);
        }
        self.open_from_ns = Some(record.ends_ns);
        if self.bytes.len() >= KEY_PAGE_BYTES {
            self.close();
        }
        offset
    }

    /// Takes no more records.
    pub fn close(&mut self) {
        self.open_from_ns = None;
        self.bytes.shrink_to_fit();
    }

    /// Returns the record at an offset, and the offset of the next one. `None` at the end, or for invalid bytes.
    pub fn read(&self, offset: usize) -> Option<(Record, usize)> {
        let (&fingerprint, rest) = self.bytes.get(offset..)?.split_first_chunk()?;
        let (&crc, rest) = rest.split_first_chunk()?;
        let (&raw_reason, mut rest) = rest.split_first()?;
        let mut numbers = self.base;
        for number in &mut numbers {
            *number = number.wrapping_add_signed(read_difference(&mut rest)?);
        }
        let [seq, time_ns, life_ns, order_id, cl_ord_id, events] = numbers;
        let (kind, reason) = match Some(RejectReason::from(raw_reason)).filter(|it| *it as u8 == raw_reason)? {
            RejectReason::NullVal => (OutcomeKind::Accepted, None),
            reason => (OutcomeKind::Rejected, Some(reason)),
        };
        let (time_ns, crc, events) = (time_ns as i64, u32::from_le_bytes(crc), events.try_into().ok()?);
        let outcome = Outcome { seq, time_ns, order_id, cl_ord_id, crc, events, kind, reason };
        let record = Record { fingerprint, ends_ns: time_ns.wrapping_add(life_ns as i64), outcome };
        Some((record, self.bytes.len() - rest.len()))
    }
}

/// Appends a zigzag-encoded LEB128 integer.
fn write_difference(difference: i64, bytes: &mut Vec<u8>) {
    let mut rest = (difference << 1 ^ difference >> 63) as u64;
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
}

fn read_difference(bytes: &mut &[u8]) -> Option<i64> {
    let mut zigzag = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = *bytes.split_off_first()?;
        zigzag |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64));
        }
    }
    None
}
