//! The table `order_events`.

use crate::client_ids::{ClientId, ClientIds};
use crate::fix_fields::{FieldsOfEvent, FixFields, FixOrders};
use crate::gateway_ids::client_order_id;
use crate::gateway_rejects::GatewayReject;
use crate::names::{Label, Named, command_name};
use crate::order_columns::OrderColumns;
use crate::orders::Orders;
use crate::requests::{Action, Request};
use crate::tables::{Table, event_number, signed_fee};
use crate::writer::{Amount, Priced, SESSION, Writer};
use engine::command::{Instrument, Optional, Side, TradingPhase};
use engine::event::{CancelReason, Event, Fill, TradeBusted};
use engine::fees::FillFees;
use engine::{ListingStatus, Recipient};
use fix::trading::commands::fix_fields;
use fix::trading::order_tags::*;
use fix::wire::tags::Tag;
use messages::liquidity::Liquidity;
use sequencer::log::frame::{CommandFrame, SequencedFrame};
use sequencer::replica::Replica;
use std::collections::BTreeMap;

#[derive(Clone, Copy)]
struct Trade {
    id: u64,
    price: i64,
    quantity: i64,
    fees: FillFees,
    liquidity: Liquidity,
}

/// The values that are specific to a row's event kind.
enum Detail {
    None,
    Trade(Trade),
    Removed { quantity: i64, reason: CancelReason, request_id: ClientId },
    Replaced { priority_kept: bool, orig_id: ClientId },
    Refreshed { shown: i64 },
    Rejected(Box<Reject>),
}

struct Reject {
    reason: &'static str,
    action: Action,
    request_id: ClientId,
    /// The request's price, or else its stop price.
    price: Optional,
    quantity: Optional,
    gateway: Option<GatewayReject>,
}

pub struct Row {
    seq: u64,
    time_ns: i64,
    event: u32,
    kind: &'static str,
    order_id: Option<u64>,
    id: ClientId,
    order: OrderColumns,
    phase: TradingPhase,
    detail: Detail,
    fix: Option<FixFields>,
}

impl Row {
    fn trade(&self) -> Option<&Trade> {
        if let Detail::Trade(trade) = &self.detail { Some(trade) } else { None }
    }

    fn reject(&self) -> Option<&Reject> {
        if let Detail::Rejected(reject) = &self.detail { Some(reject) } else { None }
    }

    fn gateway_reject(&self) -> Option<&GatewayReject> {
        self.reject()?.gateway.as_ref()
    }

    /// Returns a term of the order. One that the gateway has rejected has it in one of `tags`.
    #[inline]
    fn term(&self, increments: Option<i64>, tags: &[Tag]) -> Option<Amount> {
        let stated = || self.reject().filter(|it| it.action == Action::New)?.gateway.as_ref()?.amount(tags);
        increments.map(Amount::from).or_else(|| stated().map(Amount::Stated))
    }

    /// Returns a term of a rejected replace or reduce.
    fn requested(&self, increments: impl Fn(&Reject) -> Optional, tags: &[Tag]) -> Option<Amount> {
        let reject = self.reject().filter(|it| matches!(it.action, Action::Replace | Action::Reduce))?;
        match &reject.gateway {
            Some(gateway) => gateway.amount(tags).map(Amount::Stated),
            None => increments(reject).get().map(Amount::from),
        }
    }
}

impl Priced for Row {
    fn instrument(&self) -> Option<u32> {
        self.order.instrument
    }

    fn is_unchecked(&self) -> bool {
        self.reject().is_some()
    }
}

/// Adds the rows of one event.
struct EventRows<'a> {
    frame: &'a SequencedFrame<'a>,
    replica: &'a Replica,
    index: usize,
    /// The FIX fields of the next two rows.
    fix: FieldsOfEvent,
    rows: &'a mut Vec<Row>,
}

impl EventRows<'_> {
    /// Adds the row of the event's own order, or of a trade's taker.
    #[inline]
    fn push(&mut self, kind: &'static str, order_id: Option<u64>, id: ClientId, order: OrderColumns, detail: Detail) {
        let phase = order.instrument.and_then(|id| self.replica.engine().phase(id)).unwrap_or_default();
        let (seq, time_ns, event) = (self.frame.seq, self.frame.time_ns, event_number(self.index, false));
        let [fix, next] = std::mem::take(&mut self.fix);
        self.fix[0] = next;
        self.rows.push(Row { seq, time_ns, event, kind, order_id, id, order, phase, detail, fix });
    }

    /// Adds the rows of a trade's taker and maker.
    #[inline]
    fn push_both(&mut self, kind: &'static str, sides: [(u64, OrderColumns, Trade); 2], ids: [ClientId; 2]) {
        for ((order_id, order, trade), id) in sides.into_iter().zip(ids) {
            self.push(kind, Some(order_id), id, order, Detail::Trade(trade));
        }
        if let Some(maker) = self.rows.last_mut() {
            maker.event = event_number(self.index, true);
        }
    }
}

