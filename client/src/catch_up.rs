//! Recovers the events that a session missed while it was not logged on, from a recorder. Events that no recorder has
//! are reported as a row of kind `EventsMissed`.

use crate::config::{Config, EVENTS_PER_POLL, MS_NS, NODE_SILENCE_NS, SECOND_NS};
use crate::event_queue::EventQueue;
use crate::handshake::{Handshake, Peer};
use crate::requests;
use crate::transport::{Connection, Endpoint, Status, Transport};
use engine::rows::EventRow;
use messages::follow_end::FollowEnd;
use messages::missed_reason::MissedReason;
use messages::{ReadBuf, challenge_codec, follow_ended_codec, follow_position_codec, session_events_codec};
use sequencer::client::missed::{LastEvent, Missed};
use sequencer::client::rows::RowSink;
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};

/// Timeout for finding a recorder if none is configured. One that has subscribed to the requests is found.
const DISCOVERY_TIMEOUT_NS: i64 = 2 * SECOND_NS;
/// After a failed recorder discovery, the sessions of a shared link wait this long before trying again.
const DISCOVERY_BACKOFF_NS: i64 = 60 * SECOND_NS;
/// Time without a connection after which the next of several recorders is tried. It doubles with each round, so that
/// slow recorders eventually have enough time.
const CONNECT_TIMEOUT_NS: i64 = 500 * MS_NS;
/// Time after which the next recorder is tried if the connected one sends no events.
const LAG_TIMEOUT_NS: i64 = 2 * SECOND_NS;
/// Time without a connection, per recorder, after which responses stop waiting for the missed events. It lets a
/// discovery end first.
const ABSENT_TIMEOUT_NS: i64 = DISCOVERY_TIMEOUT_NS + SECOND_NS / 2;
/// Replaces `ABSENT_TIMEOUT_NS` while a recorder is connected. On a busy machine its first events take seconds.
const STALLED_TIMEOUT_NS: i64 = 10 * SECOND_NS;
/// Delay before the next connection attempt.
const RETRY_DELAY_NS: i64 = 50 * MS_NS;
/// Time after which a session whose program does not poll gives up its connection.
const QUEUE_FULL_TIMEOUT_NS: i64 = SECOND_NS;
/// Maximum number of a link's concurrent recorder connections. Each takes 24 MiB of shared memory.
const CONNECTIONS_MAX: usize = 8;
/// Time for which a shared link keeps an idle connection for its next catch-up. A recorder closes it after 5 s.
const IDLE_TIMEOUT_NS: i64 = SECOND_NS;

/// The state that the catch-ups of a link share.
pub struct Recorders<C> {
    /// The index of the recorder to ask first.
    pub preferred: usize,
    /// True while the link uses its fallback.
    pub is_on_fallback: bool,
    /// The number of fetches in progress.
    pub fetches: usize,
    /// The reason that a recorder gave for refusing a session, until it is logged.
    pub refusal: Option<(u32, FollowEnd)>,
    next_discovery_ns: i64,
    /// The connections of completed catch-ups. Opening one takes far longer than most responses.
    idle: Vec<IdleConnection<C>>,
}

struct IdleConnection<C> {
    peer: Peer<C>,
    /// True if the end of its last response has not been read.
    awaits_end: bool,
    since_ns: i64,
}

impl<C> Default for Recorders<C> {
    fn default() -> Self {
        Self { preferred: 0, is_on_fallback: false, fetches: 0, refusal: None, next_discovery_ns: 0, idle: Vec::new() }
    }
}

impl<C> Recorders<C> {
    /// Closes the connections that have been idle for too long.
    pub fn close_idle(&mut self, now_ns: i64) {
        self.idle.retain(|idle| now_ns - idle.since_ns < IDLE_TIMEOUT_NS);
    }

    /// Forgets all that refers to the previous list of recorders.
    pub fn on_new_list(&mut self) {
        (self.preferred, self.next_discovery_ns) = (0, 0);
        self.idle.clear();
    }

    /// Takes an idle connection to `endpoint`. It closes the others that it finds, to stay within the limit.
    fn take_idle(&mut self, endpoint: Endpoint) -> Option<IdleConnection<C>> {
        std::iter::from_fn(|| self.idle.pop()).find(|idle| idle.peer.handshake.endpoint == endpoint)
    }

