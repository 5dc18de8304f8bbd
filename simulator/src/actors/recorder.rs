//! The simulated recorders. Each reads the journal of one machine, and serves the real protocol from it: missed events,
//! streams and queries. The production encoders write the records; the decisions follow `recorder/replay/`.

pub mod query;
pub mod replay;
pub mod state;
mod stream;

use crate::actors::controls::body;
use crate::context::Context;
use crate::environment::transport::Socket;
use client::config::{MS_NS, SECOND_NS};
use engine::message;
use messages::follow_end::FollowEnd;
use messages::follow_request_codec;
use query::Query;
use replay::Replay;
use sequencer::log::frame::MessageHeader;
use state::{JOURNAL_ID, Journal};
use std::collections::VecDeque;
use stream::Stream;

/// The intervals of the heartbeats to a subscriber, and to any other reader.
const SUBSCRIBER_HEARTBEAT_NS: i64 = 150 * MS_NS;
const HEARTBEAT_NS: i64 = SECOND_NS;
/// The unread messages at which a connection has back pressure.
const WINDOW_MESSAGES: usize = 8;

/// A fault of a recorder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outage {
    /// The recorder is not running.
    Absent,
    /// Its connections stay open, but it reads and sends nothing.
    Stalled,
    /// The recorder responds, but has executed only this many of its journal's blocks.
    Lagging(usize),
}

enum Job {
    Stream(Box<Stream>),
    Query(Query),
}

/// A recorder's side of one connection.
pub struct RecorderConnection {
    replay: Replay,
    job: Option<Job>,
    unsent: VecDeque<Vec<u8>>,
    /// The time of the next heartbeat, on the clients' clock.
    heartbeat_ns: i64,
    /// The journal as of the last call of `serve`.
    pub journal: Journal,
    /// The length of the client's queue after that call, and true if the call has added to a stream or a response.
    unread: usize,
    has_sent: bool,
}

impl RecorderConnection {
    /// Accepts a connection.
    pub fn new(journal: Journal) -> Self {
        let (replay, job, unsent, heartbeat_ns, unread, has_sent) = Default::default();
        Self { replay, job, unsent, heartbeat_ns, journal, unread, has_sent }
    }

    /// Returns the virtual time at which a stream or a query needs a step. The link's timers cover the handshake and
    /// missed events.
    pub fn due_ns(&self, socket: &Socket, journal: Journal, context: &Context) -> i64 {
        let is_busy = self.job.is_some() || !self.unsent.is_empty();
        let has_news = is_busy && (journal != self.journal || socket.inbound.len() != self.unread);
        match &self.job {
            _ if has_news || self.has_sent || !socket.outbound.is_empty() => context.now_ns,
            Some(_) => context.now_ns + self.heartbeat_ns - context.client_clock_ns(),
            None => i64::MAX,
        }
    }

    /// Reads the client's requests, and sends the next messages.
    pub fn serve(&mut self, socket: &mut Socket, journal: Journal, context: &mut Context) {
        let is_current = journal.executed == journal.blocks && !journal.is_stale;
        if let Some(request) = self.replay.serve(socket, is_current.then(|| context.checker.session_log())) {
            self.heartbeat_ns = 0;
            self.job = Some(match MessageHeader::read(&request).map(|header| header.template) {
                Some(follow_request_codec::SBE_TEMPLATE_ID) => Job::Stream(Box::new(Stream::new(&request))),
                _ => Job::Query(Query::new(request)),
            });
        }
        self.journal = journal;
        let has_space = self.unsent.is_empty() && socket.inbound.len() < WINDOW_MESSAGES;
        if let Err((reason, seq)) = self.advance(has_space, context) {
            self.job = None;
            self.unsent.push_back(self.replay.end(reason, seq));
        }
        let count = self.unsent.len().min(WINDOW_MESSAGES.saturating_sub(socket.inbound.len()));
        socket.inbound.extend(self.unsent.drain(..count));
        (self.unread, self.has_sent) = (socket.inbound.len(), count > 0);
    }

    /// Queues the job's next messages, if the connection `has_space`. Fails with the end of the response.
    fn advance(&mut self, has_space: bool, context: &mut Context) -> Result<(), (FollowEnd, u64)> {
        let Self { job: Some(job), unsent, journal, heartbeat_ns, .. } = self else { return Ok(()) };
        let now_ns = context.client_clock_ns();
        let (log, mut interval_ns, mut next_seq) = (context.checker.committed_log(), HEARTBEAT_NS, None);
        let end_seq = log.end_of(journal.blocks);
        if let Job::Stream(stream) = job {
            stream.verify(*journal, log)?;
            next_seq = Some(stream.next_seq);
            interval_ns = if stream.is_subscriber { SUBSCRIBER_HEARTBEAT_NS } else { HEARTBEAT_NS };
        }
        if now_ns >= *heartbeat_ns {
            *heartbeat_ns = now_ns + interval_ns;
            // A stale recorder sends nothing to a reader that waits, so that it fails over.
            if has_space && (!journal.is_stale || next_seq.is_some_and(|seq| seq <= end_seq)) {
                if let Job::Stream(stream) = job {
                    stream.send_skipped(unsent);
                }
                unsent.push_back(heartbeat(next_seq.unwrap_or(0), end_seq));
            }
        }
        match job {
            Job::Stream(stream) if has_space => stream.send(*journal, WINDOW_MESSAGES, unsent, context),
            Job::Query(query) if has_space => return query.respond(*journal, unsent, context),
            _ => {}
        }
        Ok(())
    }
}

fn heartbeat(next_seq: u64, end_seq: u64) -> Vec<u8> {
    body(|bytes| {
        message!(follow_position_codec::FollowPositionEncoder, bytes, |position| {
            position.next_seq(next_seq).end_seq(end_seq).cluster(&JOURNAL_ID)
        })
    })
}
