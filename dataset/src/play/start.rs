//! Sets up the books of a playback that starts in the middle of a journal.

use super::player::Player;
use engine::command::{ExtendedOrder, NewOrder, Side, TradingPhase};
use engine::{ListingStatus, LiveOrder};
use sequencer::replica::Replica;
use std::collections::BTreeMap;

impl Player {
    /// Sets up the instruments, phases and live orders that `replica` has, in priority order.
    pub(super) fn start(&mut self, replica: &Replica) {
        let engine = replica.engine();
        self.recognise_import(replica);
        let trades = if self.import.is_some() { engine.recent_trades() } else { Vec::new() };
        let last_prices = BTreeMap::from_iter(trades.iter().map(|trade| (trade.instrument, trade.price)));
        for (instrument, target) in self.targets.clone() {
            if let (Some(terms), Some(ListingStatus::Listed)) =
                (engine.instrument(instrument), engine.listing_status(instrument))
            {
                self.list(engine, *terms);
                let price = last_prices.get(&instrument).copied().or(engine.last_price(instrument));
                if let Some(price) = price.and_then(|price| target.price(price)) {
                    self.set_last_price(instrument, price, 0);
                }
            }
            let phase = engine.phase(instrument).unwrap_or(TradingPhase::Continuous);
            let levels = [Side::Buy, Side::Sell]
                .into_iter()
                .flat_map(|side| engine.levels(instrument, side, usize::MAX).map(move |(price, ..)| (side, price)));
            let queued = levels.flat_map(|(side, price)| engine.queue(instrument, side, price));
            let entry_phase = if accepts_orders(phase) { phase } else { TradingPhase::PreOpen };
            if entry_phase != target.phase {
                self.set_phase(instrument, entry_phase);
            }
            for order in queued {
                engine.order(order.session, order.cl_ord_id).inspect(|live| self.restore(order.session, live));
            }
        }
        for (session, _) in replica.sessions().iter() {
            let stops = engine.live_orders_of(session).filter(|order| order.stop_price.is_some());
            stops.for_each(|order| self.restore(session, &order));
        }
        for instrument in Vec::from_iter(self.targets.keys().copied()) {
            if let Some(phase) = engine.phase(instrument).filter(|&phase| !accepts_orders(phase)) {
                self.set_phase(instrument, phase);
            }
        }
    }

    /// Enters a live order with its open quantity.
    pub(super) fn restore(&mut self, session: u32, order: &LiveOrder) {
        let LiveOrder { order_id, price, instrument, side, ord_type, time_in_force, attributes, .. } = *order;
        if order.filled > 0 {
            self.filled_before.insert(order_id, order.filled);
        }
        let (quantity, owner) = (order.quantity - order.filled, (session, order.cl_ord_id));
        let order =
            NewOrder { cl_ord_id: order_id, price, quantity, instrument, account: 0, side, ord_type, time_in_force };
        self.accept(ExtendedOrder { order, attributes }, owner, &mut &[][..]);
    }
}

/// Returns true if the engine accepts new orders and replaces in this phase.
pub fn accepts_orders(phase: TradingPhase) -> bool {
    !matches!(phase, TradingPhase::Halt | TradingPhase::Closed)
}
