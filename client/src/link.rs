//! A link: sessions that share one connection to the leader. A client is a link with one session.
//!
//! Its owner calls [`Link::do_work`] periodically. That keeps the connection and the logons alive whatever the program
//! does. The program's own calls are in `commands`, `events`, `reads` and `replies`, and never wait.

mod commands;
mod discovery;
mod events;
mod idling;
mod ingress;
mod logons;
mod presence;
mod reads;
mod replies;

use crate::catch_up::CatchUps;
use crate::config::{Claim, Config, EVENTS_PER_POLL, MS_NS};
use crate::connector::{Connector, ELECTION_NS};
use crate::directory::Directory;
use crate::error::{Error, snake_case};
use crate::event_queue::SpareMemory;
use crate::handshake::Peer;
use crate::reader::fetch::{Context, Recorders};
use crate::session::{Session, State};
use crate::transport::{Connection, Endpoint, Status, Transport};
use prefetch::{LINE_BYTES, prefetch_address_to_write};
use sequencer::client::missed::LastEvent;
use sequencer::collections::by_session::BySession;
use sequencer::ingress::credentials::Credential;
use sequencer::node::responses::FlushState;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The interval of [`Link::do_work`] while nothing is in progress.
pub const IDLE_INTERVAL_NS: i64 = 10 * MS_NS;
/// The interval of [`Link::do_work`] that suffices while [`Link::is_quiet`].
pub const QUIET_INTERVAL_NS: i64 = 100 * MS_NS;
/// The interval of [`Link::do_work`] during a handshake, a failover, a catch-up or back pressure.
const BUSY_INTERVAL_NS: i64 = MS_NS;
/// Time without a [`Link::do_work`] after which the program's calls do the periodic work themselves.
const OVERDUE_NS: i64 = 5 * IDLE_INTERVAL_NS;
/// Replaces `OVERDUE_NS` during a failover, so that the program's calls find the new leader before the next `do_work`.
const FAILOVER_OVERDUE_NS: i64 = BUSY_INTERVAL_NS / 4;
/// A tick visits every session, in about a hundredth of this time each. So a link with thousands of them ticks less
/// often, down to the rate of a quiet link.
const TICK_NS_PER_SESSION: i64 = 10_000;
/// Fragments in one read beyond which the node is sending more than heartbeats.
const HEARTBEATS_MAX: usize = 2;
const NOTICES_MAX: usize = 64;
/// How far ahead sessions are prefetched, in a message or in the ready queue.
const PREFETCH_SESSIONS: usize = 8;

/// The index of a session in its link.
pub type Slot = usize;

/// An entry for the program's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// The link has changed to its fallback, and tries UDP again after this time.
    FellBack(i64),
    /// The link has returned to UDP.
    ReturnedToUdp,
    /// A recorder has refused to replay this session's events, for this reason.
    RecorderRefused(u32, String),
}

