//! Compares two logs: their first difference, the trades that only one of them has, and their totals.
//!
//! Each log is a sequence of commands, each followed by its events. The caller always feeds the log that lags, so
//! memory grows only by a hash and an id for each trade that differs.

use crate::scale::amount_value;
use crate::totals::RunningTotals;
use engine::Recipient;
use engine::order_state::trade_id;
use engine::rows::EventRow;
use messages::{
    ReadBuf, administered_codec, bust_trade_codec, cancel_order_extended_codec, open_session_codec, publish_codec,
    rejected_codec, replace_order_extended_codec, set_last_price_codec, trade_busted_codec,
};
use sequencer::log::block::{BlockError, SealedBlock, split};
use sequencer::log::frame::{CommandFrame, MESSAGE_HEADER_BYTES, MessageHeader, SequencedFrame};
use sequencer::log::publish::Publish;
use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::hash::{BuildHasher, RandomState};

/// The relation between the two logs, which decides what counts as a difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation {
    /// Copies of one log: until they differ, every command and event is identical, stamps and ids included.
    Copies,
    /// Separate logs: seqs, times, ids, gateway fields, probes, last prices without an effect, and the node's
    /// commands without events do not count.
    Separate,
}

/// The part in which two logs first differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DifferenceKind {
    /// They have different commands.
    Command,
    /// The same command has different events.
    Events,
    /// One log ends before the other.
    End,
}

/// The first difference between two logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The part that differs.
    pub kind: DifferenceKind,
    /// The command in each log; `None` if that log has ended.
    pub seqs: [Option<u64>; 2],
}

#[derive(Clone, Copy)]
struct CommandDigest {
    seq: u64,
    time_ns: i64,
    hash: u64,
    session: u32,
    /// The highest session id so far.
    newest_session: u32,
}

#[derive(Clone, Copy)]
enum Item {
    Command(CommandDigest),
    Event(EventRow),
}

impl Item {
    fn seq(&self) -> u64 {
        match self {
            Self::Command(command) => command.seq,
            Self::Event(row) => row.seq,
        }
    }
}

/// One of the two logs.
#[derive(Default)]
pub struct Log {
    /// The totals of each instrument.
    pub totals: RunningTotals,
    /// The number of rejected commands.
    pub rejects: u64,
    /// Items that the other log has not reached yet, until the first difference.
    pending: VecDeque<Item>,
    item_count: u64,
    /// The seq of the last item that the other log has too.
    agreed_seq: u64,
    newest_session: u32,
    has_ended: bool,
    /// The trades that the other log lacks so far, as the hash of a `TradeKey` and the `reference` of its oldest trade.
    unmatched: HashMap<u64, u64>,
    /// Further unmatched trades with the same key, as after a client has reused an id.
    repeats: HashMap<u64, VecDeque<u64>>,
}

/// A trade without the ids that the venue assigned. Sessions are those of the first log.
#[derive(Hash)]
struct TradeKey {
    /// The seq in copies of one log, the time in logs that share a clock, and otherwise 0.
    stamp: u64,
    parties: [(u32, u64); 2],
    terms: (u32, i64, i64),
    kind_and_side: [u8; 2],
    /// Both fees, unless they are 0.
    fees: Option<[i128; 2]>,
}

/// The state of a comparison.
pub struct Comparison {
    relation: Relation,
    logs: [Log; 2],
    first: Option<Difference>,
    hasher: RandomState,
    /// The first log's id for each session of the second that has sent a command before the first difference.
    sessions: HashMap<u32, u32>,
    /// The offset from the second log's session ids to the first's, for sessions that are not in `sessions`.
    session_shift: u32,
    /// True if the first commands have the same time, as in two imports of one day. Times are then compared too.
    shares_clock: Option<bool>,
}

impl Comparison {
    /// Begins a comparison.
    pub fn new(relation: Relation) -> Self {
        let (logs, hasher, sessions) = Default::default();
        Self { relation, logs, first: None, hasher, sessions, session_shift: 0, shares_clock: None }
    }

    /// Returns the index of the log to feed next; `None` once both have ended.
    pub fn lagging(&self) -> Option<usize> {
        (0..2).filter(|side| !self.logs[*side].has_ended).min_by_key(|side| self.logs[*side].item_count)
    }

    /// Adds the next blocks of a log with their events, omitting commands before `first_seq`. To compare only events,
    /// pass no blocks for either log.
    pub fn feed(&mut self, side: usize, blocks: &[u8], events: &[EventRow], first_seq: u64) -> Result<(), BlockError> {
        let mut events = &events[events.partition_point(|row| row.seq < first_seq)..];
        for block in split(blocks).filter(|block| !block.is_empty()) {
            for frame in SealedBlock::read(block)?.frames() {
                let frame = frame?;
                let (own, later) = events.split_at(events.iter().take_while(|row| row.seq == frame.seq).count());
                events = later;
                self.logs[side].newest_session = self.logs[side].newest_session.max(opened_session(&frame.command));
                let is_idle = frame.command.sender() == 0 && own.is_empty()
                    || Publish::read(frame.command.body).is_some_and(|message| message.is_probe())
                    || own.len() == 1 && frame.command.template() == set_last_price_codec::SBE_TEMPLATE_ID;
                let is_compared = self.relation == Relation::Copies || !is_idle;
                if frame.seq >= first_seq && is_compared {
                    self.add_command(side, &frame);
                    own.iter().for_each(|row| self.add_event(side, row));
                }
            }
        }
        events.iter().for_each(|row| self.add_event(side, row));
        self.compare();
        Ok(())
    }

