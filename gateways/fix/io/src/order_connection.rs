//! The connection of an order entry client, from its `Logon` until it closes.

use crate::conductor::{Admission, ClientId, ConductorRequest, QueryResult, STOPPING};
use crate::environment::{ClientStream, Environment};
use crate::logon::{ClientLogon, parse_logon};
use crate::lookups::InstrumentLookups;
use crate::message_log::MessageLog;
use crate::timing::{InFlight, StageLatencies};
use crate::venue::VenueLink;
use client::config::{Claim, SHARED_QUEUE_CAPACITY};
use client::error::{Commands, Error};
use client::link::Slot;
use fix::client::{Client, NodeLogon, Profile, Query, SessionState};
use fix::session::dictionary::Dictionary;
use fix::trading::execution::Version;
use fix::wire::frames::{ScanResult, find};
use fix::wire::write::CompIds;
use gateways::instruments::Instruments;
use messages::refusal_reason::RefusalReason;
use sequencer::client::Logon;
use sequencer::client::missed::Missed;
use sequencer::replica::generation::FIRST_GENERATION;
use std::collections::HashMap;
use std::net::SocketAddr;
use std::rc::Rc;

/// Time allowed for sending a `Logon`, and for reading the remaining output of a closing connection.
const TIMEOUT_NS: i64 = 10_000_000_000;
/// Interval at which a logon is repeated while its session is in use. Each refusal costs a cluster a commit.
pub const TAKEOVER_RETRY_NS: i64 = 200_000_000;
/// Maximum events read for one client before the other clients are served.
const EVENTS_PER_CYCLE: usize = 8 * EVENTS_PER_BATCH;
/// Number of events read at a time, before conversion to messages.
const EVENTS_PER_BATCH: usize = 4_096;
/// Close reason after a restore. A `Logout` cannot be appended to the lost history, so it is sent at the next logon.
const RESTORED: &str = "the venue was restored from a backup";

/// State shared by all order entry connections.
pub struct SharedState<E: Environment> {
    pub instruments: Instruments,
    /// Clients that need the instruments looked up.
    pub lookups: InstrumentLookups,
    pub environment: E,
    pub venue: VenueLink<E::Transport>,
    /// The state of disconnected clients, by session.
    pub saved_states: HashMap<u32, SessionState>,
    /// The generation of the log, as of the last logon of any session. `instruments` and `saved_states` belong to it.
    pub generation: u32,
    /// Scratch buffer for socket reads.
    pub buffer: Vec<u8>,
    pub log: MessageLog,
    /// The standard dictionaries, followed by the configured ones.
    pub dictionaries: Vec<Rc<Dictionary>>,
    /// The port for market data, or 0 if there is none.
    pub market_port: u16,
    pub stages: StageLatencies,
}

impl<E: Environment> SharedState<E> {
    pub fn send(&self, request: ConductorRequest) {
        self.environment.send(request);
    }

    #[inline]
    pub fn link_ns(&self, now_ns: i64) -> i64 {
        self.environment.link_ns(now_ns)
    }

    fn is_logged_on(&self, slot: Slot) -> bool {
        self.venue.is_usable() && self.venue.link.session(slot).is_logged_on()
    }

    /// Takes a session's new logon, and the events that it has missed. `Err` holds the close reason.
    pub fn take_logon(&mut self, slot: Slot) -> Result<Option<(Logon, Option<Missed>)>, Box<str>> {
        match self.venue.is_usable().then(|| self.venue.link.take_logon(slot)).flatten() {
            Some((Logon { relaxed_epoch: 1.., .. }, _)) => {
                Err("the node's durability is `relaxed`: a crash would reuse message sequence numbers".into())
            }
            Some((Logon { next_event: 0, .. }, _)) => Err("the journal's logic version does not number events".into()),
            logon => Ok(logon.inspect(|(logon, _)| self.adopt_generation(logon.generation.max(FIRST_GENERATION)))),
        }
    }

    /// Drops what was cached before a restore. Clients look the instruments up again when they need them.
    fn adopt_generation(&mut self, generation: u32) {
        let has_changed = std::mem::replace(&mut self.generation, generation) != generation;
        if has_changed && self.venue.has_reconnected() {
            self.saved_states.clear();
            self.instruments = Instruments::default();
        }
    }
}