/// The state machine of a connection and its sessions.
pub struct Link<T: Transport> {
    /// The connection that the sessions use.
    active: Option<Peer<T::Connection>>,
    /// The connection that was active before a change between UDP and the fallback. It stays open until the session has
    /// logged on over the new one, because closing it may trigger cancel-on-disconnect.
    previous: Option<Peer<T::Connection>>,
    /// `None` while the link is closed.
    pub(crate) connector: Option<Connector<T::Connection>>,
    directory: Directory,
    /// Increases whenever [`Link::addresses`] may have changed.
    pub address_changes: u64,
    sessions: Sessions<T::Connection>,
    recorders: Recorders<T::Connection>,
    /// The sessions that recover missed events.
    catching_up: BTreeSet<Slot>,
    catch_ups: CatchUps,
    reads: reads::Reads<T::Connection>,
    /// True while a link that connects on demand has no use for the members.
    is_dormant: bool,
    /// The transport.
    pub transport: T,
    pub(crate) config: Config,
    spare_memory: SpareMemory,
    /// The number of connections that the link has used.
    pub connections: u64,
    /// False if responses wait for missed events even while the recorder is away.
    pub has_early_outcomes: bool,
    /// Entries for the program's log, which the owner takes.
    pub notices: Vec<Notice>,
    /// True from a failed reconnect of an unshared link until the program's next call, so that old commands are not
    /// resent without the program's knowledge.
    is_suspended: bool,
    /// Time of the program's first [`Link::poll_ready`] without a connection.
    outage_start_ns: Option<i64>,
    /// Time of the last [`Link::do_work`] with a connection.
    last_connected_ns: Option<i64>,
    last_work_ns: i64,
    last_tick_ns: i64,
    /// Time at which the program last read the connection.
    last_read_ns: i64,
    /// True if the last [`Link::do_work`] has asked for the short interval.
    is_busy: bool,
    /// True if a command was sent, or events were left for [`Link::do_work`] to read, since the last tick.
    has_traffic: bool,
    /// Time of the last tick that found traffic, or a command without a response.
    last_traffic_ns: i64,
    leader_wait: presence::LeaderWait,
}

/// The sessions, and the indexes that route frames to them.
struct Sessions<C> {
    all: Vec<Option<Session<C>>>,
    free: Vec<Slot>,
    /// Maps the id of each session that is logged on over the active connection to its slot plus 1.
    routes: BySession,
    /// The logons that await a response, by correlation id.
    requests: BTreeMap<u64, Slot>,
    /// The sessions that are logging on.
    logging_on: BTreeSet<Slot>,
    ready: VecDeque<Slot>,
    /// The free slots that are still in `ready`, where removing one would take a search.
    ready_but_free: BTreeSet<Slot>,
    /// Set if the node runs an early release that does not address drop copies: every event goes to this slot.
    sole_slot: Option<Slot>,
    /// The bytes in all inboxes, as of the last tick plus those added since.
    unread_bytes: usize,
    /// Time at which the node denied the proof of a new key. The proof is repeated, because the node may reload later.
    key_denied_ns: Option<i64>,
    /// Counts how often a session has changed its state or become ready.
    changes: u64,
}

impl<C: Connection> Sessions<C> {
    #[inline]
    fn get(&mut self, slot: Slot) -> &mut Session<C> {
        self.all[slot].as_mut().expect("the slot is occupied")
    }

    #[inline]
    fn route(&self, session: u32) -> Option<Slot> {
        (self.routes.get(session) as usize).checked_sub(1)
    }

    /// Begins to load a session into the cache. With thousands of sessions, each access would otherwise be a miss.
    #[inline]
    fn prefetch(&self, slot: Slot) {
        let start = std::ptr::from_ref(&self.all[slot]).cast::<u8>();
        for offset in (0..size_of::<Session<C>>()).step_by(LINE_BYTES) {
            prefetch_address_to_write(start.wrapping_add(offset));
        }
    }

    #[inline]
    fn mark_ready(&mut self, slot: Slot) {
        self.changes += 1;
        if !std::mem::replace(&mut self.get(slot).is_ready, true) {
            self.ready.push_back(slot);
        }
    }

    /// Puts a session into a state in which it is not logged on, and gets no frames.
    fn set_state(&mut self, slot: Slot, state: State) {
        self.changes += 1;
        let session = self.get(slot);
        let (id, before) = (session.claim.session, std::mem::replace(&mut session.state, state));
        let is_logging_on = session.is_logging_on();
        session.is_resuming &= is_logging_on;
        if let State::Requested { correlation_id, .. } = before {
            self.requests.remove(&correlation_id);
        }
        if self.route(id) == Some(slot) {
            self.routes.replace(id, 0);
        }
        self.sole_slot = self.sole_slot.filter(|sole_slot| *sole_slot != slot);
        match is_logging_on {
            true => self.logging_on.insert(slot),
            false => self.logging_on.remove(&slot),
        };
    }
}

