//! The connection of an order entry client, from its `Logon` until it closes.

use crate::conductor::{Admission, ClientId, ConductorRequest, STOPPING};
use crate::logon::{ClientLogon, parse_logon};
use crate::lookups::Lookups;
use crate::message_log::MessageLog;
use crate::timing::{InFlight, StageLatencies};
use engine::rows::EventRow;
use fix::client::{Client, NodeLogon, Profile, Query, SessionState};
use fix::session::dictionary::Dictionary;
use fix::trading::execution::Version;
use fix::trading::instruments::Instruments;
use fix::wire::frames::{ScanResult, find};
use fix::wire::write::CompIds;
use gateways_io::acceptor::AcceptedConnection;
use gateways_io::connection::Connection;
use sequencer::client::SessionError;
use sequencer::client::link::{LogonResponse, SessionSlot};
use sequencer_io::client::link::Link;
use sequencer_io::client::session::Session;
use sequencer_io::clock::Clock;
use sequencer_io::secret::secret;
use std::cell::RefCell;
use std::collections::HashMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::mpsc::Sender;

/// Time allowed for sending a `Logon`, and for reading the remaining output of a closing connection.
const TIMEOUT_NS: i64 = 10_000_000_000;
/// Polls for one client's events before the other clients are served.
const POLLS_PER_CYCLE: usize = 8;

/// State shared by all order entry connections.
pub struct SharedState {
    pub instruments: Instruments,
    /// Clients that need the instruments looked up.
    pub lookups: Lookups,
    pub requests: Sender<ConductorRequest>,
    pub link: Option<Rc<RefCell<Link>>>,
    /// True while the link is connected to a venue.
    pub is_linked: bool,
    /// The state of disconnected clients, by session.
    pub saved_states: HashMap<u32, SessionState>,
    pub rows: Vec<EventRow>,
    /// Scratch buffer for socket reads.
    pub buffer: Vec<u8>,
    pub log: MessageLog,
    /// Correlation ids of pending logons whose clients have disconnected.
    pub abandoned: Vec<u64>,
    /// The standard dictionaries, followed by the configured ones.
    pub dictionaries: Vec<Rc<Dictionary>>,
    /// The port for market data, or 0 if there is none.
    pub market_port: u16,
    pub clock: Clock,
    pub stages: StageLatencies,
}

impl SharedState {
    fn has_unread(&self, slot: SessionSlot) -> bool {
        self.link.as_ref().is_some_and(|link| link.borrow().core.has_unread(slot))
    }

    pub fn send(&self, request: ConductorRequest) {
        self.requests.send(request).ok(); // the conductor is gone when the gateway stops
    }

    /// Ends abandoned logons as soon as the venue responds to them. Their sessions would otherwise stay in use forever.
    pub fn end_abandoned(&mut self) {
        if self.abandoned.is_empty() {
            return;
        }
        let Some(link) = self.link.clone().filter(|_| self.is_linked) else { return self.abandoned.clear() };
        self.abandoned.retain(|correlation_id| {
            let response = link.borrow_mut().core.take_response(*correlation_id);
            if let Some(LogonResponse::Opened(opened)) = response {
                Session::on_link(&link, opened.logon, None).leave();
            }
            response.is_none()
        });
    }
}

enum Phase {
    /// No complete message has arrived.
    New,
    /// The conductor is authenticating the `Logon`.
    Authenticating { comp_ids: CompIds, version: Version },
    /// The session's logon has been sent to the venue.
    LoggingOn { correlation_id: u64, profile: Profile },
    /// The session is open.
    Active(Box<ActiveSession>),
}

struct ActiveSession {
    client: Client,
    session: Session,
    id: u32,
    /// Set while the session logs on again over a new link: the correlation id of that logon, or 0 until it is sent.
    resuming: Option<u64>,
    in_flight: InFlight,
    /// True once the acceptance of the `Logon` has been reported.
    is_announced: bool,
}

pub struct OrderConnection {
    pub id: ClientId,
    pub transport: Connection,
    pub address: SocketAddr,
    /// True while the client is queued for service.
    pub is_scheduled: bool,
    phase: Phase,
    /// Time of the last progress, from which [`TIMEOUT_NS`] runs.
    progress_ns: i64,
    close_reason: Option<Box<str>>,
}

