//! The index of one record, until it is committed.

use super::run::{Delivery, Run, Runs, by_session};
use super::{BY_COMMAND, BY_EVENT, Entry, requests, session_key, streams};
use crate::ledger::Record;
use sequencer::event_log::session_commands::spans;
use std::ops::Range;

/// Returns the deliveries of a record, in the order of its rows.
fn deliveries(record: Record) -> Vec<Delivery> {
    let (mut eventless, mut commands) = (record.eventless.iter().peekable(), spans(record.commands).peekable());
    let (mut all, mut next_row) = (Vec::with_capacity(2 * record.rows.len()), 0);
    let delivery =
        |session, row, events| Delivery { session, row, events, number: 0, is_indirect: false, command: 0..0 };
    for rows in record.rows.chunk_by(|previous, next| previous.seq == next.seq) {
        let (seq, start) = (rows[0].seq, all.len());
        for row in rows {
            let maker = row.is_two_sided().then_some(row.contra_session);
            all.extend(maker.filter(|maker| *maker != row.session).map(|maker| delivery(maker, next_row, 1)));
            all.push(delivery(row.session, next_row, 1 + u64::from(maker == Some(row.session))));
            next_row += 1;
        }
        let command = commands.next_if(|(at, _)| *at == seq).map_or(0..0, |(_, span)| span);
        let indirect = eventless.next_if(|(at, ..)| *at == seq).map(|&(_, session, number)| (session, number));
        let own = || rows.iter().find(|row| row.number != 0).map(|row| (row.session, row.number));
        let Some((sender, number)) = indirect.or_else(own) else { continue };
        let first = (start..all.len()).find(|&at| all[at].session == sender).unwrap_or(all.len());
        if first == all.len() {
            all.push(delivery(sender, next_row - 1, 1)); // it gets the last event as its response
        }
        all[first] = Delivery { number, is_indirect: indirect.is_some(), command, ..all[first] };
    }
    all
}

/// The runs of one record, by session and by stream.
pub struct RecordIndex {
    pub(super) seqs: Range<u64>,
    pub(super) sessions: Runs,
    pub(super) streams: Runs,
    requests: Vec<Entry>,
}

impl RecordIndex {
    /// Indexes the record of `seqs`, whose rows are stored as `row_bytes`. `first_events` has each session with
    /// numbered events in it, and its first event number.
    pub fn new(seqs: Range<u64>, record: Record, row_bytes: &[u8], mut first_events: Vec<(u32, u64)>) -> Self {
        let all = deliveries(record);
        let sorted = by_session(&all, |it| it.session);
        let mut groups = sorted.chunk_by(|it, next| it.session == next.session).peekable();
        first_events.sort_unstable_by_key(|(session, _)| *session);
        let mut sessions =
            Runs { runs: Vec::with_capacity(first_events.len()), bodies: Vec::with_capacity(8 * all.len()) };
        let empty = Run { epoch: record.epoch, record_seq: seqs.start, ..Run::default() };
        for (session, first_event) in first_events {
            while groups.next_if(|group| group[0].session < session).is_some() {}
            let own = groups.next_if(|group| group[0].session == session).unwrap_or_default();
            let run = Run { session, first_event, next_event: first_event, ..empty };
            sessions.encode(run, own, row_bytes, record.commands);
        }
        let (streams, answered) = streams::index(empty, record, row_bytes);
        Self { requests: requests::entries(seqs.start, answered), seqs, sessions, streams }
    }

    /// Returns its size in memory, which exceeds the stored one.
    pub fn size_bytes(&self) -> usize {
        self.sessions.size_bytes() + self.streams.size_bytes()
    }

    /// Returns the entries that lead from requests to this record's replies. They are stored with the record.
    pub fn request_entries(&self) -> &[Entry] {
        &self.requests
    }

    /// Returns the entry of format 1 that has the kind and the session of `key`, for a record that is not committed.
    pub fn record_entry(&self, key: &[u8]) -> Option<Entry> {
        let (&kind, rest) = key.split_first()?;
        let session = u32::from_be_bytes(*rest.first_chunk()?);
        let runs = &self.sessions.runs;
        let (run, _) = &runs[runs.binary_search_by_key(&session, |(run, _)| run.session).ok()?];
        let number = match kind {
            BY_COMMAND if run.first_number > 0 => run.first_number,
            BY_EVENT => run.first_event,
            _ => return None,
        };
        Some((session_key(kind, session, number), self.seqs.start.to_be_bytes().into()))
    }
}
