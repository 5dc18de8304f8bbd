//! Polls the clients' streams fairly, and reads no more than there is capacity to stamp.

use super::presence::ROLL_CALL_SCHEMA_VERSION;
use super::responses::{Connect, ResponseStreams};
use super::state_query::{self, StateReport};
use super::streams::Presence;
use super::{Node, NodeObserver, REFUSAL_REASONS_MAX};
use crate::egress::PendingLogon;
use crate::egress::recent::ResendFrom;
use crate::egress::refusal::Refusal;
use crate::ingress::claim_fields::ClaimFields;
use crate::ingress::credentials::{CHECK_SESSION, Credential, has_revoked_key};
use crate::ingress::intake::{Attached, Claim, ConnectionId, INHERITED, Verdict};
use crate::limits::INGRESS_MESSAGE_BYTES_MAX;
use crate::log::frame::{FrameError, MESSAGE_HEADER_BYTES, MessageHeader, aligned};
use crate::sequencer::CheckedCommand;
use crate::session::users::{OPERATOR, UserName};
use crate::short_frames::{CONNECT_TRAILER, commands};
use messages::boolean::Boolean;
use messages::durability::Durability;
use messages::logon_codec::LogonDecoder;
use messages::refusal_reason::RefusalReason;
use messages::{
    ReadBuf, SBE_SCHEMA_VERSION, await_replies_codec, command_codec, connect_codec, disconnect_codec, logon_codec,
};

/// The version of the protocol between client and node, in `Connect`.
pub const PROTOCOL_VERSION: u16 = 2;

/// Maximum bytes read from one stream per duty cycle, so that none starves the others.
const BYTES_PER_POLL: usize = INGRESS_MESSAGE_BYTES_MAX;

/// Minimum capacity for reading a message. It covers the one or two frames that the node itself appends for a logon.
const CAPACITY_BYTES_MIN: usize = 320;

/// The streams on which clients send.
pub trait Ingress {
    /// Refreshes the list of streams and returns their number. Indexes are valid until the next refresh.
    fn refresh(&mut self) -> usize;
    /// Returns the id of the stream at `index`. Ids are never reused.
    fn stream_id(&self, index: usize) -> i64;
    /// Returns a number that the streams from one host share.
    fn host(&self, index: usize) -> u64 {
        self.stream_id(index) as u64
    }
    /// Passes complete messages of one stream to `on_message`, up to a fairness limit or until the callback ends the
    /// poll. Returns a work count, such as the number of fragments. An error means that the ingress has failed
    /// permanently.
    fn receive(&mut self, index: usize, on_message: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String>;
}

/// Result of handling a message, as in Aeron's controlled poll.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PollAction {
    /// The message was consumed; continue with the next.
    Continue,
    /// The message was consumed; stop until the next duty cycle.
    Break,
    /// There was no capacity for the message; deliver it again in the next duty cycle.
    Abort,
}

/// A logon that failed authentication.
#[derive(Clone, Copy, Debug)]
pub struct DeniedLogon {
    /// The user name that it claimed.
    pub user: UserName,
    /// Id of the stream on which it arrived.
    pub stream: i64,
}

/// State of one poll of one stream.
struct StreamPoll {
    connection: ConnectionId,
    is_stopped: bool,
    read_bytes: usize,
    stamped_bytes: usize,
}

impl<A: ResponseStreams> Node<A> {
    /// Polls every stream once and returns the work count. `is_stopped` is true if the journal cannot be written.
    #[inline]
    pub(super) fn poll_ingress(
        &mut self,
        ingress: &mut impl Ingress,
        is_stopped: bool,
        observer: &mut impl NodeObserver,
    ) -> Result<usize, String> {
        let count = ingress.refresh();
        self.sequencer.set_intake_stopped(is_stopped);
        let first = self.streams.begin(count);
        let mut received = 0;
        for index in (first..count).chain(0..first) {
            let connection = self.streams.connection(ingress.stream_id(index), index, &mut self.egress.connections);
            let is_below_in_flight_limit = self.sequencer.is_below_in_flight_limit(self.streams.in_flight(connection));
            // The throttler sees a command only when it is executed, so it needs that limit for a single stream too.
            let is_limited = count > 1 || self.throttler.is_active();
            if is_limited && !is_below_in_flight_limit || self.throttler.blocks(connection) {
                continue;
            }
            let mut poll = StreamPoll { connection, is_stopped, read_bytes: 0, stamped_bytes: 0 };
            received += ingress.receive(index, &mut |message| self.on_message(message, &mut poll, observer))?;
            // The stamped bytes count against the sender until they are persisted.
            self.streams.in_flight(connection).add(self.sequencer.open_block(), poll.stamped_bytes);
        }
        Ok(received)
    }