impl OrderConnection {
    pub fn new(peer: AcceptedConnection, now_ns: i64) -> Self {
        let AcceptedConnection { id, connection, address } = peer;
        Self {
            id,
            transport: connection,
            address,
            is_scheduled: false,
            phase: Phase::New,
            progress_ns: now_ns,
            close_reason: None,
        }
    }

    /// Returns the reason, once the connection is to be closed.
    pub fn close_reason(&self) -> Option<&str> {
        self.close_reason.as_deref()
    }

    pub fn close_with(&mut self, reason: impl Into<Box<str>>) {
        self.close_reason.get_or_insert_with(|| reason.into());
    }

    /// Returns its session's slot in the link.
    pub fn slot(&self) -> Option<SessionSlot> {
        if let Phase::Active(active) = &self.phase { Some(active.session.slot()) } else { None }
    }

    /// Returns the client, once it has a session.
    pub fn client(&mut self) -> Option<&mut Client> {
        if let Phase::Active(active) = &mut self.phase { Some(&mut active.client) } else { None }
    }

    /// Does the connection's pending work. Returns true if there may be more at once.
    pub fn serve(&mut self, shared: &mut SharedState, now_ns: i64) -> bool {
        let has_read = self.transport.read(&mut shared.buffer);
        if self.close_reason.is_some() {
            return false;
        }
        let mut has_more = has_read;
        match &mut self.phase {
            Phase::New => self.request_admission(shared),
            Phase::Authenticating { .. } | Phase::LoggingOn { .. } => {}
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
        if self.close_reason.is_none() && self.transport.close_reason().is_some() && self.can_close(now_ns) {
            self.close_reason = self.transport.close_reason().map(Box::from);
        }
        has_more && self.close_reason.is_none()
    }

    /// Returns true if a disconnected client's connection can be dropped without losing anything that it sent. Received
    /// messages are processed first, except a lone `Logon` that is still waiting for the session's history: the client
    /// sends that again.
    fn can_close(&mut self, now_ns: i64) -> bool {
        let input = self.transport.input();
        let is_lone_message = matches!(find(input), ScanResult::Message(first) if first.len() == input.len());
        self.client().is_none_or(|client| {
            client.disconnect();
            (client.is_drained() && !client.can_resume_input(now_ns)) || (is_lone_message && client.is_new())
        })
    }

    /// Runs the timers.
    pub fn tick(&mut self, shared: &mut SharedState, now_ns: i64) {
        let is_timed_out = now_ns - self.progress_ns >= TIMEOUT_NS;
        match &mut self.phase {
            Phase::Active(active) => {
                active.client.tick(&shared.instruments, now_ns);
                if is_timed_out {
                    let reason = self.transport.close_reason().or(active.client.close_reason());
                    let reason = reason.unwrap_or("the client does not read what it is sent");
                    self.close_reason = self.close_reason.take().or(Some(reason.into()));
                }
            }
            Phase::New if is_timed_out => self.close_with("no Logon was received"),
            _ => {}
        }
    }

    /// Logs the client out for shutdown, or closes a connection that is not logged on.
    pub fn stop(&mut self, shared: &SharedState, now_ns: i64) {
        match self.client().filter(|client| shared.is_linked && !client.is_new()) {
            Some(client) => client.log_out(STOPPING, &shared.instruments, now_ns),
            None => self.close_with("the gateway is stopping"),
        }
    }

    /// Requests authentication once the `Logon` is complete.
    fn request_admission(&mut self, shared: &SharedState) {
        match parse_logon(self.transport.input()) {
            Ok(None) => {}
            Err(reason) => self.close_with(reason),
            Ok(Some(ClientLogon { comp_ids, version, logon })) => {
                shared.send(ConductorRequest::Admit { client: self.id, logon, address: self.address });
                self.phase = Phase::Authenticating { comp_ids, version };
            }
        }
    }

    /// Sends the session's logon to the venue, initially or over new streams. Returns true if a response is expected.
    /// The conductor supplies two logons if it was asked both before and after a disconnect; the second must not be
    /// sent.
    pub fn log_on(&mut self, shared: &SharedState, admission: &Admission, message: &[u8], correlation_id: u64) -> bool {
        let is_awaited = match &self.phase {
            Phase::Authenticating { .. } => true,
            Phase::Active(active) => active.resuming == Some(0),
            Phase::New | Phase::LoggingOn { .. } => false,
        };
        if !is_awaited {
            return false;
        }
        let link = shared.link.as_ref().filter(|_| shared.is_linked);
        let is_sent = link.map(|link| link.borrow_mut().log_on(message, correlation_id, self.slot()).is_ok());
        if is_sent != Some(true) {
            self.restart_logon(shared);
            return false;
        }
        match &mut self.phase {
            Phase::Authenticating { comp_ids, version } => {
                let profile = admission.profile(comp_ids, *version, &shared.dictionaries, shared.market_port);
                self.phase = Phase::LoggingOn { correlation_id, profile };
            }
            Phase::Active(active) => active.resuming = Some(correlation_id),
            Phase::New | Phase::LoggingOn { .. } => {}
        }
        true
    }

    /// Restarts the logon after the link has got new streams.
    pub fn restart_logon(&mut self, shared: &SharedState) {
        match &mut self.phase {
            Phase::New => {}
            Phase::Authenticating { .. } | Phase::LoggingOn { .. } => self.phase = Phase::New,
            Phase::Active(active) => {
                active.resuming = Some(0);
                shared.send(ConductorRequest::Resume { client: self.id, session: active.id });
            }
        }
    }

    /// Handles the venue's response to the logon. Returns false if it has not arrived.
    pub fn poll_logon_response(&mut self, shared: &mut SharedState, now_ns: i64) -> bool {
        let Some(link) = shared.link.clone() else { return false };
        let correlation_id = match &self.phase {
            Phase::LoggingOn { correlation_id, .. } => *correlation_id,
            Phase::Active(active) => active.resuming.unwrap_or(0),
            _ => 0,
        };
        let response = if correlation_id == 0 { None } else { link.borrow_mut().core.take_response(correlation_id) };
        match response {
            None => return false,
            Some(LogonResponse::Refused(reason)) => {
                self.close_with(format!("the venue refuses the session: {reason:?}"))
            }
            Some(LogonResponse::Opened(opened)) => {
                let logon = opened.logon;
                if logon.relaxed_epoch != 0 {
                    self.close_with("the node runs `relaxed`: a crash would reuse message sequence numbers");
                } else if logon.next_event == 0 {
                    self.close_with("the journal's logic version does not number events");
                } else if let Phase::Active(active) = &mut self.phase {
                    active.resuming = None;
                    active.client.set_logic_version(logon.logic_version);
                    active.client.resume();
                    match active.session.resume(None, logon) {
                        Err(error) => self.close_with(describe(error)),
                        Ok(()) => active.session.take_missed().into_iter().for_each(|missed| {
                            active.client.on_missed_events(missed.last);
                        }),
                    }
                } else if let Phase::LoggingOn { profile, .. } = &self.phase {
                    let saved = shared.saved_states.remove(&logon.session);
                    let state = saved.filter(|state| state.next_event() <= logon.next_event);
                    let node_logon = NodeLogon {
                        session: logon.session,
                        next_command: logon.next_number,
                        next_event: logon.next_event,
                        next_in: logon.numbers.next_in,
                        counts_from: logon.numbers.counts_from,
                    };
                    let state = state.unwrap_or_else(|| SessionState::new(secret()));
                    let mut client = Client::new(profile, node_logon, state, now_ns);
                    client.record_logon_wait(self.progress_ns, now_ns);
                    client.set_logic_version(logon.logic_version);
                    let session = Session::on_link(&link, logon, None);
                    let (id, in_flight) = (logon.session, InFlight::default());
                    self.phase = Phase::Active(Box::new(ActiveSession {
                        client,
                        session,
                        id,
                        resuming: None,
                        in_flight,
                        is_announced: false,
                    }));
                    shared.send(ConductorRequest::SessionOpen {
                        client: self.id,
                        session: logon.session,
                        is_accepted: false,
                    });
                }
            }
        }
        true
    }

    /// Ends the session's logon, and saves the state for the client's next connection.
    pub fn close(mut self, shared: &mut SharedState) {
        let reason = self.client().and_then(|client| client.logout_reason().map(Box::from));
        let unauthenticated = matches!(self.phase, Phase::New).then_some(self.address);
        match self.phase {
            Phase::Active(mut active) => {
                if shared.is_linked {
                    active.session.leave();
                    shared.abandoned.extend(active.resuming.filter(|correlation_id| *correlation_id > 0));
                }
                shared.saved_states.insert(active.id, active.client.into_state());
            }
            Phase::LoggingOn { correlation_id, .. } if shared.is_linked => shared.abandoned.push(correlation_id),
            _ => {}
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
    /// Processes the client's input, commands and events, and writes the output. An error is the reason for closing.
    fn serve(
        &mut self,
        id: ClientId,
        connection: &mut Connection,
        shared: &mut SharedState,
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
        let is_deferred =
            shared.is_linked && self.resuming.is_none() && self.exchange_with_venue(id, shared, now_ns)?;
        let has_backlog = self.client.poll(&shared.instruments, now_ns);
        if shared.log.is_enabled {
            shared.log.sent(self.client.take_unlogged(), now_ns);
        }
        let written = if is_disconnected { self.client.output().len() } else { connection.write(self.client.output()) };
        self.client.on_written(written);
        if self.in_flight.has_acked() && self.client.is_caught_up() && self.client.output().is_empty() {
            self.in_flight.report(shared.clock.now_ns(), &mut shared.stages);
        }
        while let Some(query) = self.client.take_query() {
            match query {
                Query::Events { first, last } => {
                    shared.send(ConductorRequest::Events { client: id, session: self.id, first, last })
                }
                Query::Instruments if shared.lookups.add(id) => shared.send(ConductorRequest::Instruments),
                Query::Instruments => {}
            }
        }
        let has_pending_output = !self.client.output().is_empty() || connection.has_pending_output();
        let has_progress =
            !is_disconnected && (written > 0 || (!has_pending_output && self.client.close_reason().is_none()));
        let has_command = self.client.command().is_some() && shared.is_linked && self.resuming.is_none();
        let has_more =
            is_deferred || has_backlog || consumed > 0 || has_command || self.client.can_resume_input(now_ns);
        Ok(ServeResult { has_progress, has_more })
    }

    /// Reads the session's events and sends the client's commands. Returns true if some must wait for the next duty
    /// cycle.
    fn exchange_with_venue(&mut self, id: ClientId, shared: &mut SharedState, now_ns: i64) -> Result<bool, Box<str>> {
        let mut polls = 0;
        while self.client.is_caught_up() && polls < POLLS_PER_CYCLE && shared.has_unread(self.session.slot()) {
            let count = self.session.poll(&mut shared.rows, now_ns).map_err(|error| error.message)?;
            self.in_flight.on_ack(self.session.acked_through(), shared.clock.now_ns(), &mut shared.stages);
            shared.rows[..count].iter().for_each(|event| self.client.on_event(event));
            self.client.poll(&shared.instruments, now_ns);
            polls += 1;
        }
        match self.session.take_error() {
            None => {}
            Some(SessionError::LoggedOff) => {
                self.resuming = Some(0);
                shared.send(ConductorRequest::Resume { client: id, session: self.id });
                return Ok(false);
            }
            Some(error) => return Err(describe(error).into()),
        }
        let sent_ns = if self.client.command().is_some() { shared.clock.now_ns() } else { now_ns };
        while let Some(command) = self.client.command() {
            let number = self.session.next_number();
            if !self.session.push_body(command).map_err(|error| error.message)? {
                return Ok(true);
            }
            if let Some(received_ns) = self.client.command_received_ns() {
                self.in_flight.send(number, received_ns, sent_ns);
            }
            self.client.command_sent();
        }
        Ok(polls == POLLS_PER_CYCLE)
    }
}

fn describe(error: SessionError) -> String {
    match error {
        SessionError::LoggedOff => "the venue has ended the session's logon".into(),
        SessionError::TakenOver => "the session was logged on elsewhere".into(),
        SessionError::Refused { number, reason } => format!("the venue refuses command {number}: {reason:?}"),
        SessionError::Unknown { first, last } => format!("the venue does not acknowledge commands {first} to {last}"),
        SessionError::Lost { first, last } => format!("the venue has lost commands {first} to {last}"),
    }
}
