//! The snapshot section of bustable trades, oldest first.

use super::{Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::limits::TRADES_KEPT;
use crate::logic::REPORTED_TRADES;
use crate::protocol::command::{Side, TradeKind};
use crate::rules::check;
use crate::venue::busts::{NO_SIDE, Trade, TradeSide};

impl Engine {
    pub(super) fn save_fills(&self, out: &mut Writer) {
        let count = self.trades.count();
        for number in count.saturating_sub(TRADES_KEPT as u64) + 1..=count {
            let trade = self.busts.trade(number);
            for party in [&trade.taker, &trade.maker] {
                out.u64(party.order_id);
                out.u64(party.cl_ord_id);
                out.u32(party.session);
                out.u32(party.account);
            }
            out.i64(trade.price);
            out.i64(trade.quantity);
            out.u32(trade.instrument);
            out.u8(trade.taker_side as u8);
            out.flag(trade.busted);
            if trade.is_reported() {
                out.u8(trade.kind as u8);
                out.u8(trade.price_offset as u8);
            }
        }
    }

    pub(super) fn load_fills(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let count = self.trades.count();
        for _ in 0..count.min(TRADES_KEPT as u64) {
            let (taker, maker) = (self.load_trade_side(reader)?, self.load_trade_side(reader)?);
            let price = reader.i64()?;
            reader.check(check::price(price).is_ok(), "invalid trade price")?;
            let quantity = reader.i64()?;
            reader.check(check::quantity(quantity).is_ok(), "invalid trade quantity")?;
            let instrument = reader.u32()?;
            reader.check(self.books.find(instrument).is_some(), "undefined instrument")?;
            let taker_side = Side::from(reader.u8()?);
            reader.check(taker_side != Side::NullVal, "invalid side")?;
            let busted = reader.flag()?;
            let (mut kind, mut price_offset) = (TradeKind::Matched, 0);
            if taker.order_id == 0 || maker.order_id == 0 {
                reader.check([taker, maker] == [NO_SIDE; 2], "reported trade with a party")?;
                (kind, price_offset) = (reader.u8()?.into(), reader.u8()? as i8);
                reader.check(check::trade_origin(kind, price_offset).is_ok(), "invalid reported trade")?;
            }
            self.busts.restore(Trade {
                taker,
                maker,
                price,
                quantity,
                instrument,
                taker_side,
                busted,
                kind,
                price_offset,
            });
        }
        self.busts.finish_restore(count);
        Ok(())
    }

    fn load_trade_side(&self, reader: &mut Reader) -> Result<TradeSide, SnapshotError> {
        let order_id = reader.u64()?;
        let order_id_min = u64::from(self.logic_version < REPORTED_TRADES);
        reader.check((order_id_min..=self.last_order_id).contains(&order_id), "unassigned order id")?;
        Ok(TradeSide { order_id, cl_ord_id: reader.u64()?, session: reader.u32()?, account: reader.u32()? })
    }
}
