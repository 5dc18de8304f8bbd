//! Counts the clients that reach a cluster member. A client shows its presence with a logon that only authenticates it:
//! to the followers while it waits for the leader, and to the leader in a roll call.

use super::responses::ResponseStreams;
use super::streams::{IngressStreams, Presence};
use crate::ingress::intake::ConnectionId;
use messages::logon_codec::LogonDecoder;

/// Correlation id of a presence logon. It gets no response.
pub const PRESENCE_ID: u64 = u64::MAX - 2;
/// The first schema version whose clients respond to a roll call.
pub(super) const ROLL_CALL_SCHEMA_VERSION: u16 = 7;

impl IngressStreams {
    /// Handles a presence logon. Returns false for any other logon.
    pub(super) fn take_presence(
        &mut self,
        connection: ConnectionId,
        logon: &LogonDecoder,
        responses: &mut impl ResponseStreams,
    ) -> bool {
        let is_presence = logon.correlation_id() == PRESENCE_ID && logon.session() == 0;
        if is_presence && responses.authenticate(connection, logon, &[]).is_some() {
            self.set_presence(connection, Presence::New);
        }
        is_presence
    }

    /// Returns the sorted ids of the streams whose clients were present within `window_ns`, if there is a window. Call
    /// it periodically, because it dates the new presence logons.
    pub fn present(&mut self, steady_ns: i64, window_ns: Option<i64>) -> Vec<i64> {
        let mut present = Vec::new();
        for (stream, presence) in self.presences() {
            if *presence == Presence::New {
                *presence = Presence::At(steady_ns);
            }
            if window_ns.is_some_and(|window_ns| *presence > Presence::At(steady_ns - window_ns)) {
                present.push(stream);
            }
        }
        present.sort_unstable();
        present
    }
}
