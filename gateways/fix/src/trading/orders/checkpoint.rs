//! The orders in a checkpoint. Slots are not stored, so equal histories give equal bytes.

use super::{Alias, IdAssignment, OrderRecord, Orders, State};
use crate::trading::client_id::ClientOrderId;
use crate::trading::echo::Echo;
use crate::trading::report_format::ReportFormat;
use engine::index::Secret;
use engine::order_state::Order;
use engine::rows::EventRow;
use recorder::encoding::{Decoder, Encoder};
use recorder::order_encoding::{read_order, write_order};
use std::collections::VecDeque;

/// Marker before a non-default [`ReportFormat`]. Otherwise the first value is a trade id, which is never this high.
const FORMAT_FOLLOWS: u64 = u64::MAX;

impl Orders {
    /// Creates a set of live orders whose FIX fields are unknown. Each has its numeric id as its ClOrdID.
    pub(crate) fn of_live(live: impl Iterator<Item = Order>, secret: Secret) -> Self {
        let mut orders = Self::new(secret);
        for order in live {
            orders.live_busted += usize::from(order.busted > 0);
            orders.add(order.with_id(ClientOrderId::of_number(order.cl_ord_id)), &[], &EventRow::default());
        }
        orders
    }

    pub(crate) fn write(&self, out: &mut Encoder) {
        if self.format != ReportFormat::default() {
            out.unsigned(FORMAT_FOLLOWS);
            out.unsigned(self.format as u64);
        }
        out.unsigned(self.last_trade);
        out.unsigned(self.reset_seq);
        let mut live: Vec<_> = self.slots.iter().filter(|record| record.order.state == State::Live).collect();
        live.sort_unstable_by_key(|record| record.order.order_id);
        out.count(live.len());
        live.iter().for_each(|record| record.write(out));
        for slots in [&self.bustable, &self.retired] {
            out.count(slots.len());
            slots.iter().for_each(|slot| self.slots[*slot as usize].write(out));
        }
        write_aliases(&self.former, IdAssignment::write, out);
        write_aliases(&self.requests, |time_ns, out| out.signed(*time_ns), out);
    }

    /// Writes what a journal's readers use: the orders that are live or can be busted, with their FIX fields. Releases
    /// differ in what else they remember in order to recognise resent requests.
    pub(crate) fn write_comparable(&self, out: &mut Encoder) {
        let live = self.slots.iter().filter(|record| record.order.state == State::Live);
        let mut records = Vec::from_iter(live.chain(self.bustable.iter().map(|slot| &self.slots[*slot as usize])));
        records.sort_unstable_by_key(|record| record.order.order_id);
        for record in records {
            write_order(&record.order.with_id(()), out);
            out.bytes(record.order.id.text());
            out.bytes(Echo::of(&record.fields).bytes());
        }
    }

    pub(crate) fn read(input: &mut Decoder, secret: Secret) -> Option<Self> {
        let (format, last_trade): (_, u64) = match input.unsigned()? {
            FORMAT_FOLLOWS => (ReportFormat::from_code(input.unsigned()?)?, input.unsigned()?),
            last_trade => (ReportFormat::default(), last_trade),
        };
        let mut orders = Self { format, last_trade, reset_seq: input.unsigned()?, ..Self::new(secret) };
        orders.read_records(input)?;
        orders.live_busted = orders.live().filter(|order| order.busted > 0).count();
        orders.bustable = orders.read_records(input)?;
        orders.retired = orders.read_records(input)?;
        orders.former = read_aliases(input, IdAssignment::read)?;
        orders.requests = read_aliases(input, |input| input.signed())?;
        Some(orders)
    }

    /// Adds a list of records, and returns their slots.
    fn read_records(&mut self, input: &mut Decoder) -> Option<VecDeque<u32>> {
        input.list(|input| OrderRecord::read(input).map(|record| self.restore(record))).map(VecDeque::from)
    }

    fn restore(&mut self, record: OrderRecord) -> u32 {
        let (slot, order_id, owns_cl_ord_id) = (self.slots.len() as u32, record.order.order_id, record.owns_cl_ord_id);
        self.slots.push(record);
        if order_id > 0 {
            self.index_order_id(slot);
        }
        if owns_cl_ord_id {
            self.claim_cl_ord_id(slot);
        }
        slot
    }
}

impl OrderRecord {
    fn write(&self, out: &mut Encoder) {
        write_order(&self.order.with_id(()), out);
        out.bytes(self.order.id.text());
        out.bytes(&self.fields);
        out.unsigned(self.owns_cl_ord_id);
        [self.last_trade, self.last_trade_at_end, self.ended_seq].into_iter().for_each(|value| out.unsigned(value));
        self.assignment.write(out);
    }

    fn read(input: &mut Decoder) -> Option<Self> {
        Some(Self {
            order: read_order(input)?.with_id(ClientOrderId::new(input.bytes()?)?),
            fields: input.bytes()?.into(),
            owns_cl_ord_id: input.flag()?,
            last_trade: input.unsigned()?,
            last_trade_at_end: input.unsigned()?,
            ended_seq: input.unsigned()?,
            assignment: IdAssignment::read(input)?,
        })
    }
}

impl IdAssignment {
    fn write(&self, out: &mut Encoder) {
        out.unsigned(self.seq);
        out.signed(self.time_ns);
        out.signed(self.quantity);
        out.unsigned(!self.price.is_none());
        self.price.get().into_iter().for_each(|price| out.signed(price));
    }

    fn read(input: &mut Decoder) -> Option<Self> {
        let (seq, time_ns, quantity) = (input.unsigned()?, input.signed()?, input.signed()?);
        let price = if input.flag()? { Some(input.signed()?) } else { None };
        Some(Self { seq, time_ns, quantity, price: price.into() })
    }
}

fn write_aliases<Origin>(
    aliases: &VecDeque<Alias<Origin>>,
    write_origin: impl Fn(&Origin, &mut Encoder),
    out: &mut Encoder,
) {
    out.count(aliases.len());
    for alias in aliases {
        [alias.key, alias.order_id, alias.seq].into_iter().for_each(|value| out.unsigned(value));
        write_origin(&alias.origin, out);
    }
}

fn read_aliases<Origin>(
    input: &mut Decoder,
    read_origin: impl Fn(&mut Decoder) -> Option<Origin>,
) -> Option<VecDeque<Alias<Origin>>> {
    let read_alias = |input: &mut Decoder| {
        let (key, order_id, seq) = (input.unsigned()?, input.unsigned()?, input.unsigned()?);
        Some(Alias { key, order_id, seq, origin: read_origin(input)? })
    };
    input.list(read_alias).map(VecDeque::from)
}
