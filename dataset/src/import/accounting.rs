//! Accounts for every message: it takes effect, confirms what the journal has already, or is reported.
//!
//! The check follows the import of each message, so a message that no rule handles cannot vanish.

use super::importer::{Importer, leaves};
use super::row::{Action, Finding, MarketRow};
use engine::event::Event;

/// The importer's state before a message.
#[derive(Clone, Copy)]
pub struct Before {
    seq: u64,
    findings: usize,
    /// True if the message's order has fills that the file has not reported.
    has_fills: bool,
}

impl Importer {
    pub(super) fn before(&self, row: &MarketRow) -> Before {
        let has_fills = self.unreported.lots(self.key(row)) > 0;
        Before { seq: self.replica().position().seq, findings: self.output.findings.len(), has_fills }
    }

    /// Counts or reports a message that has neither a finding nor an accepted command.
    pub(super) fn account(&mut self, row: &MarketRow, action: Action, before: Before) {
        // A trade stays open for its fills, and the others have no message of their own.
        let is_exempt = matches!(action, Action::Trade | Action::DeleteRest | Action::Expire | Action::Night);
        if is_exempt || self.output.findings.len() > before.findings {
            return;
        }
        if self.replica().position().seq > before.seq {
            if let [Event::Rejected(_)] = self.log.events() {
                self.report(row, Finding::Rejected);
            }
        } else if self.is_confirmation(row, action, before) {
            self.output.confirmations += 1;
        } else {
            self.report(row, Finding::NoChange);
        }
    }

    /// Returns true if a message without a command states what other messages bring about.
    fn is_confirmation(&self, row: &MarketRow, action: Action, before: Before) -> bool {
        let order = self.live(self.key(row));
        match action {
            // A snapshot repeats the order, or the executions that follow make its trades.
            Action::Add | Action::AddUntraded => order.is_some() || self.has_ended(row),
            Action::Delete | Action::Reject => order.is_none(),
            Action::Reduce => order.is_none() || (before.has_fills && row.quantity > 0),
            // The quantity is the order's, or one that it had between its fills.
            Action::Modify if before.has_fills => {
                let open = order.as_ref().map_or(0, leaves);
                self.is_same_quantity(row.quantity, open) || self.unreported.lots(self.key(row)) > 0
            }
            // The aggressor's side of the open trade.
            Action::Fill => self.open_trades.contains_key(&row.instrument),
            // Any other message is about the instrument, which is in the stated condition.
            _ => !action.changes_order(),
        }
    }
}
