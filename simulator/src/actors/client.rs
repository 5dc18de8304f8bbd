//! A client that drives the session protocol directly, to stress the node as the production client never would: it
//! reconnects within microseconds, tries any member, and alternates between its own logon and a gateway's.

use crate::actors::logon::{Handshake, Nonce, connect, frames, log_on};
use crate::actors::member_list::MemberList;
use crate::actors::outbound::{outbox, take};
use crate::actors::users::gateway;
use crate::actors::workload::{Workload, is_logoff, session_name};
use crate::checkers::checker::Checker;
use crate::checkers::event_stream::EventStreamChecker;
use crate::checkers::responses::ResponseChecker;
use crate::context::Context;
use crate::environment::network::{ChannelId, Network};
use crate::environment::random::Random;
use crate::environment::wire::CLOSE_DETECTION_DELAY_NS;
use crate::report::Count;
use engine::rows::EventRow;
use messages::durability::Durability;
use messages::refusal_reason::RefusalReason;
use sequencer::client::rows::RowCallback;
use sequencer::client::{ClientSession, Logon, SessionError};
use sequencer::egress::outbox::Outbox;
use sequencer::ingress::intake::Claim;
use sequencer::session::names::SessionName;
use sequencer::session::users::{OPERATOR, User};
use sequencer::short_frames::CONNECT_TRAILER;

const LOGON_TIMEOUT_NS: i64 = 20_000_000;
const RECONNECT_DELAY_NS_MAX: i64 = 2_000_000;
/// Production timing stretches those two by this factor, so that an outage costs few logons.
const PRODUCTION_SLOWDOWN: i64 = 10;
const BURST_MAX: u64 = 6;
const QUERY_ONE_IN: u64 = 40;

enum ConnectionState {
    Down {
        until_ns: i64,
    },
    /// `Connect` has been sent. `logon` is the correlation id of the last logon over this connection, 0 before the
    /// first.
    Opening {
        connection: ChannelId,
        since_ns: i64,
        logon: u64,
    },
    Open {
        connection: ChannelId,
        received_ns: i64,
    },
}

/// A simulated client with one session.
pub struct SimulatedClient {
    random: Random,
    user: User,
    /// The user that authenticates: its own, or a gateway's.
    authenticates_as: User,
    /// Name of its session.
    name: Option<SessionName>,
    tenant: Option<SessionName>,
    core: Option<ClientSession>,
    /// Session id for the next logon; 0 for a new session.
    session: u32,
    /// Session id in the last logon request.
    requested: u32,
    /// Random id that distinguishes this client from others that use the same session.
    instance: u64,
    /// Set after a logoff, which no command may follow.
    is_logging_off: bool,
    /// True if the next logon is to take the session back from a client that has taken it over.
    reclaims: bool,
    /// True if the last logon was refused because a user is disabled. Retries continue, but the run may end meanwhile.
    is_locked_out: bool,
    /// The nodes that the client connects to.
    pub members: MemberList,
    state: ConnectionState,
    out: Outbox,
    workload: Workload,
    /// Slow consumer fault: the client reads nothing before this time.
    pub stalled_until_ns: i64,
    /// The factor of its logon timeout and its reconnect delay.
    slowdown: i64,
    responses: ResponseChecker,
    event_stream: EventStreamChecker,
}

impl SimulatedClient {
    /// Creates a client of `user`.
    pub fn new(mut random: Random, user: User, workload: Workload) -> Self {
        let instance = random.next_u64();
        let name = random.one_in(2).then(|| session_name(instance));
        Self {
            instance,
            user,
            authenticates_as: user,
            name,
            tenant: name.filter(|_| instance.is_multiple_of(2)),
            workload,
            is_logging_off: false,
            reclaims: false,
            is_locked_out: false,
            random,
            core: None,
            session: 0,
            requested: 0,
            members: MemberList::default(),
            state: ConnectionState::Down { until_ns: 0 },
            out: outbox(),
            stalled_until_ns: 0,
            slowdown: 1,
            responses: ResponseChecker::default(),
            event_stream: EventStreamChecker::default(),
        }
    }

    /// Changes to production timing, where a node counts as lost after `silence_ns`.
    pub fn use_production_timing(&mut self, silence_ns: i64) {
        (self.slowdown, self.members.silence_ns) = (PRODUCTION_SLOWDOWN, silence_ns);
    }

