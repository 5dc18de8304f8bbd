//! The ledger: every session's live orders and positions, plus full checkpoint state for named sessions. It is a
//! fold over the records of the event log, and never runs in a node.

use crate::checkpoint::{Execution, LiveOrder, Position, SessionCheckpoint};
use crate::day_volumes::DayVolumes;
use crate::encoding::{Decoder, Encoder};
use crate::gateway_state::GatewayState;
use crate::lineages::Lineages;
use crate::session::SessionLedger;
use engine::Recipient;
use engine::command::Side;
use engine::index::Secret;
use engine::limits::TRADES_KEPT;
use engine::logic::POSITION_FEES;
use engine::order_state::trade_id;
use engine::rows::EventRow;
use messages::filled_codec;
use sequencer::collections::by_session::BySession;
use sequencer::event_log::session_commands::bodies;
use sequencer::replica::Replica;
use std::collections::{BTreeSet, VecDeque};

/// The versions of the encoding.
const WITHOUT_VOLUMES: u8 = 1;
const WITH_VOLUMES: u8 = 2;

/// The rows that are prefetched together.
const PREFETCH_ROWS: usize = 16;

/// The names of the HTTP gateway's sessions begin with one of these: a user's, and that of a key without a user.
const HTTP_NAMES: [&[u8]; 2] = [b"http\0", b"http "];

/// The events of consecutive commands of one epoch, as the event log holds them.
#[derive(Clone, Copy)]
pub struct Record<'a> {
    /// The events; a trade names both parties.
    pub rows: &'a [EventRow],
    /// Seq, session and number of the commands whose events are all about other sessions, by seq.
    pub eventless: &'a [(u64, u32, u64)],
    /// The commands with gateway fields; see [`sequencer::event_log::session_commands`].
    pub commands: &'a [u8],
    /// The log epoch.
    pub epoch: u32,
}

/// The accounts of a trade, kept because a bust event does not carry them.
#[derive(Clone, Copy)]
struct TradeAccounts {
    trade_id: u64,
    buyer: u32,
    seller: u32,
}

/// The state of all sessions after the last record applied.
pub struct Ledger<G> {
    sessions: Vec<SessionLedger<G>>,
    /// Each session's index in `sessions`, plus 1.
    slots: BySession,
    /// The most recent trades that have an account, by ascending id.
    trades: VecDeque<TradeAccounts>,
    /// The sessions whose checkpoint is due.
    due: BTreeSet<u32>,
    is_partial: bool,
    day_volumes: Option<DayVolumes>,
    /// Copied from the engine whenever an HTTP session trades an id that is missing here.
    lineages: Lineages,
    secret: Secret,
}

impl<G: GatewayState> Ledger<G> {
    /// Creates the ledger of an empty log. `secret` keys the hashes of ids that clients choose.
    pub fn new(secret: Secret) -> Self {
        let (slots, trades, due, lineages) = Default::default();
        let day_volumes = Some(DayVolumes::default());
        Self { sessions: Vec::new(), slots, trades, due, is_partial: false, day_volumes, lineages, secret }
    }

    /// Applies the next record. `replica` has executed at least that far; without one, no new session counts as named.
    pub fn apply(&mut self, record: Record, replica: Option<&Replica>) {
        let (mut eventless, mut commands) = (record.eventless.iter().peekable(), bodies(record.commands).peekable());
        let (mut upcoming, mut applied) = (record.rows.chunks(PREFETCH_ROWS), 0);
        for rows in record.rows.chunk_by(|previous, next| previous.seq == next.seq) {
            let seq = rows[0].seq;
            let indirect = eventless.next_if(|(at, ..)| *at == seq).map(|&(_, session, number)| (session, number));
            let own = || rows.iter().find(|row| row.number != 0).map(|row| (row.session, row.number));
            let (sender, number) = indirect.or_else(own).unwrap_or_default();
            let command = commands.next_if(|(at, _)| *at == seq).map_or(&[][..], |(_, body)| body);
            let frame = Frame { sender, number, command, epoch: record.epoch, replica };
            for row in rows {
                if applied % PREFETCH_ROWS == 0 {
                    self.prefetch(upcoming.next().unwrap_or_default());
                }
                applied += 1;
                if let Some(volumes) = &mut self.day_volumes {
                    volumes.apply(row);
                }
                if row.is_two_sided() {
                    self.apply_trade(row, &frame);
                } else {
                    self.deliver(row, &frame);
                }
            }
            if indirect.is_some() && !rows.iter().any(|row| row.is_two_sided() && row.contra_session == sender) {
                // The sender gets the last event as its response, although that is about another session.
                let last = rows[rows.len() - 1].for_recipient(Recipient::Owner);
                self.receive(&EventRow { session: sender, number, ..last }, &frame);
            }
        }
    }

