//! An in-memory record of each session's committed events, from which reconnecting clients recover missed events.

use engine::rows::EventRow;
use messages::filled_codec;
use sequencer::client::missed::Missed;
use sequencer::event_log::session_events::{IndirectResponse, session_events};
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use sequencer::replica::recipients::for_each_recipient;
use std::collections::{BTreeMap, BTreeSet};

/// The events of every session, in the order of their event numbers.
#[derive(Default)]
pub struct SessionLog {
    recorded: BTreeMap<u32, Vec<RecordedEvent>>,
    copies: BTreeMap<u32, Vec<CopyId>>,
}

/// The seq, index and session of a drop copy.
pub type CopyId = (u64, u32, u32);

/// A session event, with the epoch of the log in which it occurred.
#[derive(Clone, Copy)]
struct RecordedEvent {
    row: EventRow,
    epoch: u32,
}

/// Result of a request for missed events.
pub enum MissedEventsResult {
    /// The log does not reach that far yet.
    Pending,
    /// All requested events.
    Events(Vec<EventRow>),
    /// A crash has lost events that the client has, starting with this number.
    Lost(u64),
}

impl SessionLog {
    /// Records a committed frame, which `replica` has just executed.
    pub fn record(&mut self, frame: &SequencedFrame, replica: &Replica) {
        let (events, sender) = (replica.events(), frame.command.sender());
        let rows: Vec<_> = (0..)
            .zip(events)
            .map(|(index, event)| {
                let number = if event.session() == frame.command.session { frame.command.number } else { 0 };
                EventRow { seq: frame.seq, time_ns: frame.time_ns, ..EventRow::from_event(event, number, index) }
            })
            .collect();
        let (seq, number) = (frame.seq, frame.command.number);
        // If none of the events belongs to the sender, no row holds the command's number, so it is passed separately.
        let indirect_responses = [IndirectResponse { seq, number, session: sender, reserved: 0 }];
        let has_own = events.iter().any(|event| event.session() == sender);
        let indirect_responses = if sender == 0 || has_own { &[] } else { &indirect_responses[..] };
        let mut sessions = BTreeSet::new();
        for_each_recipient(events, sender, |session, index, _| {
            sessions.insert(session);
            for subscriber in replica.sessions().copies().subscribers(session) {
                self.copies.entry(subscriber).or_default().push((seq, index as u32, session));
            }
        });
        for session in sessions {
            let recorded = self.recorded.entry(session).or_default();
            session_events(&rows, indirect_responses, session, |row| {
                recorded.push(RecordedEvent { row, epoch: frame.epoch })
            });
        }
    }

    /// Returns the drop copies of a subscriber, in order.
    pub fn copies(&self, subscriber: u32) -> &[CopyId] {
        self.copies.get(&subscriber).map_or(&[], Vec::as_slice)
    }

    /// Reads the events that a session has missed.
    pub fn read(&self, session: u32, missed: Missed) -> MissedEventsResult {
        let recorded = self.recorded.get(&session).map_or(&[][..], Vec::as_slice);
        let received_count = missed.first - 1;
        let comparable_count = received_count.min(missed.last) as usize;
        if recorded.len() < comparable_count.max(missed.last as usize) {
            return MissedEventsResult::Pending;
        }
        // An event recorded in a later epoch than the client's last has replaced one that the client had received.
        let is_later = |recorded: &&RecordedEvent| missed.epoch != 0 && recorded.epoch > missed.epoch;
        let surviving = comparable_count - recorded[..comparable_count].iter().rev().take_while(is_later).count();
        if (surviving as u64) < received_count {
            return MissedEventsResult::Lost(surviving as u64 + 1);
        }
        MissedEventsResult::Events(
            recorded[received_count as usize..missed.last as usize].iter().map(|recorded| recorded.row).collect(),
        )
    }

    /// Returns the traded value of each order of a session as of a seq, in ticks × lots.
    pub fn traded_values(&self, session: u32, seq: u64) -> BTreeMap<u64, i128> {
        let mut values = BTreeMap::new();
        for row in self
            .events(session)
            .take_while(|row| row.seq <= seq)
            .filter(|row| u16::from(row.kind) == filled_codec::SBE_TEMPLATE_ID)
        {
            *values.entry(row.order_id).or_default() += i128::from(row.price) * i128::from(row.quantity);
        }
        values
    }

    /// Iterates over all events of a session, in order.
    pub fn events(&self, session: u32) -> impl Iterator<Item = &EventRow> {
        self.recorded.get(&session).into_iter().flatten().map(|recorded| &recorded.row)
    }
}
