//! Attribution: the users, session names, client order ids and funds that event rows lack. A recorder stores them with
//! each record, so that a sink can output the same values as the tables without keeping state. See
//! `docs/internals/event-log-format.md`.

use crate::batch::Batch;
use crate::client_ids::{ClientId, ClientIds};
use crate::funds_changes::FundsChanges;
use crate::identities::{Identities, Identity};
use crate::listings::Listings;
use crate::names::Label;
use crate::tables::event_number;
use crate::writer::{Output, Writer};
use engine::event::Event;
use engine::rows::EventRow;
use fix::client::SessionState;
use recorder::attribution::{CLIENT_ID, Entry, FUNDS_EVENT, SEQS, append_owner};
use recorder::encoding::{Decoder, Encoder};
use recorder::ledger::Ledger;
use sequencer::collections::by_session::BySession;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use std::collections::BTreeMap;

/// Encodes the attribution of the events about orders, record by record.
pub struct Attributor {
    identities: Identities,
    ids: ClientIds,
    funds: FundsChanges,
    /// The last record that names each session.
    named_in: BySession,
    record: u32,
    first_seq: u64,
    entries: Vec<u8>,
}

impl Attributor {
    /// Starts at the position of a replica and its ledger. The replica must record postings.
    pub fn new(replica: &Replica, ledger: &Ledger<SessionState>) -> Self {
        Self {
            identities: Identities::of(replica),
            ids: ClientIds::of(replica, Some(ledger)),
            funds: FundsChanges::of(replica),
            named_in: BySession::default(),
            record: 1,
            first_seq: replica.position().seq + 1,
            entries: Vec::new(),
        }
    }

    /// Adds the events of the frame that the replica has just executed.
    #[inline]
    pub fn apply(&mut self, frame: &SequencedFrame, replica: &Replica) {
        self.identities.apply(&frame.command, replica);
        if replica.engine().has_funds() {
            let append = |index, text: &str| append_text(frame.seq, FUNDS_EVENT + index, text, &mut self.entries);
            self.funds.apply(&frame.command, replica, append);
        }
        let is_all_numeric = self.ids.is_all_numeric(frame.command.has_trailer());
        for (index, event) in replica.events().iter().enumerate() {
            use Event::*;
            let sides = match event {
                Accepted(_) | AcceptedExtended(_) | Reduced(_) | Replaced(_) | Cancelled(_) => 1,
                Filled(_) | TradeBusted(_) if event.session() != 0 => 2,
                _ => continue,
            };
            self.add_session(event.session());
            if let Some(maker) = event.maker_session() {
                self.add_session(maker);
            }
            if !is_all_numeric || matches!(event, TradeBusted(_)) {
                let ids = self.ids.apply(event, frame.command.body, replica);
                for (id, is_maker) in ids[..sides].iter().zip([false, true]) {
                    self.add_id(frame.seq, event_number(index, is_maker), id);
                }
            }
        }
    }

    #[inline]
    fn add_session(&mut self, session: u32) {
        if self.named_in.get(session) != self.record {
            self.named_in.replace(session, self.record);
            if let Some(identity) = self.identities.get(session) {
                append_session(session, identity, &mut self.entries);
            }
        }
    }

    fn add_id(&mut self, seq: u64, event: u32, id: &ClientId) {
        let text = match id {
            ClientId::Number(_) => return,
            ClientId::Text(text) => text,
            ClientId::Unknown => "",
        };
        append_text(seq, event, text, &mut self.entries);
    }

    /// Ends the record with the replica's last command, and returns its attribution; empty if it needs none.
    pub fn take(&mut self, replica: &Replica) -> Vec<u8> {
        let last_seq = replica.position().seq;
        let first_seq = std::mem::replace(&mut self.first_seq, last_seq + 1);
        self.record = self.record.checked_add(1).unwrap_or_else(|| {
            self.named_in = BySession::default();
            1
        });
        if !self.entries.is_empty() {
            let out = &mut Encoder(&mut self.entries);
            out.unsigned(SEQS);
            out.unsigned(first_seq);
            out.unsigned(last_seq);
        }
        std::mem::take(&mut self.entries)
    }
}

fn append_text(seq: u64, event: u32, text: &str, entries: &mut Vec<u8>) {
    let out = &mut Encoder(entries);
    out.unsigned(CLIENT_ID);
    out.unsigned(seq);
    out.unsigned(event);
    out.bytes(text.as_bytes());
}

fn append_session(session: u32, Identity { user, session_name }: &Identity, entries: &mut Vec<u8>) {
    append_owner(session, user.as_str(), session_name.as_ref().map_or("", Label::as_str), entries);
}