pub struct OrderEvents {
    orders: Orders,
    ids: ClientIds,
    fix: FixOrders,
    /// The last id that was listed under each symbol.
    by_symbol: BTreeMap<Label, u32>,
}

fn symbol_entry(instrument: &Instrument) -> Option<(Label, u32)> {
    Some((Label::from_padded(&instrument.symbol)?, instrument.id))
}

fn is_listed(instrument: u32, replica: &Replica) -> bool {
    matches!(replica.engine().listing_status(instrument), Some(ListingStatus::Listed))
}

impl OrderEvents {
    pub fn new(replica: &Replica, ids: ClientIds, fix: FixOrders) -> Self {
        let listed = replica.engine().instruments().filter(|instrument| is_listed(instrument.id, replica));
        Self { orders: Orders::of(replica), ids, fix, by_symbol: listed.filter_map(symbol_entry).collect() }
    }

    #[inline]
    fn fill(&mut self, event: &Event, fill: &Fill) -> [(u64, OrderColumns, Trade); 2] {
        let [taker, maker] = self.orders.fill(event);
        let side = |order_id, order, liquidity| {
            let liquidity = if fill.auction { Liquidity::Auction } else { liquidity };
            let Fill { trade_id: id, price, quantity, fees, .. } = *fill;
            (order_id, order, Trade { id, price, quantity, fees, liquidity })
        };
        [side(fill.taker.order_id, taker, Liquidity::Removed), side(fill.maker.order_id, maker, Liquidity::Added)]
    }

    #[cold]
    fn bust(&self, bust: &TradeBusted, replica: &Replica) -> [(u64, OrderColumns, Trade); 2] {
        let TradeBusted { trade_id, price, quantity, instrument, first_side, fees, .. } = *bust;
        let second_side = if first_side == Side::Buy { Side::Sell } else { Side::Buy };
        let accounts = replica.engine().trade_accounts(trade_id);
        [(0, bust.first, first_side), (1, bust.second, second_side)].map(|(index, party, side)| {
            let (instrument, account) = (Some(instrument), accounts.map(|accounts| accounts[index]));
            let ended = OrderColumns {
                instrument,
                account,
                side,
                leaves: Some(0).into(),
                ..OrderColumns::unknown(party.session, 0)
            };
            let order = OrderColumns { cl_ord_id: party.cl_ord_id, ..self.orders.get(party.order_id).unwrap_or(ended) };
            let trade = Trade { id: trade_id, price, quantity: -quantity, fees, liquidity: Liquidity::NullVal };
            (party.order_id, order, trade)
        })
    }

    fn reject(&self, mut request: Request, reason: &'static str, gateway: Option<GatewayReject>, out: &mut EventRows) {
        let addressed = request.resolve(&self.orders, &self.ids, out.replica);
        let Request { action, id, orig_id, order_id, terms } = request;
        let (price, quantity) = (terms.price.get().or(terms.stop_price()).into(), terms.quantity);
        let reject = Reject { reason, action, request_id: ClientId::Unknown, price, quantity, gateway };
        out.fix[0] = match (addressed.and(order_id), &reject.gateway) {
            (Some(order_id), _) => self.fix.get(order_id),
            (None, Some(gateway)) => gateway.fields.clone(),
            (None, None) => FixFields::new(fix_fields(out.frame.command.body)),
        };
        let kind = match action {
            Action::New => return out.push("rejected", None, id, terms, Detail::Rejected(Box::new(reject))),
            Action::Cancel => "cancel_rejected",
            Action::Reduce => "reduce_rejected",
            Action::Replace => "replace_rejected",
        };
        let OrderColumns { session, cl_ord_id, instrument, side, .. } = terms;
        let (own_id, order) = match order_id.zip(addressed) {
            Some((order_id, order)) => (self.ids.get(order_id, order.cl_ord_id), order),
            None => (orig_id, OrderColumns { instrument, side, ..OrderColumns::unknown(session, cl_ord_id) }),
        };
        out.push(kind, order_id, own_id, order, Detail::Rejected(Box::new(Reject { request_id: id, ..reject })));
    }

