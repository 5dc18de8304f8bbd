//! Distinguishes a change that only reports the engine's fills from one that amends its order.
//!
//! A feed such as Bitstamp's has one kind of row for both. It has one for each fill, with the quantity that this fill
//! left, and may carry the trade's price instead of the order's.

use super::importer::{Importer, leaves, price_of};
use super::order_ids::Unreported;
use super::row::{ABSENT, Action, Finding, MarketRow};
use super::stale_orders::REPORT_DELAY_MAX_NS;
use engine::LiveOrder;

impl Importer {
    /// Imports a change as the report of its order's `fills`. Returns false if it is an amendment instead.
    pub(super) fn import_fill_report(&mut self, row: &MarketRow, order: Option<&LiveOrder>, fills: Unreported) -> bool {
        let open = order.map_or(0, leaves);
        let moves = order.is_some_and(|order| ![ABSENT, price_of(order)].contains(&row.price));
        if !(0..open + fills.lots).contains(&row.quantity) || (moves && !fills.prices().contains(&row.price)) {
            return false;
        }
        let (is_prompt, rest) = (row.time_ns - fills.time_ns <= REPORT_DELAY_MAX_NS, row.quantity - open);
        let is_exact = if self.is_same_quantity(row.quantity, open) || row.quantity == 0 {
            if moves && !is_prompt && row.quantity > 0 {
                return false;
            }
            // After the instant of the fill, its price may as well be a new one.
            !moves || row.quantity == 0 || row.time_ns <= fills.time_ns
        } else if rest > 0 && self.is_lowered_next(row) {
            // The quantity of an order that could not rest includes its unfilled part.
            self.has_ended(row) || fills.totals_from_last().any(|lots| self.is_same_quantity(lots, rest))
        } else if is_prompt && (moves || order.is_none()) {
            false // as an amendment, it could trade a second time
        } else if rest < 0 && !moves {
            true
        } else {
            return false;
        };
        if !is_exact {
            self.report(row, Finding::OtherFill);
        }
        self.unreported.set(self.key(row), fills.with_lots(rest.max(0)));
        order.iter().for_each(|order| self.reduce_or_cancel(order, -rest));
        true
    }

    /// Returns true if the order's next message follows at once, and can report a further fill.
    fn is_lowered_next(&self, row: &MarketRow) -> bool {
        self.next_message((row.instrument, row.order)).is_some_and(|next| {
            let lowers = next.action != Action::Modify as u8 || (0..row.quantity).contains(&next.quantity);
            lowers && next.time_ns - row.time_ns <= REPORT_DELAY_MAX_NS
        })
    }
}
