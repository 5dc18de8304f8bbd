//! Executes a player's steps. They have the same effect as in a live venue, but those without any are left out, and
//! orders keep their recorded sessions and client order ids, so that the result can be compared with the recording.

use crate::node::{InstantNode, is_program_session};
use dataset::play::{Owner, Step};
use engine::command::{
    BustTrade, CancelOrder, Command, ExtendedOrder, Optional, ReduceOrder, ReplaceOrder, SetInstrumentRules,
};
use engine::event::Event;
use engine::limits::TRADES_KEPT;
use engine::{ListingStatus, LiveOrder};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

/// The session of listings, phases and busts.
const ADMINISTRATOR: u32 = 1;
/// Recorded sessions up to this id are opened before the program starts, and so keep their ids.
const KEPT_SESSION_IDS: u32 = 256;

/// The recording's traders in the backtest's venue.
#[derive(Default)]
pub struct RecordedTraders {
    /// The session for each recorded one.
    sessions: BTreeMap<u32, u32>,
    /// The owner and the order id here, by recorded order id.
    orders: BTreeMap<u64, (Owner, u64)>,
    /// The ids of the last command's trades between recorded parties.
    last_trades: Vec<u64>,
    /// The recorded id and the id here of the latest trades that the program has not affected.
    trades: VecDeque<(u64, u64)>,
    /// The instruments that have a last price.
    priced: BTreeSet<u32>,
    /// The number of commands that were not executed, by reject reason; `None` if their session was not logged on.
    pub rejects: BTreeMap<Option<u8>, u64>,
}

impl RecordedTraders {
    /// Opens the first of the recording's `sessions`.
    pub fn new(node: &mut InstantNode, sessions: u32) -> Self {
        let ids = 1..=sessions.clamp(ADMINISTRATOR, KEPT_SESSION_IDS);
        Self { sessions: ids.filter_map(|id| Some((id, node.log_on()?))).collect(), ..Self::default() }
    }

    pub fn play(&mut self, node: &mut InstantNode, step: Step) {
        let is_listed = |id| node.engine().listing_status(id) == Some(ListingStatus::Listed);
        match step {
            Step::New(order, owner) => self.enter(node, order, owner),
            Step::Replace(replace, (_, cl_ord_id)) => self.replace(node, replace, cl_ord_id),
            Step::Shrink(reduce) => {
                // The replace that follows has the same effect, unless it is rejected.
                let may_be_rejected = |(_, order): (u32, LiveOrder)| {
                    reduce.quantity >= order.quantity - order.filled || order.attributes.instructions.get_post_only()
                };
                if self.live(node, reduce.orig_cl_ord_id).is_some_and(may_be_rejected) {
                    self.reduce(node, reduce, Command::Reduce);
                }
            }
            Step::Reduce(reduce) => self.reduce(node, reduce, Command::Reduce),
            Step::Execute(reduce) => self.reduce(node, reduce, Command::ReportExecution),
            Step::Cancel(cancel) | Step::End(cancel) => {
                if let Some((session, order)) = self.live(node, cancel.orig_cl_ord_id) {
                    self.send(node, session, Command::Cancel(CancelOrder { orig_cl_ord_id: order.cl_ord_id }));
                }
                self.orders.remove(&cancel.orig_cl_ord_id);
            }
            Step::Phase(set) if !set.instrument.is_some_and(is_listed) => {}
            Step::Phase(set) => self.send(node, ADMINISTRATOR, Command::SetPhase(set)),
            Step::Report(report, session) => {
                let session = self.session(node, session);
                self.send(node, session, Command::ReportTrade(report));
            }
            Step::Listing(Command::DefineInstrument(terms)) if node.engine().instrument(terms.id) == Some(&terms) => {}
            Step::Listing(command) => self.send(node, ADMINISTRATOR, command),
            Step::Auction(instrument, _) if !is_listed(instrument) || self.priced.contains(&instrument) => {}
            Step::Auction(instrument, price) => self.send(node, ADMINISTRATOR, reference_price(instrument, price)),
            Step::Traded(ids) => self.pair_trades(ids),
            Step::Bust(id) => {
                if let Ok(index) = self.trades.binary_search_by_key(&id, |(recorded, _)| *recorded) {
                    self.send(node, ADMINISTRATOR, Command::BustTrade(BustTrade { trade_id: self.trades[index].1 }));
                }
            }
        }
    }

