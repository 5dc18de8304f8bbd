//! Checks that no sender makes the others wait for the disk: while there are several connections, the unpersisted bytes
//! of each user, and of each operator connection, are bounded.

use crate::environment::network::poll_bytes_max;
use sequencer::ingress::intake::ConnectionId;
use sequencer::session::users::{OPERATOR, UserName};
use std::collections::BTreeMap;

/// The node's limit of in-flight bytes per sender; small, so that runs reach it.
pub const IN_FLIGHT_BYTES_MAX: usize = 4096;

/// Model of each sender's in-flight bytes.
#[derive(Default)]
pub struct InFlightChecker {
    /// Bytes in the open block; `writing` has those in the block being committed. Operator connections count
    /// separately.
    filling: BTreeMap<(UserName, ConnectionId), usize>,
    writing: BTreeMap<(UserName, ConnectionId), usize>,
    longest_frame_bytes: usize,
}

impl InFlightChecker {
    /// Checks a stamped command against its sender's limit. `is_only_connection` is true if there is no other
    /// connection.
    pub fn stamped(
        &mut self,
        user: UserName,
        connection: ConnectionId,
        bytes: usize,
        is_only_connection: bool,
    ) -> Result<(), String> {
        let sender = (user, if user == OPERATOR { connection } else { 0 });
        self.longest_frame_bytes = self.longest_frame_bytes.max(bytes);
        let filling = self.filling.entry(sender).or_default();
        *filling += bytes;
        let unpersisted_bytes = *filling + self.writing.get(&sender).copied().unwrap_or(0);
        match is_only_connection || unpersisted_bytes < IN_FLIGHT_BYTES_MAX + poll_bytes_max(self.longest_frame_bytes) {
            true => Ok(()),
            false => Err(format!("connection {connection} has {unpersisted_bytes} unpersisted bytes, above its limit")),
        }
    }

    /// Records that the open block was handed to the disk.
    pub fn write_started(&mut self) {
        self.writing = std::mem::take(&mut self.filling);
    }

    /// Records that the block was committed.
    pub fn committed(&mut self) {
        self.writing.clear();
    }
}
