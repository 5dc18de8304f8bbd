//! Checks that no order, trade or session id is issued twice, even counting histories that a recovery has abandoned.

use engine::event::Event;
use sequencer::replica::Applied;

/// The highest ids issued so far.
#[derive(Clone, Copy, Default)]
pub struct IssuedIds {
    order: u64,
    trade: u64,
    session: u64,
}

impl IssuedIds {
    /// Checks the ids of a committed frame.
    pub fn executed(&mut self, applied: Applied, events: &[Event]) -> Result<(), String> {
        if let Applied::SessionOpened { session, epoch: 1, .. } = applied {
            issue("session", &mut self.session, session.into())?;
        }
        events.iter().try_for_each(|event| match event {
            Event::Accepted(accepted) => issue("order", &mut self.order, accepted.order_id),
            Event::AcceptedExtended(accepted) => issue("order", &mut self.order, accepted.order_id),
            Event::Filled(fill) => issue("trade", &mut self.trade, fill.trade_id),
            _ => Ok(()),
        })
    }

    /// Adds the ids of an abandoned history.
    pub fn merge(&mut self, lost: Self) {
        let (order, trade) = (self.order.max(lost.order), self.trade.max(lost.trade));
        *self = Self { order, trade, session: self.session.max(lost.session) };
    }
}

fn issue(kind: &str, highest: &mut u64, id: u64) -> Result<(), String> {
    let before = std::mem::replace(highest, id);
    (id > before).then_some(()).ok_or_else(|| format!("{kind} id {id} is issued after {before}"))
}