    /// Prefetches the resting orders of a group of rows. Each pass requests the memory that the next one reads, so that
    /// the cache misses overlap.
    fn prefetch(&self, rows: &[EventRow]) {
        let mut orders = [None; PREFETCH_ROWS];
        for (order, row) in orders.iter_mut().zip(rows) {
            let (session, order_id) = if row.is_two_sided() {
                (row.contra_session, row.contra_order_id)
            } else {
                (row.session, row.order_id)
            };
            *order = self.slot(session).map(|slot| (&self.sessions[slot], order_id));
            order.inspect(|(session, _)| prefetch::prefetch_all(*session));
        }
        orders.iter().flatten().for_each(|(session, order_id)| session.orders.prefetch_index(*order_id));
        orders.iter().flatten().for_each(|(session, order_id)| session.orders.prefetch_order(*order_id));
    }

    /// Delivers a fill or a bust to its maker and its taker.
    fn apply_trade(&mut self, row: &EventRow, frame: &Frame) {
        let is_response = row.contra_session == frame.sender && row.session != frame.sender;
        let maker =
            EventRow { number: if is_response { frame.number } else { 0 }, ..row.for_recipient(Recipient::Maker) };
        let (taker, trade_id) = (row.for_recipient(Recipient::Owner), trade_id(row));
        if let Some(replica) = frame.replica {
            [&maker, &taker].into_iter().for_each(|event| self.update_holdings(event, replica));
        }
        let by_side = |maker, taker| if row.side == Side::Buy as u8 { (taker, maker) } else { (maker, taker) };
        if u16::from(row.kind) == filled_codec::SBE_TEMPLATE_ID {
            let (buyer, seller) = by_side(self.deliver(&maker, frame), self.deliver(&taker, frame));
            if (buyer, seller) != (0, 0) {
                if self.trades.len() >= TRADES_KEPT {
                    self.trades.pop_front();
                }
                self.trades.push_back(TradeAccounts { trade_id, buyer, seller });
            }
            return;
        }
        let trade = self.trades.binary_search_by_key(&trade_id, |trade| trade.trade_id).map(|at| self.trades[at]);
        for event in [maker, taker].into_iter().filter(|event| event.session != 0) {
            let account =
                trade.map_or(0, |trade| if event.side == Side::Buy as u8 { trade.buyer } else { trade.seller });
            self.receive(&event, frame).apply(&EventRow { account, ..event }, &[]);
        }
    }

    /// Applies a fill or a bust to an HTTP session's holdings, before it is delivered. No other client reads holdings.
    fn update_holdings(&mut self, event: &EventRow, replica: &Replica) {
        let name = replica.sessions().get(event.session).and_then(|session| session.name.as_ref());
        if !name.is_some_and(|name| HTTP_NAMES.iter().any(|prefix| name.starts_with(prefix))) {
            return;
        }
        if self.lineages.sizes(event.instrument).is_none() {
            self.lineages = Lineages::of(replica.engine());
        }
        let slot = self.slot_or_add(event.session, Some(replica));
        if let SessionLedger { named: Some(named), orders, .. } = &mut self.sessions[slot] {
            let holdings = named.holdings();
            holdings.fees.apply(event, || Some(orders.find(event.order_id)?.1.seq));
            holdings.stores_position_fees = replica.logic_version() >= POSITION_FEES;
            holdings.apply(event);
            holdings.settle(&self.lineages);
        }
    }

