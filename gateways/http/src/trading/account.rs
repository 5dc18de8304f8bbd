//! JSON responses and stream messages about an owner's orders and executions.

use crate::json::{Object, list, write_time};
use crate::trading::names::{LIQUIDITIES, SELF_TRADE_PREVENTIONS, SIDES, TIMES_IN_FORCE, TYPES, name_of};
use crate::trading::orders::{Execution, OrderTracker, TrackedOrder};
use crate::trading::timeline::{Cursor, ResumePoint};
use engine::Recipient;
use engine::command::Instrument;
use engine::fees::Amount;
use engine::order_state::{Order, State};
use gateways::decimal::{Decimal, Size, append_amount, append_integer};
use gateways::instruments::Instruments;
use messages::cancel_reason::CancelReason;
use messages::liquidity::Liquidity;

/// Maximum number of events, orders or executions per message, to stay within every client's message size limit.
const ITEMS_PER_MESSAGE_MAX: usize = 1_000;

/// A query about an owner's trading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccountQuery {
    /// The current state of one order.
    Order(u64),
    /// The state of one order in the response to its entry.
    Entered(u64),
    /// The executions after this point; all that are retained if it is the default.
    Executions(ResumePoint),
}

/// The reason why a query has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueryError {
    /// The order is unknown, or the requested history is no longer retained.
    Gone,
    /// The instrument is newer than the gateway's listings.
    UnknownInstrument,
}

/// Returns the JSON response to a query.
pub fn run_query(query: AccountQuery, orders: &OrderTracker, instruments: &Instruments) -> Result<Vec<u8>, QueryError> {
    let mut text = Vec::with_capacity(512);
    write_query(&mut text, query, orders, instruments).map(|()| text)
}

/// Appends the JSON response to a query.
pub(super) fn write_query(
    text: &mut Vec<u8>,
    query: AccountQuery,
    orders: &OrderTracker,
    instruments: &Instruments,
) -> Result<(), QueryError> {
    match query {
        AccountQuery::Order(id) => {
            let tracked = orders.find(id).ok_or(QueryError::Gone)?;
            write_order(text, tracked, current(tracked), terms_of(&tracked.now, instruments)?);
        }
        AccountQuery::Entered(id) => {
            let tracked = orders.find(id).ok_or(QueryError::Gone)?;
            let fee = tracked.fees.as_ref().map(|fees| Amount { units: fees.entered, ..fees.now });
            write_order(text, tracked, (&tracked.entered, fee), terms_of(&tracked.now, instruments)?);
        }
        AccountQuery::Executions(after) if after != ResumePoint::default() && !orders.can_resume(after) => {
            return Err(QueryError::Gone);
        }
        AccountQuery::Executions(after) => {
            write_executions(text, orders.executions(after.number, u64::MAX), instruments)?;
        }
    }
    Ok(())
}

/// Returns the live orders, and the executions after `after` if given, as one JSON message per line. A message's
/// `number` is a resume point: with that message, the client has received all executions up to that event.
pub fn snapshot(
    orders: &OrderTracker,
    after: Option<ResumePoint>,
    instruments: &Instruments,
) -> Result<Vec<u8>, QueryError> {
    let mut text = Vec::with_capacity(512);
    let live: Vec<_> = orders.live().collect();
    let executions: Vec<_> = after.map_or_else(Vec::new, |after| orders.executions(after.number, u64::MAX).collect());
    let (mut live, mut executions) = (live.as_slice(), executions.as_slice());
    loop {
        let (order_batch, remaining_orders) = live.split_at(live.len().min(ITEMS_PER_MESSAGE_MAX));
        let (execution_batch, remaining_executions) = executions.split_at(executions.len().min(ITEMS_PER_MESSAGE_MAX));
        let is_first = text.is_empty();
        let mut fields = Object::new(&mut text);
        if is_first {
            fields.flag("whole");
            if after.is_some_and(|after| !orders.can_resume(after)) {
                fields.flag("executions_skipped");
            }
        }
        let last_execution = execution_batch.last().filter(|_| !remaining_executions.is_empty());
        write_cursor(&mut fields, last_execution.map_or(orders.timeline.last(), |execution| execution.cursor));
        write_orders(fields.name("orders"), order_batch.iter().copied(), instruments)?;
        write_executions(fields.name("executions"), execution_batch.iter().copied(), instruments)?;
        fields.end();
        (live, executions) = (remaining_orders, remaining_executions);
        if live.is_empty() && executions.is_empty() {
            return Ok(text);
        }
        text.push(b'\n');
    }
}

