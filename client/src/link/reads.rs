//! Runs a link's reads. One that needs a recorder waits for a free connection, for the recorders' addresses and for the
//! leader's seq, and then fetches its data.

mod timeouts;

use super::Link;
use crate::config::SECOND_NS;
use crate::error::Error;
use crate::handshake::correlation_id;
use crate::reader::barrier::Barriers;
use crate::reader::fetch::{Context, Fetch};
use crate::reader::replies::Replies;
use crate::reader::{Freshness, Kind, Output, Read, ReadError, ReadId, StreamStatus};
use crate::transport::{Connection, Transport};
use std::collections::{BTreeMap, VecDeque};
use std::task::Waker;

/// Maximum number of a link's concurrent reads that end. Each has a connection, which takes 24 MiB of shared memory.
const RUNNING_MAX: usize = 16;
/// Time for which a link that connects on demand stays with the members. Each connection costs them shared memory.
const LINGER_NS: i64 = 3 * SECOND_NS;
/// Interval at which such a link with a stream asks them for the recorders: the one in use may be the last that it
/// knows.
const REFRESH_INTERVAL_NS: i64 = 300 * SECOND_NS;

enum Stage<C> {
    /// The read waits for the addresses of recorders, or before that in [`Reads::queued`].
    Starting,
    /// It waits for the response to the state query with this correlation id.
    Barrier(u64),
    Fetching(Box<Fetch<C>>),
    Ended,
}

struct Entry<C> {
    read: Read,
    stage: Stage<C>,
    started_ns: i64,
    /// It is reported once, after the read's outputs.
    error: Option<ReadError>,
}

impl<C: Connection> Entry<C> {
    fn fetch(&self) -> Option<&Fetch<C>> {
        if let Stage::Fetching(fetch) = &self.stage { Some(fetch) } else { None }
    }

    fn is_ready(&self) -> bool {
        self.error.is_some() || self.read.has_output()
    }
}

/// A link's reads, and the requests that wait for replies.
pub(super) struct Reads<C> {
    entries: BTreeMap<ReadId, Entry<C>>,
    running: Vec<ReadId>,
    queued: VecDeque<ReadId>,
    pub barriers: Barriers,
    pub replies: Replies,
    /// The reads that look up replies, each with its tickets.
    pub lookups: Vec<(ReadId, Vec<ReadId>)>,
    /// False if no session has a stream of its replies.
    pub has_reply_streams: bool,
    wakers: BTreeMap<ReadId, Waker>,
    last_id: ReadId,
    /// Counts how often a read has become ready, or has ended.
    changes: u64,
    /// True if a read is connecting, or waits for something that may wake nobody.
    pub is_unsettled: bool,
    /// True if a handshake is likely to advance soon.
    pub expects_response: bool,
    /// Time until which the reads need the members.
    pub needs_node_until_ns: i64,
    next_refresh_ns: i64,
}

impl<C> Default for Reads<C> {
    fn default() -> Self {
        let (entries, running, queued, barriers, replies, lookups, wakers) = Default::default();
        Self {
            entries,
            running,
            queued,
            barriers,
            replies,
            lookups,
            has_reply_streams: false,
            wakers,
            last_id: 0,
            changes: 0,
            is_unsettled: false,
            expects_response: false,
            needs_node_until_ns: i64::MIN,
            next_refresh_ns: i64::MIN,
        }
    }
}

impl<C: Connection> Reads<C> {
    /// Returns true if frames of the node are awaited that are not events.
    #[inline]
    pub fn awaits_node(&self) -> bool {
        !(self.barriers.is_empty() && self.replies.is_empty())
    }

    #[inline]
    pub fn changes(&self) -> u64 {
        self.changes + self.barriers.changes
    }

    pub fn new_id(&mut self) -> ReadId {
        self.last_id += 1;
        self.last_id
    }

    /// Adds a read under a new id.
    pub fn insert(&mut self, id: ReadId, read: Read, now_ns: i64) {
        if read.is_stream() {
            self.running.push(id)
        } else {
            self.queued.push_back(id)
        }
        self.entries.insert(id, Entry { read, stage: Stage::Starting, started_ns: now_ns, error: None });
        self.is_unsettled = true;
    }

    pub fn notify(&mut self, id: ReadId) {
        self.changes += 1;
        if let Some(waker) = self.wakers.remove(&id) {
            waker.wake();
        }
    }

    /// Wakes the callers whose replies have arrived.
    #[inline]
    pub fn notify_replies(&mut self) {
        while let Some(id) = self.replies.ended.pop() {
            self.notify(id);
        }
    }

    /// Stops a read. Its outputs and its error remain.
    fn stop(&mut self, id: ReadId, error: Option<ReadError>) {
        let Some(entry) = self.entries.get_mut(&id) else { return };
        if let Stage::Barrier(correlation_id) = std::mem::replace(&mut entry.stage, Stage::Ended) {
            self.barriers.remove(correlation_id);
        }
        entry.error = error;
        self.running.retain(|other| *other != id);
        self.is_unsettled |= !self.queued.is_empty();
        self.notify(id);
    }