    /// Records that a log has ended.
    pub fn end(&mut self, side: usize) {
        self.logs[side].has_ended = true;
        self.compare();
    }

    /// Returns the first difference found so far.
    pub fn first_difference(&self) -> Option<Difference> {
        self.first
    }

    /// Returns one of the logs.
    pub fn log(&self, side: usize) -> &Log {
        &self.logs[side]
    }

    /// Takes the references of the fills and busts that only this log has, in ascending order.
    pub fn take_own_trades(&mut self, side: usize) -> Vec<u64> {
        let log = &mut self.logs[side];
        let mut references = Vec::from_iter(std::mem::take(&mut log.unmatched).into_values());
        references.extend(std::mem::take(&mut log.repeats).into_values().flatten());
        references.sort_unstable();
        references
    }

    fn add_command(&mut self, side: usize, frame: &SequencedFrame) {
        let (log, command) = (&mut self.logs[side], &frame.command);
        log.item_count += 1;
        if self.first.is_none() {
            let hash = match self.relation {
                Relation::Copies => self.hasher.hash_one((frame.seq, frame.time_ns, frame.epoch, command.bytes)),
                Relation::Separate => self.hasher.hash_one((command.template(), terms(command))),
            };
            let (seq, time_ns, session, newest_session) =
                (frame.seq, frame.time_ns, command.session, log.newest_session);
            log.pending.push_back(Item::Command(CommandDigest { seq, time_ns, hash, session, newest_session }));
        }
    }

    fn add_event(&mut self, side: usize, row: &EventRow) {
        self.logs[side].count(row);
        match self.first {
            None => self.logs[side].pending.push_back(Item::Event(*row)),
            Some(_) => self.match_trade(side, row),
        }
    }

    /// Drops the items that both logs have, up to the first difference.
    fn compare(&mut self) {
        while self.first.is_none() {
            let items = self.logs.each_ref().map(|log| log.pending.front().copied());
            let is_waiting = |side: usize| items[side].is_none() && !self.logs[side].has_ended;
            if is_waiting(0) || is_waiting(1) || items.iter().all(Option::is_none) {
                return;
            }
            if matches!(&items, [Some(first), Some(second)] if self.agree(first, second)) {
                self.logs.iter_mut().for_each(|log| log.agreed_seq = log.pending.pop_front().map_or(0, |it| it.seq()));
                continue;
            }
            self.first = Some(self.difference(items));
            for side in 0..2 {
                for item in std::mem::take(&mut self.logs[side].pending) {
                    if let Item::Event(row) = item {
                        self.match_trade(side, &row);
                    }
                }
            }
        }
    }

    fn agree(&mut self, first: &Item, second: &Item) -> bool {
        match (first, second) {
            (Item::Command(first), Item::Command(second)) => {
                let is_simultaneous = first.time_ns == second.time_ns;
                let is_on_time = !*self.shares_clock.get_or_insert(is_simultaneous) || is_simultaneous;
                is_on_time && first.hash == second.hash && self.pair(first, second)
            }
            (Item::Event(first), Item::Event(second)) if self.relation == Relation::Copies => first == second,
            (Item::Event(first), Item::Event(second)) => self.normalized(0, first) == self.normalized(1, second),
            _ => false,
        }
    }

    /// Returns true if two commands come from corresponding sessions: they have the same id, or the same number of
    /// sessions was opened after them.
    fn pair(&mut self, first: &CommandDigest, second: &CommandDigest) -> bool {
        if self.relation == Relation::Copies || first.session == 0 || second.session == 0 {
            return first.session == second.session;
        }
        let shift = first.newest_session.wrapping_sub(second.newest_session);
        let is_shifted = first.session == second.session.wrapping_add(shift);
        match self.sessions.entry(second.session) {
            Entry::Occupied(known) => *known.get() == first.session,
            Entry::Vacant(_) if !is_shifted && first.session != second.session => false,
            Entry::Vacant(new) => {
                new.insert(first.session);
                self.session_shift = first.session.wrapping_sub(second.session);
                true
            }
        }
    }

    fn difference(&self, items: [Option<Item>; 2]) -> Difference {
        let event_seqs = items.map(|item| if let Some(Item::Event(row)) = item { Some(row.seq) } else { None });
        let Some(seq) = event_seqs.into_iter().flatten().min() else {
            let kind = if items.iter().all(Option::is_some) { DifferenceKind::Command } else { DifferenceKind::End };
            return Difference { kind, seqs: items.map(|item| item.map(|item| item.seq())) };
        };
        let seqs = match self.relation {
            Relation::Copies => [Some(seq); 2],
            Relation::Separate => self.logs.each_ref().map(|log| Some(log.agreed_seq)),
        };
        Difference { kind: DifferenceKind::Events, seqs }
    }

