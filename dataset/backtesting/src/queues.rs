//! Looks at the queues that a recorded aggressor is about to meet.

use crate::node::is_program_session;
use dataset::play::fills::Depth;
use dataset::play::is_within;
use engine::command::{ReportAggressor, Side, opposite};
use engine::{Engine, QueuedOrder};
use sequencer::replica::Replica;

/// Returns the orders that an aggressor of `side` would meet, in that order, with their prices.
pub fn makers(engine: &Engine, instrument: u32, side: Side) -> impl Iterator<Item = (i64, QueuedOrder)> {
    let prices = engine.levels(instrument, opposite(side), usize::MAX).map(|(price, ..)| price);
    prices.flat_map(move |price| engine.queue(instrument, opposite(side), price).map(move |order| (price, order)))
}

/// Returns true if an aggressor of `side` with this limit could meet an order of the program.
pub fn reaches_program(replica: &Replica, instrument: u32, side: Side, limit: i64) -> bool {
    let mut reached =
        makers(replica.engine(), instrument, side).take_while(|(price, _)| is_within(side, limit, *price));
    reached.any(|(_, order)| is_program_session(replica, order.session))
}

/// Returns the lots that an aggressor would trade.
pub fn tradable_lots(replica: &Replica, taker: &ReportAggressor, depth: Depth) -> i64 {
    let (engine, limit) = (replica.engine(), taker.price);
    // An iceberg's reserve trades after all displayed lots of its price.
    let (mut lots, mut reserves, mut level) = (0, 0, 0);
    for (price, order) in makers(engine, taker.instrument, taker.side) {
        if std::mem::replace(&mut level, price) != price {
            lots += std::mem::take(&mut reserves);
        }
        let is_blocked = depth == Depth::FirstRecorded && !is_program_session(replica, order.session);
        if lots >= taker.quantity || is_blocked || !is_within(taker.side, limit, price) {
            return lots.min(taker.quantity);
        }
        lots += order.leaves;
        reserves += engine.order(order.session, order.cl_ord_id).map_or(0, |it| it.quantity - it.filled - order.leaves);
    }
    (lots + reserves).min(taker.quantity)
}
