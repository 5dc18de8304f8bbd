//! The state that a world's recorders share: their journals, and what they derive from the log once a reader needs it.

use crate::checkers::committed_log::CommittedLog;
use engine::UserName;
use engine::event::Event;
use engine::rows::EventRow;
use recorder::attribution::{append_owner, owner_label, unpadded};
use recorder::frame_rows::append_rows;
use recorder::instrument_rows::InstrumentRow;
use recorder::span::Span;
use sequencer::event_log::session_commands::append_bus_command;
use sequencer::replica::Replica;
use std::collections::BTreeMap;

/// The id of every simulated journal.
pub const JOURNAL_ID: [u8; 16] = *b"simulated venue.";

/// A machine's journal, as its recorder sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Journal {
    /// The number of its blocks.
    pub blocks: usize,
    /// The number of those that the recorder has executed.
    pub executed: usize,
    /// True while its member has no leader.
    pub is_stale: bool,
    /// True while its node is down or suspended. The recorder sends through that node's media driver.
    pub is_silent: bool,
    /// The number of times that its node has been seen to stop, which ends the recorder's connections.
    pub stops: u32,
    /// True while that node is down.
    pub is_down: bool,
}

/// The record of one block in the event log.
pub struct Record {
    /// Its header.
    pub span: Span,
    /// Its events.
    pub rows: Vec<EventRow>,
    /// The instruments that they define.
    pub terms: Vec<InstrumentRow>,
    /// The senders of its bus commands.
    pub attribution: Vec<u8>,
    /// Those commands.
    pub commands: Vec<u8>,
}

/// All recorders of a world.
pub struct Recorders {
    /// By machine.
    pub journals: Vec<Journal>,
    /// The most payload in one message.
    pub piece_bytes: usize,
    /// By block; `None` for one without commands.
    records: Vec<Option<Record>>,
    recording: Option<Box<Replica>>,
    /// The owner of each session that has sent a bus command.
    pub senders: BTreeMap<u32, UserName>,
    /// It is no further than a recorder that has responded, so that an outdated response shows.
    queried: Option<Box<Replica>>,
    /// The newest seq as of which a response was sent, by the checksum of its payload; `None` if nobody checks them.
    pub responses: Option<BTreeMap<u32, u64>>,
}

impl Recorders {
    /// Creates the recorders of empty journals. If their readers `are_checked`, they send most records in pieces.
    pub fn new(machines: usize, are_checked: bool) -> Self {
        Self {
            journals: vec![Journal::default(); machines],
            piece_bytes: if are_checked { 3 * size_of::<EventRow>() } else { recorder::pieces::PIECE_BYTES },
            records: Vec::new(),
            recording: None,
            senders: BTreeMap::new(),
            queried: None,
            responses: are_checked.then(BTreeMap::new),
        }
    }

    /// Returns the record of a block, counted from 0.
    pub fn record(&mut self, index: usize, log: &CommittedLog) -> Option<&Record> {
        while self.records.len() <= index {
            let record = self.execute(log.block(self.records.len()));
            self.records.push(record);
        }
        self.records[index].as_ref()
    }

    fn execute(&mut self, block: &[u8]) -> Option<Record> {
        let replica = self.recording.get_or_insert_default();
        let (first_seq, (mut rows, mut terms, mut attribution, mut commands)) =
            (replica.position().seq + 1, <(_, Vec<_>, _, _)>::default());
        let applied = replica.apply_block(block, |frame, _, replica| {
            let (events, id) = (replica.events(), frame.command.session);
            append_rows(frame, events, &mut rows);
            terms.extend(events.iter().filter_map(|event| match event {
                Event::InstrumentDefined(it) => Some(InstrumentRow::with_status(&it.instrument, replica.engine())),
                _ => None,
            }));
            if !events.is_empty()
                && append_bus_command(frame, replica.sessions(), &mut commands)
                && let Some(session) = replica.sessions().get(id)
            {
                let name = session.name.as_deref().map(|name| unpadded(name)).unwrap_or_default();
                append_owner(id, &owner_label(&session.owner), &name, &mut attribution);
                self.senders.insert(id, session.owner);
            }
        });
        applied.expect("the checker has executed the block");
        Some(Record { span: Span::of(replica, first_seq, block.len())?, rows, terms, attribution, commands })
    }

    /// Returns a replica that has executed at least this many blocks.
    pub fn replica(&mut self, blocks: usize, log: &CommittedLog) -> &Replica {
        let replica = self.queried.get_or_insert_default();
        for index in replica.log_position().index as usize..blocks {
            replica.apply_block(log.block(index), |_, _, _| {}).expect("the checker has executed the block");
        }
        replica
    }
}
