//! Drop copies: a session receives the execution reports of other sessions, its sources.
//!
//! The reports are regenerated from the sources' events, which a recorder supplies, and logged as messages of the drop
//! copy session. They thereby get sequence numbers, resends and receipts like any other message. The log names the
//! original of each copy, so any gateway continues where another one stopped.

mod report_copy;

use crate::client::annotation::{Annotation, gateway_message};
use crate::client::cursor::LogCursor;
use crate::client::history::{HistoryRead, NO_CHECKPOINT};
use crate::client::query::Query;
use crate::client::recorded_events::{RecordedEvent, RecordedEvents};
use crate::client::state::SessionState;
use crate::session::dictionary::Dictionary;
use crate::session::resend::is_gap_filled;
use crate::session::{OutboundMessage, news};
use crate::trading::execution::Version;
use crate::trading::report::{MissingData, Report, ReportGenerator};
use crate::trading::report_format::ReportFormat;
use crate::wire::tags::{HEARTBEAT, NEWS, Tag};
use crate::wire::write::Body;
use gateways::instruments::Instruments;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

/// A `Heartbeat` that records a source position in the log when there is no report copy to annotate.
const MARKER: OutboundMessage = OutboundMessage { kind: HEARTBEAT, route: &[], fields: &[], resets_sequence: false };

/// A session whose reports are copied.
#[derive(Clone, Debug)]
pub struct Source {
    /// The session's name, for notices.
    pub name: String,
    /// Its FIX version.
    pub version: Version,
    /// The `OnBehalfOf…` fields that identify it in a copy's header.
    pub route: Vec<(Tag, Vec<u8>)>,
    /// Number of its last event.
    pub last_event: u64,
}

/// A drop copy's sources at one position of the log.
#[derive(Clone, Debug)]
pub struct SourceList {
    /// The sources by session id.
    pub sources: BTreeMap<u32, Source>,
    /// The highest id of any FIX session, source or not.
    pub newest_session: u32,
}

/// The progress in one source.
struct Progress {
    cursor: LogCursor,
    /// The events up to here need no further copy. The cursor may still be replaying them.
    done: u64,
}

/// A read of one source's new events. Reading one source at a time bounds the memory.
struct SourceRead {
    session: u32,
    last_event: u64,
    history: HistoryRead,
    /// An application message was skipped since the last logged position. Until a later position is logged, a
    /// recorder retains that message for this session.
    has_unlogged_skip: bool,
    /// Some reports could not be copied, and the client has not been notified yet.
    has_loss: bool,
}

/// Turns the sources' events into the messages that a drop copy session logs.
pub struct Copier {
    version: Version,
    dictionary: Rc<Dictionary>,
    reporter: ReportGenerator,
    /// Lists that have yet to be adopted: the oldest, which decides where copying begins, and the newest.
    lists: VecDeque<SourceList>,
    sources: BTreeMap<u32, Source>,
    /// See [`super::CopyPositions::newest_session`]; None before the first list is adopted.
    newest_session: Option<u32>,
    progress: BTreeMap<u32, Progress>,
    /// The sources that have yet to take their turn in this round.
    round: Vec<u32>,
    needs_round: bool,
    read: Option<SourceRead>,
    fields: Vec<u8>,
}

impl Copier {
    pub(super) fn new(version: Version, dictionary: Rc<Dictionary>, format: ReportFormat) -> Self {
        let mut reporter = ReportGenerator::new(version);
        reporter.fixed_format = Some(format);
        Self {
            version,
            dictionary,
            reporter,
            lists: VecDeque::new(),
            sources: BTreeMap::new(),
            newest_session: None,
            progress: BTreeMap::new(),
            round: Vec::new(),
            needs_round: false,
            read: None,
            fields: Vec::new(),
        }
    }

    /// Delivers the current sources. The caller repeats this whenever they, or their last events, have changed.
    pub fn on_sources(&mut self, list: SourceList) {
        self.lists.truncate(1);
        self.lists.push_back(list);
    }

    /// Returns the next query that the caller must run, and the source that it is about.
    pub fn take_query(&mut self) -> Option<(u32, Query)> {
        self.read.as_mut().and_then(|read| Some((read.session, read.history.next_query()?)))
    }

    /// Delivers all or part of the result of [`Query::Events`].
    pub fn on_recorded_events(&mut self, source: u32, recorded: RecordedEvents) {
        if let Some(read) = self.read.as_mut().filter(|read| read.session == source) {
            read.history.push(recorded);
        }
    }

