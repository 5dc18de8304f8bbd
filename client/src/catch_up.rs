//! Recovers the events that a session missed while it was not logged on, from a recorder. Events that no recorder has
//! are reported as a row of kind `EventsMissed`.

use crate::config::{Config, EVENTS_PER_POLL, SECOND_NS};
use crate::event_queue::EventQueue;
use crate::reader::fetch::{Context, DISCOVERY_TIMEOUT_NS, End, Exchange, Fetch, Heartbeat, Received};
use crate::reader::history::{self, Chunk};
use crate::reader::request::Challenge;
use crate::transport::{Connection, Transport};
use engine::rows::EventRow;
use messages::boolean::Boolean;
use messages::follow_end::FollowEnd;
use messages::missed_reason::MissedReason;
use sequencer::client::missed::{LastEvent, Missed};
use sequencer::client::rows::RowSink;

/// After a failed recorder discovery, the sessions of a shared link wait this long before trying again.
const DISCOVERY_BACKOFF_NS: i64 = 60 * SECOND_NS;
/// Time without a connection, per recorder, after which responses stop waiting for the missed events. It lets a
/// discovery end first.
const ABSENT_TIMEOUT_NS: i64 = DISCOVERY_TIMEOUT_NS + SECOND_NS / 2;
/// Replaces `ABSENT_TIMEOUT_NS` while a recorder is connected. On a busy machine its first events take seconds.
const STALLED_TIMEOUT_NS: i64 = 10 * SECOND_NS;
/// Time after which a session whose program does not poll gives up its connection.
const QUEUE_FULL_TIMEOUT_NS: i64 = SECOND_NS;
/// Maximum number of a link's concurrent catch-ups. The connection of each takes 24 MiB of shared memory.
const CONNECTIONS_MAX: usize = 8;

/// The state that the catch-ups of a link share.
#[derive(Default)]
pub struct CatchUps {
    /// The number of fetches in progress.
    pub fetches: usize,
    /// The reason that a recorder gave for refusing a session, until it is logged.
    pub refusal: Option<(u32, FollowEnd)>,
    /// Time before which no recorder is looked for.
    pub next_discovery_ns: i64,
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
    /// Set while the catch-up has one of the link's [`CONNECTIONS_MAX`] connections.
    fetch: Option<Fetch<C>>,
    /// The recorder's last heartbeat, which shows whether it makes progress.
    heartbeat: Heartbeat,
}

