//! Recognises the commands that an import has added to the exchange's.
//!
//! To keep its book equal to the exchange's, an import sends orders that no trader sent. Each execution gets an order
//! of its own as the aggressor, and the orders that it passed over are first moved out of its way. These *devices* are
//! not repeated, because they would give other traders a priority that they have not earned.

use super::player::Player;
use crate::import::log_builder::TAKER_SESSION;
use engine::Engine;
use engine::event::{Event, Fill, Replaced};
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
}

impl Import {
    /// Notes that an order has left its place.
    pub fn forget(&mut self, id: u64) {
        self.levels.remove(&id).map(|level| self.moved.remove(&(level, id)));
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
        match events {
            [Event::Replaced(replaced)] => self.import.iter_mut().for_each(|import| import.held = Some(*replaced)),
            [Event::Accepted(taker), Event::Filled(fill)] if taker.session == TAKER_SESSION => {
                self.trade(engine, fill, TAKER_SESSION);
                self.end_matching();
            }
            [incoming @ (Event::Accepted(_) | Event::Replaced(_)), rest @ ..]
                if fills(rest).any(|fill| !self.passed_over(fill).is_empty()) =>
            {
                self.take_apart(engine, incoming, rest)
            }
            _ => return false,
        }
        true
    }

    /// Plays an order that the import has matched in a queue which it had reordered, as executions and a remainder.
    fn take_apart(&mut self, engine: &Engine, incoming: &Event, rest: &[Event]) {
        fills(rest).for_each(|fill| self.trade(engine, fill, TAKER_SESSION));
        self.end_matching();
        let traded = fills(rest).map(|fill| fill.quantity).sum::<i64>();
        let Some(taker) = fills(rest).last().map(|fill| fill.taker) else { return };
        let live = engine.order(taker.session, taker.cl_ord_id);
        if live.is_some() {
            *self.filled_before.entry(taker.order_id).or_default() += traded;
        }
        match (incoming, live) {
            (Event::Replaced(replaced), _) => {
                self.replace(&Replaced { leaves: taker.leaves, ..*replaced }, &mut &[][..])
            }
            (_, Some(order)) => self.restore(taker.session, &order),
            _ => {}
        }
    }

    /// Plays the held replace, which has turned out to be a trader's.
    pub(super) fn release_replace(&mut self) {
        if let Some(replaced) = self.import.as_mut().and_then(|import| import.held.take()) {
            self.replace(&replaced, &mut &[][..]);
        }
    }
}

fn fills(events: &[Event]) -> impl Iterator<Item = &Fill> {
    events.iter().filter_map(|event| if let Event::Filled(fill) = event { Some(fill) } else { None })
}

fn is_undone(raised: &Replaced, lowered: &Replaced) -> bool {
    (raised.order_id, raised.price, raised.quantity) == (lowered.order_id, lowered.price, lowered.quantity + 1)
}
