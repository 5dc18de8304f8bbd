//! Decides when continuous trading resumes.

use super::importer::Importer;
use super::row::{Action, MarketRow};
use engine::command::{Side, TradingPhase};

/// Longest time over which the messages of one auction are spread, if they are marked as an auction's.
const AUCTION_DURATION_MAX_NS: u64 = 1_000_000;

impl Importer {
    /// Returns to continuous trading once the instrument is neither halted, crossed, nor midway through an auction.
    /// `next` is the message that is imported next, or the last one with the action 0.
    pub(super) fn resume_if_possible(&mut self, next: &MarketRow) {
        let instrument = next.instrument;
        if self.is_suspended(instrument)
            && !self.halted.contains(&instrument)
            && !self.is_crossed(instrument)
            && !self.is_in_auction(next)
        {
            self.log.set_phase(instrument, TradingPhase::Continuous);
        }
    }

    pub(super) fn is_suspended(&self, instrument: u32) -> bool {
        self.log.engine().phase(instrument).is_some_and(|phase| phase != TradingPhase::Continuous)
    }

    pub(super) fn is_crossed(&self, instrument: u32) -> bool {
        self.best(instrument, Side::Buy).is_some_and(|bid| self.crosses(instrument, Side::Buy, bid))
    }

    /// Returns true if the trading of a suspended instrument from `next` on begins with the rest of an auction.
    pub(super) fn is_in_auction(&self, next: &MarketRow) -> bool {
        if let Some(trade) = self.open_trades.get(&next.instrument) {
            return !trade.has_aggressor();
        }
        let rows = std::iter::once(next).chain(self.later_messages());
        let rows = rows.take_while(|row| row.time_ns.abs_diff(next.time_ns) <= AUCTION_DURATION_MAX_NS);
        let mut verdicts = rows.filter(|row| row.instrument == next.instrument).filter_map(|row| {
            let is_now = row.time_ns == next.time_ns;
            match Action::of(row.action)? {
                Action::CrossTrade | Action::CrossExecution => Some(true),
                Action::Trade => Some(is_now && row.side == 0),
                Action::Fill => Some(is_now),
                // LOBSTER does not mark an auction's executions, but its total may follow them.
                Action::Execute if is_now => self.sides.is_auction(row).then_some(true),
                Action::Execute => Some(false),
                _ => None,
            }
        });
        verdicts.next() == Some(true)
    }
}