impl<C: Connection> CatchUp<C> {
    pub fn new(session: u32) -> Self {
        let (last, before_logon, failure, stalled_since_ns, last_step_ns, has_missed_copies) = Default::default();
        let (fetch, heartbeat) = Default::default();
        Self {
            session,
            last,
            before_logon,
            failure,
            stalled_since_ns,
            last_step_ns,
            has_missed_copies,
            fetch,
            heartbeat,
        }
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
        shared: &mut CatchUps,
        Context { transport, recorders, config, now_ns }: Context<impl Transport<Connection = C>>,
    ) -> bool {
        self.last = queue.gap_end().unwrap_or(self.before_logon.number);
        let (received, may_hold) = (queue.received(), may_hold && queue.len() < queue_limit);
        if !self.is_complete(queue) {
            self.advance(queue, queue_limit, shared, Context { transport, recorders, config, now_ns });
        }
        if !self.is_complete(queue) {
            let (has_events, count) = (queue.received() > received, recorders.count(config));
            if may_hold && !queue.is_holding() && self.is_stalled(has_events, count, config, now_ns) {
                queue.hold(self.session, self.before_logon, std::mem::take(&mut self.has_missed_copies));
            }
            return false;
        }
        if let Some(mut fetch) = self.fetch.take() {
            shared.fetches = shared.fetches.saturating_sub(1);
            fetch.release(true, recorders, now_ns);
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
        let is_absent = self.fetch.as_ref().is_some_and(|fetch| !fetch.is_subscribed());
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
        shared: &mut CatchUps,
        context: Context<impl Transport<Connection = C>>,
    ) {
        let Context { transport, recorders, config, now_ns } = context;
        if let Some(reason) = self.failure {
            return self.give_up(queue, reason);
        }
        if recorders.count(config) == 0 || self.fetch.is_none() && now_ns < shared.next_discovery_ns {
            return self.give_up(queue, MissedReason::NoRecorder);
        }
        let is_full = queue.len() >= queue_limit;
        if self.fetch.is_none() && !is_full && shared.fetches < CONNECTIONS_MAX {
            shared.fetches += 1;
            self.fetch = Some(Fetch::new(recorders, now_ns));
        }
        let Some(fetch) = &mut self.fetch else { return };
        let full_len = if is_full { 0 } else { queue.len() + EVENTS_PER_POLL };
        let mut gap = Gap { session: self.session, last: self.last, queue, full_len, heartbeat: &mut self.heartbeat };
        match fetch.poll(&mut gap, Context { transport, recorders, config, now_ns }) {
            Some(End::Ended(reason, event)) => self.on_end(reason, event, queue, shared),
            _ if fetch.full_since_ns().is_some_and(|since_ns| now_ns - since_ns > QUEUE_FULL_TIMEOUT_NS) => {
                self.pause()
            }
            _ if fetch.has_timed_out(config.reconnect_ns.max(DISCOVERY_TIMEOUT_NS), config, now_ns) => {
                shared.next_discovery_ns = if config.is_shared { now_ns + DISCOVERY_BACKOFF_NS } else { 0 };
                self.pause();
                self.give_up(queue, MissedReason::NoRecorder);
            }
            _ => {}
        }
    }

    fn on_end(&mut self, reason: FollowEnd, event: u64, queue: &mut EventQueue, shared: &mut CatchUps) {
        match reason {
            FollowEnd::Complete => {
                queue.set_last_received(LastEvent { epoch: 0, ..queue.last_received() });
                self.roll_back_to(self.last, queue);
            }
            FollowEnd::Rewound => self.roll_back_to(event.saturating_sub(1), queue),
            FollowEnd::Gone => self.skip_to(event.saturating_sub(1).min(self.last), queue, MissedReason::Gone),
            FollowEnd::Denied | FollowEnd::NotAllowed | FollowEnd::UnsupportedVersion | FollowEnd::Failed => {
                shared.refusal = Some((self.session, reason));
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

/// The exchange that fills a session's queue up to the event `last`.
struct Gap<'a> {
    session: u32,
    last: u64,
    queue: &'a mut EventQueue,
    /// The length of the queue at which this step ends.
    full_len: usize,
    heartbeat: &'a mut Heartbeat,
}

impl Exchange for Gap<'_> {
    fn request(&mut self, challenge: &Challenge) -> Option<Vec<u8>> {
        let LastEvent { number, epoch } = self.queue.last_received();
        let missed = Missed { first: number + 1, last: self.last, epoch };
        Some(history::request(self.session, missed, Boolean::False, challenge))
    }

    fn on_heartbeat(&mut self, heartbeat: Heartbeat) -> Received {
        if std::mem::replace(self.heartbeat, heartbeat) == heartbeat { Received::Nothing } else { Received::Progress }
    }

    fn on_message(&mut self, message: &[u8]) -> Received {
        let number = self.queue.last_received().number;
        let chunk = match Chunk::read(message, self.session, number + 1) {
            Ok(chunk) => chunk,
            Err(received) => return received,
        };
        self.queue.set_last_received(LastEvent { number, epoch: 0 });
        let mut sink = self.queue.recovery_sink(self.session);
        for row in chunk.rows {
            *sink.next_row() = EventRow::from_le_bytes(row);
            sink.commit();
        }
        Received::Data
    }

    fn is_full(&self) -> bool {
        self.queue.len() >= self.full_len
    }
}