    /// Returns the number of recorders on the current path. On the fallback, the gateway chooses one.
    fn count(&self, config: &Config) -> usize {
        if self.is_on_fallback {
            usize::from(config.recorders > 0 || config.uses_default_recorder)
        } else {
            config.recorders
        }
    }
}

/// The link's resources for one step of a catch-up.
pub struct Context<'a, T: Transport> {
    pub transport: &'a mut T,
    pub recorders: &'a mut Recorders<T::Connection>,
    pub config: &'a Config,
    pub now_ns: i64,
}

/// One session's catch-up. It continues from the last event in the session's queue.
pub struct CatchUp<C> {
    session: u32,
    /// The last event of the gap that is being recovered. Earlier logons may have left gaps too.
    last: u64,
    /// The last event before the current logon.
    before_logon: LastEvent,
    /// Set once a gap was given up, so that the later ones do not wait again.
    failure: Option<MissedReason>,
    /// Start of the current wait for events.
    stalled_since_ns: i64,
    /// Time of the last step at which the queue had space.
    last_step_ns: Option<i64>,
    /// True if drop copies were missed too, which cannot be recovered.
    has_missed_copies: bool,
    fetch: Option<Fetch<C>>,
}

/// The state of a catch-up that holds one of the link's [`CONNECTIONS_MAX`] recorder connections.
struct Fetch<C> {
    peer: Option<Peer<C>>,
    /// True until the connection has delivered the end of the previous session's response. A recorder would ignore a
    /// request before that.
    awaits_end: bool,
    is_requested: bool,
    /// True while a recorder is subscribed to the connection. Its response stream may take long to allocate.
    is_subscribed: bool,
    recorder: usize,
    started_ns: i64,
    /// Earliest time of the next connection attempt.
    reconnect_at_ns: i64,
    /// Time of the last events, or of the change to this recorder.
    waiting_since_ns: i64,
    /// Time at which the events are reported as missed, unless a recorder makes progress.
    deadline_ns: i64,
    timeouts: u32,
    /// The recorders that lack the events, as a bit set.
    recorders_without_events: u64,
    /// The recorder's last position, which shows whether it makes progress.
    position: (u64, u64),
    /// Time at which the session's queue became full. The timeouts are paused until it has space again.
    full_since_ns: Option<i64>,
}

/// The effect of a recorder's message.
#[derive(PartialEq, Eq)]
enum Received {
    Nothing,
    Progress,
    Events,
    Ended(FollowEnd, u64),
    Invalid,
}

impl<C: Connection> CatchUp<C> {
    pub fn new(session: u32) -> Self {
        let (last, before_logon, failure, stalled_since_ns, last_step_ns, has_missed_copies) = Default::default();
        Self { session, last, before_logon, failure, stalled_since_ns, last_step_ns, has_missed_copies, fetch: None }
    }

    /// Returns true if the catch-up is connecting to a recorder, or reading from one.
    pub fn is_fetching(&self) -> bool {
        self.fetch.is_some()
    }

    /// Takes one step, unless the queue holds `queue_limit` events. Returns true once the queue has all events before
    /// the logon, or a report of their loss. If `may_hold`, a stall makes the queue hold the new events.
    pub fn poll(
        &mut self,
        queue: &mut EventQueue,
        queue_limit: usize,
        may_hold: bool,
        Context { transport, recorders, config, now_ns }: Context<impl Transport<Connection = C>>,
    ) -> bool {
        self.last = queue.gap_end().unwrap_or(self.before_logon.number);
        let (received, may_hold) = (queue.received(), may_hold && queue.len() < queue_limit);
        if !self.is_complete(queue) {
            self.advance(queue, queue_limit, Context { transport, recorders, config, now_ns });
        }
        if !self.is_complete(queue) {
            let (has_events, count) = (queue.received() > received, recorders.count(config));
            if may_hold && !queue.is_holding() && self.is_stalled(has_events, count, config, now_ns) {
                queue.hold(self.session, self.before_logon, std::mem::take(&mut self.has_missed_copies));
            }
            return false;
        }
        if let Some(mut fetch) = self.fetch.take() {
            recorders.fetches = recorders.fetches.saturating_sub(1);
            fetch.release(true, recorders, config, now_ns);
        }
        self.stalled_since_ns = now_ns;
        let is_complete = queue.close_gap();
        if is_complete && self.has_missed_copies {
            queue.push_missed(self.session, 0, MissedReason::Copies);
        }
        is_complete
    }

