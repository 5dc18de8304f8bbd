//! The `Refused` message: a command, logon or connect did not enter the log.

use crate::log::frame::MESSAGE_HEADER_BYTES;
use engine::message;
use messages::refusal_reason::RefusalReason;
use messages::refused_codec;

/// Length of the encoded message.
pub const REFUSED_BYTES: usize = MESSAGE_HEADER_BYTES + refused_codec::SBE_BLOCK_LENGTH as usize;

/// Fields of a `Refused` message.
#[derive(Clone, Copy)]
pub struct Refusal {
    /// The number of the command, or the correlation id of a connect or logon.
    pub number: u64,
    /// Command number that the session must send next; the leader's id for `NotLeader`, the last event for `Restored`.
    pub expected: u64,
    /// Session id.
    pub session: u32,
    /// Reason for the refusal.
    pub reason: RefusalReason,
}

impl Refusal {
    /// Encodes the message at the start of `buffer` and returns its length.
    pub fn write(&self, buffer: &mut [u8]) -> usize {
        message!(refused_codec::RefusedEncoder, buffer, |refused| {
            refused.number(self.number).expected(self.expected).session(self.session).reason(self.reason)
        })
    }
}
