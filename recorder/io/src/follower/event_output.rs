//! The recorder's output: events go to the live streams, the event log's ring, the ledger and the log's next record.

use super::capture::Capture;
use super::live_stream::{ExecutedRun, LiveStream, Recipients};
use super::records::{Backlog, RecordQueue, SealedRecord};
use crate::FixLedger;
use crate::forked::IN_PLACE_ENTRIES_MAX;
use crate::recording::Recording;
use crate::rows::event_bytes;
use crate::shared_replica::{SharedReplica, closed};
use engine::logic::ROW_INDEX;
use engine::rows::EventRow;
use journal_io::broadcast::Transmitter;
use recorder::ledger::Record;
use recorder::session_index::RecordIndex;
use recorder::span::Span;
use sequencer::replica::Replica;
use sequencer_io::error::Error;
use sequencer_io::lock::lock;
use std::io;
use std::mem::take;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

/// Size of the ring through which local readers get the events that are not committed yet.
const RING_BYTES: usize = 8 << 20;

/// The records up to a position, each captured session with its event number there, and their checkpoints.
pub type Checkpoints<S> = (Vec<SealedRecord>, Vec<(u32, u64)>, Capture<S>);

/// A session and its number of events, or session 0 and a seq.
pub type Position = (u32, u64);

/// Turns executed blocks into the records of an event log, and delivers their events to its readers.
pub struct EventOutput {
    ledger: Arc<Mutex<FixLedger>>,
    recording: Arc<Mutex<Recording>>,
    backlog: Arc<Backlog>,
    state: Mutex<State>,
    /// Locked only to add or take one, so that another thread can check them while blocks are executed.
    wakeups: Mutex<Wakeups>,
}

/// The reasons for which the backlog's waiter was woken.
#[derive(Default)]
struct Wakeups {
    reached: Vec<Position>,
    has_detached: bool,
}

#[derive(Default)]
struct State {
    records: RecordQueue,
    ring: Option<Transmitter>,
    streams: Vec<Arc<LiveStream>>,
    recipients: Recipients,
    /// The waiter is woken once for each of these, when the replica reaches it.
    awaited: Vec<Position>,
    events: usize,
    message: Vec<u8>,
}

impl State {
    fn wake_if_reached(&mut self, replica: &Replica, output: &EventOutput) {
        let is_reached = |&mut (session, number): &mut Position| match session {
            0 => replica.position().seq >= number,
            _ => replica.sessions().get(session).is_some_and(|session| session.event_count >= number),
        };
        let mut reached = self.awaited.extract_if(.., is_reached).peekable();
        if reached.peek().is_some() {
            lock(&output.wakeups).reached.extend(reached);
            output.backlog().wakeup.wake();
        }
    }
}

pub(super) struct LockedOutput<'a>(&'a EventOutput, MutexGuard<'a, State>);

impl LockedOutput<'_> {
    /// Prepares for blocks of this epoch.
    pub fn begin_run(&mut self, epoch: Option<u32>) -> EventRun<'_> {
        let (ledger, recording) = (lock(&self.0.ledger), lock(&self.0.recording));
        let mut run = EventRun { state: &mut self.1, output: self.0, ledger, recording, starts: [0; 4] };
        if run.state.records.ends_before(epoch) {
            run.seal();
        }
        let open = &run.recording.output;
        run.starts = [open.events.len(), open.terms.len(), open.eventless.len(), open.gateway_commands.len()];
        run
    }
}

/// The output while blocks are executed.
pub(super) struct EventRun<'a> {
    state: &'a mut State,
    output: &'a EventOutput,
    ledger: MutexGuard<'a, FixLedger>,
    pub recording: MutexGuard<'a, Recording>,
    /// Where this run's events, terms, eventless commands and gateway commands begin in the open record.
    starts: [usize; 4],
}