    /// Notes a step, and returns true if no events have come for so long that responses must not wait for them.
    fn is_stalled(&mut self, has_events: bool, recorders: usize, config: &Config, now_ns: i64) -> bool {
        let was_paused = self.last_step_ns.replace(now_ns).is_none_or(|last_ns| now_ns - last_ns > SECOND_NS);
        if has_events || was_paused {
            self.stalled_since_ns = now_ns;
        }
        let is_absent = self.fetch.as_ref().is_some_and(|fetch| !fetch.is_subscribed);
        let timeout_ns = if is_absent { ABSENT_TIMEOUT_NS * recorders as i64 } else { STALLED_TIMEOUT_NS };
        now_ns - self.stalled_since_ns > timeout_ns.min(config.timeout_ns / 2)
    }

    /// Returns true if nothing is left to recover. A non-zero epoch means that a recorder must still confirm that no
    /// crash has rolled back events that the program has already received.
    fn is_complete(&self, queue: &EventQueue) -> bool {
        queue.last_received() == LastEvent { number: self.last, epoch: 0 }
    }

    fn advance(
        &mut self,
        queue: &mut EventQueue,
        queue_limit: usize,
        context: Context<impl Transport<Connection = C>>,
    ) {
        let Context { transport, recorders, config, now_ns } = context;
        if let Some(reason) = self.failure {
            return self.give_up(queue, reason);
        }
        if recorders.count(config) == 0 || self.fetch.is_none() && now_ns < recorders.next_discovery_ns {
            return self.give_up(queue, MissedReason::NoRecorder);
        }
        let is_full = queue.len() >= queue_limit;
        if self.fetch.is_none() && !is_full && recorders.fetches < CONNECTIONS_MAX {
            recorders.fetches += 1;
            self.fetch = Some(Fetch::new(recorders.preferred, config, now_ns));
        }
        let Some(fetch) = &mut self.fetch else { return };
        if is_full {
            if now_ns - *fetch.full_since_ns.get_or_insert(now_ns) > QUEUE_FULL_TIMEOUT_NS {
                self.fetch = None;
            }
            return;
        }
        let paused_ns = fetch.full_since_ns.take().map_or(0, |since_ns| now_ns - since_ns);
        (fetch.waiting_since_ns, fetch.deadline_ns) =
            (fetch.waiting_since_ns + paused_ns, fetch.deadline_ns.saturating_add(paused_ns));
        match fetch.poll(self.session, self.last, queue, Context { transport, recorders, config, now_ns }) {
            Some((reason, event)) => self.on_end(reason, event, queue, recorders),
            None if fetch.has_timed_out(config, now_ns) => {
                fetch.peer = None;
                recorders.next_discovery_ns = if config.is_shared { now_ns + DISCOVERY_BACKOFF_NS } else { 0 };
                self.give_up(queue, MissedReason::NoRecorder);
            }
            None => {}
        }
    }

    fn on_end(&mut self, reason: FollowEnd, event: u64, queue: &mut EventQueue, recorders: &mut Recorders<C>) {
        match reason {
            FollowEnd::Complete => {
                queue.set_last_received(LastEvent { epoch: 0, ..queue.last_received() });
                self.roll_back_to(self.last, queue);
            }
            FollowEnd::Rewound => self.roll_back_to(event.saturating_sub(1), queue),
            FollowEnd::Gone => self.skip_to(event.saturating_sub(1).min(self.last), queue, MissedReason::Gone),
            FollowEnd::Denied | FollowEnd::NotAllowed | FollowEnd::UnsupportedVersion | FollowEnd::Failed => {
                recorders.refusal = Some((self.session, reason));
                self.give_up(queue, MissedReason::Refused);
            }
            _ => {}
        }
    }

    /// Reports that the events after `number` were lost in a crash, if the program has any.
    fn roll_back_to(&self, number: u64, queue: &mut EventQueue) {
        if let Some(count @ 1..) = queue.last_received().number.checked_sub(number) {
            queue.push_missed(self.session, count, MissedReason::TakenBack);
            queue.set_last_received(LastEvent { number, epoch: 0 });
        }
    }

    /// Reports that the events through `number` cannot be recovered, if the program lacks any.
    fn skip_to(&self, number: u64, queue: &mut EventQueue, reason: MissedReason) {
        if let Some(count @ 1..) = number.checked_sub(queue.last_received().number) {
            queue.push_missed(self.session, count, reason);
            queue.set_last_received(LastEvent { number, epoch: 0 });
        }
    }