    /// Returns a recorded order and its session, unless it has left the book.
    fn live(&self, node: &InstantNode, id: u64) -> Option<(u32, LiveOrder)> {
        let ((session, cl_ord_id), order_id) = *self.orders.get(&id)?;
        Some((session, node.engine().order(session, cl_ord_id).filter(|order| order.order_id == order_id)?))
    }

    fn session(&mut self, node: &mut InstantNode, recorded: u32) -> u32 {
        *self.sessions.entry(recorded).or_insert_with(|| node.log_on().unwrap_or(ADMINISTRATOR))
    }

    fn enter(&mut self, node: &mut InstantNode, mut new: ExtendedOrder, (session, cl_ord_id): Owner) {
        let session = self.session(node, session);
        let id = std::mem::replace(&mut new.order.cl_ord_id, free_id(node, (session, cl_ord_id)));
        self.send(node, session, new.into());
        self.track(node, id, (session, new.order.cl_ord_id));
    }

    fn replace(&mut self, node: &mut InstantNode, replace: ReplaceOrder, cl_ord_id: u64) {
        self.last_trades.clear();
        let Some((session, order)) = self.live(node, replace.orig_cl_ord_id) else { return };
        let cl_ord_id = if cl_ord_id == order.cl_ord_id { cl_ord_id } else { free_id(node, (session, cl_ord_id)) };
        self.send(
            node,
            session,
            Command::Replace(ReplaceOrder { cl_ord_id, orig_cl_ord_id: order.cl_ord_id, ..replace }),
        );
        self.track(node, replace.orig_cl_ord_id, (session, cl_ord_id));
    }

    fn track(&mut self, node: &InstantNode, id: u64, owner: Owner) {
        self.orders.extend(node.engine().order_id_of(owner.0, owner.1).map(|order_id| (id, (owner, order_id))));
    }

    fn reduce(&mut self, node: &mut InstantNode, reduce: ReduceOrder, command: fn(ReduceOrder) -> Command) {
        if let Some((session, order)) = self.live(node, reduce.orig_cl_ord_id) {
            self.send(node, session, command(ReduceOrder { orig_cl_ord_id: order.cl_ord_id, ..reduce }));
        }
    }

    fn pair_trades(&mut self, recorded: Range<u64>) {
        if recorded.end - recorded.start == self.last_trades.len() as u64 {
            self.trades.extend(recorded.zip(self.last_trades.drain(..)));
            self.trades.drain(..self.trades.len().saturating_sub(TRADES_KEPT));
        }
    }

    fn send(&mut self, node: &mut InstantNode, session: u32, command: Command) {
        self.last_trades.clear();
        if node.execute(session, &command).is_none() {
            return *self.rejects.entry(None).or_default() += 1;
        }
        let replica = node.replica();
        for event in replica.events() {
            match event {
                Event::Rejected(reject) => *self.rejects.entry(Some(reject.reason.into())).or_default() += 1,
                Event::Filled(fill) => {
                    self.priced.extend((!fill.is_reported()).then_some(fill.instrument));
                    if ![fill.taker, fill.maker].iter().any(|party| is_program_session(replica, party.session)) {
                        self.last_trades.push(fill.trade_id);
                    }
                }
                _ => {}
            }
        }
        node.advance(node.now_ns);
    }
}

/// Returns the owner's client order id, or another if it cannot be used: early logic versions allowed 0, and an order
/// keeps its old id if a replace is rejected.
fn free_id(node: &InstantNode, (session, cl_ord_id): Owner) -> u64 {
    let mut ids = std::iter::once(cl_ord_id).chain((1 << 62) + node.engine().last_order_id()..);
    ids.find(|id| *id != 0 && node.engine().order_id_of(session, *id).is_none()).expect("the ids never end")
}

/// Returns the command that breaks an auction's ties as in the recording, whose reference price is not played.
fn reference_price(instrument: u32, price: i64) -> Command {
    Command::SetInstrumentRules(SetInstrumentRules {
        instrument,
        reference_price: Some(price).into(),
        band_low: Optional::NONE,
        band_high: Optional::NONE,
        collar: Optional::NONE,
        order_quantity_max: Optional::NONE,
        order_value_max: Optional::NONE,
    })
}