/// Returns the last event covered, and a message with the changes after event `after`. Both are session event numbers,
/// not cursor numbers.
pub fn changes(orders: &OrderTracker, after: u64, instruments: &Instruments) -> Result<(u64, Vec<u8>), QueryError> {
    let mut text = Vec::with_capacity(512);
    let until = orders.timeline.last_event().min(after.saturating_add(ITEMS_PER_MESSAGE_MAX as u64));
    let (first, last) = orders.timeline.cursor(after).zip(orders.timeline.cursor(until)).ok_or(QueryError::Gone)?;
    let mut fields = Object::new(&mut text);
    write_cursor(&mut fields, last);
    write_orders(fields.name("orders"), orders.changed(after, until).ok_or(QueryError::Gone)?, instruments)?;
    write_executions(fields.name("executions"), orders.executions(first.number, last.number), instruments)?;
    fields.end();
    Ok((until, text))
}

/// Writes `number`, and `cursor` in the form that `resume.py` parses.
fn write_cursor(fields: &mut Object, cursor: Cursor) {
    fields.number("number", cursor.number);
    let text = fields.name("cursor");
    text.push(b'"');
    append_integer(cursor.number, 1, text);
    text.push(b'-');
    append_integer(cursor.time_ns as u64, 1, text);
    text.push(b'"');
}

pub(super) fn write_orders<'a>(
    text: &mut Vec<u8>,
    orders: impl Iterator<Item = &'a TrackedOrder>,
    instruments: &Instruments,
) -> Result<(), QueryError> {
    let orders =
        orders.map(|tracked| Ok((tracked, terms_of(&tracked.now, instruments)?))).collect::<Result<Vec<_>, _>>()?;
    list(text, orders.into_iter(), |(tracked, terms), text| write_order(text, tracked, current(tracked), terms));
    Ok(())
}

fn terms_of<'a>(order: &Order, instruments: &'a Instruments) -> Result<&'a Instrument, QueryError> {
    instruments.get(order.instrument).ok_or(QueryError::UnknownInstrument)
}

fn current(tracked: &TrackedOrder) -> (&Order, Option<Amount>) {
    (&tracked.now, tracked.fees.as_ref().map(|fees| fees.now))
}

fn write_fee(fields: &mut Object, fee: Option<Amount>) {
    if let Some(fee) = fee {
        fields.display("fee", fee);
    }
}

/// Writes an order in the given state, and with the sum of its fees in that state.
fn write_order(text: &mut Vec<u8>, tracked: &TrackedOrder, (order, fee): (&Order, Option<Amount>), terms: &Instrument) {
    let Instrument { tick_size: tick, lot_size: lot, .. } = *terms;
    let mut fields = Object::new(text);
    fields.number("id", order.order_id);
    if let Some(id) = &tracked.client_order_id {
        fields.text("client_order_id", id);
    }
    fields.instrument(&terms.symbol);
    fields.literal("side", name_of(SIDES, order.side.into()));
    fields.literal(
        "status",
        match order.state {
            State::Live => "open",
            State::Filled => "filled",
            _ => "cancelled",
        },
    );
    fields.amount("quantity", order.quantity, lot);
    fields.amount("filled", order.traded, lot);
    fields.amount("left", order.leaves, lot);
    fields.literal("time_in_force", name_of(TIMES_IN_FORCE, order.time_in_force.into()));
    fields.number("account", order.account.into());
    write_time(tracked.time_ns, fields.name("time"));
    write_terms(&mut fields, order, terms);
    if order.traded > 0 {
        write_average(fields.name("average_price"), order, tick);
        write_fee(&mut fields, fee);
    }
    if order.state != State::Live {
        write_time(tracked.end_ns, fields.name("end_time"));
    }
    if order.reason != CancelReason::NullVal {
        write_reason(fields.name("reason"), order.reason);
    }
    fields.end();
}