    pub fn remove(&mut self, id: ReadId) {
        self.wakers.remove(&id);
        self.stop(id, None);
        self.entries.remove(&id);
        self.replies.remove(id);
    }

    /// Returns the next output of a read, or its error.
    pub fn take(&mut self, id: ReadId) -> Result<Option<Output>, ReadError> {
        let Some(entry) = self.entries.get_mut(&id) else {
            return self.replies.take_result(id).transpose().map(|reply| reply.map(Output::Reply));
        };
        let is_refused = entry.error.is_some() && entry.read.as_stream().is_some_and(|stream| !stream.has_batches());
        match if is_refused { None } else { entry.read.take_output() } {
            None => entry.error.take().map_or(Ok(None), Err),
            output => Ok(output),
        }
    }

    /// Returns the reason why a read has no recorder, unless it has one.
    pub fn problem(&self, id: ReadId) -> Option<String> {
        self.entries.get(&id)?.fetch().filter(|fetch| !fetch.is_served()).map(Fetch::problem)
    }

    /// Fails all reads, because the link is closed.
    pub fn close(&mut self) {
        for id in [std::mem::take(&mut self.queued).into(), self.running.clone()].concat() {
            if self.entries.get(&id).is_some_and(|entry| !matches!(entry.stage, Stage::Ended)) {
                self.stop(id, Some(Error::Disconnected("the client was closed while it was reading".into()).into()));
            }
        }
        std::mem::take(&mut self.lookups).into_iter().for_each(|(id, _)| self.remove(id));
        (self.is_unsettled, self.expects_response) = (false, false);
    }

    /// Starts queued reads, as far as connections are free.
    fn dequeue(&mut self) {
        if self.queued.is_empty() {
            return;
        }
        let mut count = self.running.iter().filter(|id| !self.entries[id].read.is_stream()).count();
        while count < RUNNING_MAX
            && let Some(id) = self.queued.pop_front()
        {
            if self.entries.get(&id).is_some_and(|entry| matches!(entry.stage, Stage::Starting)) {
                self.running.push(id);
                count += 1;
            }
        }
    }
}

impl<T: Transport> Link<T> {
    /// Starts a read. It continues in the background, until [`Link::end_read`].
    pub fn start_read(&mut self, read: Read, now_ns: i64) -> Result<ReadId, Error> {
        if !self.is_open() {
            return Err(Error::NotConnected);
        }
        let id = self.reads.new_id();
        self.reads.insert(id, read, now_ns);
        self.advance_reads(now_ns);
        Ok(id)
    }

    /// Reads what has arrived for all reads, and wakes the wakers of those that become ready.
    pub fn poll_reads(&mut self, now_ns: i64) {
        self.read_all(now_ns);
        self.advance_reads(now_ns);
    }

    /// Returns true if [`Link::take_read`] has something. Otherwise it polls, and checks the read's timeout. A caller
    /// that waits must repeat this within [`READ_CHECK_NS`](crate::wait::READ_CHECK_NS), except for a reply.
    pub fn poll_read(&mut self, id: ReadId, now_ns: i64) -> bool {
        if self.is_read_ready(id) {
            return true;
        }
        let is_open = self.is_open();
        match self.reads.entries.get_mut(&id) {
            Some(Entry { stage: Stage::Ended, error, .. }) if !is_open => *error = Some(Error::NotConnected.into()),
            // A stream whose error was reported tries again.
            Some(Entry { read, stage: stage @ Stage::Ended, started_ns, .. }) if read.is_stream() => {
                (*stage, *started_ns) = (Stage::Starting, now_ns);
                self.reads.running.push(id);
            }
            _ => {}
        }
        self.poll_reads(now_ns);
        if !self.is_read_ready(id) {
            self.check_read_timeout(id, now_ns);
        }
        self.is_read_ready(id)
    }

    /// Returns true if [`Link::take_read`] has something.
    pub fn is_read_ready(&self, id: ReadId) -> bool {
        self.reads.entries.get(&id).map_or_else(|| self.reads.replies.has_result(id), Entry::is_ready)
    }

    /// Takes the next output of a read, if it has one. After an error a stream may be polled again, and continues where
    /// it has stopped; any other read has ended.
    pub fn take_read(&mut self, id: ReadId) -> Result<Option<Output>, ReadError> {
        self.reads.take(id)
    }

    /// Has `waker` woken once, when the read becomes ready or at once if it is. It runs within a call of this link,
    /// which it must not use.
    pub fn set_waker(&mut self, id: ReadId, waker: Waker) {
        if self.is_read_ready(id) { waker.wake() } else { _ = self.reads.wakers.insert(id, waker) }
    }

    /// Ends a read, and frees it.
    pub fn end_read(&mut self, id: ReadId) {
        self.reads.remove(id);
    }

