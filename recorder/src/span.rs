//! The header of a record of a derived log. See `docs/internals/event-log-format.md`.

use crate::instrument_rows::InstrumentRow;
use crate::session_index::ROWS_OFFSET as HEADER_BYTES;
use sequencer::replica::Replica;

const CRC_OFFSET: usize = HEADER_BYTES - size_of::<u32>();

/// Consecutive blocks of one epoch, with at least one command.
#[derive(Clone, Copy)]
pub struct Span {
    /// The index of the last block.
    pub index: u64,
    /// The seq of the first command.
    pub first_seq: u64,
    /// The seq after the last.
    pub next_seq: u64,
    /// The epoch of the log.
    pub epoch: u32,
    /// The logic version after the last command.
    pub logic_version: u32,
    time_ns: i64,
    state_hash: u64,
    /// The size of the blocks.
    pub block_bytes: usize,
}

impl Span {
    /// Returns the span from `first_seq` to the replica's position, unless it has no command.
    pub fn of(replica: &Replica, first_seq: u64, block_bytes: usize) -> Option<Self> {
        let (position, index, state_hash) = (replica.position(), replica.log_position().index, replica.state_hash());
        let (next_seq, epoch, time_ns) = (position.seq + 1, position.epoch, position.time_ns);
        let logic_version = replica.logic_version();
        let span = Self { index, first_seq, next_seq, epoch, logic_version, time_ns, state_hash, block_bytes };
        (next_seq > first_seq).then_some(span)
    }

    /// Returns the span of an excerpt that begins at `first_seq`. It does not disclose the state hash.
    pub fn excerpt_from(self, first_seq: u64) -> Self {
        Self { first_seq, state_hash: 0, ..self }
    }

    /// Writes a record, or a piece of one that `rows_left` rows follow, to `out`.
    pub fn encode(&self, rows: &[u8], row_bytes: usize, rows_left: usize, terms: &[InstrumentRow], out: &mut Vec<u8>) {
        out.clear();
        out.reserve(HEADER_BYTES + rows.len() + size_of_val(terms));
        out.resize(HEADER_BYTES, 0);
        engine::message!(event_record_codec::EventRecordEncoder, out, |header| {
            header.index(self.index).first_seq(self.first_seq).next_seq(self.next_seq).time(self.time_ns);
            header.state_hash(self.state_hash).epoch(self.epoch).rows((rows.len() / row_bytes) as u32);
            header.rows_left(rows_left as u32).row_bytes(row_bytes as u32).terms(terms.len() as u32)
        });
        out.extend_from_slice(rows);
        terms.iter().for_each(|row| out.extend(row.to_le_bytes()));
        let crc = crc32c::crc32c_append(crc32c::crc32c(&out[..CRC_OFFSET]), &out[HEADER_BYTES..]);
        out[CRC_OFFSET..HEADER_BYTES].copy_from_slice(&crc.to_le_bytes());
    }
}
