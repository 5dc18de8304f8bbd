//! Pre-trade risk checks for sessions and accounts. `rules::limits` sets the limits, and `venue::risk` keeps the
//! counters.

use super::CommandResult;
use super::controls::OrderEntry;
use crate::book::ladder::book_of;
use crate::book::taker::Taker;
use crate::engine::Engine;
use crate::logic::{MARKET_VALUE, MESSAGE_LIMITS};
use crate::protocol::command::{OrdType, Side};
use crate::protocol::event::RejectReason;
use crate::protocol::optional::Optional;
use crate::rules::check;
use crate::venue::life_cycles::Revision;
use crate::venue::risk::Scope;

impl Engine {
    /// Checks the order against the limits of its session, then those of its account.
    #[inline]
    pub(super) fn check_risk(&mut self, order: &OrderEntry) -> CommandResult {
        if self.risk.is_active() { self.check_entries(order) } else { Ok(()) }
    }

    #[cold]
    fn check_entries(&mut self, order: &OrderEntry) -> CommandResult {
        for index in self.risk.of(order.session, order.user, order.account) {
            self.check_limits(index, order)?;
        }
        Ok(())
    }

    /// Returns true if a triggered stop (market) order would exceed a maximum order value. On entry it could only be
    /// valued at its stop price.
    pub(super) fn exceeds_value_limits(&mut self, taker: &Taker) -> bool {
        let entries = self.risk.of(taker.session, taker.user, taker.account);
        let rules = self.instrument_rules.of(book_of(taker.ladder)).map(|rules| rules.order_value_max);
        let limits = entries.map(|entry| self.risk.entries[entry].limits.order_value_max);
        let limits = limits.map(|limit| self.life_cycles.limit(book_of(taker.ladder), limit, Revision::value));
        let value_max = rules.into_iter().chain(limits).filter_map(Optional::get).min();
        let exceeds = |value_max| self.books.would_cost_more(taker, value_max, self.time_ns);
        self.logic_version >= MARKET_VALUE && value_max.is_some_and(exceeds)
    }

    /// Checks that a session may publish a message, and counts it towards the rate that it shares with its orders.
    pub fn admit_message(&mut self, session: u32) -> Result<(), RejectReason> {
        if self.logic_version < MESSAGE_LIMITS {
            return Ok(());
        }
        self.check_user_status(self.users.of(session))?;
        self.risk.entries.find(Scope::Session, session).map_or(Ok(()), |index| self.check_kill_switch_and_rate(index))
    }

    /// Returns true if the kill switch of a session or of its user is engaged.
    pub fn is_killed(&self, session: u32) -> bool {
        self.statuses_of(self.users.of(session)).any(|status| status.killed)
            || self.risk.entries.find(Scope::Session, session).is_some_and(|index| self.risk.entries[index].killed)
    }

    /// A command that reaches the rate check counts towards the rate even if it is rejected.
    #[inline]
    fn check_kill_switch_and_rate(&mut self, index: u32) -> CommandResult {
        let entry = &mut self.risk.entries[index];
        let limits = entry.limits;
        if entry.killed {
            return Err(RejectReason::Killed);
        }
        if limits.rate_interval_ns != 0 && !entry.rate.count(self.time_ns, limits.rate_interval_ns, limits.messages_max)
        {
            return Err(RejectReason::RateExceeded);
        }
        Ok(())
    }

    /// Checks the limits of one entry.
    fn check_limits(&mut self, index: u32, order: &OrderEntry) -> CommandResult {
        self.check_kill_switch_and_rate(index)?;
        let (limits, open_orders) = (self.risk.entries[index].limits, self.risk.entries[index].open_orders);
        let quantity_max = self.life_cycles.limit(order.book, limits.order_quantity_max, |revision| revision.lot);
        if quantity_max.get().is_some_and(|max| self.size_of(order) > max) {
            return Err(RejectReason::QuantityAboveMaximum);
        }
        let value_max = self.life_cycles.limit(order.book, limits.order_value_max, Revision::value);
        if value_max.get().is_some_and(|max| self.exceeds_value(order, max)) {
            return Err(RejectReason::ValueAboveMaximum);
        }
        let adds_order = order.replaced.is_none() && order.may_become_live();
        if adds_order && limits.open_orders_max.is_some_and(|max| open_orders >= max) {
            return Err(RejectReason::TooManyOpenOrders);
        }
        if limits.position_max.get().is_some_and(|max| self.exceeds_position(index, order, max)) {
            return Err(RejectReason::PositionAboveMaximum);
        }
        Ok(())
    }

    /// Returns true if an entry's position could exceed `max`. For an amended instrument, the position is summed over
    /// all its books, and `max` is in its original lot size.
    fn exceeds_position(&self, index: u32, order: &OrderEntry, max: i64) -> bool {
        // A replace releases the order's previous leaves.
        let extra_lots = match order.replaced {
            Some(slot) => {
                let live = &self.books.orders[slot];
                order.quantity - live.filled() - live.leaves
            }
            None => order.quantity,
        };
        let worst_lots = self.risk.holding(index, order.book).worst_case(order.side, extra_lots);
        let [earlier @ .., current] = self.life_cycles.revisions(order.book) else { return worst_lots > max.into() };
        let sign = if order.side == Side::Buy { 1 } else { -1 };
        let held =
            earlier.iter().map(|old| self.risk.holding(index, old.book).position().saturating_mul(sign * old.lot));
        held.fold(worst_lots.saturating_mul(current.lot), i128::saturating_add) > i128::from(max) * earlier[0].lot
    }
}