impl EventRun<'_> {
    /// Delivers the events of the blocks just executed.
    pub fn end(mut self, span: Option<Span>, replica: &Replica, blocks: &[u8]) {
        let Some(span) = span else { return };
        let (attribution, [events, terms, eventless, commands]) = (self.recording.attribution(replica), self.starts);
        let (open, state) = (&mut self.recording.output, &mut *self.state);
        let (rows, terms) = (&open.events[events..], &open.terms[terms..]);
        let (eventless, commands) = (&open.eventless[eventless..], &open.gateway_commands[commands..]);
        span.encode(event_bytes(rows), size_of::<EventRow>(), 0, terms, &mut state.message);
        if let Some(ring) = &mut state.ring {
            let lengths = [state.message.len(), attribution.len()].map(|length| (length as u32).to_le_bytes());
            ring.transmit(span.next_seq - 1, &[lengths.as_flattened(), &state.message, &attribution, commands]);
            ring.wake();
        }
        let run =
            ExecutedRun { span, blocks, rows, terms, record: &state.message, attribution: &attribution, commands };
        let stream_count = state.streams.len();
        state.streams.retain(|stream| stream.deliver(&run, replica, &mut state.recipients));
        if state.streams.len() < stream_count {
            lock(&self.output.wakeups).has_detached = true;
            self.output.backlog().wakeup.wake();
        }
        self.ledger.apply(Record { rows, eventless, commands, epoch: span.epoch }, Some(replica));
        open.attribution.extend_from_slice(&attribution);
        state.events += rows.len();
        state.wake_if_reached(replica, self.output);
        if state.records.extend(span, size_of_val(open.events.as_slice())) {
            self.seal();
        }
    }

    /// Discards the open record, after a block has failed.
    pub fn abandon(self) {
        self.state.records.open = None;
    }

    fn seal(&mut self) {
        let Some(span) = self.state.records.open.take() else { return };
        let open = take(&mut self.recording.output);
        let mut record = SealedRecord {
            eventless: open.eventless,
            gateway_commands: open.gateway_commands,
            attribution: open.attribution,
            checkpoints: self.ledger.take_checkpoints(IN_PLACE_ENTRIES_MAX),
            ..SealedRecord::default()
        };
        if span.logic_version >= ROW_INDEX {
            let (rows, eventless, commands) = (&open.events, &record.eventless, &record.gateway_commands);
            let (seqs, content) =
                (span.first_seq..span.next_seq, Record { rows, eventless, commands, epoch: span.epoch });
            record.session_index = Some(RecordIndex::new(seqs, content, event_bytes(rows), open.first_events));
        } else {
            (record.sessions, record.first_events) = (open.sessions, open.first_events);
        }
        span.encode(event_bytes(&open.events), size_of::<EventRow>(), 0, &open.terms, &mut record.data);
        self.recording.begin_record(open.events);
        self.state.records.push(span, record, self.output.backlog());
    }
}

impl EventOutput {
    /// Creates an output whose first record begins with the next block.
    pub fn new(recording: Arc<Mutex<Recording>>, ledger: Arc<Mutex<FixLedger>>, backlog: Arc<Backlog>) -> Self {
        lock(&recording).begin_record(Vec::new());
        Self { ledger, recording, backlog, state: Mutex::default(), wakeups: Mutex::default() }
    }

    /// Also passes the events after `last_seq` to the local readers of the event log in `folder`.
    pub fn open_ring(&self, folder: &Path, last_seq: u64) -> io::Result<()> {
        let ring = Transmitter::create(folder, RING_BYTES, last_seq)?;
        lock(&self.state).ring = Some(ring);
        Ok(())
    }

    /// Closes that ring. Its readers continue with the files.
    pub fn close_ring(&self) {
        lock(&self.state).ring = None;
    }

    /// Returns the records since the last call, up to the replica's position.
    pub fn take_records(&self) -> Vec<SealedRecord> {
        let mut output = self.lock();
        output.begin_run(None).seal();
        take(&mut output.1.records.sealed)
    }

    /// Like [`EventOutput::take_records`], and captures the checkpoints that are due at that position. With `of_all`
    /// these are those of all named sessions, followed by the venue's.
    pub fn capture_checkpoints<S: for<'a> From<&'a Replica>>(
        &self,
        replica: &SharedReplica,
        of_all: bool,
    ) -> Result<Checkpoints<S>, Error> {
        let (mut output, forks, replica) = (self.lock(), replica.is_live(), replica.lock());
        let (replica, mut run) = (replica.as_deref().ok_or_else(closed)?, output.begin_run(None));
        run.seal();
        if of_all {
            run.ledger.prune(replica);
        }
        let sessions = run.ledger.take_due(of_all);
        let capture = Capture::checkpoints(replica, &run.ledger, &sessions, of_all, forks);
        Ok((take(&mut run.state.records.sealed), sessions, capture))
    }

    /// Delivers each further run to a stream, until that detaches.
    pub fn add_stream(&self, stream: Arc<LiveStream>) {
        let streams = &mut lock(&self.state).streams;
        streams.retain(|other| other.is_attached());
        streams.push(stream);
    }

    /// Wakes the backlog's waiter once for each position, when the replica has reached it. Replaces the earlier list.
    pub fn wake_at(&self, replica: &SharedReplica, awaited: Vec<Position>) {
        let mut state = lock(&self.state);
        lock(&self.wakeups).reached.reserve(awaited.len());
        state.awaited = awaited;
        if let Some(replica) = replica.lock().as_deref() {
            state.wake_if_reached(replica, self);
        }
    }

    /// Returns the positions that were reached since the last call, and whether a stream has detached. It never waits
    /// for the execution of blocks.
    pub fn take_wakeups(&self) -> (Vec<Position>, bool) {
        let mut wakeups = lock(&self.wakeups);
        (wakeups.reached.drain(..).collect(), take(&mut wakeups.has_detached))
    }

    /// Returns the number of events so far.
    pub fn events(&self) -> usize {
        lock(&self.state).events
    }

    pub(super) fn lock(&self) -> LockedOutput<'_> {
        LockedOutput(self, lock(&self.state))
    }

    pub(super) fn seal(&self) {
        self.lock().begin_run(None).seal();
    }

    pub(super) fn backlog(&self) -> &Backlog {
        &self.backlog
    }
}