    /// Returns the time of its next connection attempt or message. Its timeouts are checked at any step.
    pub fn due_ns(&self, context: &Context) -> i64 {
        match self.state {
            ConnectionState::Down { until_ns } => until_ns,
            ConnectionState::Opening { connection, .. } | ConnectionState::Open { connection, .. } => {
                context.network.client_due_ns(connection, self.stalled_until_ns)
            }
        }
    }

    fn reconnect_delay_ns(&mut self) -> i64 {
        self.slowdown * self.random.between(0, RECONNECT_DELAY_NS_MAX)
    }

    /// Returns the current connection.
    pub fn connection(&self) -> Option<ChannelId> {
        match self.state {
            ConnectionState::Down { .. } => None,
            ConnectionState::Opening { connection, .. } | ConnectionState::Open { connection, .. } => Some(connection),
        }
    }

    /// Returns the client's user.
    pub fn user(&self) -> User {
        self.user
    }

    /// Returns the session id, once it is assigned.
    pub fn session(&self) -> Option<u32> {
        self.core.as_ref().map(ClientSession::id)
    }

    /// Returns the next command number and the last acknowledged command number.
    pub fn numbers(&self) -> (u64, u64) {
        self.core.as_ref().map_or((1, 0), |core| (core.next_number(), core.acked_through()))
    }

    /// Returns true if the client is logged on with no command pending, or is locked out.
    pub fn is_settled(&self) -> bool {
        self.is_locked_out || matches!(self.state, ConnectionState::Open { .. }) && !self.has_pending()
    }

    fn has_pending(&self) -> bool {
        let (next, acked) = self.numbers();
        acked + 1 < next
    }

    /// Returns true if the last logon was refused because the user is disabled.
    pub fn is_locked_out(&self) -> bool {
        self.is_locked_out
    }

    /// Returns the record of received session events, unless the client is locked out.
    pub fn event_stream(&self) -> Option<&EventStreamChecker> {
        Some(&self.event_stream).filter(|_| !self.is_locked_out)
    }

    /// Abandons the connection. Messages already sent stay in transit.
    pub fn disconnect(&mut self, now_ns: i64, network: &mut Network) {
        if let Some(connection) = self.connection().and_then(|id| network.get_mut(id)) {
            connection.closed_ns = Some(now_ns + CLOSE_DETECTION_DELAY_NS);
        }
        self.state = ConnectionState::Down { until_ns: now_ns + self.reconnect_delay_ns() };
    }

    /// Numbers and sends a command, if the client is logged on and its window is not full. Returns the number.
    fn send(&mut self, body: &[u8], checker: &mut Checker) -> Option<u64> {
        let core = self.core.as_mut().filter(|core| core.window_remaining() > 0)?;
        let ConnectionState::Open { .. } = self.state else { return None };
        let number = core.next_number();
        checker.submitted((core.id(), number), body);
        core.send(body, &mut self.out);
        Some(number)
    }

    /// Runs one step: connects, reads and sends.
    pub fn step(&mut self, context: &mut Context, generates_commands: bool) {
        self.maintain_connection(context);
        if context.now_ns >= self.stalled_until_ns {
            self.read(context);
        }
        if generates_commands {
            self.generate_commands(context);
        }
        if let (Some(core), ConnectionState::Open { .. }) = (&mut self.core, &self.state) {
            core.tick(context.now_ns, &mut self.out);
        }
        self.flush(context);
    }

    fn maintain_connection(&mut self, context: &mut Context) {
        let now_ns = context.now_ns;
        match self.state {
            ConnectionState::Down { until_ns } if now_ns >= until_ns => self.connect(context),
            ConnectionState::Opening { connection, .. } | ConnectionState::Open { connection, .. }
                if context.network.get_mut(connection).is_none() =>
            {
                self.state = ConnectionState::Down { until_ns: now_ns + self.reconnect_delay_ns() };
            }
            ConnectionState::Opening { connection, .. } | ConnectionState::Open { connection, .. }
                if context.network.get_mut(connection).is_some_and(|channel| channel.has_ended()) =>
            {
                self.disconnect(now_ns, &mut context.network)
            }
            ConnectionState::Opening { since_ns, .. } if now_ns > since_ns + self.slowdown * LOGON_TIMEOUT_NS => {
                self.disconnect(now_ns, &mut context.network)
            }
            ConnectionState::Open { received_ns, .. }
                if now_ns > received_ns.max(self.stalled_until_ns) + self.members.silence_ns =>
            {
                self.disconnect(now_ns, &mut context.network);
            }
            _ => {}
        }
    }