    fn give_up(&mut self, queue: &mut EventQueue, reason: MissedReason) {
        self.failure = Some(reason);
        self.roll_back_to(self.last, queue);
        self.skip_to(self.last, queue, reason);
        queue.set_last_received(LastEvent { number: self.last, epoch: 0 });
    }

    /// Sets the last event to recover, after a logon.
    pub fn restart(&mut self, before_logon: LastEvent, has_missed_copies: bool) {
        (self.before_logon, self.failure, self.last_step_ns, self.fetch) = (before_logon, None, None, None);
        self.has_missed_copies |= has_missed_copies;
    }

    /// Closes the connection to the recorder until the next poll.
    pub fn pause(&mut self) {
        self.fetch = None;
    }
}

/// Returns the time without progress after which a catch-up gives up on a known recorder.
fn progress_timeout_ns(config: &Config) -> i64 {
    config.reconnect_ns.max(DISCOVERY_TIMEOUT_NS)
}

impl<C: Connection> Fetch<C> {
    fn new(recorder: usize, config: &Config, now_ns: i64) -> Self {
        Self {
            peer: None,
            awaits_end: false,
            is_requested: false,
            is_subscribed: false,
            recorder,
            started_ns: now_ns,
            reconnect_at_ns: now_ns,
            waiting_since_ns: now_ns,
            deadline_ns: now_ns
                + if config.uses_default_recorder { DISCOVERY_TIMEOUT_NS } else { progress_timeout_ns(config) },
            timeouts: 0,
            recorders_without_events: 0,
            position: (0, 0),
            full_since_ns: None,
        }
    }

    fn has_timed_out(&self, config: &Config, now_ns: i64) -> bool {
        now_ns > self.deadline_ns && !(self.is_subscribed && now_ns <= self.started_ns + progress_timeout_ns(config))
    }

    /// Passes the connection on to the link's next catch-up, once the response has all its events.
    fn release(&mut self, awaits_end: bool, recorders: &mut Recorders<C>, config: &Config, now_ns: i64) {
        if let Some(peer) = self.peer.take().filter(|_| config.is_shared && self.is_requested) {
            recorders.idle.push(IdleConnection { peer, awaits_end, since_ns: now_ns });
        }
    }

    /// Reads the messages that have arrived. Returns the one that ends the response.
    fn receive(
        &mut self,
        session: u32,
        queue: &mut EventQueue,
        recorders: &mut Recorders<C>,
        config: &Config,
        now_ns: i64,
    ) -> Option<Received> {
        let (Peer { connection, handshake }, mut end) = (self.peer.as_mut()?, None);
        let full_len = queue.len() + EVENTS_PER_POLL;
        connection.poll(|message| {
            if end.is_some() || queue.len() >= full_len {
                return false;
            }
            handshake.silent_ns = 0;
            match read_message(message, session, handshake, &mut self.position, queue) {
                Received::Nothing => {}
                Received::Progress => self.deadline_ns = now_ns + progress_timeout_ns(config),
                Received::Events => {
                    (self.deadline_ns, self.waiting_since_ns) = (now_ns + progress_timeout_ns(config), now_ns);
                    recorders.preferred = self.recorder;
                }
                Received::Ended(FollowEnd::Complete, _) if self.awaits_end => self.awaits_end = false,
                _ if self.awaits_end => end = Some(Received::Invalid),
                ended => end = Some(ended),
            }
            true
        });
        end
    }