    /// Delivers an event to the session that it is about, and returns the account of its order.
    #[inline(always)]
    fn deliver(&mut self, event: &EventRow, frame: &Frame) -> u32 {
        if event.session == 0 { 0 } else { self.receive(event, frame).apply(event, frame.command_of(event.session)) }
    }

    #[inline(always)]
    fn receive(&mut self, event: &EventRow, frame: &Frame) -> &mut SessionLedger<G> {
        let slot = self.slot_or_add(event.session, frame.replica);
        let session = &mut self.sessions[slot];
        if session.receive(event, frame.command_of(event.session), frame.epoch, self.secret) {
            self.due.insert(event.session);
        }
        session
    }

    #[inline(always)]
    fn slot_or_add(&mut self, id: u32, replica: Option<&Replica>) -> usize {
        self.slot(id).unwrap_or_else(|| {
            let is_named = replica.and_then(|replica| replica.sessions().get(id)).is_some_and(|it| it.name.is_some());
            self.add(id, SessionCheckpoint::default(), is_named)
        })
    }

    #[inline(always)]
    fn slot(&self, id: u32) -> Option<usize> {
        (self.slots.get(id) as usize).checked_sub(1)
    }

    #[cold]
    fn add(&mut self, id: u32, checkpoint: SessionCheckpoint, is_named: bool) -> usize {
        self.sessions.push(SessionLedger::new(id, checkpoint, is_named, self.secret));
        self.slots.replace(id, self.sessions.len() as u32);
        self.sessions.len() - 1
    }

    /// Uses `replica`, which is at the same position, to complete a ledger that missed the beginning of the log.
    /// Sessions whose first events were missed become [partial](SessionCheckpoint::is_partial).
    pub fn fill_gap(&mut self, replica: &Replica) {
        if replica.engine().last_trade_id() != 0 {
            (self.is_partial, self.day_volumes) = (true, None);
        }
        for (id, session) in replica.sessions().iter() {
            let (slot, orders) = (self.slot_or_add(id, Some(replica)), replica.engine().live_orders_of(id));
            self.is_partial |= self.sessions[slot].fill_gap(orders, session.event_count, replica.position());
        }
    }

    /// Returns true if the ledger has missed orders or trades at the beginning of the log.
    pub fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Returns the volumes of the current day; `None` if the ledger has missed trades, or was encoded without them.
    pub fn day_volumes(&self) -> Option<&DayVolumes> {
        self.day_volumes.as_ref()
    }

    /// Drops the state of expired sessions, except their open positions. `replica` must be at the same log position.
    pub fn prune(&mut self, replica: &Replica) {
        let mut slot = 0;
        while let Some(session) = self.sessions.get_mut(slot) {
            if replica.sessions().get(session.id).is_none() {
                session.expire();
            }
            if !session.is_empty() || session.named.as_ref().is_some_and(|it| it.last_event > 0) {
                slot += 1;
                continue;
            }
            self.slots.replace(self.sessions.swap_remove(slot).id, 0);
            if let Some(moved) = self.sessions.get(slot) {
                self.slots.replace(moved.id, slot as u32 + 1);
            }
        }
    }

    /// Returns the number of a named session's last event; 0 for any other session.
    pub fn last_event(&self, session: u32) -> u64 {
        self.slot(session).and_then(|slot| self.sessions[slot].named.as_ref()).map_or(0, |named| named.last_event)
    }

    /// Returns the time of [`Ledger::last_event`]; 0 for none.
    pub fn last_event_ns(&self, session: u32) -> i64 {
        self.slot(session).and_then(|slot| self.sessions[slot].named.as_ref()).map_or(0, |named| named.stamp.time_ns)
    }

