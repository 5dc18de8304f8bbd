//! The table `trades`.

use crate::client_ids::{ClientId, ClientIds};
use crate::names::Named;
use crate::tables::{Table, event_number, signed_fee};
use crate::writer::{Amount, Priced, Writer};
use engine::Recipient;
use engine::command::{Side, TradeKind};
use engine::event::Event;
use engine::fees::FillFees;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;

pub struct Row {
    seq: u64,
    time_ns: i64,
    trade_id: u64,
    price: i64,
    quantity: i64,
    fees: FillFees,
    event: u32,
    instrument: u32,
    aggressor: Side,
    kind: TradeKind,
    price_offset: i8,
    /// The index of the buyer in the arrays, which have the taker first.
    buyer: u8,
    order_ids: [u64; 2],
    sessions: [u32; 2],
    accounts: Option<[u32; 2]>,
    ids: [ClientId; 2],
}

impl Row {
    /// Returns the index of the buyer or the seller in the arrays; `None` for a reported trade.
    #[inline]
    fn party(&self, is_seller: u8) -> Option<usize> {
        (self.kind == TradeKind::Matched).then_some(usize::from((self.buyer ^ is_seller) & 1))
    }
}

impl Priced for Row {
    fn instrument(&self) -> Option<u32> {
        Some(self.instrument)
    }
}

pub struct Trades {
    ids: ClientIds,
}

impl Trades {
    pub fn new(ids: ClientIds) -> Self {
        Self { ids }
    }
}

impl Table for Trades {
    type Row = Row;

    #[inline]
    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, rows: &mut Vec<Row>) {
        let (body, is_all_numeric) = (frame.command.body, self.ids.is_all_numeric(frame.command.has_trailer()));
        for (index, event) in replica.events().iter().enumerate() {
            macro_rules! row {
                (
                    $trade:ident, $taker:ident, $maker:ident, $side:ident,
                    $quantity:expr, $aggressor:expr, $accounts:expr, $origin:ident
                ) => {
                    Row {
                        seq: frame.seq,
                        time_ns: frame.time_ns,
                        trade_id: $trade.trade_id,
                        price: $trade.price,
                        quantity: $quantity,
                        fees: $trade.fees,
                        event: event_number(index, false),
                        instrument: $trade.instrument,
                        aggressor: $aggressor,
                        kind: $origin.0,
                        price_offset: $origin.1,
                        buyer: ($trade.$side != Side::Buy).into(),
                        order_ids: [$trade.$taker.order_id, $trade.$maker.order_id],
                        sessions: [$trade.$taker.session, $trade.$maker.session],
                        accounts: $accounts,
                        ids: self.ids.apply(event, body, replica),
                    }
                };
            }
            match event {
                Event::Filled(fill) => {
                    let aggressor = if fill.auction { Side::NullVal } else { fill.taker_side };
                    let accounts = Some([fill.taker.account, fill.maker.account]);
                    let origin = (fill.kind, fill.price_offset);
                    rows.push(row!(fill, taker, maker, taker_side, fill.quantity, aggressor, accounts, origin));
                }
                Event::TradeBusted(bust) => {
                    let accounts = replica.engine().trade_accounts(bust.trade_id);
                    let origin = replica.engine().trade_origin(bust.trade_id).expect("a busted trade is recent");
                    rows.push(row!(bust, first, second, first_side, -bust.quantity, Side::NullVal, accounts, origin));
                }
                _ if is_all_numeric => {}
                _ => _ = self.ids.apply(event, body, replica),
            }
        }
    }

    fn write(out: &mut Writer<Row>) {
        out.u64("seq", |row| row.seq);
        out.u32("event", |row| row.event);
        out.time("time", |row| row.time_ns);
        out.u64("trade_id", |row| row.trade_id);
        out.instrument(|_| None);
        out.price("price", |row| Some(Amount::OffTick(row.price, row.price_offset)));
        out.quantity("quantity", |row| Some(row.quantity));
        out.name("aggressor", |row| row.aggressor);
        macro_rules! party {
            ($prefix:literal, $is_seller:literal) => {
                let party = |row: &Row| row.party($is_seller);
                out.u64(concat!($prefix, "order_id"), |row| Some(row.order_ids[party(row)?]));
                out.client_id(concat!($prefix, "client_order_id"), |row| &row.ids[party(row).unwrap_or(0)]);
                let names = [concat!($prefix, "session"), concat!($prefix, "user"), concat!($prefix, "session_name")];
                out.session(names, |row| Some(row.sessions[party(row)?]));
                out.u32(concat!($prefix, "account"), |row| Some(row.accounts?[party(row)?]));
            };
        }
        party!("buy_", 0);
        party!("sell_", 1);
        out.label("reported", |row| if row.kind == TradeKind::Matched { None } else { row.kind.label() });
        for (name, is_seller) in [("buy_fee", 0), ("sell_fee", 1)] {
            out.amount(name, |row| {
                let party = [Recipient::Owner, Recipient::Maker][row.party(is_seller)?];
                signed_fee(row.fees, party, row.price, row.quantity)
            });
        }
        out.quote_asset("fee_asset", |row| row.fees.is_funded().then_some(row.instrument));
    }
}