    /// Like [`Client::on_events_gone`](super::Client::on_events_gone), for a source.
    pub fn on_events_gone(&mut self, source: u32, first: u64) -> Result<(), &'static str> {
        let read = self.read.as_mut().filter(|read| read.session == source);
        if read.is_none_or(|read| read.history.recover(first)) { Ok(()) } else { Err(NO_CHECKPOINT) }
    }

    /// Delivers the result of the [`Query::Checkpoint`] for `event`.
    pub fn on_checkpoint(&mut self, source: u32, event: u64, checkpoint: SessionState) {
        let read = self.read.as_mut().filter(|read| read.session == source && read.history.awaits_checkpoint(event));
        let (Some(read), Some(progress)) = (read, self.progress.get_mut(&source)) else { return };
        if checkpoint.next_event() > progress.cursor.next_event {
            read.has_loss |= checkpoint.last_report() > progress.done;
            progress.done = progress.done.max(checkpoint.next_event() - 1);
            progress.cursor = checkpoint.into_cursor();
        }
        read.history.continue_at(progress.cursor.next_event);
    }

    /// Returns true until the first source list arrives. The `Logon` waits for that list, so that every later report is
    /// copied.
    pub(super) fn awaits_sources(&self) -> bool {
        self.newest_session.is_none() && self.lists.is_empty()
    }

    /// Adopts the delivered lists, and logs where the copies of each new source begin. `state` is the drop copy's own.
    pub(super) fn adopt_sources(&mut self, state: &SessionState, log: &mut impl FnMut(Annotation, &OutboundMessage)) {
        while let Some(SourceList { sources, newest_session }) = self.lists.pop_front() {
            let known = self.newest_session.or(state.copies.newest_session());
            for (&session, source) in &sources {
                self.progress.entry(session).or_insert_with(|| {
                    let done = state.copies.position(session).unwrap_or_else(|| {
                        let is_new_session = known.is_some_and(|newest| session > newest);
                        let event = if is_new_session { 0 } else { source.last_event };
                        log(Annotation::DropCopy { session, event }, &MARKER);
                        event
                    });
                    Progress { cursor: state.first_cursor(), done }
                });
            }
            let annotation = Annotation::NewestSession(newest_session);
            if known.is_none() && state.last_report() > 0 {
                // The session's own history, with its positions, is lost.
                log(annotation, &notice("Copies of the reports before this logon", &mut self.fields));
            } else if known < Some(newest_session) {
                log(annotation, &MARKER);
            }
            self.read.take_if(|read| !sources.contains_key(&read.session));
            (self.sources, self.newest_session, self.needs_round) = (sources, known.max(Some(newest_session)), true);
        }
    }

    /// Processes at most one event of a source. Returns false if there is nothing to do now.
    pub(super) fn step(
        &mut self,
        instruments: &Instruments,
        log: &mut impl FnMut(Annotation, &OutboundMessage),
    ) -> Result<bool, MissingData> {
        let Some(read) = &mut self.read else { return Ok(self.begin_read()) };
        let (session, source) = (read.session, &self.sources[&read.session]);
        let progress = self.progress.get_mut(&session).expect("each source has its progress");
        let position = |event| Annotation::DropCopy { session, event };
        if std::mem::take(&mut read.has_loss) {
            log(position(progress.done), &notice(&format!("Some reports of {}", source.name), &mut self.fields));
        }
        if progress.done >= read.last_event {
            if read.has_unlogged_skip {
                log(position(progress.done), &MARKER);
            }
            self.read = None;
            return Ok(true);
        }
        let Some(RecordedEvent { number, epoch, event, command }) = read.history.peek() else { return Ok(false) };
        if number == progress.cursor.next_event && number <= progress.done {
            progress.cursor.skip(event, command);
        } else if number == progress.cursor.next_event {
            self.reporter.epoch = epoch;
            let report = progress.cursor.apply(event, command, &mut self.reporter, instruments)?;
            let stored = gateway_message(event, command);
            let is_carried_over = stored.is_some_and(|(annotation, _)| annotation.is_some());
            if report_copy::is_copied(&report) && !is_carried_over {
                report_copy::write(&report, stored.is_some(), source, self.version, &self.dictionary, &mut self.fields);
                let copy = Report::parse(&self.fields).expect("a copy begins with its type");
                log(
                    position(number),
                    &OutboundMessage { kind: copy.kind, route: copy.route(), fields: copy.fields, ..MARKER },
                );
                read.has_unlogged_skip = false;
            } else {
                read.has_unlogged_skip |= stored.is_none() || !is_gap_filled(report.kind);
            }
            progress.done = number;
        }
        read.history.advance();
        Ok(true)
    }

    /// Begins to read the next source that has new events. Returns false if there is none.
    fn begin_read(&mut self) -> bool {
        if self.round.is_empty() && std::mem::take(&mut self.needs_round) {
            self.round.extend(self.sources.keys().rev());
        }
        while let Some(session) = self.round.pop() {
            let Progress { cursor, done } = &self.progress[&session];
            let last_event = self.sources.get(&session).map_or(0, |source| source.last_event);
            if last_event > *done {
                let mut history = HistoryRead::default();
                history.begin(cursor.next_event, last_event, *done);
                self.read =
                    Some(SourceRead { session, last_event, history, has_unlogged_skip: false, has_loss: false });
                return true;
            }
        }
        self.needs_round
    }
}

/// Returns the `News` (B) which announces that `messages` are unavailable.
fn notice<'a>(messages: &str, fields: &'a mut Vec<u8>) -> OutboundMessage<'a> {
    fields.clear();
    news::write_unavailable(messages, &mut Body::new(fields));
    OutboundMessage { kind: NEWS, fields, ..MARKER }
}
