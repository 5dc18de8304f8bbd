//! Trade busts. Voiding a recent trade leaves books, last prices and orders unchanged.

use super::CommandResult;
use crate::engine::Engine;
use crate::protocol::command::BustTrade;
use crate::protocol::event::{Event, RejectReason, TradeBusted};
use crate::protocol::fees::FillFees;

impl Engine {
    pub(crate) fn bust_trade(&mut self, bust: &BustTrade, events: &mut Vec<Event>) -> CommandResult {
        let later_trades = self.trades.count_after(bust.trade_id).ok_or(RejectReason::UnknownTrade)?;
        let trade = self.busts.bust(bust.trade_id, later_trades).ok_or(RejectReason::UnknownTrade)?;
        let book = self.books.find(trade.instrument).expect("an instrument stays once it is defined");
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
            fees: FillFees::NONE,
        }));
        Ok(())
    }
}