    #[inline]
    fn on_message(&mut self, message: &[u8], poll: &mut StreamPoll, observer: &mut impl NodeObserver) -> PollAction {
        if message.len() > INGRESS_MESSAGE_BYTES_MAX {
            self.counts.bad_frames += 1;
            return PollAction::Continue;
        }
        if !self.sequencer.has_capacity(message.len().max(CAPACITY_BYTES_MIN)) {
            return PollAction::Abort;
        }
        // Over IPC the sender can still modify the message, so a copy is validated and stamped. `black_box` keeps the
        // compiler from reading the original instead.
        let mut copy = std::mem::take(&mut self.message);
        message.clone_into(&mut copy);
        let action = match std::hint::black_box(&copy[..]) {
            full if commands::are_all_full(full) => self.dispatch(full, poll, observer),
            other => self.expand_and_dispatch(other, poll, observer),
        };
        self.message = copy;
        action
    }

    #[inline(never)]
    fn expand_and_dispatch(
        &mut self,
        message: &[u8],
        poll: &mut StreamPoll,
        observer: &mut impl NodeObserver,
    ) -> PollAction {
        let mut buffer = std::mem::take(&mut self.expanded);
        let full = commands::expand(message, &mut buffer);
        let has_capacity = self.sequencer.has_capacity(full.len());
        let action = if has_capacity { self.dispatch(full, poll, observer) } else { PollAction::Abort };
        self.expanded = buffer;
        action
    }

    #[inline(always)]
    fn dispatch(&mut self, message: &[u8], poll: &mut StreamPoll, observer: &mut impl NodeObserver) -> PollAction {
        match MessageHeader::read(message).map(|header| header.template) {
            Some(command_codec::SBE_TEMPLATE_ID) => self.commands(message, poll, observer),
            Some(connect_codec::SBE_TEMPLATE_ID) => self.connect(poll.connection, message),
            Some(logon_codec::SBE_TEMPLATE_ID) => self.log_on(poll, message, observer),
            Some(disconnect_codec::SBE_TEMPLATE_ID) => self.disconnect(poll.connection, message),
            Some(await_replies_codec::SBE_TEMPLATE_ID) => self.await_replies(poll.connection, message),
            _ => self.counts.bad_frames += 1,
        }
        poll.read_bytes += message.len();
        if poll.read_bytes >= BYTES_PER_POLL { PollAction::Break } else { PollAction::Continue }
    }

    #[inline(always)]
    fn commands(&mut self, mut rest: &[u8], poll: &mut StreamPoll, observer: &mut impl NodeObserver) {
        while !rest.is_empty() {
            let (connection, stamped_before) = (poll.connection, self.sequencer.positions().stamped);
            rest = self.sequencer.on_run(connection, rest, |frame| {
                observer.on_command(connection, &CheckedCommand::of(frame, Verdict::Stamp));
                poll.stamped_bytes += frame.bytes.len();
            });
            match self.sequencer.positions().stamped - stamped_before {
                0 => rest = self.command(rest, poll, observer),
                stamped => self.counts.commands += stamped,
            }
        }
    }