    /// Connects, requests and reads. Returns the end of a response: its reason, and the event that it names.
    fn poll(
        &mut self,
        session: u32,
        last: u64,
        queue: &mut EventQueue,
        Context { transport, recorders, config, now_ns }: Context<impl Transport<Connection = C>>,
    ) -> Option<(FollowEnd, u64)> {
        if now_ns < self.reconnect_at_ns {
            return None;
        }
        let count = recorders.count(config);
        let endpoint =
            if recorders.is_on_fallback { Endpoint::FallbackRecorder } else { Endpoint::Recorder(self.recorder) };
        if self.peer.is_none() {
            let idle = recorders.take_idle(endpoint);
            self.awaits_end = idle.as_ref().is_some_and(|idle| idle.awaits_end);
            self.peer = Some(idle.map_or_else(|| Peer::open(transport, endpoint, now_ns), |idle| idle.peer));
        }
        let end = self.receive(session, queue, recorders, config, now_ns);
        let peer = self.peer.as_mut()?;
        let Peer { connection, handshake } = &mut *peer;
        if let (Some(nonce), false) = (handshake.nonce, self.is_requested || self.awaits_end || end.is_some()) {
            let LastEvent { number, epoch } = queue.last_received();
            let missed = Missed { first: number + 1, last, epoch };
            connection.push_message(&requests::events(handshake.correlation_id, session, missed, config, &nonce));
            self.is_requested = true;
            self.deadline_ns = self.deadline_ns.max(self.started_ns + progress_timeout_ns(config));
        }
        let status = peer.maintain(transport, false, now_ns);
        let is_connected = matches!(status, Status::Sending | Status::Connected);
        let timeout_ns =
            (if is_connected { LAG_TIMEOUT_NS } else { CONNECT_TIMEOUT_NS }) << (self.timeouts / count as u32).min(8);
        let is_overdue = count > 1 && now_ns - self.waiting_since_ns > timeout_ns;
        let is_silent = (self.is_requested || self.awaits_end) && peer.handshake.silent_ns > NODE_SILENCE_NS;
        let is_lost = is_silent || matches!(status, Status::Failed(_));
        let is_kept = end.is_none() && !is_overdue && !is_lost;
        self.is_subscribed = is_kept && is_connected;
        if is_kept {
            return None;
        }
        if matches!(end, Some(Received::Ended(FollowEnd::Complete, _))) {
            self.release(false, recorders, config, now_ns);
        }
        let bit = 1 << (self.recorder % 64);
        let (end, tries_next_recorder) = match end {
            Some(Received::Ended(FollowEnd::Gone | FollowEnd::Failed, _))
                if count > 1 && self.recorders_without_events & bit == 0 =>
            {
                self.recorders_without_events |= bit;
                (None, true)
            }
            Some(Received::Ended(reason, event)) => {
                (Some((reason, event)), matches!(reason, FollowEnd::Stopping | FollowEnd::TooMany))
            }
            _ => (None, true),
        };
        self.timeouts += u32::from(is_overdue);
        self.recorder = (self.recorder + usize::from(tries_next_recorder)) % count;
        (self.peer, self.is_requested, self.reconnect_at_ns, self.waiting_since_ns) =
            (None, false, now_ns + RETRY_DELAY_NS, now_ns);
        end
    }
}

/// Reads one message of a recorder, and appends its events to `queue`.
fn read_message(
    message: &[u8],
    session: u32,
    handshake: &mut Handshake,
    position: &mut (u64, u64),
    queue: &mut EventQueue,
) -> Received {
    let Some(header) = MessageHeader::read(message) else { return Received::Nothing };
    let Some((root, rest)) = message.split_at_checked(MESSAGE_HEADER_BYTES + usize::from(header.block_length)) else {
        return Received::Invalid;
    };
    let buffer = ReadBuf::new(root);
    match (header.template, header.block_length) {
        (challenge_codec::SBE_TEMPLATE_ID, _) if !handshake.on_challenge(root) => Received::Invalid,
        (follow_position_codec::SBE_TEMPLATE_ID, 16..) => {
            let fields =
                follow_position_codec::FollowPositionDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
            let new = (fields.next_seq(), fields.end_seq());
            if std::mem::replace(position, new) == new { Received::Nothing } else { Received::Progress }
        }
        (follow_ended_codec::SBE_TEMPLATE_ID, follow_ended_codec::SBE_BLOCK_LENGTH..) => {
            let fields = follow_ended_codec::FollowEndedDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
            Received::Ended(fields.reason(), fields.seq())
        }
        (session_events_codec::SBE_TEMPLATE_ID, 32..) => {
            let fields = session_events_codec::SessionEventsDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
            let (number, (rows, [])) = (queue.last_received().number, rest.as_chunks()) else {
                return Received::Invalid;
            };
            let is_next = (fields.session(), fields.first_event()) == (session, number + 1);
            if !is_next || fields.row_bytes() as usize != size_of::<EventRow>() || crc32c::crc32c(rest) != fields.crc()
            {
                return Received::Invalid;
            }
            queue.set_last_received(LastEvent { number, epoch: 0 });
            let mut sink = queue.recovery_sink(session);
            for row in rows {
                *sink.next_row() = EventRow::from_le_bytes(row);
                sink.commit();
            }
            Received::Events
        }
        _ => Received::Nothing,
    }
}