enum Phase {
    /// No complete message has arrived.
    New,
    /// The conductor is authenticating the `Logon`.
    Authenticating { comp_ids: CompIds, version: Version },
    /// The link is logging the session on. While the session is in use, the logon is retried at `retry_ns` on the
    /// link's clock, until `wait_ns` has elapsed.
    LoggingOn { slot: Slot, profile: Profile, wait_ns: i64, retry_ns: Option<i64> },
    /// The session is open.
    Active(Box<ActiveSession>),
}

struct ActiveSession {
    client: Client,
    slot: Slot,
    id: u32,
    /// The generation of the log at the logon.
    generation: u32,
    in_flight: InFlight,
    /// True once the acceptance of the `Logon` has been reported.
    is_announced: bool,
}

pub struct OrderConnection<E: Environment> {
    pub id: ClientId,
    pub transport: E::Stream,
    pub address: SocketAddr,
    /// True while the client is queued for service.
    pub is_scheduled: bool,
    phase: Phase,
    /// Time of the last progress, from which [`TIMEOUT_NS`] runs.
    progress_ns: i64,
    close_reason: Option<Box<str>>,
}

impl<E: Environment> OrderConnection<E> {
    pub fn new(id: ClientId, transport: E::Stream, address: SocketAddr, now_ns: i64) -> Self {
        Self { id, transport, address, is_scheduled: false, phase: Phase::New, progress_ns: now_ns, close_reason: None }
    }

    /// Returns the reason, once the connection is to be closed.
    pub fn close_reason(&self) -> Option<&str> {
        self.close_reason.as_deref()
    }

    pub fn close_with(&mut self, reason: impl Into<Box<str>>) {
        self.close_reason.get_or_insert_with(|| reason.into());
    }

    /// Returns its session's slot in the link.
    pub fn slot(&self) -> Option<Slot> {
        match &self.phase {
            Phase::New | Phase::Authenticating { .. } => None,
            Phase::LoggingOn { slot, .. } => Some(*slot),
            Phase::Active(active) => Some(active.slot),
        }
    }

    /// Returns the client, once it has a session.
    pub fn client(&mut self) -> Option<&mut Client> {
        if let Phase::Active(active) = &mut self.phase { Some(&mut active.client) } else { None }
    }

    /// Delivers the result of a recorder query about the client's own session, or about a source of its drop copies.
    pub fn deliver(&mut self, session: u32, result: QueryResult, shared: &SharedState<E>, now_ns: i64) {
        let Phase::Active(active) = &mut self.phase else { return };
        let (is_source, client, mut outcome) = (session != active.id, &mut active.client, Ok(()));
        match (result, client.copier().filter(|_| is_source)) {
            (QueryResult::Events(events), Some(copier)) => copier.on_recorded_events(session, events),
            (QueryResult::Events(events), None) => client.on_recorded_events(events),
            (QueryResult::EventsGone(first), Some(copier)) => outcome = copier.on_events_gone(session, first),
            (QueryResult::EventsGone(first), None) => outcome = client.on_events_gone(first),
            (QueryResult::Checkpoint(event, state), Some(copier)) => copier.on_checkpoint(session, event, *state),
            (QueryResult::Checkpoint(event, state), None) => outcome = client.on_checkpoint(event, *state, now_ns),
        }
        match outcome {
            Ok(()) => _ = client.poll(&shared.instruments, now_ns),
            Err(reason) => self.close_with(reason),
        }
    }

    /// Does the connection's pending work. Returns true if more work may be ready.
    pub fn serve(&mut self, shared: &mut SharedState<E>, now_ns: i64) -> bool {
        let has_read = self.transport.read(&mut shared.buffer);
        if self.close_reason.is_some() {
            return false;
        }
        let mut has_more = has_read;
        match &mut self.phase {
            Phase::New => self.request_admission(shared),
            Phase::Authenticating { .. } => {}
            Phase::LoggingOn { .. } => match self.complete_logon(shared, now_ns) {
                Ok(is_complete) => has_more |= is_complete,
                Err(reason) => self.close_with(reason),
            },
            Phase::Active(active) => match active.serve(self.id, &mut self.transport, shared, now_ns) {
                Ok(result) => {
                    if result.has_progress {
                        self.progress_ns = now_ns;
                    }
                    let is_done = active.client.is_drained() && !self.transport.has_pending_output();
                    self.close_reason = active.client.close_reason().filter(|_| is_done).map(Box::from);
                    has_more |= result.has_more;
                }
                Err(reason) => self.close_with(reason),
            },
        }
        if self.close_reason.is_none() && self.transport.close_reason().is_some() && self.can_close(shared, now_ns) {
            self.close_reason = self.transport.close_reason().map(Box::from);
        }
        has_more && self.close_reason.is_none()
    }