    /// Adds the row of an event that changes one order.
    #[inline]
    fn change(&mut self, event: &Event, [id, orig_id]: [ClientId; 2], out: &mut EventRows) {
        let Some((order_id, order)) = self.orders.apply(event) else { return };
        let removed = |quantity, reason| {
            let request_id = request_id(&out.frame.command, order.session, reason);
            Detail::Removed { quantity, reason, request_id }
        };
        let (kind, detail) = match event {
            Event::Reduced(e) => ("reduced", removed(e.quantity, e.reason)),
            Event::Cancelled(e) => ("cancelled", removed(e.quantity, e.reason)),
            Event::Replaced(e) => ("replaced", Detail::Replaced { priority_kept: e.priority_kept, orig_id }),
            Event::Refreshed(e) => ("refreshed", Detail::Refreshed { shown: e.shown }),
            Event::Triggered(_) => ("triggered", Detail::None),
            _ => ("accepted", Detail::None),
        };
        out.push(kind, Some(order_id), id, order, detail);
    }
}

/// Returns the `ClOrdID` (11) of the FIX cancel or mass cancel that has removed quantity from a session's order.
#[inline]
fn request_id(command: &CommandFrame, session: u32, reason: CancelReason) -> ClientId {
    let is_cancel = || matches!(command_name(command.template()), "cancel_order" | "mass_cancel");
    let is_requested = command.has_trailer() && reason == CancelReason::Requested && command.session == session;
    ClientId::of_text(if is_requested && is_cancel() { client_order_id(command.body) } else { None })
}

impl Table for OrderEvents {
    type Row = Row;

    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, rows: &mut Vec<Row>) {
        let command = &frame.command;
        for (index, event) in replica.events().iter().enumerate() {
            let (ids, fix) = (self.ids.apply(event, command.body, replica), self.fix.apply(event, command.body));
            let out = &mut EventRows { frame, replica, index, fix, rows };
            match event {
                Event::Filled(fill) if !fill.is_reported() => out.push_both("filled", self.fill(event, fill), ids),
                Event::TradeBusted(bust) if !bust.is_reported() => {
                    out.push_both("busted", self.bust(bust, replica), ids)
                }
                Event::Rejected(rejected) => {
                    if let Some((request, reason)) = Request::of(command, replica).zip(rejected.reason.label()) {
                        self.reject(request, reason.as_str(), None, out);
                    }
                }
                Event::Administered(_) => {
                    if let Some((mut request, fields)) = GatewayReject::decode(command, event, replica.engine()) {
                        let named = fields.symbol.as_ref().and_then(|symbol| self.by_symbol.get(&Label::new(symbol)));
                        request.terms.instrument = named.copied().filter(|id| is_listed(*id, replica));
                        self.reject(request, "gateway", Some(fields), out);
                    }
                }
                Event::InstrumentDefined(defined) => self.by_symbol.extend(symbol_entry(&defined.instrument)),
                _ => self.change(event, ids, out),
            }
        }
    }

    fn write(out: &mut Writer<Row>) {
        out.u64("seq", |row| row.seq);
        out.u32("event", |row| row.event);
        out.time("time", |row| row.time_ns);
        out.text("kind", |row| Some(row.kind));
        write_ids(out);
        write_terms(out);
        out.u64("trade_id", |row| Some(row.trade()?.id));
        out.price("trade_price", |row| Some(row.trade()?.price));
        out.quantity("trade_quantity", |row| Some(row.trade()?.quantity));
        out.label("liquidity", |row| row.trade()?.liquidity.label());
        out.bool("priority_kept", |row| match row.detail {
            Detail::Replaced { priority_kept, .. } => Some(priority_kept),
            _ => None,
        });
        out.name("phase", |row| row.phase);
        out.text("reason", |row| match row.detail {
            Detail::Removed { reason, .. } => Some(reason.label()?.as_str()),
            _ => Some(row.reject()?.reason),
        });
        out.text("text", |row| row.gateway_reject()?.text.as_deref());
        out.label("gateway_reason", |row| row.gateway_reject()?.reason?.label());
        out.computed_text("gateway_request", |row| Some(row.gateway_reject()?.request_text()?.into()));
        out.price("request_price", |row| row.requested(|reject| reject.price, &[PRICE, STOP_PX]));
        out.quantity("request_quantity", |row| row.requested(|reject| reject.quantity, &[ORDER_QTY]));
        write_fix_fields(out);
        out.amount("fee", |row| {
            let (trade, party) = (row.trade()?, if row.event % 2 == 1 { Recipient::Maker } else { Recipient::Owner });
            signed_fee(trade.fees, party, trade.price, trade.quantity)
        });
        out.quote_asset("fee_asset", |row| row.trade().filter(|it| it.fees.is_funded()).and(row.order.instrument));
    }
}

