//! Receipts: how the gateway learns that a client has received its reports. A FIX engine handles messages in sequence,
//! so the response to a `TestRequest` and a completed logout both confirm everything before them. An event is
//! settled once no report up to it has to be carried over a sequence reset.

use super::{LogoutExchange, OrderEntryHandler};
use crate::client::annotation::Annotation;
use crate::session::OutboundMessage;
use crate::wire::message::read_number;
use crate::wire::tags::{HEARTBEAT, LOGON, LOGOUT, TEST_REQUEST};

/// A session that is never idle is asked for a receipt once this many events are unconfirmed.
const UNCONFIRMED_MAX: u64 = 1_024;

impl OrderEntryHandler {
    /// Returns the receipt to record in the log along with an outbound session message of this type, if any.
    pub(super) fn receipt_for(&self, kind: &[u8]) -> Option<Annotation> {
        let delivery = &self.state.delivery;
        let needs_receipt = match kind {
            LOGON | LOGOUT => true,
            HEARTBEAT | TEST_REQUEST => delivery.is_ahead_of_log(),
            _ => false,
        };
        let logout_receipt = self.logout.filter(|_| kind == LOGOUT).map(|logout| logout.receipt);
        needs_receipt.then(|| Annotation::Receipt(logout_receipt.unwrap_or(delivery.settled())))
    }

    /// Returns the `TestReqID` with which to request a receipt now, if one is needed. `is_idle` means that the request
    /// would replace a heartbeat.
    pub fn request_receipt(&mut self, is_idle: bool) -> Option<u64> {
        let (delivery, last) = (&self.state.delivery, self.state.next_event() - 1);
        let is_needed = delivery.unconfirmed() >= if is_idle || delivery.may_have_gap() { 1 } else { UNCONFIRMED_MAX };
        let can_advance = delivery.settled_by(last) > delivery.settled();
        if !self.is_logged_on || self.receipt_requested.is_some() || !is_needed || !can_advance {
            return None;
        }
        self.receipt_requested = Some(last);
        self.receipt_requested
    }

    /// Handles the client's response to a `TestRequest`.
    pub(super) fn on_receipt(&mut self, test_request_id: &[u8]) {
        if let Some(event) = self.receipt_requested.take_if(|event| read_number(test_request_id) == Some(*event)) {
            self.state.delivery.confirm(event);
        }
    }

    /// Starts an orderly logout, initiated by either side.
    pub fn begin_logout(&mut self) {
        if !self.is_logged_on {
            return;
        }
        let delivery = &self.state.delivery;
        let is_written =
            self.is_caught_up() && !self.is_resetting() && self.resends.is_empty() && self.outbox.output().is_empty();
        let receipt = delivery.settled_by(if is_written { self.state.next_event() - 1 } else { 0 });
        let settled_before = delivery.settled();
        self.logout =
            Some(LogoutExchange { settled_before, receipt, is_sent: false, is_received: false, has_gap: false });
    }

    /// Handles the client's `Logout`. A FIX engine also sends one when it gives up on a connection, so a `Logout`
    /// confirms nothing if it has a reason in `Text`, or if a receipt request is outstanding.
    pub(super) fn on_client_logout(&mut self, has_text: bool) {
        if !has_text && self.receipt_requested.is_none() {
            self.begin_logout();
        }
        if let Some(logout) = &mut self.logout {
            logout.is_received = true;
            logout.has_gap |= has_text;
        }
        self.complete_logout();
    }

    /// Records that the client has requested a resend.
    pub(super) fn record_resend_request(&mut self) {
        if let Some(logout) = &mut self.logout {
            logout.has_gap = true;
        }
    }

    /// Records that `length` bytes were written to the connection.
    #[inline]
    pub fn on_written(&mut self, length: usize) {
        self.outbox.consume(length);
        if self.logout.is_some() && self.is_drained() {
            self.logout = self.logout.map(|logout| LogoutExchange { is_sent: true, ..logout });
            self.complete_logout();
        }
    }

    fn complete_logout(&mut self) {
        if self.logout.take_if(|logout| logout.is_sent && logout.is_received && !logout.has_gap).is_some() {
            self.state.delivery.confirm(self.state.next_event() - 1);
        }
    }

    /// Called when the session layer has closed. Abandons the logout unless all that remains is to write the gateway's
    /// own `Logout`.
    pub(super) fn end_logout(&mut self) {
        if self.logout.is_some_and(|logout| !logout.is_received || logout.has_gap) {
            self.abandon_logout();
        }
    }

    /// Withdraws the receipt of a logout that was not completed.
    pub(super) fn abandon_logout(&mut self) {
        let Some(logout) = self.logout.take().filter(|logout| logout.receipt > logout.settled_before) else { return };
        let outbound = OutboundMessage { kind: HEARTBEAT, route: &[], fields: &[], resets_sequence: false };
        Annotation::Receipt(logout.settled_before).write(&outbound, self.next_in, &mut self.command);
        self.push();
        self.first_unsent_command = self.first_unsent_command.min(self.last_command());
    }
}