    /// Returns true if a disconnected client's connection can be dropped without losing anything that it sent. Received
    /// messages are processed first, except a lone `Logon` that is still waiting for the session's history: the client
    /// sends that again. Nor does cancel on disconnect wait for a throttle; the next logon requests those messages.
    fn can_close(&mut self, shared: &SharedState<E>, now_ns: i64) -> bool {
        let is_throttled = self.slot().is_some_and(|slot| shared.venue.link.session(slot).awaits_credit());
        let input = self.transport.input();
        let is_lone_message = matches!(find(input), ScanResult::Message(first) if first.len() == input.len());
        self.client().is_none_or(|client| {
            client.disconnect();
            (client.is_drained() && !client.can_resume_input(now_ns))
                || (is_lone_message && client.is_new())
                || (is_throttled && client.cancels_on_disconnect())
        })
    }

    /// Runs the timers.
    pub fn tick(&mut self, shared: &mut SharedState<E>, now_ns: i64) {
        let is_timed_out = now_ns - self.progress_ns >= TIMEOUT_NS;
        match &mut self.phase {
            Phase::Active(active) => {
                if is_timed_out {
                    // Without unsent output, the time has passed while the gateway itself was suspended.
                    let is_slow = !active.client.output().is_empty() || self.transport.has_pending_output();
                    let reason = self.transport.close_reason().or(active.client.close_reason());
                    let reason = reason.or(is_slow.then_some("slow consumer: the client has stopped reading"));
                    self.close_reason = self.close_reason.take().or(reason.map(Box::from));
                }
                active.client.tick(&shared.instruments, now_ns);
            }
            Phase::New if is_timed_out => self.close_with("no Logon was received"),
            _ => {}
        }
    }

    /// Logs the client out for shutdown, or closes a connection that is not logged on.
    pub fn stop(&mut self, shared: &SharedState<E>, now_ns: i64) {
        match self.client().filter(|client| shared.venue.is_usable() && !client.is_new()) {
            Some(client) => client.log_out(STOPPING, &shared.instruments, now_ns),
            None => self.close_with("the gateway is stopping"),
        }
    }

    /// Requests authentication once the `Logon` is complete.
    fn request_admission(&mut self, shared: &SharedState<E>) {
        match parse_logon(self.transport.input()) {
            Ok(None) => {}
            Err(reason) => self.close_with(reason),
            Ok(Some(ClientLogon { comp_ids, version, logon })) => {
                shared.send(ConductorRequest::Admit { client: self.id, logon, address: self.address });
                self.phase = Phase::Authenticating { comp_ids, version };
            }
        }
    }

    /// Starts the venue logon for an authenticated client. Returns its session's slot.
    pub fn log_on(
        &mut self,
        shared: &mut SharedState<E>,
        admission: &Admission,
        claim: Claim,
        now_ns: i64,
    ) -> Option<Slot> {
        let Phase::Authenticating { comp_ids, version } = &self.phase else { return None };
        let profile = admission.profile(comp_ids, *version, &shared.dictionaries, shared.market_port);
        let slot = shared.venue.link.add_session_without_catch_up(claim);
        shared.venue.link.set_credentials(slot, admission.credential.as_slice());
        self.phase = Phase::LoggingOn { slot, profile, wait_ns: admission.takeover_wait_ns, retry_ns: None };
        let link_ns = shared.link_ns(now_ns);
        if let Err(error) = shared.venue.link.log_on(slot, link_ns) {
            self.close_with(describe(error));
        }
        Some(slot)
    }

