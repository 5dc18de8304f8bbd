//! Translates challenge requests into engine commands (one session, one book), and engine events into reports.

use crate::messages::{Header, Kind, Order, Report};
use crate::queue::Writer;
use engine::Engine;
use engine::command::{CancelOrder, Command, Decimal, Instrument, NewOrder, OrdType, Side, TimeInForce};
use engine::event::Event;

const SESSION: u32 = 1;
const INSTRUMENT: u32 = 1;
/// Initial capacities: live orders (as in a node), and all orders of a run. Both can grow.
const LIVE_ORDERS: u32 = 1 << 16;
const ORDERS: usize = 1 << 21;

/// Runs the engine as a node does, with all checks, all events and the outcome hash.
pub struct Adapter {
    engine: Engine,
    events: Vec<Event>,
    /// Price of each accepted order by order id, negated for a sell. A cancel report needs side and price, which the
    /// event lacks.
    prices: Vec<i64>,
}

impl Adapter {
    pub fn new(secret: u64) -> Self {
        let mut adapter = Self { engine: Engine::new(), events: Vec::new(), prices: vec![1; ORDERS] };
        adapter.prices.clear(); // the contents only served to fault the pages in
        adapter.engine.set_hash_secret(secret);
        adapter.engine.preallocate(LIVE_ORDERS).expect("memory for the book");
        let (tick_size, lot_size) = (Decimal { mantissa: 5, exponent: -3 }, Decimal { mantissa: 1, exponent: 0 });
        let symbol = *b"CHALLENGE\0\0\0\0\0\0\0";
        adapter.apply(&Command::DefineInstrument(Instrument { id: INSTRUMENT, symbol, tick_size, lot_size }));
        adapter
    }

    pub fn new_order(&mut self, order: &Order, reports: &mut Writer) {
        reports.push(Report::of(Kind::Accepted, order));
        let time_in_force =
            if order.is_immediate == 0 { TimeInForce::GoodTillCancel } else { TimeInForce::ImmediateOrCancel };
        self.enter(order, time_in_force, reports);
    }

    pub fn cancel(&mut self, header: Header, reports: &mut Writer) {
        let Some(order_id) = self.cancel_order(header) else {
            return reports.push(Report::for_header(Kind::CancelRejected, header));
        };
        let price = self.prices[order_id as usize - 1];
        reports.push(Report {
            side: u8::from(price < 0),
            price: price.wrapping_abs(),
            ..Report::for_header(Kind::Cancelled, header)
        });
    }

    /// Cancels the order and enters a new one, as the challenge defines a modify.
    pub fn modify(&mut self, order: &Order, reports: &mut Writer) {
        if self.cancel_order(order.header).is_none() {
            return reports.push(Report::for_header(Kind::ModifyRejected, order.header));
        }
        self.enter(order, TimeInForce::GoodTillCancel, reports);
        reports.push(Report::of(Kind::Modified, order));
    }

    /// Returns the prices and quantities of one side, best first.
    pub fn levels(&self, side: u8) -> impl Iterator<Item = (i64, i64)> {
        self.engine.levels(INSTRUMENT, side_of(side), usize::MAX).map(|(price, quantity, _)| (price, quantity))
    }

    #[inline(always)]
    fn enter(&mut self, order: &Order, time_in_force: TimeInForce, reports: &mut Writer) {
        self.apply(&Command::New(NewOrder {
            cl_ord_id: order.header.id,
            price: Some(order.price),
            quantity: order.quantity.into(),
            instrument: INSTRUMENT,
            account: 0,
            side: side_of(order.side),
            ord_type: OrdType::Limit,
            time_in_force,
        }));
        let [Event::Accepted(_), other_events @ ..] = &self.events[..] else { return };
        self.prices.push(order.price * (1 - 2 * i64::from(order.side)));
        for event in other_events {
            match event {
                Event::Filled(fill) => reports.push(Report {
                    kind: Kind::Trade,
                    seq: order.header.seq,
                    price: fill.price,
                    quantity: fill.quantity as u32,
                    maker: fill.maker.cl_ord_id,
                    taker: fill.taker.cl_ord_id,
                    ..Report::default()
                }),
                Event::Cancelled(remainder) => {
                    reports.push(Report { quantity: remainder.quantity as u32, ..Report::of(Kind::Cancelled, order) })
                }
                _ => {}
            }
        }
    }

    /// Cancels an order and returns its order id, if it was live.
    #[inline(always)]
    fn cancel_order(&mut self, header: Header) -> Option<u64> {
        self.apply(&Command::Cancel(CancelOrder { orig_cl_ord_id: header.id }));
        if let [Event::Cancelled(cancelled)] = &self.events[..] { Some(cancelled.order_id) } else { None }
    }

    #[inline(always)]
    fn apply(&mut self, command: &Command) {
        self.events.clear();
        self.engine.apply(SESSION, command, &mut self.events);
    }
}

fn side_of(side: u8) -> Side {
    if side == 0 { Side::Buy } else { Side::Sell }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::queue::queue;

    #[test]
    fn each_request_produces_the_reports_the_challenge_specifies() {
        let (mut adapter, (mut reports, mut reader)) = (Adapter::new(7), queue(1));
        let order =
            |id, side, quantity, price| Order { header: Header { id, seq: 0 }, price, quantity, side, is_immediate: 0 };
        adapter.new_order(&order(8, 1, 5, 100), &mut reports);
        adapter.new_order(&order(9, 1, 5, 100), &mut reports);
        adapter.modify(&order(8, 1, 6, 102), &mut reports);
        adapter.new_order(&Order { is_immediate: 1, ..order(3, 0, 7, 101) }, &mut reports);
        adapter.modify(&order(9, 1, 6, 102), &mut reports);
        (0..2).for_each(|_| adapter.cancel(Header { id: 8, seq: 0 }, &mut reports));
        reports.flush();
        let actual: Vec<_> = reader
            .take(100)
            .iter()
            .map(|report| (report.kind, report.id, report.side, report.quantity, report.price))
            .collect();
        let expected = [
            (Kind::Accepted, 8, 1, 5, 100),
            (Kind::Accepted, 9, 1, 5, 100),
            (Kind::Modified, 8, 1, 6, 102),
            (Kind::Accepted, 3, 0, 7, 101),
            (Kind::Trade, 0, 0, 5, 100),
            (Kind::Cancelled, 3, 0, 2, 101),
            (Kind::ModifyRejected, 9, 0, 0, 0),
            (Kind::Cancelled, 8, 1, 0, 102),
            (Kind::CancelRejected, 8, 0, 0, 0),
        ];
        assert_eq!(actual, expected);
    }
}