    /// Returns a named session's encoded checkpoint as of [`Ledger::last_event`]; empty for any other session.
    pub fn checkpoint(&self, session: u32) -> Vec<u8> {
        let mut bytes = Vec::new();
        if let Some(session) = self.slot(session).map(|slot| &self.sessions[slot]).filter(|it| it.named.is_some()) {
            session.write(session.named.as_deref(), &mut Encoder(&mut bytes));
        }
        bytes
    }

    /// Returns `(session, event number, bytes)` for each checkpoint that is due, unless together they have more than
    /// `orders_max`. The caller must store them, because this also schedules each session's next checkpoint.
    pub fn take_checkpoints(&mut self, orders_max: usize) -> Vec<(u32, u64, Vec<u8>)> {
        let due = if self.orders_due() <= orders_max { self.take_due(false) } else { Vec::new() };
        Vec::from_iter(due.into_iter().map(|(id, event)| {
            let bytes = self.checkpoint(id);
            self.schedule_checkpoint(id, event, bytes.len());
            (id, event, bytes)
        }))
    }

    /// Returns the number of orders in the checkpoints that are due.
    pub fn orders_due(&self) -> usize {
        self.due.iter().map(|id| self.order_count(*id)).sum()
    }

    /// Returns each session whose checkpoint is due, with its last event; with `all`, every named session. Pass each to
    /// [`Ledger::schedule_checkpoint`] later.
    pub fn take_due(&mut self, all: bool) -> Vec<(u32, u64)> {
        let due = std::mem::take(&mut self.due);
        let position = |session: &SessionLedger<G>| Some((session.id, session.named.as_ref()?.last_event));
        match all {
            true => self.sessions.iter().filter_map(position).collect(),
            false => due.into_iter().filter_map(|id| position(&self.sessions[self.slot(id)?])).collect(),
        }
    }

    /// Schedules a session's next checkpoint, after one of this size was taken at `event`.
    pub fn schedule_checkpoint(&mut self, session: u32, event: u64, stored_bytes: usize) {
        if let Some(named) = self.slot(session).and_then(|slot| self.sessions[slot].named.as_mut()) {
            named.schedule_checkpoint(event, stored_bytes);
        }
    }

    /// Returns the number of a session's live orders.
    pub fn order_count(&self, session: u32) -> usize {
        self.slot(session).map_or(0, |slot| self.sessions[slot].orders.len())
    }

    /// Returns a session's live order.
    pub fn order(&self, session: u32, order_id: u64) -> Option<&LiveOrder> {
        self.sessions[self.slot(session)?].orders.get(order_id)
    }

    /// Returns each session that has a gateway state, with that state.
    pub fn gateway_states(&self) -> impl Iterator<Item = (u32, &G)> {
        self.sessions.iter().filter_map(|session| Some((session.id, session.named.as_ref()?.gateway.as_ref()?)))
    }

    /// Returns the gateway's state of one session.
    pub fn gateway_state(&self, session: u32) -> Option<&G> {
        self.sessions[self.slot(session)?].named.as_ref()?.gateway.as_ref()
    }

    /// Returns every live order with its session.
    pub fn orders(&self) -> impl Iterator<Item = (u32, &LiveOrder)> {
        self.sessions.iter().flat_map(|session| session.orders.sorted().map(|order| (session.id, order)))
    }

    /// Returns a session's live orders, by ascending id.
    pub fn orders_of(&self, session: u32) -> impl Iterator<Item = &LiveOrder> {
        self.slot(session).into_iter().flat_map(|slot| self.sessions[slot].orders.sorted())
    }

    /// Returns a named session's latest executions, oldest first.
    pub fn executions_of(&self, session: u32) -> impl Iterator<Item = &Execution> {
        self.slot(session).and_then(|slot| self.sessions[slot].named.as_ref()).into_iter().flat_map(|it| &it.executions)
    }

    /// Returns every position with its session.
    pub fn positions(&self) -> impl Iterator<Item = (u32, Position)> {
        self.sessions.iter().flat_map(|session| session.positions().map(|position| (session.id, position)))
    }

