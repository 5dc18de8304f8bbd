//! The stream of a remote follower that has caught up. It gets each run of blocks, or its events, as soon as that is
//! executed. Back pressure, a spent quota or a loss of access detach it, and the replay service takes over.

use super::outbox::{Outbox, Publication};
use crate::access::has_users;
use crate::rows::event_bytes;
use aeron_tls::tunnel::Tunnel;
use engine::downgrade::downgrade_row;
use engine::rows::EventRow;
use messages::SBE_SCHEMA_VERSION;
use recorder::excerpt::{Excerpt, is_service_of};
use recorder::instrument_rows::InstrumentRow;
use recorder::pieces::{ATTRIBUTION_MARK, COMMANDS_MARK, PIECE_BYTES, Pieces};
use recorder::span::Span;
use sequencer::event_log::selection::Selection;
use sequencer::event_log::session_commands::bus_commands;
use sequencer::log::block::{SealedBlock, split};
use sequencer::log::publish::Publish;
use sequencer::replica::Replica;
use sequencer::session::users::{OPERATOR, UserName};
use sequencer_io::lock::lock;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

const PIECE_ROWS: usize = PIECE_BYTES / size_of::<EventRow>();

/// Blocks that have just been executed, and their events.
pub(super) struct ExecutedRun<'a> {
    pub span: Span,
    pub blocks: &'a [u8],
    pub rows: &'a [EventRow],
    pub terms: &'a [InstrumentRow],
    /// All rows and terms, as one record.
    pub record: &'a [u8],
    pub attribution: &'a [u8],
    pub commands: &'a [u8],
}

/// The sessions for which a run has replies. They are found once for all streams that wait for replies.
#[derive(Default)]
pub(super) struct Recipients {
    /// Identifies the run.
    next_seq: u64,
    sessions: Vec<u32>,
}

impl Recipients {
    /// Returns true if the selection has no topic, and the run no reply for it.
    fn exclude(&mut self, selection: &Selection, run: &ExecutedRun) -> bool {
        if !selection.topics.as_ref().is_some_and(BTreeSet::is_empty) {
            return false;
        }
        if std::mem::replace(&mut self.next_seq, run.span.next_seq) != run.span.next_seq {
            let messages = bus_commands(run.commands, run.rows).filter_map(|command| Publish::read(command.body));
            self.sessions.clear();
            self.sessions.extend(messages.map(|message| message.recipient).filter(|session| *session != 0));
            self.sessions.sort_unstable();
        }
        self.sessions.binary_search(&selection.recipient).is_err()
    }
}

/// A follower's request.
pub struct Subscription {
    /// The user as whom it reads.
    pub user: UserName,
    /// True if it has proved a key. Otherwise it is served only while the venue has no users.
    pub has_key: bool,
    /// True for events, false for blocks.
    pub wants_events: bool,
    /// True if each record's attribution precedes it.
    pub wants_attribution: bool,
    /// True if each record's bus commands precede it.
    pub wants_commands: bool,
    /// The messages that it gets; the others are omitted.
    pub selection: Option<Selection>,
    /// The schema version to which rows are downgraded.
    pub schema_version: u16,
    /// True if it gets only the selected messages, and no other events.
    pub is_selective: bool,
    /// True if the selected messages are also limited to those that the user may read.
    pub is_private: bool,
}

struct Stream {
    outbox: Outbox,
    tunnel: Option<Arc<Mutex<Tunnel>>>,
    subscription: Subscription,
    next_seq: u64,
    is_attached: bool,
    /// The bytes sent, and the most that may be sent, since the last call of `take_sent_bytes`.
    sent_bytes: usize,
    quota_bytes: usize,
    /// The number of sessions when the venue was last seen to have no users. Each new user has a new session.
    checked_sessions: u32,
    pieces: Pieces,
    excerpt: Excerpt,
    /// A run's rows, for a follower of an earlier schema version.
    downgraded: Vec<EventRow>,
    /// The runs since the last record, none of which had a selected message. The next record covers them.
    skipped: Option<Span>,
}

impl Stream {
    fn may_send(&mut self, replica: &Replica) -> bool {
        let (Subscription { user, has_key, .. }, sessions) = (&self.subscription, replica.sessions().total_count());
        if !has_key && has_users(replica, std::mem::replace(&mut self.checked_sessions, sessions)) {
            return false;
        }
        self.sent_bytes < self.quota_bytes && (*user == OPERATOR || !replica.engine().user_status(user).is_disabled())
    }

    fn send_run(&mut self, run: &ExecutedRun, replica: &Replica, recipients: &mut Recipients) {
        if !self.subscription.wants_events {
            let from_seq = self.next_seq;
            let is_new = |block: SealedBlock| block.first_seq + u64::from(block.count) > from_seq;
            let blocks = split(run.blocks).skip_while(|block| !SealedBlock::read(block).is_ok_and(is_new));
            return blocks.for_each(|block| self.write(block));
        }
        let mut excerpt = std::mem::take(&mut self.excerpt);
        match &self.subscription.selection {
            Some(selection) if self.subscription.is_private => {
                let (user, record) = (&self.subscription.user, (run.rows, run.commands, run.attribution));
                excerpt.fill_private(selection, user, record, |session| is_service_of(replica, user, session));
                self.write_excerpt(run.span, &excerpt);
            }
            Some(selection) if self.subscription.is_selective => {
                let commands = if recipients.exclude(selection, run) { &[] } else { run.commands };
                excerpt.fill(Some(selection), run.rows, commands, run.attribution);
                self.write_excerpt(run.span, &excerpt);
            }
            Some(selection) if !run.commands.is_empty() => {
                excerpt.fill_with_events(selection, run.rows, run.commands);
                self.write_events(run, &excerpt.rows, &excerpt.commands);
            }
            _ => {
                excerpt.fill(None, run.rows, if self.subscription.wants_commands { run.commands } else { &[] }, &[]);
                self.write_events(run, run.rows, &excerpt.commands);
            }
        }
        self.excerpt = excerpt;
    }