    fn connect(&mut self, context: &mut Context) {
        let connection = context.network.connect(self.members.choose(&mut self.random));
        take(&mut self.out);
        self.state = ConnectionState::Opening { connection, since_ns: context.now_ns, logon: 0 };
        // Each direction changes its form between connections, as in a cluster of mixed releases.
        self.out.allows_short_frames = connection & 1 != 0;
        let trailer = if connection & 2 != 0 { CONNECT_TRAILER } else { &[] };
        self.transmit([&connect(connection), trailer].concat(), context);
    }

    /// Responds to a challenge. A restarted node sends a new one.
    fn log_on(&mut self, nonce: &Nonce, context: &mut Context) {
        let ConnectionState::Opening { since_ns, logon, .. } = &mut self.state else { return };
        *since_ns = context.now_ns;
        *logon += 1;
        let correlation_id = *logon;
        let resumes = self.core.is_some() && !self.reclaims;
        if self.user.name != OPERATOR {
            self.authenticates_as = if self.random.one_in(3) { gateway() } else { self.user };
        }
        let logs_on_by_name = self.core.is_none() && self.name.is_some() && self.random.one_in(2);
        let session = if logs_on_by_name { 0 } else { self.session };
        self.requested = session;
        let Self { instance, user, tenant, .. } = *self;
        let (name, authenticated) = (self.name.filter(|_| session == 0), self.authenticates_as.name);
        let claim = Claim { session, instance, resumes, name, user, authenticated, tenant, ..Claim::default() };
        self.transmit(log_on(&claim, self.authenticates_as, correlation_id, nonce), context);
    }

    fn transmit(&mut self, message: Vec<u8>, context: &mut Context) {
        let delay_ns = self.random.between(1_000, 300_000);
        if let Some(channel) = self.connection().and_then(|id| context.network.get_mut(id)) {
            channel.up.send(context.now_ns + delay_ns, message);
        }
    }

    /// Recovers missed events, and returns true once none is missing. No new event is read before that.
    fn catch_up(&mut self, context: &mut Context) -> bool {
        if !matches!(self.state, ConnectionState::Open { .. }) {
            return true;
        }
        self.event_stream.catch_up(context.checker.session_log(), &mut context.report)
    }

    fn read(&mut self, context: &mut Context) {
        while let Some(connection) = self.connection().filter(|_| self.catch_up(context)) {
            let Some(channel) = context.network.get_mut(connection) else { return };
            let Some(message) = channel.down.receive(context.now_ns) else { return };
            match self.state {
                ConnectionState::Open { .. } => self.on_received(&message, context),
                _ => frames(&message).for_each(|frame| self.await_logon(connection, frame, context)),
            }
        }
    }

    fn await_logon(&mut self, connection: ChannelId, frame: &[u8], context: &mut Context) {
        let ConnectionState::Opening { logon: requested, .. } = self.state else { return };
        match Handshake::read(frame) {
            Some(Handshake::Challenge(nonce)) => self.log_on(&nonce, context),
            Some(Handshake::Opened(logon)) => self.logged_on(connection, logon, context),
            Some(Handshake::Refused { correlation_id, reason, leader })
                if requested > 0 && correlation_id == requested =>
            {
                self.refused(reason, leader, context)
            }
            _ => {}
        }
    }

    fn logged_on(&mut self, connection: ChannelId, logon: Logon, context: &mut Context) {
        self.state = ConnectionState::Open { connection, received_ns: context.now_ns };
        if self.authenticates_as.name != self.user.name {
            context.report.count(Count::GatewayLogons);
        }
        if self.requested == 0 && logon.epoch > 1 {
            context.report.count(Count::FoundByName);
        }
        self.session = logon.session;
        (self.reclaims, self.is_locked_out) = (false, false);
        match &mut self.core {
            None => self.core = Some(self.event_stream.session(logon)),
            Some(core) => match core.resume(logon, &mut self.out) {
                Ok(()) => {}
                Err(error) => self.start_new_session(error, context),
            },
        }
        if let Some(core) = &mut self.core {
            self.event_stream.logged_on(core, &logon);
        }
        self.responses.on_logon(self.numbers().1);
    }