    /// Handles one command that the fast path, `Sequencer::on_run`, did not stamp, and returns the bytes after it.
    #[cold]
    fn command<'a>(&mut self, bytes: &'a [u8], poll: &mut StreamPoll, observer: &mut impl NodeObserver) -> &'a [u8] {
        match self.sequencer.on_command(poll.connection, bytes) {
            Ok(command) => {
                observer.on_command(poll.connection, &command);
                self.respond(&command, poll);
                bytes.get(aligned(command.length)..).unwrap_or_default()
            }
            Err(error) => {
                self.bad_frame(poll.connection, error);
                &[]
            }
        }
    }

    fn respond(&mut self, command: &CheckedCommand, poll: &mut StreamPoll) {
        match command.verdict {
            Verdict::Stamp => {
                self.counts.commands += 1;
                poll.stamped_bytes += command.length;
            }
            Verdict::Repeat(outcome) => {
                self.counts.repeats += 1;
                self.egress.repeat(poll.connection, command, &outcome, self.sequencer.epoch());
            }
            Verdict::InFlight => self.counts.repeats += 1,
            Verdict::Refuse { reason, expected } => {
                let refusal = Refusal { number: command.number, expected, session: command.session, reason };
                self.refuse(poll.connection, refusal);
            }
            Verdict::Drop => self.counts.refused += 1,
        }
    }

    #[cold]
    fn bad_frame(&mut self, connection: ConnectionId, error: FrameError) {
        self.counts.bad_frames += 1;
        let reason = if error == FrameError::TooLong { RefusalReason::TooLong } else { RefusalReason::BadFrame };
        self.refuse(connection, Refusal { number: 0, expected: 0, session: 0, reason });
    }

    #[cold]
    fn refuse(&mut self, connection: ConnectionId, refusal: Refusal) {
        self.counts.refused += 1;
        self.counts.refusals[usize::from(u8::from(refusal.reason)) % REFUSAL_REASONS_MAX] += 1;
        if !self.send_or_hold(connection, refusal) {
            self.sequencer.mark_refusal_unsent(refusal.session);
        }
    }

    #[cold]
    fn connect(&mut self, connection: ConnectionId, message: &[u8]) {
        let Some(request) = read_connect(message) else { return self.bad_frame(connection, FrameError::Short) };
        // A single node responds to every `Connect`: its clients may use one correlation id for all.
        let is_member = self.sequencer.durability() == Durability::Quorum;
        if is_member && !self.streams.is_new_connect(connection, request.correlation_id) {
            return;
        }
        let is_connected = self.egress.connections.connect(connection, &request);
        self.counts.refused += u64::from(!is_connected || !request.is_supported_version);
    }

    /// Detaches one session from a connection that other sessions keep using.
    #[cold]
    fn disconnect(&mut self, connection: ConnectionId, message: &[u8]) {
        let root_end = MESSAGE_HEADER_BYTES + disconnect_codec::SBE_BLOCK_LENGTH as usize;
        if message.len() < root_end || !has_root_block_end(message, root_end) {
            return self.bad_frame(connection, FrameError::Short);
        }
        let fields = disconnect_codec::DisconnectDecoder::default();
        let fields = fields.wrap(ReadBuf::new(message), MESSAGE_HEADER_BYTES, 0, 0);
        self.sequencer.leave(connection, fields.session(), fields.session_epoch());
    }

    /// Begins to forward a session's replies. It takes effect before the connection's next message is read.
    #[cold]
    fn await_replies(&mut self, connection: ConnectionId, message: &[u8]) {
        let root_end = MESSAGE_HEADER_BYTES + await_replies_codec::SBE_BLOCK_LENGTH as usize;
        if message.len() < root_end || !has_root_block_end(message, root_end) {
            return self.bad_frame(connection, FrameError::Short);
        }
        let fields = await_replies_codec::AwaitRepliesDecoder::default();
        let fields = fields.wrap(ReadBuf::new(message), MESSAGE_HEADER_BYTES, 0, 0);
        self.sequencer.await_replies(connection, fields.session(), fields.session_epoch());
    }

    /// Authenticates a logon, authorises it to act for another user if it asks to, and returns its claim.
    fn claim(
        &mut self,
        connection: ConnectionId,
        logon: &LogonDecoder,
        trailer: &[u8],
    ) -> Result<Claim, RefusalReason> {
        let Some(authenticated) = self.egress.connections.authenticate(connection, logon, trailer) else {
            let stream = self.streams.stream_id(connection).unwrap_or_default();
            self.denied = Some(DeniedLogon { user: logon.user(), stream });
            return Err(RefusalReason::LogonDenied);
        };
        self.streams.set_user(connection, authenticated.name);
        let ClaimFields { name, yields, on_behalf_of, tenant, tag, last_event, copies } =
            ClaimFields::read(ClaimFields::find_in(trailer)).ok_or(RefusalReason::BadFrame)?;
        let user = match on_behalf_of {
            OPERATOR => authenticated,
            other => {
                let listed_user = self.egress.connections.user(other);
                authenticated.acting_for(other, listed_user).ok_or(RefusalReason::NotForOthers)?
            }
        };
        let (session, instance, resumes) = (logon.session(), logon.instance(), logon.resumes() == Boolean::True);
        let (name, authenticated) = (name.filter(|_| session == 0), authenticated.name);
        Ok(Claim { session, instance, resumes, name, yields, user, authenticated, tenant, tag, last_event, copies })
    }

    /// Returns the credentials that an authenticated logon names, unless one of them is revoked.
    fn credentials(&self, connection: ConnectionId, trailer: &[u8]) -> Result<Vec<Credential>, RefusalReason> {
        let sealed = ClaimFields::credentials_in(trailer).ok_or(RefusalReason::BadFrame)?;
        if sealed.list.is_empty() {
            return Ok(Vec::new());
        }
        let credentials = self.egress.connections.admit(connection, &sealed)?;
        let is_revoked = has_revoked_key(&credentials, self.sequencer.replica().engine());
        if is_revoked { Err(RefusalReason::CredentialRevoked) } else { Ok(credentials) }
    }

    /// Responds to a logon to [`CHECK_SESSION`] without waiting for a commit, because a gateway may repeat it for days.
    /// `UnknownSession` means success, and is also the response of earlier releases.
    fn check_credentials(&mut self, connection: ConnectionId, number: u64, claim: &Claim, trailer: &[u8]) {
        let checked = self.credentials(connection, trailer);
        if let (Ok(credentials), true) = (&checked, claim.resumes) {
            self.sequencer.amend_credentials(connection, claim, credentials);
        }
        let reason = checked.err().unwrap_or(RefusalReason::UnknownSession);
        self.egress.refuse(connection, Refusal { number, expected: 0, session: CHECK_SESSION, reason });
    }

    /// Responds to a `StateQuery` of anyone who may log on.
    #[cold]
    fn query_state(&mut self, connection: ConnectionId, logon: &LogonDecoder, query: &[u8]) {
        let number = logon.correlation_id();
        let report = self.claim(connection, logon, query).and_then(|claim| {
            self.sequencer.check_access(&claim)?;
            StateReport::of(self.sequencer.replica(), number, query).ok_or(RefusalReason::BadFrame)
        });
        match report {
            Ok(report) => self.report_or_hold(connection, report),
            Err(reason) => self.refuse(connection, Refusal { number, expected: 0, session: 0, reason }),
        }
    }

    #[cold]
    fn log_on(&mut self, poll: &StreamPoll, message: &[u8], observer: &mut impl NodeObserver) {
        let connection = poll.connection;
        let root_end = MESSAGE_HEADER_BYTES + logon_codec::SBE_BLOCK_LENGTH as usize;
        let Some(fields) = read_logon(message) else { return self.bad_frame(connection, FrameError::Short) };
        if state_query::is_query(&message[root_end..]) {
            return self.query_state(connection, &fields, &message[root_end..]);
        }
        if self.streams.take_presence(connection, &fields, &mut self.egress.connections)
            || self.streams.take_subscription(connection, &fields, &mut self.egress.connections)
        {
            return;
        }
        let (number, session) = (fields.correlation_id(), fields.session());
        let claimed = self.claim(connection, &fields, ClaimFields::find_in(&message[root_end..]));
        if let (Ok(claim), CHECK_SESSION) = (&claimed, session) {
            return self.check_credentials(connection, number, claim, &message[root_end..]);
        }
        if let Some(expected) = claimed.ok().and_then(|claim| self.sequencer.lost_position(&claim)) {
            return self.refuse(connection, Refusal { number, expected, session, reason: RefusalReason::Restored });
        }
        let position = claimed.ok().and_then(|claim| claim.last_event.zip(claim.copies));
        let resend_from =
            position.map(|(last_event, copies)| ResendFrom { correlation_id: number, last_event, copies });
        let opened = match claimed {
            Ok(_) if poll.is_stopped => Err(RefusalReason::IntakeStopped),
            Ok(claim) => self.credentials(connection, &message[root_end..]).and_then(|credentials| {
                let attached = self.sequencer.open_session(claim, connection)?;
                self.sequencer.set_credentials(attached.session, &credentials);
                Ok(attached)
            }),
            Err(reason) => Err(reason),
        };
        match opened {
            Ok(attached) => {
                let schema_version = MessageHeader::read(message).map_or(0, |header| header.version);
                self.streams.set_schema_version(connection, schema_version);
                if schema_version < ROLL_CALL_SCHEMA_VERSION {
                    self.streams.set_presence(connection, Presence::Assumed);
                }
                let Attached { session, epoch, .. } = attached;
                let logon = PendingLogon { session, epoch, connection, correlation_id: number, resend_from };
                if attached.is_moved {
                    self.move_or_hold(logon);
                } else {
                    observer.attached(connection, &attached);
                    self.egress.expect_logon(logon);
                }
                if ![0, INHERITED, connection].contains(&attached.replaced) {
                    let (session, reason) = (attached.session, RefusalReason::StaleEpoch);
                    self.send_or_hold(attached.replaced, Refusal { number: 0, expected: 0, session, reason });
                }
            }
            Err(reason) => self.refuse(connection, Refusal { number, expected: 0, session, reason }),
        }
    }
}

