//! Trade busts. Voiding a recent trade reverses its settlement, and cancels the orders that this leaves
//! uncovered. Last prices and all other orders are unchanged.

use super::CommandResult;
use crate::engine::Engine;
use crate::logic::COVERED_ORDERS;
use crate::protocol::command::BustTrade;
use crate::protocol::event::{CancelReason, Event, RejectReason, TradeBusted};
use std::collections::BTreeMap;

impl Engine {
    pub(crate) fn bust_trade(&mut self, bust: &BustTrade, events: &mut Vec<Event>) -> CommandResult {
        let trade = *self.kept_trade(bust.trade_id).filter(|trade| !trade.busted).ok_or(RejectReason::UnknownTrade)?;
        let book = self.books.find(trade.instrument).expect("an instrument stays once it is defined");
        let fees = self.funds.reverse(bust.trade_id, &trade, book)?;
        self.busts.bust(bust.trade_id);
        if self.logic_version >= crate::logic::EXTENSIONS {
            self.busted_lots.count(&mut self.books, &trade);
        }
        if !trade.is_reported() {
            self.risk.on_bust(&trade, book, &self.users);
        }
        self.sink(events).emit(Event::TradeBusted(TradeBusted {
            trade_id: bust.trade_id,
            first: trade.taker.busted_party(),
            second: trade.maker.busted_party(),
            price: trade.price,
            quantity: trade.quantity,
            instrument: trade.instrument,
            first_side: trade.taker_side,
            fees,
        }));
        self.cancel_uncovered_orders(events);
        Ok(())
    }

    /// Cancels the orders that a wallet in deficit cannot pay for. Its total covers its pending withdrawals first, and
    /// then each order that still fits, oldest first. An epoch does this too, for the busts of earlier logic versions.
    ///
    /// This is not an incremental task, because the orders could trade between its frames. It scans all holds, which
    /// spares every order the links of a list per wallet.
    #[cold]
    pub fn cancel_uncovered_orders(&mut self, events: &mut Vec<Event>) {
        let wallets = &self.funds.wallets;
        let holding = wallets.in_deficit().filter(|&wallet| wallets[wallet].held > 0);
        let mut budgets = BTreeMap::from_iter(holding.map(|wallet| (wallet, wallets[wallet].available())));
        if self.logic_version < COVERED_ORDERS || budgets.is_empty() {
            return;
        }
        let mut orders = Vec::new();
        for (slot, hold) in self.funds.live_holds() {
            if hold.wallets.iter().any(|wallet| budgets.contains_key(wallet)) {
                let wallet = hold.spent_wallet(self.books.ladder(slot));
                budgets.entry(wallet).and_modify(|budget| *budget += hold.units);
                orders.push((self.books.orders[slot].order_id, slot, wallet, hold.units));
            }
        }
        orders.sort_unstable();
        for (_, slot, wallet, units) in orders {
            match budgets.get_mut(&wallet) {
                Some(budget) if units <= *budget => *budget -= units,
                Some(_) => self.cancel_live(slot, CancelReason::InsufficientFunds, events),
                None => {} // it only receives in such a wallet
            }
        }
    }
}
