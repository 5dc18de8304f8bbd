//! Follows the fields of FIX orders that the engine does not keep: account name, parties, capacity and short sale.

use crate::by_order::ByOrder;
use crate::dump::json::Json;
use crate::gateway_ids::{decode_text, fix_text};
use engine::event::{Event, Fill, TradeBusted};
use engine::limits::TRADES_KEPT;
use fix::client::SessionState;
use fix::trading::commands::fix_fields;
use fix::trading::echo::Echo;
use fix::trading::order_tags::*;
use fix::trading::orders::{Order, Orders};
use fix::wire::fields::{all_fields, field};
use fix::wire::message::read_number;
use fix::wire::tags::Tag;
use fix::wire::write::Body;
use recorder::ledger::Ledger;
use std::borrow::Cow;
use std::collections::VecDeque;
use std::sync::Arc;

/// The fields that FIX 4.2 has in place of parties, each with its `PartyRole` (452).
const PARTIES_OF_FIX_42: [(Tag, u64); 2] = [(EXEC_BROKER, 1), (CLIENT_ID, 3)];

/// The encoded fields of a FIX order.
#[derive(Clone)]
pub struct FixFields(Arc<[u8]>);

#[derive(Default)]
struct Party<'a> {
    id: &'a [u8],
    source: Option<&'a [u8]>,
    role: Option<u64>,
    sub_ids: Vec<(&'a [u8], Option<u64>)>,
}

impl FixFields {
    /// Copies encoded fields; `None` if there are none.
    #[inline]
    pub fn new(fields: &[u8]) -> Option<Self> {
        (!fields.is_empty()).then(|| Self(fields.into()))
    }

    fn with_firm(firm: Option<&[u8]>, append_echo: impl FnOnce(&mut Vec<u8>)) -> Self {
        let mut fields = Vec::new();
        if let Some(firm) = firm {
            Body::new(&mut fields).field(DELIVER_TO_COMP_ID, firm);
        }
        append_echo(&mut fields);
        Self(fields.into())
    }

    /// Returns the encoded form.
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the value of the first of these tags that is present.
    pub fn text(&self, tags: &[Tag]) -> Option<Cow<'_, str>> {
        tags.iter().find_map(|tag| fix_text(&self.0, *tag))
    }

    /// Returns the parties as a JSON array; `None` if there are none.
    pub fn parties_json(&self) -> Option<String> {
        let (parties, mut json) = (Some(self.parties()).filter(|all| !all.is_empty())?, Json::default());
        let start = |index: usize| if index == 0 { "{\"id\": " } else { ", {\"id\": " };
        json.raw("[");
        for (index, party) in parties.iter().enumerate() {
            json.raw(start(index)).value(&*decode_text(party.id));
            json.raw(", \"source\": ").value(party.source.map(decode_text).as_deref());
            json.raw(", \"role\": ").value(party.role).raw(", \"sub_ids\": [");
            for (index, (id, kind)) in party.sub_ids.iter().enumerate() {
                json.raw(start(index)).value(&*decode_text(id)).raw(", \"type\": ").value(*kind).raw("}");
            }
            json.raw("]}");
        }
        json.raw("]");
        String::from_utf8(json.0).ok()
    }

    fn parties(&self) -> Vec<Party<'_>> {
        let mut parties = Vec::<Party>::new();
        for (tag, value) in all_fields(&self.0) {
            match (tag, parties.last_mut()) {
                (PARTY_ID, _) => parties.push(Party { id: value, ..Party::default() }),
                (PARTY_ID_SOURCE, Some(party)) => party.source = Some(value),
                (PARTY_ROLE, Some(party)) => party.role = read_number(value),
                (PARTY_SUB_ID, Some(party)) => party.sub_ids.push((value, None)),
                (PARTY_SUB_ID_TYPE, Some(party)) => {
                    if let Some((_, kind)) = party.sub_ids.last_mut() {
                        *kind = read_number(value);
                    }
                }
                _ => {}
            }
        }
        for (tag, role) in PARTIES_OF_FIX_42 {
            parties.extend(field(&self.0, tag).map(|id| Party { id, role: Some(role), ..Party::default() }));
        }
        parties
    }
}