    /// Returns true if the venue has opened the session. `Err` holds the close reason.
    fn complete_logon(&mut self, shared: &mut SharedState<E>, now_ns: i64) -> Result<bool, Box<str>> {
        let Phase::LoggingOn { slot, ref profile, wait_ns, ref mut retry_ns } = self.phase else { return Ok(false) };
        let link_ns = shared.link_ns(now_ns);
        if self.transport.close_reason().is_none() && retry_ns.take_if(|retry_ns| link_ns >= *retry_ns).is_some() {
            shared.venue.link.log_on(slot, link_ns).map_err(describe)?;
        }
        // Check only failed sessions: `check_session` would time out a logon that is waiting for the venue.
        if shared.venue.link.session(slot).has_failed() {
            match shared.venue.link.check_session(slot, link_ns) {
                Err(Error::LogonRefused(RefusalReason::SessionInUse)) if now_ns - self.progress_ns < wait_ns => {
                    *retry_ns = Some(link_ns + TAKEOVER_RETRY_NS);
                }
                result => result.map_err(describe)?,
            }
        }
        let Some((logon, _)) = shared.take_logon(slot)? else { return Ok(false) };
        let saved = shared.saved_states.remove(&logon.session);
        let state = saved.filter(|state| state.next_event() <= logon.next_event);
        let node_logon = NodeLogon {
            session: logon.session,
            next_command: logon.next_number,
            next_event: logon.next_event,
            next_in: logon.numbers.next_in,
            sequence_start: logon.numbers.counts_from,
            is_stale: logon.numbers.is_stale,
            epoch: logon.log_epoch,
        };
        let state = state.unwrap_or_else(|| SessionState::new(shared.environment.secret()));
        let mut client = Client::new(profile, node_logon, state, now_ns);
        client.record_logon_wait(self.progress_ns, now_ns);
        client.set_logic_version(logon.logic_version);
        let (id, generation, in_flight) = (logon.session, shared.generation, InFlight::default());
        let active = ActiveSession { client, slot, id, generation, in_flight, is_announced: false };
        self.phase = Phase::Active(Box::new(active));
        shared.send(ConductorRequest::SessionOpen { client: self.id, session: id, is_accepted: false });
        Ok(true)
    }

    /// Ends the session's logon, and saves the state for the client's next connection.
    pub fn close(mut self, shared: &mut SharedState<E>) {
        let reason = self.client().and_then(|client| client.logout_reason().map(Box::from));
        let unauthenticated = matches!(self.phase, Phase::New).then_some(self.address);
        if let Some(slot) = self.slot() {
            shared.venue.link.remove_session(slot);
        }
        if let Phase::Active(active) = self.phase
            && active.generation == shared.generation
        {
            shared.saved_states.insert(active.id, active.client.into_state());
        }
        let reason = reason.or(self.close_reason).unwrap_or_else(|| "the gateway is stopping".into());
        shared.send(ConductorRequest::Closed { client: self.id, reason, unauthenticated });
    }
}

/// The result of serving a session once.
struct ServeResult {
    /// True if the client has read some or all of its output.
    has_progress: bool,
    /// True if there may be more to do at once.
    has_more: bool,
}

impl ActiveSession {
    /// Processes the client's input, commands and events, and writes the output. `Err` holds the close reason.
    fn serve(
        &mut self,
        id: ClientId,
        connection: &mut impl ClientStream,
        shared: &mut SharedState<impl Environment>,
        now_ns: i64,
    ) -> Result<ServeResult, Box<str>> {
        let consumed = self.client.receive(connection.input(), &shared.instruments, now_ns);
        if consumed > 0 && shared.log.is_enabled {
            shared.log.received(&connection.input()[..consumed], now_ns);
        }
        connection.consume(consumed);
        if !self.is_announced && self.client.is_accepted() {
            self.is_announced = true;
            shared.send(ConductorRequest::SessionOpen { client: id, session: self.id, is_accepted: true });
        }
        let is_disconnected = connection.close_reason().is_some();
        if is_disconnected {
            self.client.disconnect();
        }
        let is_deferred = self.exchange_with_venue(shared, now_ns)?;
        let has_backlog = self.client.poll(&shared.instruments, now_ns);
        if shared.log.is_enabled {
            shared.log.sent(self.client.take_unlogged(), now_ns);
        }
        let written = if is_disconnected { self.client.output().len() } else { connection.write(self.client.output()) };
        self.client.on_written(written);
        if self.in_flight.has_acked() && self.client.is_caught_up() && self.client.output().is_empty() {
            self.in_flight.report(shared.environment.now_ns(), &mut shared.stages);
        }
        while let Some((session, query)) = self.take_query() {
            match query {
                Query::Events { first, last } => {
                    shared.send(ConductorRequest::Events { client: id, session, first, last })
                }
                Query::Checkpoint { event } => shared.send(ConductorRequest::Checkpoint { client: id, session, event }),
                Query::Instruments if shared.lookups.add(id) => shared.send(ConductorRequest::Instruments),
                Query::Instruments => {}
            }
        }
        let has_pending_output = !self.client.output().is_empty() || connection.has_pending_output();
        let has_progress =
            !is_disconnected && (written > 0 || (!has_pending_output && self.client.close_reason().is_none()));
        let may_send = shared.is_logged_on(self.slot) && !shared.venue.link.session(self.slot).awaits_credit();
        let has_command = self.client.command().is_some() && may_send;
        let has_more =
            is_deferred || has_backlog || consumed > 0 || has_command || self.client.can_resume_input(now_ns);
        Ok(ServeResult { has_progress, has_more })
    }

