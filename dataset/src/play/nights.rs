//! Closes and opens the instruments of a player where a [`TradingDay`] ends.

use super::hours::{DayEnd, TradingDay};
use super::player::Player;
use super::step::Step;
use engine::command::TradingPhase;
use std::collections::{BTreeMap, VecDeque};

/// The inferred hours of a playback.
#[derive(Default)]
pub struct Nights {
    /// `None` if the journal states its hours.
    pub day: Option<TradingDay>,
    /// The instruments that are closed for the night, with the phase in which they open.
    pub closed: BTreeMap<u32, TradingPhase>,
    /// The steps since the last activity. Only the next one shows whether the close precedes them.
    pub held: VecDeque<(i64, Step)>,
}

impl Player {
    /// Releases the held steps, with the end of a day in its place: nothing trades then, and Day orders expire.
    pub(super) fn end_pause(&mut self, end: Option<DayEnd>) {
        if let Some(DayEnd { time_ns, is_night }) = end {
            let next_ns = std::mem::replace(&mut self.time_ns, time_ns);
            let later = self.nights.held.split_off(self.nights.held.partition_point(|step| step.0 <= time_ns));
            let open = self.targets.iter().filter(|(_, target)| target.phase != TradingPhase::Closed);
            for (instrument, phase) in Vec::from_iter(open.map(|(instrument, target)| (*instrument, target.phase))) {
                self.set_phase(instrument, TradingPhase::Closed);
                if is_night {
                    self.nights.closed.insert(instrument, phase);
                } else {
                    self.set_phase(instrument, phase);
                }
            }
            self.set_time(next_ns);
            self.nights.held.extend(later);
        }
        self.steps.append(&mut self.nights.held);
    }

    /// Opens an instrument for an order or a trade, if it was closed for the night.
    pub(super) fn reopen(&mut self, instrument: u32) {
        if let Some(phase) = self.nights.closed.remove(&instrument) {
            self.set_phase(instrument, phase);
        }
    }
}