/// Decodes a `Connect` message.
pub(super) fn read_connect(message: &[u8]) -> Option<Connect<'_>> {
    let root_end = MESSAGE_HEADER_BYTES + connect_codec::SBE_BLOCK_LENGTH as usize;
    let channel = message.get(root_end..).and_then(var_data).filter(|_| has_root_block_end(message, root_end))?;
    let fields = connect_codec::ConnectDecoder::default().wrap(ReadBuf::new(message), MESSAGE_HEADER_BYTES, 0, 0);
    let is_supported_version = fields.protocol_version() == PROTOCOL_VERSION;
    let (stream_id, correlation_id) = (fields.response_stream(), fields.correlation_id());
    let schema_version = MessageHeader::read(message)?.version;
    let reads_short_frames = message[root_end + size_of::<u16>() + channel.len()..].starts_with(CONNECT_TRAILER);
    Some(Connect {
        channel,
        stream_id,
        correlation_id,
        is_supported_version,
        schema_version,
        reads_short_frames,
        redirect: None,
    })
}

/// Decodes the root block of a `Logon` message.
pub(super) fn read_logon(message: &[u8]) -> Option<LogonDecoder<'_>> {
    let (offset, length) = (MESSAGE_HEADER_BYTES, logon_codec::SBE_BLOCK_LENGTH);
    let is_complete =
        message.len() >= offset + length as usize && has_root_block_end(message, offset + length as usize);
    is_complete.then(|| LogonDecoder::default().wrap(ReadBuf::new(message), offset, length, SBE_SCHEMA_VERSION))
}

/// Returns true if the header's block length says that the root block ends at `root_end`.
fn has_root_block_end(message: &[u8], root_end: usize) -> bool {
    MessageHeader::read(message).is_some_and(|header| header.block_length as usize == root_end - MESSAGE_HEADER_BYTES)
}

pub(super) fn var_data(bytes: &[u8]) -> Option<&[u8]> {
    let (length, rest) = bytes.split_first_chunk::<2>()?;
    rest.get(..u16::from_le_bytes(*length) as usize)
}
