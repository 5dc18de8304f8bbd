//! The `StateQuery` that may follow a logon, and its response. A client learns from it which seq a recorder must have
//! reached, and resolves a symbol without a recorder.

use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use crate::replica::{Position, Replica};
use engine::message;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, state_query_codec, state_report_codec};

const QUERY_BYTES: usize = MESSAGE_HEADER_BYTES + state_query_codec::SBE_BLOCK_LENGTH as usize;
pub(super) const REPORT_BYTES: usize = MESSAGE_HEADER_BYTES + state_report_codec::SBE_BLOCK_LENGTH as usize;

/// Returns true if the bytes after a logon begin with a `StateQuery`.
pub(super) fn is_query(trailer: &[u8]) -> bool {
    MessageHeader::read(trailer).is_some_and(|header| header.template == state_query_codec::SBE_TEMPLATE_ID)
}

/// Fields of a `StateReport` message.
#[derive(Clone, Copy)]
pub(super) struct StateReport {
    correlation_id: u64,
    position: Position,
    instrument: u32,
    count: u32,
}

impl StateReport {
    /// Responds to an encoded query from the executed state. Returns `None` if the query is truncated.
    pub fn of(replica: &Replica, correlation_id: u64, query: &[u8]) -> Option<Self> {
        let (fields, buffer) =
            (state_query_codec::StateQueryDecoder::default(), ReadBuf::new(query.get(..QUERY_BYTES)?));
        let symbol = fields.wrap(buffer, MESSAGE_HEADER_BYTES, 0, SBE_SCHEMA_VERSION).symbol();
        let mut listed = replica.engine().instruments_with_symbol(symbol).peekable();
        let instrument = listed.peek().copied().unwrap_or_default();
        Some(Self { correlation_id, position: replica.position(), instrument, count: listed.count() as u32 })
    }

    /// Encodes the message, and returns its length.
    pub fn write(&self, buffer: &mut [u8]) -> usize {
        let Position { seq, epoch, time_ns } = self.position;
        message!(state_report_codec::StateReportEncoder, buffer, |fields| {
            fields.correlation_id(self.correlation_id).instrument(self.instrument).count(self.count);
            fields.seq(seq).epoch(epoch).time(time_ns)
        })
    }
}
