//! Splits a record into the messages of a follower's stream.

use crate::instrument_rows::InstrumentRow;
use crate::span::Span;
use engine::rows::EventRow;

/// The most rows, attribution or commands in one message, and the largest encrypted packet.
pub const PIECE_BYTES: usize = 256 << 10;
/// The prefix of the messages that carry a record's attribution; see `recorder/event_log/attribution.py`.
pub const ATTRIBUTION_MARK: &[u8] = b"attribut";
/// The prefix of those that carry its bus commands.
pub const COMMANDS_MARK: &[u8] = b"commands";
const ROW_BYTES: usize = size_of::<EventRow>();

/// The size of pieces, and a buffer for them.
pub struct Pieces {
    piece_bytes: usize,
    message: Vec<u8>,
}

impl Default for Pieces {
    fn default() -> Self {
        Self::new(PIECE_BYTES)
    }
}

impl Pieces {
    /// `piece_bytes` must be a multiple of the size of an [`EventRow`].
    pub fn new(piece_bytes: usize) -> Self {
        Self { piece_bytes, message: Vec::new() }
    }

    /// Writes the messages that carry a record's attribution or commands, which precede its rows.
    pub fn split_marked(&mut self, mark: &[u8], data: &[u8], mut write: impl FnMut(&[u8])) {
        for (index, piece) in data.chunks(self.piece_bytes).enumerate() {
            mark.clone_into(&mut self.message);
            if index == 0 {
                self.message.extend_from_slice(&crc32c::crc32c(data).to_le_bytes());
            }
            self.message.extend_from_slice(piece);
            write(&self.message);
        }
    }

    /// Writes a record with the bytes of these [`EventRow`]s, as one message or more.
    pub fn split_record(&mut self, span: Span, rows: &[u8], terms: &[InstrumentRow], mut write: impl FnMut(&[u8])) {
        for start in (0..rows.len().max(1)).step_by(self.piece_bytes) {
            let end = rows.len().min(start + self.piece_bytes);
            span.encode(&rows[start..end], ROW_BYTES, (rows.len() - end) / ROW_BYTES, terms, &mut self.message);
            write(&self.message);
        }
    }
}
