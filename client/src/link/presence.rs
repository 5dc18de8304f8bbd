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
            leader.prove_key(PRESENCE_ID, config);
        }
        let is_waiting = awaits_ack || active.is_none() || !sessions.requests.is_empty();
        let has_advanced = std::mem::replace(&mut wait.progress, acked) != acked;
        wait.since_ns = is_waiting.then(|| wait.since_ns.filter(|_| !has_advanced).unwrap_or(now_ns));
        let silent_ns = active.as_ref().map_or(0, |leader| leader.handshake.silent_ns);
        let is_due = silent_ns.max(now_ns - wait.since_ns.unwrap_or(now_ns)) >= WAIT_NS && now_ns >= wait.next_logon_ns;
        if is_due {
            wait.next_logon_ns = now_ns + INTERVAL_NS;
        }
        // A member limits the streams that have proved no key.
        for follower in connector.followers().filter(|follower| is_due || !follower.handshake.has_proved_key) {
            follower.handshake.has_proved_key =
                follower.prove_key(if is_due { PRESENCE_ID } else { KEY_PROOF_ID }, config);
            follower.connection.flush();
        }
    }
}
