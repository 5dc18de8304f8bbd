//! The table `order_events`.

use crate::client_ids::{ClientId, ClientIds};
use crate::gateway_ids::client_order_id;
use crate::names::{Named, command_name};
use crate::orders::{Order, Orders};
use crate::requests::{Action, GatewayReject, Request};
use crate::tables::{Table, event_number};
use crate::writer::{Priced, SESSION, Writer};
use engine::command::{Side, TradingPhase};
use engine::event::{CancelReason, Event, Fill, TradeBusted};
use messages::liquidity::Liquidity;
use sequencer::log::frame::{CommandFrame, SequencedFrame};
use sequencer::replica::Replica;

#[derive(Clone, Copy)]
struct Trade {
    id: u64,
    price: i64,
    quantity: i64,
    liquidity: Liquidity,
}

/// The values that are specific to a row's event kind.
enum Detail {
    None,
    Trade(Trade),
    Removed { quantity: i64, reason: CancelReason, request_id: ClientId },
    Replaced { priority_kept: bool, orig_id: ClientId },
    Refreshed { shown: i64 },
    Rejected { reason: &'static str, request_id: ClientId, gateway: Option<Box<GatewayReject>> },
}

pub struct Row {
    seq: u64,
    time_ns: i64,
    event: u32,
    kind: &'static str,
    order_id: Option<u64>,
    id: ClientId,
    order: Order,
    phase: TradingPhase,
    detail: Detail,
}

impl Row {
    fn trade(&self) -> Option<&Trade> {
        if let Detail::Trade(trade) = &self.detail { Some(trade) } else { None }
    }

    fn gateway_reject(&self) -> Option<&GatewayReject> {
        if let Detail::Rejected { gateway, .. } = &self.detail { gateway.as_deref() } else { None }
    }
}

impl Priced for Row {
    fn instrument(&self) -> Option<u32> {
        self.order.instrument
    }

    fn is_unchecked(&self) -> bool {
        matches!(self.detail, Detail::Rejected { .. })
    }
}

/// Adds the rows of one event.
struct EventRows<'a> {
    frame: &'a SequencedFrame<'a>,
    replica: &'a Replica,
    index: usize,
    rows: &'a mut Vec<Row>,
}

impl EventRows<'_> {
    /// Adds the row of the event's own order, or of a trade's taker.
    #[inline]
    fn push(&mut self, kind: &'static str, order_id: Option<u64>, id: ClientId, order: Order, detail: Detail) {
        let phase = order.instrument.and_then(|id| self.replica.engine().phase(id)).unwrap_or_default();
        let (seq, time_ns, event) = (self.frame.seq, self.frame.time_ns, event_number(self.index, false));
        self.rows.push(Row { seq, time_ns, event, kind, order_id, id, order, phase, detail });
    }

    /// Adds the rows of a trade's taker and maker.
    #[inline]
    fn push_both(&mut self, kind: &'static str, sides: [(u64, Order, Trade); 2], ids: [ClientId; 2]) {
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
}

impl OrderEvents {
    pub fn new(replica: &Replica, ids: ClientIds) -> Self {
        Self { orders: Orders::of(replica), ids }
    }

    #[inline]
    fn fill(&mut self, fill: &Fill) -> [(u64, Order, Trade); 2] {
        [(&fill.taker, Liquidity::Removed), (&fill.maker, Liquidity::Added)].map(|(party, liquidity)| {
            let liquidity = if fill.auction { Liquidity::Auction } else { liquidity };
            let trade = Trade { id: fill.trade_id, price: fill.price, quantity: fill.quantity, liquidity };
            (party.order_id, self.orders.fill(party, fill.quantity), trade)
        })
    }