impl OrderEntry {
    /// Returns true if the order can become live, by resting or by waiting for its stop price.
    fn may_become_live(&self) -> bool {
        check::is_stop(self.ord_type)
            || (self.ord_type == OrdType::Limit && check::is_resting_time_in_force(self.time_in_force))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::command::{
        CancelOrder, Command, Decimal, Instrument, NewOrder, ReduceOrder, ReplaceOrder, RiskScope, SetKillSwitch,
        SetPhase, Side, TimeInForce, TradingPhase,
    };
    use crate::venue::risk::Holding;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    fn order(cl_ord_id: u64, account: u32, buy: bool, price: i64, instrument: u32) -> Command {
        Command::New(NewOrder {
            cl_ord_id,
            price: Some(price),
            quantity: 1 + price % 7,
            instrument,
            account,
            side: if buy { Side::Buy } else { Side::Sell },
            ord_type: OrdType::Limit,
            time_in_force: TimeInForce::GoodTillCancel,
        })
    }

    fn step() -> impl Strategy<Value = (u32, Command)> {
        let ids = (0u32..12, 1u32..4, 1u64..12, 1u64..12, 0u32..3);
        (ids, any::<bool>(), 95i64..105, 1u32..3).prop_map(|(ids, buy, price, instrument)| {
            let (kind, session, cl_ord_id, orig_cl_ord_id, account) = ids;
            let scope = if buy { RiskScope::Session } else { RiskScope::Account };
            let phase = if buy { TradingPhase::Continuous } else { TradingPhase::OpeningAuction };
            let command = match kind {
                0 => Command::Cancel(CancelOrder { orig_cl_ord_id }),
                1 => Command::Reduce(ReduceOrder { orig_cl_ord_id, quantity: price % 3 + 1 }),
                2 => Command::Replace(ReplaceOrder { cl_ord_id, orig_cl_ord_id, price, quantity: 2 + price % 5 }),
                3 => Command::SetKillSwitch(SetKillSwitch { scope, id: session, engaged: Some(false) }),
                4 => Command::SetPhase(SetPhase { instrument: None, phase }),
                _ => order(cl_ord_id, account, buy, price, instrument),
            };
            (session, command)
        })
    }

    /// The open orders of an entry, and its open buys and sells by book.
    type Counters = (u32, BTreeMap<u32, (i64, i64)>);

    fn tracked_counters(engine: &Engine, index: u32) -> Counters {
        let mut holdings = BTreeMap::new();
        for &(entry, book, Holding { buys, sells, .. }) in engine.risk.positions.iter() {
            if entry == index && (buys, sells) != (0, 0) {
                holdings.insert(book, (buys, sells));
            }
        }
        (engine.risk.entries[index].open_orders, holdings)
    }

    fn recomputed_counters(engine: &Engine, entry: &crate::venue::risk::RiskEntry) -> Counters {
        let (mut orders, mut holdings) = (0, BTreeMap::<u32, (i64, i64)>::new());
        for (slot, _) in engine.books.orders.owned() {
            let exposure = engine.books.exposure(slot);
            let belongs_to_entry = match entry.scope {
                Scope::Session => entry.id == exposure.session,
                Scope::Account => (entry.id, entry.user) == (exposure.account, engine.users.of(exposure.session)),
            };
            if belongs_to_entry {
                orders += 1;
                let open = holdings.entry(exposure.book).or_default();
                let side = if exposure.side == Side::Buy { &mut open.0 } else { &mut open.1 };
                *side += exposure.leaves;
            }
        }
        (orders, holdings)
    }

    proptest! {
        /// Entries are created, and sessions get their users, at arbitrary times, including during auctions.
        #[test]
        fn counters_match_the_live_orders(steps in prop::collection::vec(step(), 1..120), logons_from in 0usize..120) {
            let (mut engine, mut events) = (Engine::new(), Vec::new());
            for id in 1..3 {
                let size = Decimal { mantissa: 1, exponent: 0 };
                let terms = Instrument { id, symbol: [b'A' + id as u8; 16], tick_size: size, lot_size: size };
                engine.apply(0, &Command::DefineInstrument(terms), &mut events);
            }
            for (index, (session, command)) in steps.iter().enumerate() {
                if index >= logons_from {
                    engine.session_opened(*session, [b'a' + *session as u8 / 2; 16]);
                }
                engine.apply(*session, command, &mut events);
                for (index, entry) in engine.risk.entries.iter() {
                    prop_assert_eq!(tracked_counters(&engine, index), recomputed_counters(&engine, entry));
                }
            }
        }
    }
}
