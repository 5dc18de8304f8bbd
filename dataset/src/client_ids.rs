//! Follows each order's id as its client knows it. Events have only a number; a gateway's text is in the command that
//! entered or replaced the order.

use crate::by_order::ByOrder;
use crate::gateway_ids::{client_order_id, decode_text, id_in_trailer};
use engine::event::{Event, Fill, Party, Replaced, TradeBusted};
use engine::limits::TRADES_KEPT;
use fix::client::SessionState;
use fix::trading::client_id::{Firm, firm_id, firm_in};
use fix::trading::order_tags::CL_ORD_ID;
use fix::wire::fields::field;
use recorder::checkpoint::LiveOrder;
use recorder::ledger::Ledger;
use sequencer::replica::Replica;
use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use web::trading::client_order_id::from_trailer;

/// An order's id as its client knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ClientId {
    /// The order has no id, or its command is no longer available.
    #[default]
    Unknown,
    /// The engine's client order id.
    Number(u64),
    /// A gateway's text.
    Text(Arc<str>),
}

impl ClientId {
    /// Returns the text if there is one, and otherwise the number.
    pub fn of(text: Option<Cow<str>>, cl_ord_id: u64) -> Self {
        text.map_or(Self::Number(cl_ord_id), |text| Self::Text(text.into()))
    }

    /// Returns the text if there is one.
    pub fn of_text(text: Option<Cow<str>>) -> Self {
        text.map_or(Self::Unknown, |text| Self::Text(text.into()))
    }

    /// Appends the id, unless it is unknown.
    #[inline]
    pub fn append_to(&self, out: &mut Vec<u8>) -> Option<()> {
        match self {
            Self::Unknown => return None,
            Self::Number(number) => out.extend_from_slice(itoa::Buffer::new().format(*number).as_bytes()),
            Self::Text(text) => out.extend_from_slice(text.as_bytes()),
        }
        Some(())
    }
}

/// The id of a live order.
struct LiveId {
    id: ClientId,
    /// True for an id from the HTTP gateway, which the order keeps when a replace changes its number.
    is_permanent: bool,
}

/// The client order ids that differ from the engine's numeric ones.
#[derive(Default)]
pub struct ClientIds {
    live: ByOrder<LiveId>,
    /// The taker's and the maker's id in the latest trades, by ascending trade id. A bust may outlive both orders.
    trades: VecDeque<(u64, [ClientId; 2])>,
    /// The id of the last trade before tracking started.
    unseen_trade_id: u64,
    /// The ledger's text ids of the orders in trades up to `unseen_trade_id`. The key is the order id and the text's
    /// numeric id, which is `None` for a permanent id.
    unseen: BTreeMap<(u64, Option<u64>), Arc<str>>,
}

impl ClientIds {
    /// Starts at a replica's position. Only named sessions can belong to a gateway, and the ids of their live orders
    /// are unknown without the ledger of that position.
    pub fn of(replica: &Replica, ledger: Option<&Ledger<SessionState>>) -> Self {
        let fix_sessions: BTreeMap<_, _> = ledger.iter().flat_map(|ledger| ledger.gateway_states()).collect();
        let mut live = ByOrder::default();
        for (session, _) in replica.sessions().iter().filter(|(_, session)| session.name.is_some()) {
            let unknown = || LiveId { id: ClientId::Unknown, is_permanent: false };
            live.extend(replica.engine().live_orders_of(session).map(|order| (order.order_id, unknown())));
            for order in ledger.iter().flat_map(|ledger| ledger.orders_of(session)) {
                let id = id_in_ledger(order, fix_sessions.get(&session).copied());
                live.insert(order.now.order_id, LiveId { id, is_permanent: from_trailer(&order.fields).is_some() });
            }
        }
        let mut ids = Self { live, unseen_trade_id: replica.engine().last_trade_id(), ..Self::default() };
        if let Some(ledger) = ledger {
            ids.add_unseen(replica, ledger);
        }
        ids
    }

    fn add_unseen(&mut self, replica: &Replica, ledger: &Ledger<SessionState>) {
        for (session, _) in replica.sessions().iter().filter(|(_, session)| session.name.is_some()) {
            let live = ledger.orders_of(session).filter(|order| order.now.traded != 0);
            let executed = ledger.executions_of(session).map(|execution| (execution.order_id, &execution.fields));
            for (order_id, fields) in live.map(|order| (order.now.order_id, &order.fields)).chain(executed) {
                let Some(text) = id_in_trailer(fields) else { continue };
                match field(fields, CL_ORD_ID).filter(|_| from_trailer(fields).is_none()) {
                    Some(id) => self.add_unseen_fix_id(order_id, firm_in(fields), id),
                    None => _ = self.unseen.insert((order_id, None), text.into()),
                }
            }
        }
        for orders in ledger.gateway_states().map(|(_, session)| session.orders()) {
            for order in orders.traded() {
                self.add_unseen_fix_id(order.order_id, orders.firm_of(order), order.id.text());
            }
        }
    }

    /// Adds a ClOrdID under both of its possible numeric ids: older gateways ignored the firm.
    fn add_unseen_fix_id(&mut self, order_id: u64, firm: Firm, id: &[u8]) {
        for firm in [None, firm] {
            self.unseen.insert((order_id, Some(firm_id(firm, id))), decode_text(id).into());
        }
    }