impl<T: Transport> Link<T> {
    /// Creates a closed link.
    pub fn new(config: Config, transport: T) -> Self {
        let (all, free, routes, requests, logging_on, ready) = Default::default();
        Self {
            active: None,
            previous: None,
            connector: None,
            directory: Directory::new(&config),
            address_changes: 0,
            sessions: Sessions {
                all,
                free,
                routes,
                requests,
                logging_on,
                ready,
                ready_but_free: BTreeSet::new(),
                sole_slot: None,
                unread_bytes: 0,
                key_denied_ns: None,
                changes: 0,
            },
            recorders: Recorders::default(),
            catching_up: BTreeSet::new(),
            catch_ups: CatchUps::default(),
            reads: reads::Reads::default(),
            is_dormant: config.connects_on_demand,
            transport,
            config,
            spare_memory: SpareMemory::default(),
            connections: 0,
            has_early_outcomes: true,
            notices: Vec::new(),
            is_suspended: false,
            outage_start_ns: None,
            last_connected_ns: None,
            last_work_ns: 0,
            last_tick_ns: 0,
            last_read_ns: 0,
            is_busy: false,
            has_traffic: false,
            last_traffic_ns: 0,
            leader_wait: presence::LeaderWait::default(),
        }
    }

    /// Returns the link's settings.
    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Begins to connect.
    pub fn open(&mut self, now_ns: i64) {
        self.connector.get_or_insert_with(|| Connector::new(&self.config, now_ns));
        (self.is_suspended, self.outage_start_ns, self.last_work_ns) = (false, None, now_ns);
        self.directory.connected_ns = now_ns;
        self.update_routes();
    }

    /// Closes all sessions, reads and connections, without waiting for responses.
    pub fn close(&mut self) {
        for slot in self.slots().collect::<Vec<_>>() {
            self.close_session(slot);
        }
        (self.active, self.previous, self.connector) = (None, None, None);
        self.reads.close();
        (self.recorders, self.catch_ups) = Default::default();
    }

    /// Returns true between [`Link::open`] and [`Link::close`].
    pub fn is_open(&self) -> bool {
        self.connector.is_some()
    }

    /// Returns true if the link has a connection, and no session is still logging on again after a reconnect.
    pub fn is_connected(&self) -> bool {
        self.active.is_some() && self.sessions.logging_on.iter().all(|slot| !self.session(*slot).is_resuming)
    }

    /// Returns the current or most recent endpoint.
    pub fn endpoint(&self) -> Option<Endpoint> {
        self.connector.as_ref()?.chosen
    }

    /// Returns the active connection.
    #[inline]
    pub fn connection(&self) -> Option<&T::Connection> {
        self.active.as_ref().map(|peer| &peer.connection)
    }

    /// Adds a closed session. `last_event` is the last event that the program has; `None` for new events only.
    pub fn add_session(&mut self, claim: Claim, last_event: Option<LastEvent>) -> Slot {
        let Sessions { all, free, ready_but_free, .. } = &mut self.sessions;
        let slot = free.pop().unwrap_or(all.len());
        all.resize_with(all.len().max(slot + 1), || None);
        all[slot].insert(Session::new(claim, last_event)).is_ready = ready_but_free.remove(&slot);
        slot
    }

    /// Sets the API keys or the FIX client that a gateway's session names in its later logons.
    pub fn set_credentials(&mut self, slot: Slot, credentials: &[Credential]) {
        self.sessions.get(slot).credentials = credentials.into();
    }

    /// Adds a closed session whose owner recovers missed events itself. After each logon the session is ready, but has
    /// no events of that logon until [`Link::take_logon`].
    pub fn add_session_without_catch_up(&mut self, claim: Claim) -> Slot {
        let slot = self.add_session(claim, None);
        self.sessions.get(slot).is_catch_up_enabled = false;
        slot
    }