/// Writes the terms of an order, with the field names of a request.
fn write_terms(fields: &mut Object, order: &Order, terms: &Instrument) {
    fields.literal("type", name_of(TYPES, order.ord_type.into()));
    for (name, amount, size) in [
        ("price", order.price, terms.tick_size),
        ("stop_price", order.stop_price, terms.tick_size),
        ("display_quantity", order.display_quantity, terms.lot_size),
        ("minimum_quantity", order.minimum_quantity, terms.lot_size),
    ] {
        if let Some(count) = amount.get() {
            fields.amount(name, count, size);
        }
    }
    if let Some(time_ns) = order.expire_ns.get() {
        write_time(time_ns, fields.name("expire_time"));
    }
    fields.boolean("post_only", order.instructions.get_post_only());
    fields.literal("self_trade_prevention", name_of(SELF_TRADE_PREVENTIONS, order.self_trade_prevention));
    fields.number("self_trade_group", order.self_trade_group.into());
}

/// Writes the average price with the tick's decimal places, or with more if it lies between two ticks.
fn write_average(text: &mut Vec<u8>, order: &Order, tick: Size) {
    let (value, traded) = (order.value, i128::from(order.traded));
    text.push(b'"');
    match i64::try_from(value / traded).ok().filter(|_| value % traded == 0) {
        Some(price) => append_amount(price, tick, text),
        None => Decimal::average(value, order.traded, tick).append_to(text),
    }
    text.push(b'"');
}

/// Writes the schema's name of the reason in snake case.
fn write_reason(text: &mut Vec<u8>, reason: CancelReason) {
    text.push(b'"');
    for (index, letter) in format!("{reason:?}").bytes().enumerate() {
        if letter.is_ascii_uppercase() && index > 0 {
            text.push(b'_');
        }
        text.push(letter.to_ascii_lowercase());
    }
    text.push(b'"');
}

pub(super) fn write_executions<'a>(
    text: &mut Vec<u8>,
    executions: impl Iterator<Item = &'a Execution>,
    instruments: &Instruments,
) -> Result<(), QueryError> {
    let with_terms = |execution: &'a Execution| {
        Ok((execution, instruments.get(execution.instrument).ok_or(QueryError::UnknownInstrument)?))
    };
    let executions = executions.map(with_terms).collect::<Result<Vec<_>, _>>()?;
    list(text, executions.into_iter(), |(execution, terms), text| {
        let mut fields = Object::new(text);
        write_cursor(&mut fields, execution.cursor);
        fields.number("order_id", execution.order_id);
        if let Some(id) = &execution.client_order_id {
            fields.text("client_order_id", id);
        }
        fields.number("trade_id", execution.trade_id);
        fields.instrument(&terms.symbol);
        fields.literal("side", name_of(SIDES, execution.side.into()));
        fields.amount("price", execution.price, terms.tick_size);
        fields.amount("quantity", execution.quantity, terms.lot_size);
        write_fee(&mut fields, execution.fees.fee(Recipient::Owner, execution.price, execution.quantity));
        if execution.liquidity != Liquidity::NullVal {
            fields.literal("liquidity", name_of(LIQUIDITIES, execution.liquidity));
        }
        fields.boolean("busted", execution.is_busted);
        write_time(execution.cursor.time_ns, fields.name("time"));
        fields.end();
    });
    Ok(())
}
