//! Client side of the session protocol, without I/O. Read [`session`] first.

pub mod credit;
pub mod egress_frames;
pub mod error;
pub mod inbox;
pub mod missed;
mod pending_commands;
pub mod reply;
mod response_rows;
pub mod rows;
pub mod session;

pub use error::SessionError;
pub use session::{ClientSession, EGRESS_FRAME_BYTES_MIN, RESEND_DELAY_NS, RESPONSE_TIMEOUT_NS, TIMEOUT_RETRIES_MAX};

use crate::log::frame::{COMMAND_HEADER_BYTES, CommandFields, aligned, write_command};
use crate::session::gateway_numbers::GatewayNumbers;

/// Lowest correlation id of a `Connect` or a logon. It is far above any command number, because `Refused` carries both
/// in the same field.
pub const CORRELATION_ID_MIN: u64 = 1 << 62;

/// Destination of outbound frames.
pub trait FrameOutput {
    /// Appends a frame of at most `bytes_max`. `write` writes the frame and returns its length.
    fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize);

    /// Appends a command, which may become a short frame.
    fn push_command(&mut self, fields: &CommandFields, body: &[u8]) {
        self.push(aligned(COMMAND_HEADER_BYTES + body.len()), |frame| write_command(frame, fields, body));
    }
}

/// Parameters of a successful logon.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Logon {
    /// The session's id.
    pub session: u32,
    /// Session epoch: the number of logons so far, this one included.
    pub epoch: u32,
    /// Command number that the node expects next.
    pub next_number: u64,
    /// Maximum number of commands awaiting a response.
    pub window: u64,
    /// Number of the first event delivered under this logon; 0 if the log does not number events.
    pub next_event: u64,
    /// The gateway's sequence numbers for this session.
    pub numbers: GatewayNumbers,
    /// Epoch of the log, in which every event of this logon is emitted.
    pub log_epoch: u32,
    /// Epoch of the log if it is `relaxed`, where a crash can lose delivered events; otherwise 0.
    pub relaxed_epoch: u32,
    /// The logic version under which the session's commands are executed; 0 from a node too old to report it.
    pub logic_version: u32,
    /// The generation of the log, which a restore raises; 0 from a node too old to report it.
    pub generation: u32,
}