/// The fields of an event's order, and those of the maker for a trade or a bust.
pub type FieldsOfEvent = [Option<FixFields>; 2];

/// The fields of the FIX orders that are live, or have a trade that can be busted.
#[derive(Default)]
pub struct FixOrders {
    live: ByOrder<FixFields>,
    /// The latest trades of FIX orders, by ascending trade id.
    trades: VecDeque<(u64, FieldsOfEvent)>,
    /// The orders that had traded when tracking started.
    traded_before: ByOrder<FixFields>,
}

impl FixOrders {
    /// Starts at a ledger's position. Without one, the fields of earlier orders are unknown.
    pub fn of(ledger: Option<&Ledger<SessionState>>) -> Self {
        let entry = |orders: &Orders, order: &Order| {
            let echo = orders.echo_of(order).bytes();
            (order.order_id, FixFields::with_firm(orders.firm_of(order), |out| out.extend_from_slice(echo)))
        };
        let mut all = Self::default();
        let Some(ledger) = ledger else { return all };
        for (session, state) in ledger.gateway_states() {
            let orders = state.orders();
            all.live.extend(orders.live().map(|order| entry(orders, order)));
            all.traded_before.extend(orders.traded().map(|order| entry(orders, order)));
            for other in ledger.orders_of(session).filter(|order| field(&order.fields, CL_ORD_ID).is_none()) {
                all.live.remove(&other.now.order_id);
                all.traded_before.remove(&other.now.order_id);
            }
        }
        all
    }

    /// Returns the fields of a live order.
    pub fn get(&self, order_id: u64) -> Option<FixFields> {
        self.live.get(&order_id).cloned()
    }

    /// Applies an event of the command `body`.
    #[inline]
    pub fn apply(&mut self, event: &Event, body: &[u8]) -> FieldsOfEvent {
        let fields = match event {
            Event::Accepted(e) => self.accept(e.order_id, fix_fields(body)),
            Event::AcceptedExtended(e) => self.accept(e.order_id, fix_fields(body)),
            Event::TradeBusted(e) => return self.bust(e),
            _ if self.live.is_empty() => None,
            Event::Reduced(e) => self.get(e.order_id),
            Event::Triggered(e) => self.get(e.order_id),
            Event::Refreshed(e) => self.get(e.order_id),
            Event::Cancelled(e) => self.live.remove(&e.order_id),
            Event::Replaced(e) => self.replace(e.order_id, fix_fields(body)),
            Event::Filled(e) => return self.fill(e),
            _ => None,
        };
        [fields, None]
    }

    #[inline]
    fn accept(&mut self, order_id: u64, request: &[u8]) -> Option<FixFields> {
        FixFields::new(request).inspect(|fields| _ = self.live.insert(order_id, fields.clone()))
    }

    fn replace(&mut self, order_id: u64, request: &[u8]) -> Option<FixFields> {
        let fields = self.live.get_mut(&order_id)?;
        if !request.is_empty() {
            let update = |out: &mut Vec<u8>| Echo::of(&fields.0).append_updated(Echo::of(request), true, out);
            *fields = FixFields::with_firm(field(request, DELIVER_TO_COMP_ID), update);
        }
        Some(fields.clone())
    }

    fn fill(&mut self, fill: &Fill) -> FieldsOfEvent {
        let fields = [&fill.taker, &fill.maker]
            .map(|party| if party.leaves == 0 { self.live.remove(&party.order_id) } else { self.get(party.order_id) });
        if fields.iter().any(Option::is_some) {
            if self.trades.len() == TRADES_KEPT {
                self.trades.pop_front();
            }
            self.trades.push_back((fill.trade_id, fields.clone()));
        }
        fields
    }

    #[cold]
    fn bust(&self, bust: &TradeBusted) -> FieldsOfEvent {
        match self.trades.binary_search_by_key(&bust.trade_id, |(trade_id, _)| *trade_id) {
            Ok(index) => self.trades[index].1.clone(),
            Err(_) => [bust.first, bust.second].map(|party| self.traded_before.get(&party.order_id).cloned()),
        }
    }
}
