//! Read-only views of the latest trades.

use crate::engine::Engine;
use crate::limits::TRADES_KEPT;
use crate::protocol::command::TradeKind;
use crate::venue::busts::Trade;

/// One of the last [`TRADES_KEPT`] trades, without its parties.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecentTrade {
    /// Trade id.
    pub id: u64,
    /// Price in ticks.
    pub price: i64,
    /// Quantity in lots.
    pub quantity: i64,
    /// Instrument id.
    pub instrument: u32,
    /// True if it has been busted.
    pub is_busted: bool,
}

impl Engine {
    /// Returns the trades that are recent enough to be busted, oldest first.
    pub fn recent_trades(&self) -> Vec<RecentTrade> {
        let (mut trades, mut id) = (Vec::new(), self.trades.last_id);
        while id > 0 && trades.len() < TRADES_KEPT {
            if let Some(skipped) = self.trades.skipped.iter().find(|ids| ids.contains(&id)) {
                id = *skipped.start();
            } else {
                let Trade { price, quantity, instrument, busted: is_busted, .. } = *self.busts.trade(id);
                trades.push(RecentTrade { id, price, quantity, instrument, is_busted });
            }
            id -= 1;
        }
        trades.reverse();
        trades
    }

    /// Returns the accounts of a trade's taker and maker, unless it is too old to be busted.
    #[inline]
    pub fn trade_accounts(&self, trade_id: u64) -> Option<[u32; 2]> {
        self.kept_trade(trade_id).map(|trade| [trade.taker.account, trade.maker.account])
    }

    /// Returns the kind and the price offset of a trade, unless it is too old to be busted.
    pub fn trade_origin(&self, trade_id: u64) -> Option<(TradeKind, i8)> {
        self.kept_trade(trade_id).map(|trade| (trade.kind, trade.price_offset))
    }

    #[inline]
    pub(crate) fn kept_trade(&self, trade_id: u64) -> Option<&Trade> {
        (self.trades.count_after(trade_id)? < TRADES_KEPT as u64).then(|| self.busts.trade(trade_id))
    }

    /// Returns the price of an instrument's last matched trade, even if that was busted, or a later `SetLastPrice`.
    pub fn last_price(&self, instrument: u32) -> Option<i64> {
        self.trades.last_price(self.books.find(instrument)?)
    }
}
