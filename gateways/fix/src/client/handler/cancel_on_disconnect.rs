//! Cancel on disconnect. The engine runs the timer, so that it also covers the failure of the gateway.

use super::OrderEntryHandler;
use crate::trading::commands::encode_cancel_on_disconnect;
use engine::logic::CONFIRMED_LOGONS;
use messages::cancel_on::CancelOn;

impl OrderEntryHandler {
    /// Sends a logged-on client's cancel-on-disconnect setting, which stops the timer. The session's logon at the node
    /// must not stop the timer, because the FIX logon has not been validated by then.
    pub fn confirm_logon(&mut self) {
        let (is_on, mut flags) = (self.cancel_after_ns > 0, CancelOn::default());
        flags.set_unconfirmed_logon(is_on && self.entry.logic_version >= CONFIRMED_LOGONS);
        flags.set_keep_good_till(is_on && self.options.keeps_good_till);
        if self.is_logged_on && (flags.0 != 0 || self.cancel_after_ns != self.state.cancel_after_ns) {
            encode_cancel_on_disconnect(self.cancel_after_ns, flags, self.next_in, &mut self.command);
            self.push();
        }
    }

    /// Returns true if the log has cancel on disconnect turned on for this session.
    pub fn cancels_on_disconnect(&self) -> bool {
        self.state.cancel_after_ns > 0
    }

    /// Handles a client's `Logout` that gives no reason. If so configured, it turns cancel on disconnect off until the
    /// next logon, unless the `Logout` responds to an error or a refused logon.
    pub(super) fn keep_orders_after_logout(&mut self) {
        let is_orderly = self.is_logged_on || self.logout.is_some();
        if is_orderly && self.options.keeps_on_logout && self.cancel_after_ns > 0 {
            encode_cancel_on_disconnect(0, CancelOn::default(), self.next_in, &mut self.command);
            self.push();
            if !self.is_logged_on {
                self.first_unsent_command = self.first_unsent_command.min(self.last_command());
            }
        }
    }
}