    /// Returns the id, the buyer's account and the seller's account of the latest trades that have an account.
    pub fn trade_accounts(&self) -> impl Iterator<Item = (u64, u32, u32)> {
        self.trades.iter().map(|trade| (trade.trade_id, trade.buyer, trade.seller))
    }

    /// Encodes the ledger. After [`Ledger::prune`] the bytes depend only on the log. Unless `with_names`, every session
    /// is written as if it had no name, and the day's volumes are omitted.
    pub fn encode(&self, with_names: bool) -> Vec<u8> {
        let mut bytes = Vec::new();
        let out = &mut Encoder(&mut bytes);
        let volumes = self.day_volumes().filter(|_| with_names);
        out.unsigned(if volumes.is_some() { WITH_VOLUMES } else { WITHOUT_VOLUMES });
        out.unsigned(self.is_partial);
        if let Some(volumes) = volumes {
            volumes.write(out);
        }
        out.count(self.trades.len());
        let mut previous_id = 0;
        for trade in &self.trades {
            out.unsigned(trade.trade_id - std::mem::replace(&mut previous_id, trade.trade_id));
            out.unsigned(trade.buyer);
            out.unsigned(trade.seller);
        }
        let mut sessions: Vec<_> = self.sessions.iter().collect();
        sessions.sort_unstable_by_key(|session| session.id);
        for session in sessions {
            let named = session.named.as_deref().filter(|_| with_names);
            out.unsigned(session.id);
            out.unsigned(named.is_some());
            session.write(named, out);
        }
        bytes
    }

    /// Returns bytes that are equal for the pruned ledgers of one log, whichever releases have derived them. They omit
    /// the holdings, which depend on where an upgrade began to keep them.
    pub fn comparable(&self) -> Vec<u8> {
        let mut copy = Self::decode(&self.encode(true), self.secret).expect("an encoded ledger can be decoded");
        let mut bytes = Vec::new();
        for named in copy.sessions.iter_mut().filter_map(|session| session.named.as_mut()) {
            let mut state = Vec::new();
            if let Some(gateway) = named.take_gateway() {
                gateway.write_comparable(&mut state);
            }
            Encoder(&mut bytes).bytes(&state);
        }
        [copy.encode(true), bytes].concat()
    }

    /// Decodes a ledger. Returns `None` if it is malformed or of another version.
    pub fn decode(bytes: &[u8], secret: Secret) -> Option<Self> {
        let (input, mut ledger, mut trade_id) = (&mut Decoder(bytes), Self::new(secret), 0_u64);
        let version = input.unsigned().filter(|version| [WITHOUT_VOLUMES, WITH_VOLUMES].contains(version))?;
        ledger.is_partial = input.flag()?;
        ledger.day_volumes = if version == WITH_VOLUMES { Some(DayVolumes::read(input)?) } else { None };
        let trades = input.list(|input| {
            trade_id = trade_id.checked_add(input.unsigned()?)?;
            Some(TradeAccounts { trade_id, buyer: input.unsigned()?, seller: input.unsigned()? })
        });
        ledger.trades = trades?.into();
        while !input.0.is_empty() {
            let previous_id = ledger.sessions.last().map(|session| session.id);
            let (id, is_named) = (input.unsigned().filter(|id| Some(*id) > previous_id)?, input.flag()?);
            ledger.add(id, SessionCheckpoint::read(input)?, is_named);
        }
        Some(ledger)
    }
}

/// The command whose events are being applied.
struct Frame<'a> {
    /// The sending session; 0 for the node.
    sender: u32,
    number: u64,
    /// The body, if it has gateway fields.
    command: &'a [u8],
    epoch: u32,
    replica: Option<&'a Replica>,
}

impl Frame<'_> {
    /// Returns the body if this session sent it.
    #[inline(always)]
    fn command_of(&self, session: u32) -> &[u8] {
        if session == self.sender { self.command } else { &[] }
    }
}
