//! Follows the queue positions of chosen orders through a replay.

use engine::Engine;
use engine::event::Event;
use engine::rows::EventRow;
use std::collections::{BTreeMap, BTreeSet};

/// An order's position in its queue, after a command that changed it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct QueueRow {
    /// The command's seq.
    pub seq: u64,
    /// Its timestamp.
    pub time_ns: i64,
    /// Order id.
    pub order_id: u64,
    /// Instrument id.
    pub instrument: u64,
    /// Price in ticks.
    pub price: i64,
    /// The order's open lots.
    pub leaves: i64,
    /// Number of orders ahead of it at its price.
    pub orders_ahead: u64,
    /// Displayed lots of the orders ahead.
    pub quantity_ahead: i64,
}

/// A chosen order while it is live.
#[derive(Default)]
struct Watched {
    session: u32,
    cl_ord_id: u64,
    /// The lots displayed by each order ahead. Only an event of the watched order can put more orders ahead of it.
    ahead: BTreeMap<u64, i64>,
    /// True if the queue must be walked again. Doing so for every change would take quadratic time.
    is_stale: bool,
    /// The current position, and the one last reported. Their seq and time are 0.
    position: QueueRow,
    reported: QueueRow,
}

impl Watched {
    /// Notes that another order lost `taken` lots, if that is known, and has `leaves` left.
    fn other_changed(&mut self, order_id: u64, taken: Option<i64>, leaves: i64) {
        let Some(shown) = self.ahead.get_mut(&order_id) else { return };
        if leaves != 0 && taken != Some(*shown - leaves) {
            self.is_stale = true; // an iceberg, or a replace
            return;
        }
        self.position.quantity_ahead -= *shown - leaves;
        *shown = leaves;
        if leaves == 0 {
            self.ahead.remove(&order_id);
            self.position.orders_ahead -= 1;
        }
    }

    /// Reads the position from the engine. Returns `None` if the order is in no queue.
    fn walk_queue(&mut self, order_id: u64, engine: &Engine) -> Option<()> {
        let found = engine.queue_position(self.session, self.cl_ord_id)?;
        let mut queue = engine.queue(found.instrument, found.side, found.price);
        self.ahead =
            queue.by_ref().take(found.orders_ahead as usize).map(|order| (order.order_id, order.leaves)).collect();
        self.is_stale = false;
        self.position = QueueRow {
            order_id,
            instrument: found.instrument.into(),
            price: found.price,
            leaves: found.leaves,
            orders_ahead: found.orders_ahead.into(),
            quantity_ahead: found.quantity_ahead,
            ..QueueRow::default()
        };
        queue.next().filter(|order| order.order_id == order_id).map(|_| ())
    }
}

/// Reports the position of each chosen order from its next event on.
pub struct QueueWatch {
    order_ids: BTreeSet<u64>,
    live: BTreeMap<u64, Watched>,
}

impl QueueWatch {
    /// Watches the orders with these ids.
    pub fn new(order_ids: BTreeSet<u64>) -> Self {
        Self { order_ids, live: BTreeMap::new() }
    }

    /// Appends a row for each position that a command has changed. `engine` has just executed the command.
    pub fn after_command(
        &mut self,
        seq: u64,
        time_ns: i64,
        events: &[Event],
        engine: &Engine,
        rows: &mut Vec<QueueRow>,
    ) {
        for event in events.iter().filter(|event| !matches!(event, Event::TradeBusted(_))) {
            let row = EventRow::from_event(event, 0, 0);
            let taken = matches!(event, Event::Filled(_) | Event::Reduced(_)).then_some(row.quantity);
            self.changed(row.order_id, (row.session, row.cl_ord_id), taken, row.leaves);
            if row.is_two_sided() {
                self.changed(row.contra_order_id, (row.contra_session, row.contra_cl_ord_id), taken, row.contra_leaves);
            }
        }
        self.live.retain(|&order_id, watched| {
            let is_queued = !watched.is_stale || watched.walk_queue(order_id, engine).is_some();
            if is_queued && watched.position != watched.reported {
                watched.reported = watched.position;
                rows.push(QueueRow { seq, time_ns, ..watched.position });
            }
            is_queued
        });
    }

    fn changed(&mut self, order_id: u64, (session, cl_ord_id): (u32, u64), taken: Option<i64>, leaves: i64) {
        self.live.values_mut().for_each(|watched| watched.other_changed(order_id, taken, leaves));
        if self.order_ids.contains(&order_id) {
            let watched = self.live.entry(order_id).or_default();
            (watched.session, watched.cl_ord_id, watched.is_stale) = (session, cl_ord_id, true);
        }
    }
}
