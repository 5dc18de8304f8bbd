//! Each instrument's volume and number of trades in its current trading day. These duplicate the public statistics,
//! which are stored only in a publisher's snapshots.

use crate::encoding::{Decoder, Encoder};
use engine::command::TradingPhase;
use engine::order_state::trade_id;
use engine::rows::EventRow;
use messages::{filled_codec, phase_changed_codec, trade_busted_codec, uncrossed_codec};
use std::collections::BTreeMap;

/// The trades of one instrument's day, without the busted ones.
#[derive(Clone, Copy)]
pub struct DayVolume {
    /// Lots traded.
    pub lots: i64,
    /// The number of trades.
    pub trades: u64,
    first_trade_id: u64,
    /// True if the day has ended. The next phase or uncross begins a new one.
    is_closed: bool,
}

/// The instruments that have traded in their current day.
#[derive(Default)]
pub struct DayVolumes(BTreeMap<u32, DayVolume>);

impl DayVolumes {
    /// Applies the next event.
    #[inline]
    pub fn apply(&mut self, row: &EventRow) {
        match u16::from(row.kind) {
            filled_codec::SBE_TEMPLATE_ID => {
                let first = DayVolume { lots: 0, trades: 0, first_trade_id: trade_id(row), is_closed: false };
                let day = self.0.entry(row.instrument).or_insert(first);
                (day.lots, day.trades) = (day.lots.saturating_add(row.quantity), day.trades + 1);
            }
            trade_busted_codec::SBE_TEMPLATE_ID => {
                if let Some(day) = self.0.get_mut(&row.instrument).filter(|day| day.first_trade_id <= trade_id(row)) {
                    (day.lots, day.trades) = (day.lots.saturating_sub(row.quantity), day.trades.saturating_sub(1));
                }
            }
            phase_changed_codec::SBE_TEMPLATE_ID if row.reason == TradingPhase::Closed as u8 => {
                self.0.entry(row.instrument).and_modify(|day| day.is_closed = true);
            }
            phase_changed_codec::SBE_TEMPLATE_ID | uncrossed_codec::SBE_TEMPLATE_ID
                if self.0.get(&row.instrument).is_some_and(|day| day.is_closed) =>
            {
                self.0.remove(&row.instrument);
            }
            _ => {}
        }
    }

    /// Returns each instrument's id and day, by ascending id.
    pub fn iter(&self) -> impl Iterator<Item = (u32, DayVolume)> {
        self.0.iter().map(|(instrument, day)| (*instrument, *day))
    }

    pub(crate) fn write(&self, out: &mut Encoder) {
        out.count(self.0.len());
        for (instrument, day) in self.iter() {
            out.unsigned(instrument);
            out.signed(day.lots);
            out.unsigned(day.trades);
            out.unsigned(day.first_trade_id);
            out.unsigned(day.is_closed);
        }
    }

    pub(crate) fn read(input: &mut Decoder) -> Option<Self> {
        let days = input.list(|input| {
            let (instrument, lots, trades) = (input.unsigned()?, input.signed()?, input.unsigned()?);
            Some((instrument, DayVolume { lots, trades, first_trade_id: input.unsigned()?, is_closed: input.flag()? }))
        });
        Some(Self(days?.into_iter().collect()))
    }
}