    fn refused(&mut self, reason: RefusalReason, leader: u64, context: &mut Context) {
        match reason {
            RefusalReason::NotLeader => {
                self.members.hint = (leader as usize).checked_sub(1);
                context.report.count(Count::Redirects);
                self.disconnect(context.now_ns, &mut context.network);
            }
            RefusalReason::IntakeStopped | RefusalReason::SessionInUse => {
                self.disconnect(context.now_ns, &mut context.network)
            }
            RefusalReason::StaleEpoch if self.random.one_in(2) => {
                self.reclaims = true;
                self.disconnect(context.now_ns, &mut context.network);
            }
            RefusalReason::UserDisabled => {
                context.report.count(Count::DisabledRefused);
                self.is_locked_out = true;
                self.disconnect(context.now_ns, &mut context.network);
            }
            RefusalReason::SessionExpired => {
                context.report.count(Count::ExpiredRefused);
                self.start_new_session(SessionError::Refused { number: 0, reason }, context);
            }
            _ => self.start_new_session(SessionError::Refused { number: 0, reason }, context),
        }
    }

    fn on_received(&mut self, message: &[u8], context: &mut Context) {
        let Some(core) = &mut self.core else { return };
        let session_id = core.id();
        let (responses, event_stream, mut violation) = (&mut self.responses, &mut self.event_stream, None);
        let checker = &context.checker;
        let on_row = |row: &EventRow| {
            if row.session == session_id && row.number != 0 {
                violation =
                    violation.take().or(responses.event(row, checker.own_events((session_id, row.number))).err());
            }
            event_stream.on_received(row);
        };
        core.read(message, context.now_ns, &mut RowCallback::new(on_row));
        if let Some(description) = violation.or(self.responses.acked(core.acked_through()).err()) {
            context.checker.report_violation(|| format!("session {session_id}: {description}"));
        }
        if let ConnectionState::Open { received_ns, .. } = &mut self.state {
            *received_ns = context.now_ns;
        }
        match core.take_error() {
            Some(error @ SessionError::Lost { .. }) => {
                context.checker.report_violation(|| {
                    format!("session {session_id}: {error:?} was detected although the logon reported no loss")
                });
                self.start_new_session(error, context);
            }
            _ if core.is_ended() => self.log_on_again(context),
            Some(_) => self.disconnect(context.now_ns, &mut context.network),
            None => {}
        }
    }

    /// Reconnects to the same session after the client's own logoff.
    fn log_on_again(&mut self, context: &mut Context) {
        self.disconnect(context.now_ns, &mut context.network);
        self.core = None;
        self.is_logging_off = false;
    }

    /// Handles an error that resending cannot repair: like a real application, it starts a new session.
    fn start_new_session(&mut self, error: SessionError, context: &mut Context) {
        if matches!(error, SessionError::Lost { .. }) {
            context.report.count(Count::LogLossesFound);
            let may_lose = context.checker.durability() == Durability::Relaxed;
            context.checker.require(may_lose, || format!("session {} found acknowledged commands lost", self.session));
        }
        self.disconnect(context.now_ns, &mut context.network);
        if self.name.is_some() {
            context.checker.pending_discarded(self.session);
        }
        self.core = None;
        self.is_logging_off = false;
        self.session = 0;
    }

    fn generate_commands(&mut self, context: &mut Context) {
        if self.random.one_in(QUERY_ONE_IN) && !self.is_logging_off {
            self.query_any();
        }
        let burst = match self.workload.waits_for_responses() && !self.is_settled() {
            true => 0,
            false => self.random.below(if self.workload.is_bursty() { 2 * BURST_MAX } else { BURST_MAX }),
        };
        for _ in 0..burst {
            if self.is_logging_off {
                self.is_logging_off = self.has_pending() || !self.is_settled();
                break;
            }
            let body = self.workload.next(&mut self.random, context);
            if self.send(&body, &mut context.checker).is_none() {
                break;
            }
            self.is_logging_off = is_logoff(&body);
            context.report.count(Count::Commands);
        }
    }

    /// Queries one of its recent commands, often one that is still pending.
    fn query_any(&mut self) {
        let (Some(core), ConnectionState::Open { .. }) = (&mut self.core, &self.state) else { return };
        let first = core.acked_through().saturating_sub(2);
        core.query(first + self.random.below(core.next_number() - first), &mut self.out);
    }

    fn flush(&mut self, context: &mut Context) {
        if self.connection().is_some() {
            take(&mut self.out).into_iter().for_each(|message| self.transmit(message, context));
        }
    }
}
