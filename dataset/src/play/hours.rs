//! Infers the ends of the trading days of an import whose files do not state their exchange's hours.

use crate::import::log_builder::{is_import, states_hours};
use engine::command::TradingPhase;
use engine::event::{CancelReason, Event};
use sequencer::replica::Replica;

const HOUR_NS: i64 = 3_600_000_000_000;
/// A pause of this length is a night.
const NIGHT_NS: i64 = 8 * HOUR_NS;
/// The length of a day in a market that never closes.
const DAY_NS: i64 = 24 * HOUR_NS;

/// The end of a trading day.
#[derive(Clone, Copy)]
pub struct DayEnd {
    /// Its time.
    pub time_ns: i64,
    /// True if each instrument stays closed until its next order or trade. Otherwise the next day begins at once.
    pub is_night: bool,
}

/// The current trading day.
#[derive(Clone, Copy)]
pub struct TradingDay {
    /// The time of the last activity; 0 at night.
    active_ns: i64,
    /// The time at which the day began, unless the exchange is closed.
    opened_ns: Option<i64>,
}

impl TradingDay {
    /// Returns the day for going on after `replica`, if its journal needs the inference.
    pub fn of(replica: &Replica) -> Option<Self> {
        let day = Self { active_ns: replica.position().time_ns, opened_ns: None };
        (is_import(replica) && !states_hours(replica)).then_some(day)
    }

    /// Returns true if a frame shows that the exchange is open. Orders are cancelled and expire at night too.
    pub fn is_activity(events: &[Event]) -> bool {
        events.iter().any(|it| !matches!(it, Event::Cancelled(order) if order.reason != CancelReason::Executed))
    }

    /// Notes the next frame. Returns the end of a day that lies before it.
    pub fn observe(&mut self, time_ns: i64, events: &[Event]) -> Option<DayEnd> {
        if !Self::is_activity(events) {
            return None;
        }
        let end = self.end_before(time_ns);
        self.active_ns = time_ns;
        for event in events {
            match event {
                Event::PhaseChanged(change) if change.phase == TradingPhase::Closed => self.opened_ns = None,
                Event::Accepted(_) | Event::Replaced(_) | Event::Filled(_) => _ = self.opened_ns.get_or_insert(time_ns),
                _ => {}
            }
        }
        end
    }

    /// Returns the end of the day, if there is no activity until `time_ns` and it lies before that.
    pub fn end_before(&mut self, time_ns: i64) -> Option<DayEnd> {
        if self.active_ns > 0 && time_ns - self.active_ns >= NIGHT_NS {
            self.opened_ns = None;
            return Some(DayEnd { time_ns: std::mem::take(&mut self.active_ns), is_night: true });
        }
        let end_ns = self.opened_ns.map(|opened_ns| opened_ns + DAY_NS).filter(|end_ns| *end_ns <= time_ns)?;
        self.opened_ns = Some(end_ns);
        Some(DayEnd { time_ns: end_ns, is_night: false })
    }
}