    #[cold]
    fn bust(&self, bust: &TradeBusted, replica: &Replica) -> [(u64, Order, Trade); 2] {
        let TradeBusted { trade_id, price, quantity, instrument, first_side, .. } = *bust;
        let second_side = if first_side == Side::Buy { Side::Sell } else { Side::Buy };
        let accounts = replica.engine().trade_accounts(trade_id);
        [(0, bust.first, first_side), (1, bust.second, second_side)].map(|(index, party, side)| {
            let (instrument, account) = (Some(instrument), accounts.map(|accounts| accounts[index]));
            let ended = Order { instrument, account, side, leaves: Some(0).into(), ..Order::unknown(party.session, 0) };
            let order = Order { cl_ord_id: party.cl_ord_id, ..*self.orders.get(party.order_id).unwrap_or(&ended) };
            (party.order_id, order, Trade { id: trade_id, price, quantity: -quantity, liquidity: Liquidity::NullVal })
        })
    }

    fn reject(&self, mut request: Request, reason: &'static str, gateway: Option<GatewayReject>, out: &mut EventRows) {
        let addressed = request.resolve(&self.orders, &self.ids, out.replica);
        let Request { action, id, orig_id, order_id, terms } = request;
        let gateway = gateway.map(Box::new);
        let kind = match action {
            Action::New => {
                let detail = Detail::Rejected { reason, request_id: ClientId::Unknown, gateway };
                return out.push("rejected", None, id, terms, detail);
            }
            Action::Cancel => "cancel_rejected",
            Action::Reduce => "reduce_rejected",
            Action::Replace => "replace_rejected",
        };
        let Order { session, cl_ord_id, instrument, side, .. } = terms;
        let (own_id, order) = match order_id.zip(addressed) {
            Some((order_id, order)) => (self.ids.get(order_id, order.cl_ord_id), order),
            None => (orig_id, Order { instrument, side, ..Order::unknown(session, cl_ord_id) }),
        };
        out.push(kind, order_id, own_id, order, Detail::Rejected { reason, request_id: id, gateway });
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
            let (ids, out) =
                (self.ids.apply(event, command.body, replica), &mut EventRows { frame, replica, index, rows });
            match event {
                Event::Filled(fill) => out.push_both("filled", self.fill(fill), ids),
                Event::TradeBusted(bust) => out.push_both("busted", self.bust(bust, replica), ids),
                Event::Rejected(rejected) => {
                    if let Some((request, reason)) = Request::of(command, replica).zip(rejected.reason.label()) {
                        self.reject(request, reason.as_str(), None, out);
                    }
                }
                Event::Administered(_) => {
                    if let Some((request, fields)) = Request::rejected_by_gateway(command, event) {
                        self.reject(request, "gateway", Some(fields), out);
                    }
                }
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
            Detail::Rejected { reason, .. } => Some(reason),
            _ => None,
        });
        out.text("text", |row| row.gateway_reject()?.text.as_deref());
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
        Detail::Removed { request_id, .. } | Detail::Rejected { request_id, .. } => request_id,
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
    out.price("price", |row| row.order.price.get());
    out.price("stop_price", |row| row.order.stop_price());
    out.quantity("quantity", |row| row.order.quantity.get());
    out.quantity("filled_quantity", |row| row.order.filled.get());
    out.quantity("leaves_quantity", |row| row.order.leaves.get());
    out.quantity("removed_quantity", |row| match row.detail {
        Detail::Removed { quantity, .. } => Some(quantity),
        _ => None,
    });
    out.quantity("display_quantity", |row| match row.detail {
        Detail::Refreshed { shown } => Some(shown),
        _ => row.order.attributes?.display_quantity.get(),
    });
    out.quantity("minimum_quantity", |row| row.order.attributes?.minimum_quantity.get());
    out.time("expire_time", |row| row.order.attributes?.expire_time_ns.get());
    out.bool("post_only", |row| Some(row.order.attributes?.instructions.get_post_only()));
    out.u32("self_trade_group", |row| Some(row.order.attributes?.self_trade_group));
    out.label("self_trade_prevention", |row| row.order.attributes?.self_trade_prevention.label());
}