/// Encodes the attribution of bus commands. Unlike an [`Attributor`], it needs no ledger.
#[derive(Default)]
pub struct Senders {
    last: u32,
    entries: Vec<u8>,
}

impl Senders {
    /// Adds the sender of the command that the replica has just executed.
    #[inline]
    pub fn add(&mut self, id: u32, replica: &Replica) {
        if std::mem::replace(&mut self.last, id) != id
            && let Some(session) = replica.sessions().get(id)
        {
            append_session(id, &Identity::of(session), &mut self.entries);
        }
    }

    /// Ends the record, and moves its entries to the end of `attribution`.
    pub fn drain_into(&mut self, attribution: &mut Vec<u8>) {
        self.last = 0;
        attribution.append(&mut self.entries);
    }
}

/// Returns the index and the changes of funds of each of the sorted `rows` that has any, given the attribution of their
/// records, which may overlap. Returns `None` if that is malformed.
pub fn funds_of<'a>(bytes: &'a [u8], rows: &[EventRow]) -> Option<Vec<(usize, &'a str)>> {
    let with_row = |(key, text)| Some((rows.binary_search_by_key(&key, |row| (row.seq, row.index)).ok()?, text));
    let mut changes = Vec::from_iter(funds_texts(bytes)?.into_iter().filter_map(with_row));
    changes.sort_by_key(|(row, _)| *row);
    changes.dedup_by_key(|(row, _)| *row);
    Some(changes)
}

/// Returns the seq, the index and the changes of funds of each event that has any; `None` if `bytes` is malformed.
pub fn funds_texts(bytes: &[u8]) -> Option<Vec<((u64, u32), &str)>> {
    let (input, mut changes) = (&mut Decoder(bytes), Vec::new());
    while !input.0.is_empty() {
        if let Entry::Funds(key, text) = Entry::decode(input)? {
            changes.push((key, str::from_utf8(text).ok()?));
        }
    }
    Some(changes)
}

/// One side of an event about an order.
pub struct OrderEvent {
    /// The seq of its command.
    pub seq: u64,
    /// The column `event` of the tables.
    pub event: u32,
    /// The order's session.
    pub session: u32,
    /// The engine's client order id.
    pub cl_ord_id: u64,
}

/// The decoded attribution of any number of records.
#[derive(Default)]
struct Attribution {
    /// Maps each record's first seq to the last seq that it or an earlier record covers. Records overlap if a log was
    /// rebuilt while they were read.
    records: BTreeMap<u64, u64>,
    identities: Identities,
    ids: BTreeMap<(u64, u32), ClientId>,
}

impl Attribution {
    fn decode(bytes: &[u8]) -> Option<Self> {
        let (input, mut decoded) = (&mut Decoder(bytes), Self::default());
        while !input.0.is_empty() {
            match Entry::decode(input)? {
                Entry::Seqs(first_seq, last_seq) => {
                    let covered = decoded.records.entry(first_seq).or_default();
                    *covered = u64::max(*covered, last_seq);
                }
                Entry::Session(session, user, name) => {
                    let identity = Identity { user: Label::new(user), session_name: name.map(Label::new) };
                    decoded.identities.insert(session, identity);
                }
                Entry::Funds(..) => {}
                Entry::ClientId(key, text) => {
                    decoded.ids.insert(key, ClientId::of_text(text.map(Into::into)));
                }
            }
        }
        let mut covered = 0;
        for last_seq in decoded.records.values_mut() {
            covered = u64::max(covered, *last_seq);
            *last_seq = covered;
        }
        Some(decoded)
    }

    /// Returns an event's session and client order id, unless its record has no attribution.
    fn row(&self, event: OrderEvent) -> (Option<u32>, ClientId) {
        if self.records.range(..=event.seq).next_back().is_none_or(|(_, last_seq)| *last_seq < event.seq) {
            return (None, ClientId::Unknown);
        }
        let id = self.ids.get(&(event.seq, event.event)).cloned();
        (Some(event.session), id.unwrap_or(ClientId::Number(event.cl_ord_id)))
    }
}

/// Returns the columns `user`, `session_name` and `client_order_id` of events, given the concatenated attribution of
/// their records. Returns `None` if `bytes` is malformed.
pub fn attribute(bytes: &[u8], events: impl Iterator<Item = OrderEvent>) -> Option<Batch> {
    let attribution = Attribution::decode(bytes)?;
    let rows = Vec::from_iter(events.map(|event| attribution.row(event)));
    let mut output = Output::new(attribution.identities, Listings::new(0));
    let out = &mut Writer::new(&rows, &mut output);
    out.identity(["user", "session_name"], |(session, _)| *session);
    out.client_id("client_order_id", |(_, id)| id);
    Some(output.batch)
}
