//! Shows a cluster's members that this client reaches them, so that they can replace a leader which clients do not.

use super::Link;
use super::logons::KEY_PROOF_ID;
use crate::config::MS_NS;
use crate::transport::{Connection, Transport};
use sequencer::node::presence::PRESENCE_ID;

/// Time for which a client waits for its leader before it turns to the followers: three announcements.
const WAIT_NS: i64 = 600 * MS_NS;
/// Interval between presence logons to a follower.
const INTERVAL_NS: i64 = 150 * MS_NS;
/// Their length. It fills a packet, so that a path which loses large ones does not pass for a better one.
const PADDED_BYTES: usize = 1_408;

/// A link's wait for its leader.
#[derive(Default)]
pub(super) struct LeaderWait {
    /// A number that changed with the leader's last response.
    progress: u64,
    /// Time of that response, or at which the wait began; `None` if the link waits for nothing.
    since_ns: Option<i64>,
    next_logon_ns: i64,
}

impl<T: Transport> Link<T> {
    /// Responds to a roll call, and turns to the followers if the leader is absent, silent or does not respond.
    /// `acked` is the sum of the sessions' last acknowledged command numbers.
    pub(super) fn show_presence(&mut self, awaits_ack: bool, acked: u64, now_ns: i64) {
        let Self { active, connector: Some(connector), leader_wait: wait, sessions, config, .. } = self else { return };
        if let Some(leader) = active
            && std::mem::take(&mut leader.handshake.is_roll_called)
        {
            leader.prove_key(PRESENCE_ID, 0, config);
        }
        let is_waiting = awaits_ack || active.is_none() || !sessions.requests.is_empty();
        let has_advanced = std::mem::replace(&mut wait.progress, acked) != acked;
        wait.since_ns = is_waiting.then(|| wait.since_ns.filter(|_| !has_advanced).unwrap_or(now_ns));
        let silent_ns = active.as_ref().map_or(0, |leader| leader.handshake.silent_ns);
        let is_due = silent_ns.max(now_ns - wait.since_ns.unwrap_or(now_ns)) >= WAIT_NS && now_ns >= wait.next_logon_ns;
        if is_due {
            wait.next_logon_ns = now_ns + INTERVAL_NS;
        }
        for follower in connector.followers() {
            // If this connection was lost with the leader's, a new one may reach the leader too, as behind a NAT.
            let has_survived =
                follower.handshake.silent_ns < WAIT_NS && follower.handshake.opened_ns <= now_ns - silent_ns;
            let is_stranded = is_due && has_survived;
            // A member limits the streams that have proved no key.
            if is_stranded || !follower.handshake.has_proved_key {
                let (id, bytes) = if is_stranded { (PRESENCE_ID, PADDED_BYTES) } else { (KEY_PROOF_ID, 0) };
                follower.handshake.has_proved_key = follower.prove_key(id, bytes, config);
                follower.connection.flush();
            }
        }
    }
}
