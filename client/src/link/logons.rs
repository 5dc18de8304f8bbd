//! Logs sessions on, initially and after each loss of the logon or the connection.

use super::{Link, Slot};
use crate::config::{Claim, MS_NS, SECOND_NS};
use crate::error::{Error, Seconds, Subject};
use crate::handshake::correlation_id;
use crate::requests;
use crate::session::State;
use crate::transport::{Connection, Endpoint, Transport};
use messages::refusal_reason::RefusalReason;
use sequencer::client::Logon;
use sequencer::client::egress_frames::Opened;
use sequencer::client::missed::Missed;
use sequencer::short_frames;

/// Delay before retrying a logon that was refused because the node's intake has stopped.
const RETRY_DELAY_NS: i64 = 250 * MS_NS;
/// Time for which a session waits for the last events on the path that it is leaving.
const MIGRATION_TIMEOUT_NS: i64 = SECOND_NS;
/// Correlation id of the logon that only proves a new key.
pub(super) const KEY_PROOF_ID: u64 = u64::MAX - 1;

/// The node's response to a logon.
pub(super) enum LogonResponse {
    Opened(Opened),
    Refused { number: u64, reason: RefusalReason, expected: u64 },
}

impl<T: Transport> Link<T> {
    /// Begins to log a closed session on.
    pub fn log_on(&mut self, slot: Slot, now_ns: i64) -> Result<(), Error> {
        if !self.is_open() {
            return Err(Error::NotConnected);
        }
        let session = self.sessions.get(slot);
        if !session.is_closed() {
            let id = session.claim.session;
            return Err(Error::InvalidArgument(format!(
                "this client is connected, with session {id}; close it first, or create another"
            )));
        }
        (session.error, session.last_failure, session.is_closing) = (None, None, false);
        self.sessions.set_state(slot, State::Waiting { retry_ns: 0 });
        self.send_logon(slot, now_ns);
        self.flush();
        Ok(())
    }

    /// Makes all further calls fail with the error that has ended a session, until it is closed. Otherwise only one
    /// thread would learn of a restore.
    pub fn repeat_failures(&mut self, slot: Slot) {
        self.sessions.get(slot).repeats_failure = true;
    }

    /// Uses a new key, and proves it on the current connection, so that its logons outlast the old key.
    pub(super) fn set_key(&mut self, key: Vec<u8>) {
        if std::mem::replace(&mut self.config.key, key) != self.config.key {
            self.prove_key();
        }
    }

    /// Sends a logon that resumes no session, which the node authenticates and then refuses.
    fn prove_key(&mut self) {
        if self.active.as_mut().is_some_and(|peer| peer.prove_key(KEY_PROOF_ID, 0, &self.config)) {
            self.flush();
        }
    }

    /// Takes the new logon of a session without catch-up, and the events that it has missed since its last poll.
    /// Returns `None` until the events in its queue, which precede that logon, have been taken.
    #[inline]
    pub fn take_logon(&mut self, slot: Slot) -> Option<(Logon, Option<Missed>)> {
        let logon = self.sessions.get(slot).take_logon()?;
        self.sessions.mark_ready(slot);
        Some(logon)
    }

    /// Ends a session's logon without waiting for responses. The events that have arrived remain.
    pub fn close_session(&mut self, slot: Slot) {
        let now_ns = self.last_work_ns.max(self.last_read_ns);
        if self.session(slot).is_logged_on() {
            self.drain(now_ns);
        }
        self.sessions.get(slot).decode_before_logon(now_ns);
        self.end_logon(slot);
    }

    /// Closes a session, and discards its unread frames.
    pub(super) fn end_logon(&mut self, slot: Slot) {
        let (has_sole_slot, session) = (self.sessions.sole_slot.is_some(), self.sessions.get(slot));
        if let (true, Some(protocol), Some(peer)) = (session.is_logged_on(), &session.protocol, &mut self.active)
            && !has_sole_slot
        {
            peer.connection.push_message(&requests::disconnect(protocol.id(), protocol.epoch()));
        }
        self.sessions.set_state(slot, State::Closed);
        self.sessions.get(slot).close();
        self.catching_up.remove(&slot);
        self.end_replies(slot);
        self.flush();
    }