    /// Closes a session and frees its slot.
    pub fn remove_session(&mut self, slot: Slot) {
        self.end_logon(slot);
        if self.sessions.all[slot].take().is_some_and(|session| session.is_ready) {
            self.sessions.ready_but_free.insert(slot);
        }
        self.sessions.free.push(slot);
    }

    /// Returns a session.
    #[inline]
    pub fn session(&self, slot: Slot) -> &Session<T::Connection> {
        self.sessions.all[slot].as_ref().expect("the slot is occupied")
    }

    #[inline]
    pub(crate) fn session_mut(&mut self, slot: Slot) -> &mut Session<T::Connection> {
        self.sessions.get(slot)
    }

    /// Returns the slots of all sessions.
    pub fn slots(&self) -> impl Iterator<Item = Slot> {
        self.sessions.all.iter().enumerate().filter_map(|(slot, session)| session.as_ref().map(|_| slot))
    }

    /// Does the periodic work, and returns the time after which to call it again.
    pub fn do_work(&mut self, now_ns: i64) -> i64 {
        self.last_work_ns = now_ns;
        if !self.is_open() {
            return IDLE_INTERVAL_NS;
        }
        let is_program_idle = now_ns - self.last_read_ns >= BUSY_INTERVAL_NS;
        if is_program_idle {
            self.has_traffic |= self.read(None, now_ns) > HEARTBEATS_MAX;
        }
        self.transport.do_work(now_ns); // after the read, because it may close the streams
        if self.config.connects_on_demand {
            self.follow_demand(now_ns);
        }
        if !self.is_dormant {
            self.maintain_connection(now_ns);
            self.learn_addresses(now_ns); // before the logons, so that the recorders are known before any catch-up
        }
        if self.active.is_some() {
            self.last_connected_ns = Some(now_ns);
        }
        self.maintain_logons(now_ns);
        let catching_up: Vec<_> = self.catching_up.iter().copied().collect();
        let is_fetching =
            |slot: &&Slot| self.session(**slot).catch_up.as_ref().is_some_and(|state| state.is_fetching());
        self.catch_ups.fetches = catching_up.iter().filter(is_fetching).count();
        catching_up.into_iter().for_each(|slot| self.catch_up(slot, EVENTS_PER_POLL, now_ns));
        self.advance_reads(now_ns);
        let tick_interval_ns = self.sessions.all.len() as i64 * TICK_NS_PER_SESSION;
        if now_ns - self.last_tick_ns >= tick_interval_ns.clamp(IDLE_INTERVAL_NS, QUIET_INTERVAL_NS) {
            self.tick(now_ns);
        }
        self.is_busy = !self.flush() && is_program_idle
            || self.catch_ups.fetches > 0
            || self.reads.expects_response
            || self.is_dormant && self.needs_node(now_ns)
            || self.previous.is_some()
            || self.awaits_new_leader(now_ns)
            || !self.sessions.requests.is_empty()
            || self.connector.as_ref().is_some_and(|connector| connector.expects_response(now_ns));
        if self.is_busy { BUSY_INTERVAL_NS } else { IDLE_INTERVAL_NS }
    }

    #[inline]
    fn needs_node(&self, now_ns: i64) -> bool {
        !self.config.connects_on_demand || now_ns < self.reads.needs_node_until_ns
    }

    /// Connects to the members while the reads need them, and disconnects afterwards.
    fn follow_demand(&mut self, now_ns: i64) {
        let is_dormant = !self.needs_node(now_ns);
        if std::mem::replace(&mut self.is_dormant, is_dormant) != is_dormant {
            (self.active, self.last_connected_ns, self.leader_wait) = Default::default();
            self.connector.as_mut().map(Connector::disconnect);
            self.directory.connected_ns = now_ns;
        }
    }

    #[inline]
    pub(crate) fn do_work_if_overdue(&mut self, now_ns: i64) {
        let overdue_ns = if self.awaits_new_leader(now_ns) { FAILOVER_OVERDUE_NS } else { OVERDUE_NS };
        if now_ns - self.last_work_ns > overdue_ns {
            self.do_work(now_ns);
        }
    }