    /// Returns the client's next query, and the session that it is about.
    fn take_query(&mut self) -> Option<(u32, Query)> {
        self.client.take_query().map(|query| (self.id, query)).or_else(|| self.client.copier()?.take_query())
    }

    /// Reads the session's events and sends the client's commands. Returns true if some must wait for the next duty
    /// cycle.
    fn exchange_with_venue(
        &mut self,
        shared: &mut SharedState<impl Environment>,
        now_ns: i64,
    ) -> Result<bool, Box<str>> {
        if !shared.venue.link.session(self.slot).is_logged_on() {
            let link_ns = shared.link_ns(now_ns);
            shared.venue.link.check_session(self.slot, link_ns).map_err(|error| match error {
                Error::TakenOver(_) => describe(Error::LogonRefused(RefusalReason::StaleEpoch)),
                error => describe(error),
            })?;
        } else if let Some((logon, missed)) = shared.take_logon(self.slot)? {
            if shared.generation != self.generation {
                return Err(RESTORED.into());
            }
            self.client.set_logic_version(logon.logic_version);
            self.client.resume(logon.log_epoch);
            missed.inspect(|missed| self.client.on_missed_events(missed.last));
        }
        let has_more_events = self.read_events(shared, now_ns).map_err(describe)?;
        let has_more_commands = shared.is_logged_on(self.slot) && self.send_commands(shared).map_err(describe)?;
        Ok(has_more_events || has_more_commands)
    }

    /// Passes the session's events to the client. Returns true if more may be waiting.
    fn read_events(&mut self, shared: &mut SharedState<impl Environment>, now_ns: i64) -> Result<bool, Error> {
        let link_ns = shared.link_ns(now_ns);
        let (link, mut total) = (&mut shared.venue.link, 0);
        while self.client.is_caught_up() && total < EVENTS_PER_CYCLE && link.session(self.slot).is_readable() {
            let total_before = total;
            while total - total_before < EVENTS_PER_BATCH
                && link.session(self.slot).is_readable()
                && let count @ 1.. = link.poll(self.slot, SHARED_QUEUE_CAPACITY, link_ns)?
            {
                link.take(self.slot, count, |event, _| self.client.on_event(event));
                total += count;
            }
            if total == total_before {
                break;
            }
            self.in_flight.on_ack(
                link.session(self.slot).acked_through()?,
                shared.environment.now_ns(),
                &mut shared.stages,
            );
            self.client.poll(&shared.instruments, now_ns);
        }
        link.check_session(self.slot, link_ns).map(|()| total >= EVENTS_PER_CYCLE)
    }

    /// Sends the client's queued commands. Returns true if the session's window or its share of the link is full. A
    /// throttled session is served again when its credit arrives.
    fn send_commands(&mut self, shared: &mut SharedState<impl Environment>) -> Result<bool, Error> {
        let mut sent_ns = None;
        while let Some(command) = self.client.command() {
            let sent_ns = *sent_ns.get_or_insert_with(|| shared.environment.now_ns());
            let Some(number) = shared.venue.link.push_body(self.slot, command)? else {
                return Ok(!shared.venue.link.session(self.slot).awaits_credit());
            };
            if let Some(received_ns) = self.client.command_received_ns() {
                self.in_flight.send(number, received_ns, sent_ns);
            }
            self.client.command_sent();
        }
        Ok(false)
    }
}

/// Returns the reason for closing a connection, for the gateway's log.
pub fn describe(error: Error) -> Box<str> {
    Box::from(match error {
        Error::LogonRefused(_) => format!("the venue refused the session: {error}"),
        Error::TakenOver(_) => "the session was logged on elsewhere".into(),
        Error::Restored { .. } => RESTORED.into(),
        Error::CommandRefused { number, reason, .. } => format!("the venue refused command {number}: {reason:?}"),
        Error::OutcomeUnknown { commands: Commands { first, last, .. }, .. } => {
            format!("the venue did not acknowledge commands {first} to {last}")
        }
        Error::LogLost(Commands { first, last, .. }) => format!("the venue has lost commands {first} to {last}"),
        _ => error.to_string(),
    })
}