    fn write_events(&mut self, run: &ExecutedRun, rows: &[EventRow], commands: &[u8]) {
        if self.subscription.wants_attribution {
            self.write_marked(ATTRIBUTION_MARK, run.attribution);
        }
        self.write_marked(COMMANDS_MARK, commands);
        let version = self.subscription.schema_version;
        if version < SBE_SCHEMA_VERSION {
            let mut downgraded = std::mem::take(&mut self.downgraded);
            downgraded.clear();
            downgraded.extend(rows.iter().map(|row| downgrade_row(row, version)));
            self.write_pieces(run.span, &downgraded, run.terms);
            self.downgraded = downgraded;
        } else if rows.len() == run.rows.len() && rows.len() <= PIECE_ROWS {
            self.write(run.record);
        } else {
            self.write_pieces(run.span, rows, run.terms);
        }
    }

    fn write_excerpt(&mut self, span: Span, excerpt: &Excerpt) {
        let span = span.excerpt_from(self.skipped.take().unwrap_or(span).first_seq);
        if excerpt.rows.is_empty() {
            self.skipped = Some(span);
            return;
        }
        self.write_marked(ATTRIBUTION_MARK, &excerpt.attribution);
        self.write_marked(COMMANDS_MARK, &excerpt.commands);
        self.write_pieces(span, &excerpt.rows, &[]);
    }

    /// Advances the subscriber to `next_seq`, with an empty record.
    fn write_skipped(&mut self) {
        if let Some(span) = self.skipped.take() {
            self.write_pieces(span, &[], &[]);
        }
    }

    fn write_marked(&mut self, mark: &[u8], data: &[u8]) {
        let mut pieces = std::mem::take(&mut self.pieces);
        pieces.split_marked(mark, data, |message| self.write(message));
        self.pieces = pieces;
    }

    fn write_pieces(&mut self, span: Span, rows: &[EventRow], terms: &[InstrumentRow]) {
        let mut pieces = std::mem::take(&mut self.pieces);
        pieces.split_record(span, event_bytes(rows), terms, |message| self.write(message));
        self.pieces = pieces;
    }

    fn write(&mut self, message: &[u8]) {
        if self.outbox.refusal != 0 {
            return; // a later message would hide the gap
        }
        self.sent_bytes += message.len();
        let Some(tunnel) = &self.tunnel else { return self.outbox.send(message) };
        let mut tunnel = lock(tunnel);
        tunnel.offer(message, PIECE_BYTES); // no packet is pending, and the service ends a session whose tunnel breaks
        while let Some(packet) = tunnel.packet(PIECE_BYTES) {
            self.outbox.send(packet);
            tunnel.sent();
        }
    }

    fn flush(&mut self) {
        self.is_attached &= self.outbox.flush() && self.outbox.refusal == 0;
    }
}

/// Sends to a follower as blocks are executed. Until it is detached, nothing else may send on its publication.
pub struct LiveStream(Mutex<Stream>);

impl LiveStream {
    /// Sends a run. Returns false once the stream is detached.
    pub(super) fn deliver(&self, run: &ExecutedRun, replica: &Replica, recipients: &mut Recipients) -> bool {
        let stream = &mut *lock(&self.0);
        stream.is_attached = stream.is_attached && run.span.first_seq <= stream.next_seq && stream.may_send(replica);
        if stream.is_attached && run.span.next_seq > stream.next_seq {
            stream.send_run(run, replica, recipients);
            stream.next_seq = run.span.next_seq;
            stream.flush();
        }
        stream.is_attached
    }

    /// Creates a stream that continues at `next_seq`. It needs a quota before the first run.
    pub fn new(
        publication: Box<dyn Publication>,
        tunnel: Option<Arc<Mutex<Tunnel>>>,
        subscription: Subscription,
        next_seq: u64,
    ) -> Self {
        Self(Mutex::new(Stream {
            outbox: Outbox::new(publication),
            tunnel,
            subscription,
            next_seq,
            is_attached: true,
            sent_bytes: 0,
            quota_bytes: 0,
            checked_sessions: 0,
            pieces: Pieces::default(),
            excerpt: Excerpt::default(),
            downgraded: Vec::new(),
            skipped: None,
        }))
    }

    /// Returns the seq after the last that was sent or queued.
    pub fn next_seq(&self) -> u64 {
        lock(&self.0).next_seq
    }

    /// Returns true while the stream gets each run.
    pub fn is_attached(&self) -> bool {
        lock(&self.0).is_attached
    }

    /// Sends a message between two runs, such as a heartbeat.
    pub fn send(&self, message: &[u8]) {
        let mut stream = lock(&self.0);
        stream.write_skipped();
        stream.write(message);
        stream.flush();
    }

    /// Returns the bytes sent since the last call.
    pub fn take_sent_bytes(&self) -> usize {
        std::mem::take(&mut lock(&self.0).sent_bytes)
    }

    /// Allows this many bytes between two calls of [`LiveStream::take_sent_bytes`].
    pub fn set_quota(&self, quota_bytes: usize) {
        lock(&self.0).quota_bytes = quota_bytes;
    }

    /// Stops sending. Returns the unsent packets, which are already encrypted; `None` if the follower is gone.
    pub fn detach(&self) -> Option<Vec<Vec<u8>>> {
        let mut stream = lock(&self.0);
        stream.write_skipped();
        stream.flush();
        stream.is_attached = false;
        (stream.outbox.refusal == 0).then(|| stream.outbox.take_queue())
    }
}
