//! Trade busts. Voiding a recent trade reverses its settlement, and leaves books, last prices and orders unchanged.

use super::CommandResult;
use crate::engine::Engine;
use crate::protocol::command::BustTrade;
use crate::protocol::event::{Event, RejectReason, TradeBusted};

impl Engine {
    pub(crate) fn bust_trade(&mut self, bust: &BustTrade, events: &mut Vec<Event>) -> CommandResult {
        let trade = *self.kept_trade(bust.trade_id).filter(|trade| !trade.busted).ok_or(RejectReason::UnknownTrade)?;
        let book = self.books.find(trade.instrument).expect("an instrument stays once it is defined");
        let fees = self.funds.reverse(bust.trade_id, &trade, book)?;
        self.busts.bust(bust.trade_id);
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
        Ok(())
    }
}
