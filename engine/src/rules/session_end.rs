//! Cancel on disconnect and on logoff, as configured by the session or by its risk limits. With a grace period, orders
//! are cancelled after a disconnect only if the session has not logged on again when the period ends.

use super::{CommandResult, check};
use crate::collections::NONE;
use crate::engine::Engine;
use crate::logic::{GRACE_PERIODS, VENUE_CONTROLS};
use crate::protocol::command::{CancelOn, ConfigureSession, SessionEnd, TimeInForce};
use crate::protocol::event::{CancelReason, Event, RejectReason};
use crate::protocol::optional::Optional;
use crate::venue::risk::Scope;
use crate::venue::tasks::{IntradaySweep, Task};
use messages::configure_session_codec;

impl Engine {
    /// Sets the session's own options. An administrator's limits may add further cancel conditions.
    pub(crate) fn configure_session(
        &mut self,
        session: u32,
        options: &ConfigureSession,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let grace_ns = if self.logic_version >= GRACE_PERIODS { options.grace_ns } else { Optional::NONE };
        let requested = ConfigureSession { grace_ns, ..*options };
        if !check::are_session_options_valid(&requested, self.logic_version) {
            return Err(RejectReason::InvalidLimits);
        }
        if let Some(entry) = self.own_entry(session, requested.cancel_on)? {
            let entry = &mut self.risk.entries[entry];
            (entry.own_cancel_on, entry.own_grace_ns) = (requested.cancel_on.0, requested.grace_ns);
        }
        // The command shows that the client is back.
        self.grace_periods.stop(session);
        self.administered(session, configure_session_codec::SBE_TEMPLATE_ID, session, events);
        Ok(())
    }

    /// Returns the session's risk entry, creating it if needed. Returns `None` instead of creating an entry for default
    /// options.
    fn own_entry(&mut self, session: u32, cancel_on: CancelOn) -> Result<Option<u32>, RejectReason> {
        let entries = &self.risk.entries;
        if entries.find(Scope::Session, session).is_none() {
            if cancel_on.0 == 0 {
                return Ok(None);
            }
            if !self.may_create_entry(session) {
                return Err(RejectReason::TooManyLimits);
            }
        }
        self.risk_entry(Scope::Session, session).map(Some)
    }

    /// Handles the end of a session's logon.
    pub fn session_closed(&mut self, session: u32, end: SessionEnd, events: &mut Vec<Event>) {
        if self.logic_version < VENUE_CONTROLS {
            return;
        }
        if end == SessionEnd::Expired {
            self.grace_periods.stop(session);
        } else {
            self.stop_grace_on_logon_change(session);
        }
        let cancel_on = self.risk.cancel_on(session);
        let reason = match end {
            SessionEnd::Logoff => cancel_on.get_logoff().then_some(CancelReason::LoggedOff),
            SessionEnd::Disconnected | SessionEnd::Replaced if self.begin_grace(session, end) => None,
            SessionEnd::Disconnected | SessionEnd::Replaced | SessionEnd::Expired | SessionEnd::UserDisabled => {
                cancel_on.get_disconnect().then_some(CancelReason::Disconnected)
            }
            SessionEnd::NullVal => None,
        };
        if let Some(reason) = reason {
            self.begin_cancel_at_end(session, reason);
        }
        self.end_frame(events);
    }

    /// Starts cancelling the orders that do not survive the end of a logon.
    fn begin_cancel_at_end(&mut self, session: u32, reason: CancelReason) {
        if !self.risk.keeps_good_till(session, reason == CancelReason::LoggedOff) {
            self.begin_cancel_session(session, reason);
        } else if self.has_orders(session) {
            let last_order_id = self.last_order_id;
            self.tasks.begin(Task::CancelIntraday(IntradaySweep { session, last_order_id, reason, cursor: None }));
        }
    }

    /// Continues a sweep within the frame's step budget. Returns true when finished.
    pub(super) fn cancel_intraday(&mut self, sweep: &mut IntradaySweep, events: &mut Vec<Event>) -> bool {
        let mut slot = match sweep.cursor.take() {
            Some(cursor) => self.books.owners.close_cursor(cursor),
            None => self.books.oldest_of(sweep.session),
        };
        while slot != NONE && self.books.orders[slot].order_id <= sweep.last_order_id {
            if self.tasks.is_budget_spent() {
                sweep.cursor = Some(self.books.owners.open_cursor(slot));
                return false;
            }
            self.tasks.step();
            let order = &self.books.orders[slot];
            let next = order.owner_next;
            let time_in_force = order.is_special().then(|| self.books.specials[order.special()].time_in_force);
            if !matches!(time_in_force, None | Some(TimeInForce::GoodTillCancel | TimeInForce::GoodTillDate)) {
                self.cancel_live(slot, sweep.reason, events);
            }
            slot = next;
        }
        true
    }

    /// Stops the grace period when a logon begins or ends, unless the session has set the unconfirmed-logon flag. With
    /// that flag, the client stops the period by sending `ConfigureSession`.
    pub(super) fn stop_grace_on_logon_change(&mut self, session: u32) {
        if !self.risk.cancel_on(session).get_unconfirmed_logon() {
            self.grace_periods.stop(session);
        }
    }

    /// Returns true if the session has a grace period, so that its orders stay for now. Starts the period on a
    /// disconnect, but not when another logon has replaced this one.
    fn begin_grace(&mut self, session: u32, end: SessionEnd) -> bool {
        let requested_ns = self.risk.grace_ns(session).filter(|_| self.logic_version >= GRACE_PERIODS);
        let Some(grace_ns) = requested_ns else { return false };
        if end == SessionEnd::Disconnected && self.has_orders(session) && self.grace_periods.until(session).is_none() {
            self.grace_periods.begin(session, self.time_ns.saturating_add(grace_ns));
        }
        true
    }

    /// Starts cancelling the orders of the session whose grace period ended first, which takes one step. Returns false
    /// if there is none.
    pub(super) fn end_next_grace(&mut self) -> bool {
        let Some(session) = self.grace_periods.take_due(self.time_ns) else { return false };
        self.tasks.step();
        self.begin_cancel_at_end(session, CancelReason::Disconnected);
        true
    }
}