    pub(super) fn maintain_logons(&mut self, now_ns: i64) {
        if self.sessions.key_denied_ns.take_if(|denied_ns| now_ns - *denied_ns >= SECOND_NS).is_some() {
            self.prove_key();
        }
        for slot in self.sessions.logging_on.clone() {
            let has_previous = self.read_previous(slot, now_ns);
            let session = self.sessions.get(slot);
            match session.state {
                State::Waiting { retry_ns } if now_ns >= retry_ns => self.send_logon(slot, now_ns),
                // A first logon is not repeated, because each may open a session.
                State::Requested { sent_ns, .. }
                    if session.protocol.is_some() && now_ns - sent_ns > self.config.timeout_ns.max(SECOND_NS) =>
                {
                    self.send_logon(slot, now_ns);
                }
                State::Migrating { opened, until_ns } => {
                    session.decode_inbox(usize::MAX, now_ns);
                    let has_all_events = session.last_known_event().number + 1 >= opened.logon.next_event;
                    if has_all_events || !has_previous || session.is_catching_up() || now_ns >= until_ns {
                        self.complete_logon(slot, &opened, now_ns);
                    }
                }
                _ => {}
            }
        }
        if self.sessions.logging_on.is_empty() || self.is_suspended {
            self.previous = None;
        }
    }

    fn send_logon(&mut self, slot: Slot, now_ns: i64) {
        let Some(peer) = self.active.as_mut().filter(|_| !self.is_suspended) else { return };
        let Some(nonce) = peer.handshake.nonce else { return };
        let session = self.sessions.get(slot);
        session.decode_before_logon(now_ns);
        if session.has_logged_off() {
            return self.sessions.set_state(slot, State::Refused);
        }
        let claim = Claim { resumes: session.claim.resumes || session.protocol.is_some(), ..*session.claim };
        let correlation_id = correlation_id(&mut self.transport);
        // The previous connection may still deliver the events that a resend would.
        let copies = session.request_resend().filter(|_| self.config.is_cluster && self.previous.is_none());
        let request = requests::logon(
            correlation_id,
            &claim,
            &session.credentials,
            session.position(),
            copies,
            &self.config,
            &nonce,
        );
        peer.connection.push_message(&request);
        peer.connection.allow_short_frames(peer.handshake.schema_version >= short_frames::SCHEMA_VERSION_MIN);
        self.sessions.set_state(slot, State::Requested { correlation_id, sent_ns: now_ns });
        self.sessions.requests.insert(correlation_id, slot);
    }

    #[cold]
    pub(super) fn on_logon_response(&mut self, response: LogonResponse, now_ns: i64) {
        self.learn_addresses(now_ns); // the recorders for its catch-up may have arrived in the same read
        match response {
            LogonResponse::Opened(opened) => self.on_opened(opened, now_ns),
            LogonResponse::Refused { number, reason, expected } => self.on_refused(number, reason, expected, now_ns),
        }
    }

    fn on_opened(&mut self, opened: Opened, now_ns: i64) {
        let (requests, id) = (&self.sessions.requests, opened.logon.session);
        let requester = match opened.correlation_id {
            Some(correlation_id) => requests.get(&correlation_id),
            None => requests.values().min(),
        };
        let Some(&slot) = requester else {
            // The requester has closed, or has repeated its request.
            let is_wanted = requests.values().any(|slot| self.session(*slot).claim.session == id);
            if let Some(peer) = self.active.as_mut().filter(|_| !is_wanted) {
                peer.connection.push_message(&requests::disconnect(id, opened.logon.epoch));
            }
            return;
        };
        if self.sessions.sole_slot.is_some() {
            return self.fail(slot, State::Closed, Error::SingleSessionNode);
        }
        if let Some(replaced) = self.sessions.route(id).filter(|other| *other != slot) {
            self.fail(replaced, State::TakenOver, Error::TakenOver(id));
        }
        match self.previous {
            Some(_) => {
                self.sessions.set_state(slot, State::Migrating { opened, until_ns: now_ns + MIGRATION_TIMEOUT_NS })
            }
            None => self.complete_logon(slot, &opened, now_ns),
        }
    }

    fn complete_logon(&mut self, slot: Slot, opened: &Opened, now_ns: i64) {
        let Some(peer) = &mut self.active else { return };
        self.sessions.set_state(slot, State::LoggedOn);
        let (session, path) = (self.sessions.get(slot), usize::from(peer.handshake.endpoint == Endpoint::FallbackNode));
        if let Err(error) = session.on_opened(opened, &mut peer.connection, path, now_ns) {
            peer.connection.push_message(&requests::disconnect(opened.logon.session, opened.logon.epoch));
            return self.fail(slot, State::Closed, error);
        }
        if session.is_catching_up() {
            self.catching_up.insert(slot);
        }
        self.sessions.routes.replace(opened.logon.session, slot as u32 + 1);
        self.sessions.sole_slot = opened.correlation_id.is_none().then_some(slot);
        self.sessions.mark_ready(slot);
        self.renew_replies(slot);
    }