    /// Returns the first log's id for a session.
    fn session(&self, side: usize, id: u32) -> u32 {
        if side == 0 || id == 0 || self.relation == Relation::Copies {
            return id;
        }
        self.sessions.get(&id).copied().unwrap_or(id.wrapping_add(self.session_shift))
    }

    /// Returns an event without its stamp and the ids that the venue assigned.
    fn normalized(&self, side: usize, row: &EventRow) -> EventRow {
        let row =
            EventRow { seq: 0, time_ns: 0, number: 0, order_id: 0, session: self.session(side, row.session), ..*row };
        match row.is_two_sided() {
            true => {
                let contra_session = self.session(side, row.contra_session);
                EventRow { orig_cl_ord_id: 0, contra_order_id: 0, contra_session, ..row }
            }
            // `account` holds the id of the command's subject, which was already compared with the command or its
            // sender.
            false if u16::from(row.kind) == administered_codec::SBE_TEMPLATE_ID => EventRow { account: 0, ..row },
            false => row,
        }
    }

    /// Pairs a fill or a bust with an equal one of the other log, or records it as unmatched.
    fn match_trade(&mut self, side: usize, row: &EventRow) {
        if !row.is_two_sided() {
            return;
        }
        // The time identifies the aggressor, whose client order id may be a counter that has shifted.
        let (stamp, aggressor_id) = match self.relation {
            Relation::Copies => (row.seq, row.cl_ord_id),
            Relation::Separate if self.shares_clock == Some(true) => (row.time_ns as u64, 0),
            Relation::Separate => (0, row.cl_ord_id),
        };
        let parties = [(row.session, aggressor_id), (row.contra_session, row.contra_cl_ord_id)];
        let fee = |party| row.fees().fee(party, row.price, row.quantity).and_then(amount_value).unwrap_or(0);
        let key = TradeKey {
            stamp,
            parties: parties.map(|(session, cl_ord_id)| (self.session(side, session), cl_ord_id)),
            terms: (row.instrument, row.price, row.quantity),
            kind_and_side: [row.kind, row.side],
            fees: Some([Recipient::Owner, Recipient::Maker].map(fee)).filter(|fees| *fees != [0; 2]),
        };
        let hash = self.hasher.hash_one(key);
        if !self.logs[1 - side].remove_unmatched(hash) {
            self.logs[side].add_unmatched(hash, reference(row));
        }
    }
}

/// Identifies a fill or a bust within its log: twice the trade id, plus 1 for a bust.
fn reference(row: &EventRow) -> u64 {
    trade_id(row) << 1 | u64::from(u16::from(row.kind) == trade_busted_codec::SBE_TEMPLATE_ID)
}

impl Log {
    fn add_unmatched(&mut self, hash: u64, reference: u64) {
        match self.unmatched.entry(hash) {
            Entry::Vacant(entry) => drop(entry.insert(reference)),
            Entry::Occupied(_) => self.repeats.entry(hash).or_default().push_back(reference),
        }
    }

    /// Removes the oldest unmatched trade with this hash. Returns false if there is none.
    fn remove_unmatched(&mut self, hash: u64) -> bool {
        match self.repeats.get_mut(&hash).and_then(VecDeque::pop_front) {
            Some(next) => self.unmatched.insert(hash, next).is_some(),
            None => {
                self.repeats.remove(&hash);
                self.unmatched.remove(&hash).is_some()
            }
        }
    }

    fn count(&mut self, row: &EventRow) {
        self.item_count += 1;
        self.rejects += u64::from(u16::from(row.kind) == rejected_codec::SBE_TEMPLATE_ID);
        self.totals.add(row);
    }
}

/// Returns the session that a command logs on, or 0.
fn opened_session(command: &CommandFrame) -> u32 {
    let is_logon = command.session == 0 && command.template() == open_session_codec::SBE_TEMPLATE_ID;
    let fields = open_session_codec::OpenSessionDecoder::default();
    if is_logon { fields.wrap(ReadBuf::new(command.body), MESSAGE_HEADER_BYTES, 0, 0).session() } else { 0 }
}

/// Returns the fields of a session's command, except an order or trade id: the events show what that id names.
fn terms<'a>(command: &CommandFrame<'a>) -> &'a [u8] {
    let Some(header) = MessageHeader::read(command.body) else { return command.body };
    let id_bytes = match header.template {
        _ if command.session == 0 => return &[],
        // The topic and the payload. The fixed fields are a seq and a session id.
        publish_codec::SBE_TEMPLATE_ID => return engine::trailer(command.body),
        cancel_order_extended_codec::SBE_TEMPLATE_ID
        | replace_order_extended_codec::SBE_TEMPLATE_ID
        | bust_trade_codec::SBE_TEMPLATE_ID => size_of::<u64>(),
        _ => 0,
    };
    let end = MESSAGE_HEADER_BYTES + usize::from(header.block_length);
    command.body.get(MESSAGE_HEADER_BYTES + id_bytes..end).unwrap_or(command.body)
}