    /// Returns true if the link has lost its leader, and an election may end at any moment.
    #[inline]
    fn awaits_new_leader(&self, now_ns: i64) -> bool {
        let is_recent = |connected_ns| now_ns - connected_ns < ELECTION_NS;
        self.active.is_none() && self.config.is_cluster && self.last_connected_ns.is_some_and(is_recent)
    }

    /// Lets a link that has given up after `reconnect_ns` log on again, as the program's next call would.
    pub fn resume(&mut self) {
        self.is_suspended = false;
    }

    /// Sends the queued frames. Returns false if back pressure leaves some unsent.
    #[inline]
    pub fn flush(&mut self) -> bool {
        match self.active.as_mut().map(|peer| peer.connection.flush()) {
            Some(FlushState::BackPressured | FlushState::Partial) => false,
            Some(FlushState::Lost) => {
                self.drop_connection();
                true
            }
            Some(FlushState::Sent) | None => true,
        }
    }

    /// Drops the active connection if the transport reports that it has ended, without waiting for [`Link::do_work`].
    #[inline]
    pub fn check_connection(&mut self, now_ns: i64) {
        if self.active.as_mut().is_some_and(|peer| peer.connection.status() != Status::Connected) {
            self.on_connection_ended(now_ns);
        }
    }

    fn maintain_connection(&mut self, now_ns: i64) {
        if let (Some(peer), Some(connector)) = (&mut self.active, &self.connector) {
            let status = peer.maintain(&mut self.transport, false, now_ns);
            if self.config.is_cluster {
                peer.repeat_connect(now_ns);
            }
            if status != Status::Connected
                || peer.handshake.silent_ns > connector.active_timeout_ns(&peer.handshake, &self.config)
            {
                self.on_connection_ended(now_ns);
            }
        }
        let Some(connector) = &mut self.connector else { return };
        let was_fallback = connector.chosen == Some(Endpoint::FallbackNode);
        let Some(mut peer) =
            connector.poll(&mut self.transport, self.active.as_ref(), &self.directory, &self.config, now_ns)
        else {
            return;
        };
        let hold_ns = connector.fallback.as_ref().map_or(0, |fallback| fallback.hold_ns);
        match peer.handshake.endpoint {
            Endpoint::FallbackNode if !was_fallback => self.notice(Notice::FellBack(hold_ns)),
            Endpoint::Member(_) if was_fallback => self.notice(Notice::ReturnedToUdp),
            _ => {}
        }
        self.drain(now_ns);
        self.drop_connection();
        peer.handshake.silent_ns = 0;
        if self.config.is_cluster {
            let is_fallback = |peer: &Peer<_>| peer.handshake.endpoint == Endpoint::FallbackNode;
            // Keep the previous connection only if the path has changed and the leader has not.
            self.previous
                .take_if(|old| is_fallback(old) == is_fallback(&peer) || old.handshake.term < peer.handshake.term);
        }
        self.recorders.is_on_fallback = peer.handshake.endpoint == Endpoint::FallbackNode;
        (self.active, self.outage_start_ns) = (Some(peer), None);
        self.connections += 1;
        self.update_routes();
    }

    /// Drains and drops a connection that has ended or timed out. If a single node has rejected it, sessions in their
    /// first logon fail with the node's reason.
    #[cold]
    fn on_connection_ended(&mut self, now_ns: i64) {
        self.drain(now_ns);
        self.transport.do_work(now_ns); // collects the reason for a rejection
        let status = self.active.as_mut().map(|peer| peer.connection.status());
        self.drop_connection();
        let (Some(Status::Failed(reason)), false) = (status, self.config.is_cluster) else { return };
        for slot in self.sessions.logging_on.clone() {
            if self.session(slot).protocol.is_none() {
                self.fail(slot, State::Closed, Error::Disconnected(reason.clone()));
            }
        }
    }

