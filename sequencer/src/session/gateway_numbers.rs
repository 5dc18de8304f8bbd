//! The sequence numbers between a gateway and its client. The log holds them, so that any gateway instance can resume
//! them; `SetNumbers` changes them.

use crate::log::frame::MESSAGE_HEADER_BYTES;
use engine::event::RejectReason;
use messages::boolean::Boolean;
use messages::{ReadBuf, set_numbers_codec};

/// A gateway's sequence numbers for one session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GatewayNumbers {
    /// Next inbound sequence number expected from the gateway's client (FIX: MsgSeqNum (34)).
    pub next_in: u64,
    /// Number of the session event at which the gateway's outbound numbering began.
    pub counts_from: u64,
    /// True if the numbering has not restarted since a restore, so that the gateway's client may be ahead of it.
    pub is_stale: bool,
}

impl Default for GatewayNumbers {
    fn default() -> Self {
        Self { next_in: 1, counts_from: 1, is_stale: false }
    }
}

impl GatewayNumbers {
    /// Returns the numbers after the `SetNumbers` in `body`, whose response has the event number `response_event`.
    pub(crate) fn set(self, body: &[u8], response_event: u64) -> Result<Self, RejectReason> {
        let length = MESSAGE_HEADER_BYTES + usize::from(set_numbers_codec::SBE_BLOCK_LENGTH);
        let bytes = body.get(..length).ok_or(RejectReason::Malformed)?;
        let block_length = u16::from_le_bytes([bytes[0], bytes[1]]);
        let is_complete = body.len() >= MESSAGE_HEADER_BYTES + usize::from(block_length);
        if block_length < set_numbers_codec::SBE_BLOCK_LENGTH || !is_complete {
            return Err(RejectReason::Malformed);
        }
        let fields = set_numbers_codec::SetNumbersDecoder::default();
        let fields = fields.wrap(ReadBuf::new(bytes), MESSAGE_HEADER_BYTES, 0, 0);
        let (counts_from, is_stale) = match fields.restarts() {
            Boolean::True => (response_event, false),
            Boolean::False => (self.counts_from, self.is_stale),
            Boolean::NullVal => return Err(RejectReason::Malformed),
        };
        match fields.next_in().unwrap_or(self.next_in) {
            0 => Err(RejectReason::Malformed),
            next_in => Ok(Self { next_in, counts_from, is_stale }),
        }
    }
}
