//! The totals of each instrument in a stream of events. Busted trades do not count.

use engine::event::CancelReason;
use engine::limits::TRADES_KEPT;
use engine::order_state::trade_id;
use engine::rows::EventRow;
use messages::{accepted_codec, accepted_extended_codec, cancelled_codec, filled_codec, trade_busted_codec};
use std::collections::{BTreeMap, VecDeque};

/// The activity of one instrument id.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// Accepted orders.
    pub orders: u64,
    /// Cancelled orders, for any reason but a reported execution.
    pub cancels: u64,
    /// Trades.
    pub trades: u64,
    /// Lots traded.
    pub volume: i128,
    /// Ticks × lots traded.
    pub value: i128,
    /// The lowest, highest and last trade price.
    pub prices: Option<[i64; 3]>,
}

struct Trade {
    id: u64,
    price: i64,
    quantity: i64,
    instrument: u32,
    is_busted: bool,
}

impl Trade {
    fn add_to(&self, totals: &mut BTreeMap<u32, Totals>) {
        if !self.is_busted {
            let totals = totals.entry(self.instrument).or_default();
            let [low, high, _] = totals.prices.unwrap_or([self.price; 3]);
            totals.prices = Some([low.min(self.price), high.max(self.price), self.price]);
            totals.trades += 1;
            totals.volume += i128::from(self.quantity);
            totals.value = totals.value.saturating_add(i128::from(self.quantity) * i128::from(self.price));
        }
    }
}

/// Counts events. A trade is held back until it is too old for a bust.
#[derive(Default)]
pub struct RunningTotals {
    settled: BTreeMap<u32, Totals>,
    /// By ascending id.
    bustable: VecDeque<Trade>,
}

impl RunningTotals {
    /// Counts the next event. The bust of a trade from before the first event changes nothing.
    pub fn add(&mut self, row: &EventRow) {
        let EventRow { instrument, price, quantity, .. } = *row;
        match u16::from(row.kind) {
            accepted_codec::SBE_TEMPLATE_ID | accepted_extended_codec::SBE_TEMPLATE_ID => {
                self.settled.entry(instrument).or_default().orders += 1
            }
            cancelled_codec::SBE_TEMPLATE_ID if row.reason != CancelReason::Executed as u8 => {
                self.settled.entry(instrument).or_default().cancels += 1
            }
            filled_codec::SBE_TEMPLATE_ID => {
                if self.bustable.len() == TRADES_KEPT
                    && let Some(oldest) = self.bustable.pop_front()
                {
                    oldest.add_to(&mut self.settled);
                }
                self.bustable.push_back(Trade { id: trade_id(row), price, quantity, instrument, is_busted: false });
            }
            trade_busted_codec::SBE_TEMPLATE_ID => {
                if let Ok(index) = self.bustable.binary_search_by_key(&trade_id(row), |trade| trade.id) {
                    self.bustable[index].is_busted = true;
                }
            }
            _ => {}
        }
    }

    /// Returns the totals of each id that has had an order, a cancel or a trade.
    pub fn by_instrument(&self) -> BTreeMap<u32, Totals> {
        let mut totals = self.settled.clone();
        self.bustable.iter().for_each(|trade| trade.add_to(&mut totals));
        totals
    }
}