    /// Returns true if the command's events can only have numeric ids, so that `apply` may be skipped, except for a
    /// bust.
    #[inline]
    pub fn is_all_numeric(&self, has_trailer: bool) -> bool {
        self.live.is_empty() && !has_trailer
    }

    /// Returns the id of a live order.
    #[inline]
    pub fn get(&self, order_id: u64, cl_ord_id: u64) -> ClientId {
        self.live.get(&order_id).map_or(ClientId::Number(cl_ord_id), |live| live.id.clone())
    }

    /// Applies an event of the command `body`, and returns the id of its order. The second id is the maker's for a
    /// trade or a bust, and the previous one for a replace.
    #[inline]
    pub fn apply(&mut self, event: &Event, body: &[u8], replica: &Replica) -> [ClientId; 2] {
        let id = match event {
            Event::Accepted(e) => self.accept(e.order_id, e.cl_ord_id, body),
            Event::AcceptedExtended(e) => self.accept(e.order_id, e.cl_ord_id, body),
            Event::Reduced(e) => self.get(e.order_id, e.cl_ord_id),
            Event::Triggered(e) => self.get(e.order_id, e.cl_ord_id),
            Event::Refreshed(e) => self.get(e.order_id, e.cl_ord_id),
            Event::Cancelled(e) => self.remove(e.order_id, e.cl_ord_id),
            Event::Replaced(e) => return self.replace(e, body),
            Event::Filled(e) if !e.is_reported() => return self.fill(e),
            Event::TradeBusted(e) if !e.is_reported() => return self.bust(e, replica),
            _ => ClientId::Unknown,
        };
        [id, ClientId::Unknown]
    }

    #[inline]
    fn accept(&mut self, order_id: u64, cl_ord_id: u64, body: &[u8]) -> ClientId {
        let id = ClientId::of(client_order_id(body), cl_ord_id);
        if matches!(id, ClientId::Text(_)) {
            let is_permanent = from_trailer(engine::trailer(body)).is_some();
            self.live.insert(order_id, LiveId { id: id.clone(), is_permanent });
        }
        id
    }

    #[inline]
    fn remove(&mut self, order_id: u64, cl_ord_id: u64) -> ClientId {
        let live = if self.live.is_empty() { None } else { self.live.remove(&order_id) };
        live.map_or(ClientId::Number(cl_ord_id), |live| live.id)
    }

    fn replace(&mut self, event: &Replaced, body: &[u8]) -> [ClientId; 2] {
        let is_permanent = self.live.get(&event.order_id).is_some_and(|live| live.is_permanent);
        if (is_permanent || event.cl_ord_id == event.orig_cl_ord_id) && client_order_id(body).is_none() {
            let id = self.get(event.order_id, event.cl_ord_id);
            return [id.clone(), id];
        }
        let previous = self.remove(event.order_id, event.orig_cl_ord_id);
        [self.accept(event.order_id, event.cl_ord_id, body), previous]
    }

    #[inline]
    fn fill(&mut self, fill: &Fill) -> [ClientId; 2] {
        let mut id_of = |&Party { order_id, cl_ord_id, leaves, .. }| {
            if leaves == 0 { self.remove(order_id, cl_ord_id) } else { self.get(order_id, cl_ord_id) }
        };
        let ids = [id_of(&fill.taker), id_of(&fill.maker)];
        if !matches!(ids, [ClientId::Number(_), ClientId::Number(_)]) {
            if self.trades.len() == TRADES_KEPT {
                self.trades.pop_front();
            }
            self.trades.push_back((fill.trade_id, ids.clone()));
        }
        ids
    }

    #[cold]
    fn bust(&self, bust: &TradeBusted, replica: &Replica) -> [ClientId; 2] {
        if let Ok(index) = self.trades.binary_search_by_key(&bust.trade_id, |(trade_id, _)| *trade_id) {
            return self.trades[index].1.clone();
        }
        [bust.first, bust.second].map(|party| {
            if bust.trade_id > self.unseen_trade_id || !may_be_named(party.session, replica) {
                return ClientId::Number(party.cl_ord_id);
            }
            let text =
                [None, Some(party.cl_ord_id)].iter().find_map(|number| self.unseen.get(&(party.order_id, *number)));
            text.cloned().map_or(ClientId::Unknown, ClientId::Text)
        })
    }
}

/// Returns true if a session has a name, or has expired.
pub fn may_be_named(session: u32, replica: &Replica) -> bool {
    replica.sessions().get(session).is_none_or(|session| session.name.is_some())
}

/// Returns the current id of an order in the ledger. The ledger keeps the fields of the order's original command.
fn id_in_ledger(order: &LiveOrder, fix_session: Option<&SessionState>) -> ClientId {
    let LiveOrder { now, entered, seq, fields, .. } = order;
    if from_trailer(fields).is_none() && entered.as_ref().is_some_and(|entered| entered.cl_ord_id != now.cl_ord_id) {
        let replaced = fix_session.and_then(|session| session.orders().get(now.order_id));
        return ClientId::of(replaced.map(|order| decode_text(order.id.text())), now.cl_ord_id);
    }
    if *seq == 0 { ClientId::Unknown } else { ClientId::of(id_in_trailer(fields), now.cl_ord_id) }
}