fn write_ids(out: &mut Writer<Row>) {
    static NO_ID: ClientId = ClientId::Unknown;
    out.u64("order_id", |row| row.order_id);
    out.client_id("client_order_id", |row| &row.id);
    out.client_id("orig_client_order_id", |row| match &row.detail {
        Detail::Replaced { orig_id, .. } => orig_id,
        _ => &NO_ID,
    });
    out.client_id("request_id", |row| match &row.detail {
        Detail::Removed { request_id, .. } => request_id,
        Detail::Rejected(reject) => &reject.request_id,
        _ => &NO_ID,
    });
    out.u64("cl_ord_id", |row| row.order.cl_ord_id);
    out.session(SESSION, |row| Some(row.order.session));
    out.u32("account", |row| row.order.account);
    out.instrument(|row| row.gateway_reject()?.symbol.as_deref());
}

fn write_terms(out: &mut Writer<Row>) {
    out.name("side", |row| row.order.side);
    out.name("ord_type", |row| row.order.ord_type);
    out.name("time_in_force", |row| row.order.time_in_force);
    out.price("price", |row| row.term(row.order.price.get(), &[PRICE]));
    out.price("stop_price", |row| row.term(row.order.stop_price(), &[STOP_PX]));
    out.quantity("quantity", |row| row.term(row.order.quantity.get(), &[ORDER_QTY]));
    out.quantity("filled_quantity", |row| row.order.filled.get());
    out.quantity("leaves_quantity", |row| row.order.leaves.get());
    out.quantity("removed_quantity", |row| match row.detail {
        Detail::Removed { quantity, .. } => Some(quantity),
        _ => None,
    });
    out.quantity("display_quantity", |row| match row.detail {
        Detail::Refreshed { shown } => Some(Amount::from(shown)),
        _ => row.term(row.order.attributes.and_then(|it| it.display_quantity.get()), &[DISPLAY_QTY, MAX_FLOOR]),
    });
    out.quantity("minimum_quantity", |row| {
        row.term(row.order.attributes.and_then(|it| it.minimum_quantity.get()), &[MIN_QTY])
    });
    out.time("expire_time", |row| row.order.attributes?.expire_time_ns.get());
    out.bool("post_only", |row| Some(row.order.attributes?.instructions.get_post_only()));
    out.u32("self_trade_group", |row| Some(row.order.attributes?.self_trade_group));
    out.label("self_trade_prevention", |row| row.order.attributes?.self_trade_prevention.label());
}

fn write_fix_fields(out: &mut Writer<Row>) {
    out.computed_text("fix_account", |row| {
        // The gateway does not log a text that the engine's number reproduces.
        let number = || row.order.account.filter(|account| *account != 0).map(|account| account.to_string().into());
        row.fix.as_ref()?.text(&[ACCOUNT]).or_else(number)
    });
    // An accepted request's firm is logged as the route of its reports.
    out.computed_text("on_behalf_of", |row| row.fix.as_ref()?.text(&[ON_BEHALF_OF_COMP_ID, DELIVER_TO_COMP_ID]));
    out.computed_text("parties", |row| Some(row.fix.as_ref()?.parties_json()?.into()));
    out.computed_text("capacity", |row| row.fix.as_ref()?.text(&[ORDER_CAPACITY, RULE_80A]));
    out.bool("short_sale", |row| has_fix_side(row, &["5", "6"]));
    out.bool("short_sale_exempt", |row| has_fix_side(row, &["6"]));
}

/// A missing `Side` (54) means a plain buy or sale only if the order's terms are known.
fn has_fix_side(row: &Row, sides: &[&str]) -> Option<bool> {
    match row.fix.as_ref()?.text(&[SIDE]) {
        Some(side) => Some(sides.contains(&&*side)),
        None => row.order.leaves.get().map(|_| false),
    }
}
