//! What a player must know about an imported journal.
//!
//! To keep its book equal to the exchange's, an import sends orders that no trader sent. Each execution gets an order
//! of its own as the aggressor, and the orders that it passed over are first moved out of its way. These *devices* are
//! not repeated, because they would give other traders a priority that they have not earned.

use super::hours::{DayEnd, Hours};
use super::player::Player;
use crate::import::log_builder::{SESSIONS, TAKER_SESSION};
use engine::Engine;
use engine::command::TradingPhase;
use engine::event::{Event, Replaced};
use sequencer::replica::Replica;
use std::collections::{BTreeMap, BTreeSet};

/// An instrument, a side and a price.
pub type Level = (u32, u8, i64);

#[derive(Default)]
pub struct Import {
    /// The last frame's replace, which the next may undo. Together they move an order to the end of its queue.
    held: Option<Replaced>,
    /// The live orders that were moved, which here are still ahead of the others.
    moved: BTreeSet<(Level, u64)>,
    levels: BTreeMap<u64, Level>,
    pub hours: Hours,
    /// The instruments that are closed for the night, with the phase in which they open.
    closed: BTreeMap<u32, TradingPhase>,
}

impl Import {
    /// Returns the state for playing on after `replica`, if its journal is an import.
    pub fn of(replica: &Replica) -> Option<Self> {
        Hours::of(replica).map(|hours| Self { hours, ..Self::default() })
    }

    /// Notes that an order has left its place.
    pub fn forget(&mut self, id: u64) {
        self.levels.remove(&id).map(|level| self.moved.remove(&(level, id)));
    }

    /// Notes a phase that the recording sets.
    pub fn note_phase(&mut self, instrument: u32, phase: TradingPhase) {
        self.closed.remove(&instrument);
        if phase == TradingPhase::Closed {
            self.hours.close();
        }
    }

    /// Returns the moved orders of a level.
    pub fn moved_at(&self, level: Level) -> impl Iterator<Item = u64> {
        self.moved.range((level, 0)..=(level, u64::MAX)).map(|(_, id)| *id)
    }
}

impl Player {
    /// Takes a frame of an import that is, or may be, a device. Returns false for any other.
    pub(super) fn take_device(&mut self, engine: &Engine, events: &[Event]) -> bool {
        let Some(import) = &mut self.import else { return false };
        if let [Event::Replaced(lowered)] = events
            && let Some(order) = engine.order(lowered.session, lowered.cl_ord_id)
            && import.held.take_if(|raised| is_undone(raised, lowered)).is_some()
        {
            let level = (order.instrument, order.side.into(), lowered.price);
            import.moved.insert((level, order.order_id));
            import.levels.insert(order.order_id, level);
            return true;
        }
        self.release_replace();
        match (events, &mut self.import) {
            ([Event::Replaced(replaced)], Some(import)) => import.held = Some(*replaced),
            ([Event::Accepted(taker), Event::Filled(fill)], Some(_)) if taker.session == TAKER_SESSION => {
                self.trade(engine, fill, TAKER_SESSION);
                self.end_matching();
            }
            _ => return false,
        }
        true
    }

    /// Plays the held replace, which has turned out to be a trader's.
    pub(super) fn release_replace(&mut self) {
        if let Some(replaced) = self.import.as_mut().and_then(|import| import.held.take()) {
            self.replace(&replaced, &mut &[][..]);
        }
    }

    /// Closes the instruments if a day has ended before `time_ns`, so that nothing trades and Day orders expire.
    pub(super) fn end_days(&mut self, time_ns: i64) {
        self.release_replace();
        let Some(end) = self.import.as_mut().and_then(|import| import.hours.advance(time_ns)) else { return };
        if let DayEnd::Rollover(end_ns) = end {
            self.set_time(end_ns);
        }
        let open = self.targets.iter().filter(|(_, target)| target.phase != TradingPhase::Closed);
        for (instrument, phase) in Vec::from_iter(open.map(|(instrument, target)| (*instrument, target.phase))) {
            self.set_phase(instrument, TradingPhase::Closed);
            match (&end, &mut self.import) {
                (DayEnd::Night, Some(import)) => _ = import.closed.insert(instrument, phase),
                _ => self.set_phase(instrument, phase),
            }
        }
    }

    /// Opens an instrument for an order or a trade, if it was closed for the night.
    pub(super) fn reopen(&mut self, instrument: u32) {
        let Some(import) = &mut self.import else { return };
        import.hours.open();
        if let Some(phase) = import.closed.remove(&instrument) {
            self.set_phase(instrument, phase);
        }
    }
}

/// Returns true if a journal has the sessions of an import.
pub fn is_import(replica: &Replica) -> bool {
    SESSIONS.iter().all(|(id, name)| {
        let own = replica.sessions().get(*id).and_then(|session| session.name.as_deref());
        own.and_then(|own| own.strip_prefix(*name)).is_some_and(|padding| padding.iter().all(|byte| *byte == 0))
    })
}

fn is_undone(raised: &Replaced, lowered: &Replaced) -> bool {
    (raised.order_id, raised.price, raised.quantity) == (lowered.order_id, lowered.price, lowered.quantity + 1)
}
