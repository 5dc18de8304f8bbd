//! The timers of a session: heartbeats, test requests and timeouts. The gateway's own stalls do not count
//! against the client.

use super::{Session, SessionHandler, State};
use crate::wire::tags;

/// Time that the client may take to log on.
const LOGON_TIMEOUT_NS: i64 = 10_000_000_000;
/// Time that the client may take to respond to a `Logout`.
const LOGOUT_TIMEOUT_NS: i64 = 2_000_000_000;

impl Session {
    /// Returns `HeartBtInt` (108), or 0 if heartbeats are off.
    pub fn heartbeat_ns(&self) -> i64 {
        self.heartbeat_ns
    }

    /// Returns true if nothing was sent for a heartbeat interval.
    pub fn is_heartbeat_due(&self, now_ns: i64) -> bool {
        self.is_logged_on() && self.heartbeat_ns > 0 && now_ns - self.last_sent_ns >= self.heartbeat_ns
    }

    /// Records that a message was sent to the client.
    pub fn on_sent(&mut self, now_ns: i64) {
        self.last_sent_ns = now_ns;
    }

    /// Records that the gateway left input unread from `since_ns` to `now_ns`. That time counts neither as silence nor
    /// against SendingTime (52).
    pub fn record_backlog(&mut self, since_ns: i64, now_ns: i64) {
        self.backlog.extend(since_ns, now_ns);
        self.last_received_ns = now_ns;
        self.gap.restart_timer(now_ns);
    }

    /// Replaces [`Session::tick`] while the gateway cannot send. The client cannot respond to what it has not received,
    /// so its timeouts are suspended.
    pub fn suspend_timers(&mut self, elapsed_ns: i64, now_ns: i64) {
        self.last_received_ns = now_ns.min(self.last_received_ns + elapsed_ns);
        self.gap.restart_timer(now_ns);
        if let State::LoggingOut { since_ns } = &mut self.state {
            *since_ns = now_ns;
        }
    }

    /// Sends a `TestRequest` that has no deadline. It counts as a heartbeat.
    pub fn send_test_request(&mut self, id: u64, now_ns: i64, handler: &mut impl SessionHandler) {
        self.last_sent_ns = now_ns;
        self.send(tags::TEST_REQUEST, handler, |body| body.number(tags::TEST_REQ_ID, id));
    }

    /// Sends heartbeats and test requests that are due, and enforces timeouts.
    pub fn tick(&mut self, now_ns: i64, handler: &mut impl SessionHandler) {
        // Scaled so that the limits of 1.2 and 2.4 heartbeat intervals are integers.
        let five_times_silence_ns = 5 * (now_ns - self.last_received_ns);
        match self.state {
            State::New if now_ns - self.last_received_ns >= LOGON_TIMEOUT_NS => {
                self.end("timed out waiting for a Logon", handler)
            }
            State::LoggingOut { since_ns } if now_ns - since_ns >= LOGOUT_TIMEOUT_NS => self.end("logged out", handler),
            State::LoggedOn if self.heartbeat_ns > 0 && five_times_silence_ns >= 12 * self.heartbeat_ns => {
                self.end("heartbeat timeout: no response to a TestRequest", handler);
            }
            State::LoggedOn if self.gap.is_stalled(self.next_in, now_ns) => {
                let text = format!("Timed out waiting for the resend from MsgSeqNum (34) {}", self.next_in);
                self.log_out(&text, now_ns, handler);
            }
            State::LoggedOn if self.heartbeat_ns == 0 || self.awaits_test_response => {}
            State::LoggedOn if five_times_silence_ns >= 6 * self.heartbeat_ns => {
                self.awaits_test_response = true;
                self.send(tags::TEST_REQUEST, handler, |body| body.field(tags::TEST_REQ_ID, b"TEST"));
            }
            State::LoggedOn if self.is_heartbeat_due(now_ns) => {
                self.last_sent_ns = now_ns; // avoids a second heartbeat while the first is being logged
                self.send(tags::HEARTBEAT, handler, |_| {});
            }
            _ => {}
        }
    }
}
