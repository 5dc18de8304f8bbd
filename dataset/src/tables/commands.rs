//! The table `commands`.

use crate::client_ids::{ClientId, ClientIds};
use crate::gateway_ids::client_order_id;
use crate::identities::subject_of;
use crate::names::command_name;
use crate::order_columns::OrderColumns;
use crate::orders::Orders;
use crate::requests::{Request, reject_reason};
use crate::tables::Table;
use crate::writer::{Priced, SESSION, Writer};
use engine::command::{CalendarCommand, Command, FundsCommand, Side};
use engine::event::{Event, RejectReason};
use messages::mass_cancel_codec;
use sequencer::log::frame::{CommandFrame, SequencedFrame};
use sequencer::replica::Replica;

pub struct Row {
    seq: u64,
    time_ns: i64,
    number: u64,
    epoch: u32,
    template: u16,
    session: Option<u32>,
    order_id: Option<u64>,
    id: ClientId,
    orig_id: ClientId,
    terms: OrderColumns,
    reject_reason: RejectReason,
    events: u32,
}

impl Priced for Row {
    fn instrument(&self) -> Option<u32> {
        self.terms.instrument
    }

    fn is_unchecked(&self) -> bool {
        self.reject_reason != RejectReason::NullVal || self.events == 0
    }
}

pub struct Commands {
    orders: Orders,
    ids: ClientIds,
}

impl Commands {
    pub fn new(replica: &Replica, ids: ClientIds) -> Self {
        Self { orders: Orders::of(replica), ids }
    }
}

impl Table for Commands {
    type Row = Row;

    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, rows: &mut Vec<Row>) {
        let (command, events) = (&frame.command, replica.events());
        let (order_id, id, orig_id, terms) = match Request::of(command, replica) {
            Some(mut request) => {
                let addressed = request.resolve(&self.orders, &self.ids, replica);
                request.terms.instrument = request.terms.instrument.or(addressed.and_then(|order| order.instrument));
                let order_id = match events.first() {
                    Some(Event::Accepted(event)) => Some(event.order_id),
                    Some(Event::AcceptedExtended(event)) => Some(event.order_id),
                    _ => request.order_id,
                };
                (order_id, request.id, request.orig_id, request.terms)
            }
            None => {
                let is_mass_cancel = command.template() == mass_cancel_codec::SBE_TEMPLATE_ID;
                let id = ClientId::of_text(is_mass_cancel.then(|| client_order_id(command.body)).flatten());
                (None, id, ClientId::Unknown, scope_of(command, replica))
            }
        };
        rows.push(Row {
            seq: frame.seq,
            time_ns: frame.time_ns,
            number: command.number,
            epoch: frame.epoch,
            template: command.template(),
            session: subject_of(command),
            order_id,
            id,
            orig_id,
            terms,
            reject_reason: reject_reason(replica).unwrap_or_default(),
            events: events.len() as u32,
        });
        for event in events {
            self.ids.apply(event, command.body, replica);
            match event {
                Event::Filled(fill) if fill.is_reported() => {}
                Event::Filled(_) => _ = self.orders.fill(event),
                _ => _ = self.orders.apply(event),
            }
        }
    }

    fn write(out: &mut Writer<Row>) {
        out.u64("seq", |row| row.seq);
        out.time("time", |row| row.time_ns);
        out.u32("epoch", |row| row.epoch);
        out.text("command", |row| Some(command_name(row.template)));
        out.session(SESSION, |row| row.session);
        out.u64("number", |row| (row.number != 0).then_some(row.number));
        out.u64("order_id", |row| row.order_id);
        out.client_id("client_order_id", |row| &row.id);
        out.client_id("orig_client_order_id", |row| &row.orig_id);
        out.u32("account", |row| row.terms.account);
        out.instrument(|_| None);
        out.name("side", |row| row.terms.side);
        out.name("ord_type", |row| row.terms.ord_type);
        out.name("time_in_force", |row| row.terms.time_in_force);
        out.price("price", |row| row.terms.price.get());
        out.price("stop_price", |row| row.terms.stop_price());
        out.quantity("quantity", |row| row.terms.quantity.get());
        out.name("reject_reason", |row| row.reject_reason);
        out.count("events", |row| Some(row.events.into()));
    }
}

/// Returns the instrument of a command that is not about one order, the filter of a mass cancel, and the terms of a
/// reported trade.
fn scope_of(command: &CommandFrame, replica: &Replica) -> OrderColumns {
    let mut scope = OrderColumns::unknown(command.session, 0);
    let is_decodable = reject_reason(replica) != Some(RejectReason::Skipped);
    scope.instrument = match is_decodable.then(|| engine::decode(command.body, replica.logic_version())) {
        Some(Ok(Command::MassCancel(filter))) => {
            let account = replica.engine().named_account(command.session, command.body).or(filter.account);
            (scope.side, scope.account) = (Side::from(u8::from(filter.side)), account);
            filter.instrument
        }
        Some(Ok(Command::ReportTrade(report))) => {
            scope.side = Side::from(u8::from(report.aggressor));
            (scope.price, scope.quantity) = (Some(report.price).into(), Some(report.quantity).into());
            Some(report.instrument)
        }
        Some(Ok(Command::SetLastPrice(set))) => {
            scope.price = Some(set.price).into();
            Some(set.instrument)
        }
        Some(Ok(Command::DefineInstrument(instrument))) => Some(instrument.id),
        Some(Ok(Command::Funds(FundsCommand::DefineInstrument(funded)))) => Some(funded.terms.id),
        Some(Ok(Command::Funds(FundsCommand::SetFees(set)))) => set.instrument,
        Some(Ok(Command::AmendInstrument(amend))) => Some(amend.instrument),
        Some(Ok(Command::DelistInstrument(delist))) => Some(delist.instrument),
        Some(Ok(Command::SetInstrumentRules(rules) | Command::SetInstrumentRulesExtended(rules, _))) => {
            Some(rules.instrument)
        }
        Some(Ok(Command::SetPhase(set))) => set.instrument,
        Some(Ok(Command::SetHalt(set))) => set.instrument,
        Some(Ok(Command::SchedulePhase(entry))) => Some(entry.instrument),
        Some(Ok(Command::ClearSchedule(clear))) => Some(clear.instrument),
        Some(Ok(Command::Calendar(CalendarCommand::Assign { instrument, .. }))) => Some(instrument),
        Some(Ok(Command::SetPosition(position))) => Some(position.instrument),
        _ => None,
    };
    scope
}
