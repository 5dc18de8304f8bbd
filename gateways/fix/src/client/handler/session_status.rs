//! Unsolicited `TradingSessionStatus` (h). A session gets no event for a phase change, so the phases are polled.

use super::OrderEntryHandler;
use gateways::instruments::Instruments;

/// All clients poll at multiples of this interval, so that they share their lookups.
const POLL_INTERVAL_NS: i64 = 1_000_000_000;

impl OrderEntryHandler {
    /// Subscribes the client at logon if `gets_session_status` is set.
    pub(super) fn begin_session_status(&mut self) {
        if self.options.gets_session_status {
            self.entry.responder.subscribe_to_session_status();
            (self.needs_lookup, self.has_new_phases) = (true, false);
        }
    }

    /// Requests a subscriber's next lookup if one has come due since `previous_ns`.
    pub fn poll_phases(&mut self, previous_ns: i64, now_ns: i64) {
        let is_due = now_ns / POLL_INTERVAL_NS != previous_ns / POLL_INTERVAL_NS && self.lookups == 0;
        self.needs_lookup |= is_due && self.is_logged_on && self.entry.responder.has_status_subscription();
    }

    /// Logs the status if a lookup has changed it.
    pub(super) fn update_session_status(&mut self, instruments: &Instruments) {
        if self.has_new_phases && self.is_logged_on && !self.is_carrying_over() {
            self.has_new_phases = false;
            if let Some(command) = self.entry.responder.session_status_update(self.next_in, instruments) {
                command.clone_into(&mut self.command);
                self.push();
            }
        }
    }
}