    /// Drops the active connection. Its sessions log on again over the next one.
    #[cold]
    fn drop_connection(&mut self) {
        let Some(peer) = self.active.take() else { return };
        let mut had_logon = false;
        for slot in self.slots().collect::<Vec<_>>() {
            let session = self.sessions.get(slot);
            had_logon |= session.is_logged_on();
            session.on_connection_lost(peer.handshake.seq);
            if session.is_logged_on() || session.is_logging_on() {
                session.is_resuming = session.protocol.is_some();
                self.sessions.set_state(slot, State::Waiting { retry_ns: 0 });
            }
        }
        if self.config.has_fallback && had_logon {
            self.previous = Some(peer);
        }
    }

    /// Takes one step of a session's catch-up, unless its queue holds `queue_limit` events.
    fn catch_up(&mut self, slot: Slot, queue_limit: usize, now_ns: i64) {
        let Self { transport, recorders, config, catch_ups, .. } = self;
        let session = self.sessions.get(slot);
        let (progress, context) = (session.queue.progress(), Context { transport, recorders, config, now_ns });
        // Until the next logon the range of missed events may change: a crash may have lost the last of them.
        let is_logged_on = session.is_logged_on();
        if let Some(catch_up) = &mut session.catch_up {
            if !is_logged_on {
                catch_up.pause();
            } else if catch_up.poll(&mut session.queue, queue_limit, self.has_early_outcomes, catch_ups, context) {
                session.end_catch_up();
            }
        }
        let (is_complete, has_events) = (session.catch_up.is_none(), session.queue.progress() != progress);
        if is_complete {
            self.catching_up.remove(&slot);
        }
        if is_complete || has_events {
            self.sessions.mark_ready(slot);
        }
        if let Some((session, reason)) = self.catch_ups.refusal.take() {
            self.notice(Notice::RecorderRefused(session, snake_case(reason)));
        }
    }

    /// Runs the resend timers of each session that has no unread responses, and recounts the unread bytes.
    fn tick(&mut self, now_ns: i64) {
        (self.last_tick_ns, self.sessions.unread_bytes) = (now_ns, 0);
        self.recorders.close_idle(now_ns);
        let (mut awaits_ack, mut acked) = (false, 0_u64);
        for slot in 0..self.sessions.all.len() {
            let Some(session) = &mut self.sessions.all[slot] else { continue };
            self.sessions.unread_bytes += session.inbox.len_bytes();
            let is_pending = session.is_logged_on() && session.pending().is_some();
            self.has_traffic |= is_pending;
            awaits_ack |= is_pending && session.is_caught_up();
            acked = acked.wrapping_add(session.protocol.as_ref().map_or(0, |protocol| protocol.acked_through()));
            if session.is_logged_on()
                && session.is_caught_up()
                && let (Some(protocol), Some(peer)) = (&mut session.protocol, &mut self.active)
                && !protocol.is_ended()
                && protocol.tick(now_ns, &mut peer.connection)
                && protocol.has_error()
            {
                self.sessions.mark_ready(slot);
            }
        }
        if std::mem::take(&mut self.has_traffic) {
            self.last_traffic_ns = now_ns;
        }
        self.show_presence(awaits_ack, acked, now_ns);
        self.watch_requesters(now_ns);
    }

    /// Ends a session's logon, and its waits for replies, with an error for the program.
    fn fail(&mut self, slot: Slot, state: State, error: Error) {
        self.fail_replies(slot, error.clone().into());
        self.sessions.set_state(slot, state);
        if state == State::Closed {
            self.sessions.get(slot).close();
        }
        self.sessions.get(slot).error = Some(Box::new(error));
        self.sessions.mark_ready(slot);
    }

    fn notice(&mut self, notice: Notice) {
        if self.notices.len() < NOTICES_MAX {
            self.notices.push(notice);
        }
    }
}