    /// Returns a value that changes whenever a read becomes ready or ends; `None` if the link has no read.
    pub fn read_changes(&self) -> Option<u64> {
        (!self.reads.entries.is_empty()).then_some(self.reads.changes)
    }

    /// Returns the state of a stream.
    pub fn stream_status(&self, id: ReadId) -> Option<StreamStatus> {
        let entry = self.reads.entries.get(&id)?;
        let (Kind::Stream(stream), fetch) = (&entry.read.kind, entry.fetch()) else { return None };
        Some(stream.status(fetch.map(|it| it.channel.clone()).unwrap_or_default(), fetch.is_some_and(Fetch::is_served)))
    }

    /// Asks the recorder on `channel` first, from now on or from the time that a member names it, until it fails.
    /// Repeating the last call has no effect.
    pub fn prefer_recorder(&mut self, channel: &str) {
        self.recorders.set_hint(channel, &self.config);
    }

    /// Takes one step of every running read.
    #[inline]
    pub(super) fn advance_reads(&mut self, now_ns: i64) {
        if self.reads.is_unsettled || !(self.reads.running.is_empty() && self.reads.replies.is_empty()) {
            self.advance_each_read(now_ns);
        }
    }

    fn advance_each_read(&mut self, now_ns: i64) {
        self.start_lookups(now_ns);
        self.reads.dequeue();
        (self.reads.is_unsettled, self.reads.expects_response) = (false, false);
        let mut index = 0;
        while let Some(&id) = self.reads.running.get(index) {
            match self.advance_read(id, now_ns) {
                Some(result) => self.reads.stop(id, result.err()),
                None => index += 1,
            }
        }
        self.collect_replies(now_ns);
    }

    /// Returns the result of a read once it has ended.
    fn advance_read(&mut self, id: ReadId, now_ns: i64) -> Option<Result<(), ReadError>> {
        let (count, is_pending) = (self.recorders.count(&self.config), self.directory.awaits_recorders());
        let Self { reads, transport, recorders, config, .. } = self;
        let entry = reads.entries.get_mut(&id)?;
        let symbol = if let Kind::State { symbol, .. } = entry.read.kind { Some(symbol) } else { None };
        if count == 0 && symbol.is_none() {
            (reads.needs_node_until_ns, reads.is_unsettled) = (now_ns + LINGER_NS, true);
            return (!is_pending).then(|| Err(self.no_recorder_error(id)));
        }
        if let Stage::Starting = entry.stage {
            entry.stage = match (entry.read.freshness, config.is_cluster) {
                (Freshness::Node, _) | (Freshness::Cluster, true) => {
                    let correlation_id = correlation_id(transport);
                    reads.barriers.insert(correlation_id, symbol.unwrap_or_default());
                    Stage::Barrier(correlation_id)
                }
                _ => Stage::Fetching(Box::new(
                    Fetch::new(recorders, now_ns).with_long_timeouts(entry.read.has_long_timeouts),
                )),
            };
        }
        if let Stage::Barrier(correlation_id) = entry.stage {
            reads.needs_node_until_ns = now_ns + LINGER_NS;
            let leader = self.active.as_mut().map(|peer| (peer, self.connections));
            match (reads.barriers.poll(correlation_id, leader, config, now_ns)?, &mut entry.read.kind) {
                (Err(reason), Kind::State { .. }) => return Some(Err(Error::LogonRefused(reason).into())),
                (Err(reason), _) => return Some(Err(timeouts::node_refusal(reason))),
                (Ok(found), Kind::State { state, .. }) => return Some(Ok(_ = state.insert(found))),
                (Ok(found), Kind::Query(query)) => query.seq = found.seq,
                (Ok(_), _) => {}
            }
            entry.stage = Stage::Fetching(Box::new(Fetch::new(recorders, now_ns)));
        }
        let (was_ready, Stage::Fetching(fetch)) = (entry.is_ready(), &mut entry.stage) else { return None };
        let was_served = fetch.is_served();
        let end = fetch.poll(entry.read.exchange()?, Context { transport, recorders, config, now_ns });
        if let Some(result) = end.and_then(|end| entry.read.on_end(end, &fetch.channel)) {
            return Some(result);
        }
        let mut needs_addresses = fetch.is_searching(now_ns);
        if let Some(stream) = entry.read.as_stream() {
            stream.outage_start_ns.take_if(|_| fetch.is_served());
            if was_served && !fetch.is_served() {
                stream.interruption = Some(fetch.last_failure.clone());
            }
            if now_ns >= reads.next_refresh_ns {
                (needs_addresses, reads.next_refresh_ns) = (true, now_ns + REFRESH_INTERVAL_NS);
            }
        }
        if needs_addresses && config.learns_recorders && self.directory.is_learning {
            reads.needs_node_until_ns = now_ns + LINGER_NS;
        }
        reads.is_unsettled |= !fetch.is_in_flight() && fetch.full_since_ns().is_none();
        reads.expects_response |= fetch.expects_response(now_ns);
        if !was_ready && entry.is_ready() {
            reads.notify(id);
        }
        None
    }
}
