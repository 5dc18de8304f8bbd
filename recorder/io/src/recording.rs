//! A recording: the events of blocks as rows, each session's first command and event numbers in them, and the
//! state hashes of recent seqs.

use dataset::attribution::{Attributor, Senders};
use engine::event::Event;
use engine::logic::EVENT_NUMBERS;
use engine::rows::EventRow;
use recorder::frame_rows::{append_rows, eventless_command};
use recorder::instrument_rows::InstrumentRow;
use sequencer::collections::by_session::BySession;
use sequencer::event_log::session_commands::{append_bus_command, append_gateway_command};
use sequencer::log::block::split;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use sequencer::replica::recipients::for_each_recipient;
use sequencer_io::error::Error;
use sequencer_io::replica::apply_block;

/// Number of state hashes kept, one per command. A busy node executes far fewer commands between two hash checks.
const HASHES_KEPT: usize = 1 << 20;

/// A session's progress in the current blocks.
#[derive(Clone, Copy, Default)]
struct Seen {
    /// The last record that had a command of the session.
    command: u64,
    /// The last record that had an event of the session.
    event: u64,
    /// The number of the session's events in the current frame.
    count: u64,
}

/// The content of one record.
#[derive(Default)]
pub struct Recorded {
    /// The events, ordered by seq and index.
    pub events: Vec<EventRow>,
    /// The instruments that were defined.
    pub terms: Vec<InstrumentRow>,
    /// Each session with a command, and its first command number.
    pub sessions: Vec<(u32, u64)>,
    /// Each session with numbered events, and its first event number.
    pub first_events: Vec<(u32, u64)>,
    /// Seq, session and number of the commands that caused no event for their sender.
    pub eventless: Vec<(u64, u32, u64)>,
    /// The bus commands, and those with gateway fields; see `sequencer/src/event_log/session_commands.rs`.
    pub gateway_commands: Vec<u8>,
    /// The events' users, session names and client order ids; see `dataset/src/attribution.rs`.
    pub attribution: Vec<u8>,
}

/// A replica's events as rows, and the sessions that they were delivered to.
#[derive(Default)]
pub struct Recording {
    /// The record that is being filled.
    pub(crate) output: Recorded,
    /// Names the users of events. Without it, only the senders of messages are attributed.
    pub attributor: Option<Attributor>,
    senders: Senders,
    seen: SeenSessions,
    records: u64,
    /// The sessions with events in the current frame.
    recipients: Vec<u32>,
    hashes: Box<[u64]>,
    /// The first and the last seq whose hash was recorded.
    first_seq: u64,
    last_seq: u64,
}

impl Recording {
    /// Creates a recording with space for the state hashes.
    pub fn new() -> Self {
        Self { hashes: vec![0; HASHES_KEPT].into_boxed_slice(), ..Self::default() }
    }

    /// Executes blocks, and returns the command count and the output. `events` is an empty buffer to reuse.
    pub fn record(
        &mut self,
        replica: &mut Replica,
        blocks: &[u8],
        events: Vec<EventRow>,
    ) -> Result<(i32, Recorded), Error> {
        self.begin_record(events);
        let mut commands = 0;
        for block in split(blocks) {
            commands += apply_block(replica, block, |frame, replica| self.frame(frame, replica))?;
        }
        self.output.attribution = self.attribution(replica);
        Ok((commands, std::mem::take(&mut self.output)))
    }

    /// Starts the next record, reusing the memory of `events`.
    pub(crate) fn begin_record(&mut self, mut events: Vec<EventRow>) {
        events.clear();
        self.output = Recorded { events, ..Recorded::default() };
        self.records += 1;
    }

    /// Returns the attribution of the events since the last call.
    pub(crate) fn attribution(&mut self, replica: &Replica) -> Vec<u8> {
        let mut attribution = self.attributor.as_mut().map(|it| it.take(replica)).unwrap_or_default();
        self.senders.drain_into(&mut attribution);
        attribution
    }

    /// Adds the frame that the replica has just executed.
    #[inline]
    pub(crate) fn frame(&mut self, frame: &SequencedFrame, replica: &Replica) {
        let (session, number) = (frame.command.session, frame.command.number);
        self.hashes[frame.seq as usize % HASHES_KEPT] = replica.state_hash();
        self.last_seq = frame.seq;
        if self.first_seq == 0 {
            self.first_seq = frame.seq;
        }
        if let Some(attributor) = &mut self.attributor {
            attributor.apply(frame, replica);
        }
        if session != 0 {
            self.note_first(session, number);
        }
        if replica.logic_version() >= EVENT_NUMBERS {
            self.note_recipients(frame, replica);
            if !replica.events().is_empty() {
                let stored = &mut self.output.gateway_commands;
                match append_bus_command(frame, replica.sessions(), stored) {
                    true => self.senders.add(session, replica),
                    false => append_gateway_command(frame, stored),
                }
            }
        }
        append_rows(frame, replica.events(), &mut self.output.events);
        for event in replica.events() {
            if let Event::InstrumentDefined(defined) = event {
                self.output.terms.push(InstrumentRow::with_status(&defined.instrument, replica.engine()));
            }
        }
    }

    #[inline]
    fn note_first(&mut self, session: u32, number: u64) {
        let records = self.records;
        let seen = self.seen.of(session);
        if seen.command != records {
            seen.command = records;
            self.output.sessions.push((session, number));
        }
    }

    /// Records each session's first event number in these blocks, and the command if no event is about its sender.
    fn note_recipients(&mut self, frame: &SequencedFrame, replica: &Replica) {
        let (events, sender) = (replica.events(), frame.command.sender());
        for_each_recipient(events, sender, |session, _, _| {
            let seen = self.seen.of(session);
            if seen.count == 0 {
                self.recipients.push(session);
            }
            seen.count += 1;
        });
        for session in self.recipients.drain(..) {
            let seen = self.seen.of(session);
            let count = std::mem::take(&mut seen.count);
            if seen.event != self.records
                && let Some(known) = replica.sessions().get(session)
            {
                seen.event = self.records;
                self.output.first_events.push((session, known.event_count + 1 - count));
            }
        }
        self.output.eventless.extend(eventless_command(frame, events));
    }

    /// Returns the state hash right after `seq`, unless it was not recorded or is too old.
    pub fn hash(&self, seq: u64) -> Option<u64> {
        let known = seq >= self.first_seq && seq <= self.last_seq && self.last_seq - seq < HASHES_KEPT as u64;
        (known && seq != 0).then(|| self.hashes[seq as usize % HASHES_KEPT])
    }
}

/// The progress of each session. After a restore the ids are in the millions, so they cannot index an array.
#[derive(Default)]
struct SeenSessions {
    /// Each session's index in `seen`, plus 1.
    slots: BySession,
    seen: Vec<Seen>,
}

impl SeenSessions {
    #[inline]
    fn of(&mut self, session: u32) -> &mut Seen {
        let mut slot = self.slots.get(session);
        if slot == 0 {
            self.seen.push(Seen::default());
            slot = self.seen.len() as u32;
            self.slots.replace(session, slot);
        }
        &mut self.seen[slot as usize - 1]
    }
}

#[cfg(test)]
mod tests {
    use super::SeenSessions;

    #[test]
    fn memory_does_not_grow_with_the_session_ids_of_a_generation() {
        let mut sessions = SeenSessions::default();
        sessions.of(1).count = 1;
        sessions.of(1 << 24).count = 2;
        assert_eq!((sessions.of(1).count, sessions.of(1 << 24).count, sessions.seen.len()), (1, 2, 2));
    }
}
