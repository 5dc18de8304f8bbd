//! Sets the risk limits and positions of sessions and accounts, and creates their risk entries.

use super::CommandResult;
use super::check;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::limits::POSITION_MAX_LOTS;
use crate::protocol::command::{RiskScope, SetLimits, SetPosition};
use crate::protocol::event::{Event, RejectReason};
use crate::venue::risk::{Limits, RateWindow, Scope};
use messages::{set_limits_codec, set_position_codec};

/// Validates the target of a risk command. Session 0 and account 0 cannot have limits.
pub(super) fn risk_scope(scope: RiskScope, id: u32) -> Result<Scope, RejectReason> {
    Scope::of(scope).filter(|_| id != 0).ok_or(RejectReason::InvalidLimits)
}

impl Engine {
    pub(crate) fn set_limits(&mut self, session: u32, limits: &SetLimits, events: &mut Vec<Event>) -> CommandResult {
        let scope = risk_scope(limits.scope, limits.id)?;
        if !check::are_limits_valid(limits) {
            return Err(RejectReason::InvalidLimits);
        }
        self.risk_entry(scope, limits.id)?;
        let new_limits = Limits {
            order_quantity_max: limits.order_quantity_max,
            order_value_max: limits.order_value_max,
            position_max: limits.position_max,
            rate_interval_ns: limits.rate_interval_ns,
            messages_max: limits.messages_max.unwrap_or(0),
            open_orders_max: limits.open_orders_max,
            cancel_on: limits.cancel_on.0,
        };
        for index in self.risk.entries.all_for(scope, limits.id, self.users.count()) {
            let entry = &mut self.risk.entries[index];
            (entry.limits, entry.rate) = (new_limits, RateWindow::default());
        }
        self.administered(session, set_limits_codec::SBE_TEMPLATE_ID, limits.id, events);
        Ok(())
    }

    pub(crate) fn set_position(
        &mut self,
        session: u32,
        command: &SetPosition,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let book = self.listed_book(command.instrument)?;
        let scope = risk_scope(command.scope, command.id)?;
        if !(-POSITION_MAX_LOTS..=POSITION_MAX_LOTS).contains(&command.position) {
            return Err(RejectReason::InvalidLimits);
        }
        let entry = self.risk_entry(scope, command.id)?;
        for index in self.risk.entries.all_for(scope, command.id, self.users.count()) {
            self.risk.positions.get_or_insert(index, book).traded = 0;
            for revision in self.life_cycles.revisions(book) {
                let holding = self.risk.positions.get_or_insert(index, revision.book);
                (holding.set, holding.traded) = (0, 0);
            }
        }
        self.risk.positions.get_or_insert(entry, book).set = command.position.into();
        self.administered(session, set_position_codec::SBE_TEMPLATE_ID, command.id, events);
        Ok(())
    }

    /// Returns the index of a session's risk entry, or of the operator's entry for an account, creating it if needed.
    /// A new entry's counters include the orders already live, for every user of the account number.
    pub(super) fn risk_entry(&mut self, scope: Scope, id: u32) -> Result<u32, RejectReason> {
        if let Some(entry) = self.risk.entries.find(scope, id) {
            return Ok(entry);
        }
        let entry = self.risk.entries.add(scope, id, self.logic_version).ok_or(RejectReason::TooManyLimits)?;
        match scope {
            Scope::Session => {
                self.users.count_risk_entry(id);
                let mut slot = self.books.oldest_of(id);
                while slot != NONE {
                    self.risk.count(entry, &self.books.exposure(slot));
                    slot = self.books.orders[slot].owner_next;
                }
            }
            // Scan all orders. Slot order is not canonical, but sums do not depend on it.
            Scope::Account => {
                for (slot, _) in self.books.orders.owned().filter(|(_, order)| order.account == id) {
                    let exposure = self.books.exposure(slot);
                    let entry = self.risk.entries.of_account(exposure.user, id).expect("the account has an entry");
                    self.risk.count(entry, &exposure);
                }
            }
        }
        Ok(entry)
    }
}
