//! Trades that were matched elsewhere, such as the hidden and auction trades of an imported day.
//!
//! A reported trade is a fill without parties: no session receives it, but every reader of the log counts it. It has no
//! effect on matching, so last prices, stops and positions are unchanged. A venue that follows another market
//! takes its last prices from `SetLastPrice`.

use super::{CommandResult, check};
use crate::engine::Engine;
use crate::protocol::command::{OptionalSide, ReportAggressor, ReportTrade, SetLastPrice, Side};
use crate::protocol::event::{Event, Fill, Party};
use crate::protocol::fees::FillFees;
use messages::{report_trade_codec, set_last_price_codec};

const NO_PARTY: Party = Party { session: 0, account: 0, order_id: 0, cl_ord_id: 0, leaves: 0 };

impl Engine {
    #[cold]
    pub(crate) fn report_trade(
        &mut self,
        session: u32,
        report: &ReportTrade,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let ReportTrade { instrument, price, quantity, aggressor, kind, price_offset } = *report;
        self.listed_book(instrument)?;
        check::reported_trade(report)?;
        self.administered(session, report_trade_codec::SBE_TEMPLATE_ID, instrument, events);
        let fill = Fill {
            taker: NO_PARTY,
            maker: NO_PARTY,
            trade_id: self.trades.next_id(price),
            price,
            quantity,
            instrument,
            taker_side: if aggressor == OptionalSide::Sell { Side::Sell } else { Side::Buy },
            auction: aggressor == OptionalSide::Both,
            kind,
            price_offset,
            fees: FillFees::NONE,
        };
        self.busts.record(&fill);
        self.sink(events).emit(Event::Filled(fill));
        Ok(())
    }

    #[cold]
    pub(crate) fn report_aggressor(
        &mut self,
        session: u32,
        aggressor: ReportAggressor,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        self.new_order_extended(session, &aggressor.into(), events)?;
        self.tasks.withdraw_stop_cascade();
        Ok(())
    }

    #[cold]
    pub(crate) fn set_last_price(
        &mut self,
        session: u32,
        set: &SetLastPrice,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let SetLastPrice { instrument, price, uncross_quantity } = *set;
        let book = self.listed_book(instrument)?;
        if (price, uncross_quantity) != (0, 0) {
            check::price(price)?;
        }
        if uncross_quantity != 0 {
            check::quantity(uncross_quantity)?;
        }
        self.administered(session, set_last_price_codec::SBE_TEMPLATE_ID, instrument, events);
        if uncross_quantity != 0 {
            self.uncross_at(session, book, price, uncross_quantity, events);
        }
        if price != 0 {
            self.trades.set_last_price(book, price);
        }
        if self.is_continuous(book) {
            self.begin_stop_cascade(book);
        }
        Ok(())
    }
}
