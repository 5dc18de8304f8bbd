//! Keeps each instrument in the phase that the file's status messages, the book and the auctions call for.

use super::importer::Importer;
use super::row::{Action, EVERY_INSTRUMENT, MarketRow};
use engine::command::{Side, TradingPhase};

/// Longest time over which the messages of one auction are spread, if they are marked as an auction's.
pub const AUCTION_DURATION_MAX_NS: u64 = 1_000_000;

/// The part of the exchange's day.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Hours {
    #[default]
    Open,
    PreOpen,
    Closed,
    /// Closed until the next file has an order or a trade, or states its hours.
    Night,
}

/// An instrument's state according to the file. A halt may begin and end while the exchange is closed.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Status {
    hours: Hours,
    is_halted: bool,
}

/// The [`Status`] of each instrument.
#[derive(Default)]
pub struct Statuses {
    /// By instrument id.
    by_instrument: Vec<Status>,
    /// Number of executions, and of trades with an aggressor, outside of the stated trading hours.
    pub trades_out_of_hours: u64,
}

impl Statuses {
    fn of(&mut self, instrument: u32) -> &mut Status {
        let index = instrument as usize;
        if index >= self.by_instrument.len() {
            self.by_instrument.resize(index + 1, Status::default());
        }
        &mut self.by_instrument[index]
    }

    /// Returns the ids of the instruments that have had a message.
    pub fn instruments(&self) -> std::ops::Range<u32> {
        1..self.by_instrument.len() as u32
    }

    pub fn is_trading(&mut self, instrument: u32) -> bool {
        *self.of(instrument) == Status::default()
    }

    pub fn is_closed(&mut self, instrument: u32) -> bool {
        matches!(self.of(instrument).hours, Hours::Closed | Hours::Night)
    }

    /// Counts a message if it contradicts the hours.
    pub fn check(&mut self, row: &MarketRow, action: Action) {
        let is_continuous = action == Action::Execute || (action == Action::Trade && row.side != 0);
        self.trades_out_of_hours += u64::from(is_continuous && self.of(row.instrument).hours != Hours::Open);
    }
}

impl Importer {
    /// Imports a halt or its end.
    pub(super) fn set_halted(&mut self, row: &MarketRow, is_halted: bool) {
        let was_halted = std::mem::replace(&mut self.statuses.of(row.instrument).is_halted, is_halted);
        if is_halted && !was_halted && !self.statuses.is_closed(row.instrument) {
            self.log.set_phase(row.instrument, TradingPhase::Halt);
        }
    }

    /// Imports a change of the hours.
    pub(super) fn set_hours(&mut self, row: &MarketRow, action: Action) {
        let hours = match action {
            Action::PreOpen => Hours::PreOpen,
            Action::Close => Hours::Closed,
            Action::Night => Hours::Night,
            _ => Hours::Open,
        };
        if row.instrument != EVERY_INSTRUMENT {
            return *self.statuses.of(row.instrument) = Status { hours, is_halted: false };
        }
        for instrument in self.statuses.instruments() {
            let status = self.statuses.of(instrument);
            *status = Status { hours, is_halted: status.is_halted && hours != Hours::Night };
            self.update_phase(&MarketRow { instrument, action: 0, ..*row });
        }
    }

    /// Opens an instrument before its first order or trade after a night.
    pub(super) fn end_night(&mut self, next: &MarketRow) {
        let status = self.statuses.of(next.instrument);
        let is_status = |action| matches!(action, Action::List | Action::Halt | Action::Resume | Action::Close);
        if status.hours == Hours::Night && !Action::of(next.action).is_some_and(is_status) {
            status.hours = Hours::Open;
            // The opening book of an order book file enters first, because its orders have not just arrived.
            if !self.depth.is_given {
                self.update_phase(next);
            }
        }
    }

    /// Sets the stated phase. Trading does not resume in a crossed book, or midway through an auction.
    /// `next` is the message that is imported next, or the last one with the action 0.
    pub(super) fn update_phase(&mut self, next: &MarketRow) {
        use TradingPhase::{Closed, Continuous, Halt, PreOpen};
        let (instrument, status) = (next.instrument, *self.statuses.of(next.instrument));
        let Some(phase) = self.log.engine().phase(instrument) else { return };
        let wanted = match (status.hours, phase) {
            // The engine rejects orders while it is closed. Those of one timestamp enter in one instant of `PreOpen`.
            (Hours::Closed | Hours::Night, PreOpen) if self.has_more_orders(next) => PreOpen,
            (Hours::Closed | Hours::Night, _) => Closed,
            (_, Closed) if status.is_halted => Halt,
            _ if status.is_halted => phase,
            (Hours::PreOpen, _) => PreOpen,
            (Hours::Open, _) if phase == Continuous || !(self.is_crossed(instrument) || self.is_in_auction(next)) => {
                Continuous
            }
            (Hours::Open, Closed) => PreOpen,
            (Hours::Open, _) => phase,
        };
        if wanted != phase {
            self.log.set_phase(instrument, wanted);
        }
    }

    /// Returns true if an instrument's next message has the same timestamp, and enters an order.
    fn has_more_orders(&self, last: &MarketRow) -> bool {
        let mut event = self.later_messages().take_while(|row| row.time_ns == last.time_ns);
        let next = event.find(|row| row.instrument == last.instrument && row.action != 0);
        next.and_then(|row| Action::of(row.action)).is_some_and(|action| matches!(action, Action::Add | Action::Modify))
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