    fn on_refused(&mut self, correlation_id: u64, reason: RefusalReason, expected: u64, now_ns: i64) {
        let Some(&slot) = self.sessions.requests.get(&correlation_id) else { return };
        let session = self.sessions.get(slot);
        let (id, is_first) = (session.claim.session, session.protocol.is_none());
        match reason {
            RefusalReason::NotLeader => self.drop_connection(),
            RefusalReason::Restored => {
                self.fail(slot, State::Closed, Error::Restored { session: id, last_event: expected });
            }
            // A leader with a full or stalled disk transfers its leadership, so even a first logon is retried.
            RefusalReason::IntakeStopped if !is_first || self.config.is_cluster => {
                self.sessions.set_state(slot, State::Waiting { retry_ns: now_ns + RETRY_DELAY_NS })
            }
            // The logon has ended while it was moving. The next attempt succeeds, or learns the cause.
            RefusalReason::NotLoggedOn => self.sessions.set_state(slot, State::Waiting { retry_ns: 0 }),
            _ if is_first => self.fail(slot, State::Closed, Error::LogonRefused(reason)),
            RefusalReason::StaleEpoch => self.fail(slot, State::TakenOver, Error::TakenOver(id)),
            _ => self.fail(slot, State::Refused, Error::LogonRefused(reason)),
        }
    }

    /// Fails if the session has an error, or its outage has lasted too long. An outage is timed from the program's
    /// first call during it, so that an idle program survives any outage.
    #[inline]
    pub fn check_session(&mut self, slot: Slot, now_ns: i64) -> Result<(), Error> {
        self.check_for(Subject::Session, slot, now_ns)
    }

    /// Like [`Link::check_session`], but the error names only the commands of `subject`.
    #[inline]
    pub(crate) fn check_for(&mut self, subject: Subject, slot: Slot, now_ns: i64) -> Result<(), Error> {
        let session = self.sessions.get(slot);
        let error = match session.take_error() {
            None if session.is_logged_on() => return Ok(()),
            None => self.check_outage(slot, now_ns),
            error => error,
        };
        let Some(error) = error else { return Ok(()) };
        let session = self.sessions.get(slot);
        if !session.is_logged_on() && error != Error::NotConnected || matches!(error, Error::OutcomeUnknown { .. }) {
            session.last_failure = Some((now_ns, Box::new(error.clone())));
        }
        Err(session.report(error, subject))
    }

    /// Returns the error for a call that stops waiting for the response to command `number`.
    pub fn report_unknown(&mut self, slot: Slot, number: u64, cause: String) -> Error {
        self.sessions.get(slot).report_unknown(number, cause)
    }

    #[cold]
    fn check_outage(&mut self, slot: Slot, now_ns: i64) -> Option<Error> {
        self.is_suspended = false;
        if self.sessions.get(slot).state == State::Refused {
            self.sessions.get(slot).outage_start_ns = None;
            self.sessions.set_state(slot, State::Waiting { retry_ns: 0 });
        }
        let session = self.sessions.get(slot);
        let waited_ns = now_ns - *session.outage_start_ns.get_or_insert(now_ns);
        if session.protocol.is_none() {
            let fatal = self
                .connector
                .as_ref()
                .filter(|_| self.active.is_none())
                .and_then(|connector| connector.fatal_error(&self.config));
            let error = fatal
                .or_else(|| (waited_ns >= self.config.timeout_ns).then(|| self.outage_error(self.config.timeout_ns)))?;
            self.end_logon(slot);
            return Some(error);
        }
        if waited_ns < self.config.reconnect_ns {
            return None;
        }
        let (id, pending) = (session.claim.session, session.pending());
        (session.outage_start_ns, self.is_suspended) = (None, !self.config.is_shared);
        let (limit, cause) = (Seconds(self.config.reconnect_ns), self.outage_error(self.config.reconnect_ns));
        let cause = format!("session {id} could not reconnect within {limit}: {cause}");
        Some(match pending {
            Some(commands) => Error::OutcomeUnknown { commands, cause },
            None => Error::Disconnected(cause),
        })
    }

    /// Returns the error that explains why there has been no connection for `waited_ns`.
    pub fn connect_error(&self, waited_ns: i64) -> Error {
        let fatal = self.connector.as_ref().and_then(|connector| connector.fatal_error(&self.config));
        fatal.unwrap_or_else(|| self.outage_error(waited_ns))
    }

    /// Returns the error that explains why a logon has not succeeded within `waited_ns`.
    pub(crate) fn outage_error(&self, waited_ns: i64) -> Error {
        let channel = match (self.active.as_ref().map(|peer| peer.handshake.endpoint), &self.connector) {
            (Some(Endpoint::Member(index)), _) => &self.config.members[index],
            (Some(_), _) => "the gRPC fallback",
            (None, Some(connector)) => return connector.error(&self.config, waited_ns),
            (None, None) => return Error::NotConnected,
        };
        let waited = Seconds(waited_ns);
        Error::NoResponse(format!("the node on {channel} is not accepting logons; see its log (waited {waited})"))
    }
}
