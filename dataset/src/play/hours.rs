//! Infers the ends of the trading days of an import, since most files do not state their exchange's hours.

use super::imports::is_import;
use crate::import::log_builder::SESSIONS;
use engine::command::TradingPhase;
use engine::event::Event;
use sequencer::replica::Replica;

const HOUR_NS: i64 = 3_600_000_000_000;
/// A pause of this length is a night. A CSV file's own Day orders end in the last nanosecond of eight silent hours.
const NIGHT_NS: i64 = 8 * HOUR_NS - 1;
/// The length of a day in a market that never closes.
const DAY_NS: i64 = 24 * HOUR_NS;

/// The end of a trading day that the recording does not state.
pub enum DayEnd {
    /// The exchange closed after its last message, and each instrument opens with its next order or trade.
    Night,
    /// The next day began at once, at this time.
    Rollover(i64),
}

/// The current trading day.
#[derive(Clone, Copy, Default)]
pub struct Hours {
    /// The time of the last message; 0 before the first.
    last_ns: i64,
    /// The time at which the day began, unless the exchange is closed.
    opened_ns: Option<i64>,
}

impl Hours {
    /// The number of frames after which a journal is known to be an import: its epoch and its sessions.
    pub const OPENING_FRAMES: u64 = 1 + SESSIONS.len() as u64;

    /// Returns the hours for going on after `replica`, if its journal is an import.
    pub fn of(replica: &Replica) -> Option<Self> {
        is_import(replica).then(|| Self { last_ns: replica.position().time_ns, opened_ns: None })
    }

    /// Notes the events of a frame that is not played.
    pub fn note(&mut self, events: &[Event]) {
        for event in events {
            match event {
                Event::PhaseChanged(change) if change.phase == TradingPhase::Closed => self.close(),
                Event::Accepted(_) | Event::Replaced(_) | Event::Filled(_) => self.open(),
                _ => {}
            }
        }
    }

    /// Moves on to the time of the next message. Returns the end of a day that lies before it.
    pub fn advance(&mut self, time_ns: i64) -> Option<DayEnd> {
        let last_ns = std::mem::replace(&mut self.last_ns, time_ns);
        if last_ns > 0 && time_ns - last_ns >= NIGHT_NS {
            self.close();
            return Some(DayEnd::Night);
        }
        let end_ns = self.opened_ns.map(|opened_ns| opened_ns + DAY_NS).filter(|end_ns| *end_ns <= time_ns)?;
        self.opened_ns = Some(end_ns);
        Some(DayEnd::Rollover(end_ns))
    }

    /// Notes an order or a trade, which begins a day if the exchange was closed.
    pub fn open(&mut self) {
        self.opened_ns.get_or_insert(self.last_ns);
    }

    /// Notes that the exchange has closed.
    pub fn close(&mut self) {
        self.opened_ns = None;
    }
}
