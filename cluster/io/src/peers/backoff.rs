//! Lengthens a dialer's timeouts for a peer that is alive but slow, which would otherwise never complete a handshake.
//!
//! Only a reply to an abandoned attempt counts. Silence does not, so a peer that was down or cut off is found quickly.

use super::{HANDSHAKE_NS, TIMEOUT_NS_MAX};

/// A round-trip timeout that adapts to a peer's recent delays.
#[derive(Default)]
pub struct Backoff {
    /// 0 unless the peer has been late recently.
    timeout_ns: i64,
    /// The attempt during which the timeout was last raised.
    raised_in: u32,
    /// Time of the last reply that the shortest timeout would have missed.
    delayed_ns: i64,
}

impl Backoff {
    /// Returns the time to wait for a round trip. It is reset once no reply has been delayed for a while.
    pub fn timeout_ns(&mut self, now_ns: i64) -> i64 {
        if now_ns - self.delayed_ns >= TIMEOUT_NS_MAX {
            self.timeout_ns = 0;
        }
        self.timeout_ns.max(HANDSHAKE_NS)
    }

    /// Records a reply to an attempt before `current_attempt`. The timeout doubles at most once per attempt. The first
    /// burst of late replies does not raise it, because a pause or a partition also causes one.
    pub fn on_late_reply(&mut self, current_attempt: u32, now_ns: i64) {
        self.delayed_ns = now_ns;
        if std::mem::replace(&mut self.raised_in, current_attempt) != current_attempt {
            self.timeout_ns = (2 * self.timeout_ns).clamp(HANDSHAKE_NS, TIMEOUT_NS_MAX);
        }
    }

    /// Records a reply to the current attempt, after `silence_ns` without one.
    pub fn on_reply(&mut self, silence_ns: i64, now_ns: i64) {
        if silence_ns >= HANDSHAKE_NS {
            self.delayed_ns = now_ns;
        }
    }
}
