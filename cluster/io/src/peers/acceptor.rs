//! The receiving end of one lane from one peer: a TLS server.
//!
//! A new handshake runs beside the established connection, and replaces it only once it has succeeded. While the
//! established connection is alive, no other process is accepted under the same member id.

use super::connection::{Connection, Failure, Frame, Transport};
use super::credentials::{Credentials, server_name};
use super::envelope::Envelope;
use super::{SILENCE_NS, TIMEOUT_NS_MAX};
use rustls::{ServerConfig, ServerConnection};
use std::sync::Arc;

/// Limit on concurrent handshakes. Several are allowed, so that one unauthenticated stream cannot evict the peer.
const HANDSHAKES_MAX: usize = 4;
/// Average interval between handshakes. Each costs the member's thread a signature, so a flood must be bounded.
const HANDSHAKE_INTERVAL_NS: i64 = 10_000_000;
/// Handshakes allowed in a burst. A member that was paused receives all the attempts that its peer made meanwhile.
const HANDSHAKE_BURST: i64 = 64;

/// The reason for which a frame is refused.
pub enum Refusal {
    /// Its sender uses the id of a member that is connected.
    Duplicate,
    /// Its connection has ended.
    Failed(Failure),
}

/// The receiving end of a lane.
pub struct Acceptor {
    config: Arc<ServerConfig>,
    established: Option<Connection>,
    /// Oldest first, and at most one per stream.
    handshakes: Vec<Connection>,
    /// The rate limiter's clock. Each handshake advances it by one interval; none is accepted while it is in the
    /// future.
    budget_ns: i64,
    /// Times at which another process first and last dialed while the established connection was alive.
    rival_ns: Option<(i64, i64)>,
}

impl Acceptor {
    pub fn new(config: Arc<ServerConfig>) -> Self {
        Self { config, established: None, handshakes: Vec::new(), budget_ns: i64::MIN, rival_ns: None }
    }

    /// Uses new credentials. The established connection is kept if its peer is still trusted.
    pub fn set_credentials(&mut self, credentials: &Credentials) {
        self.config = Arc::clone(&credentials.server);
        self.handshakes.clear();
        self.established.take_if(|connection| !credentials.trusts(connection.peer_chain()));
    }

    pub fn is_open(&self, now_ns: i64) -> bool {
        self.established.as_ref().is_some_and(|connection| connection.is_alive(now_ns))
    }

    /// Handles a frame from a dialer, and passes the messages that it completes to `on_message`.
    pub fn receive(
        &mut self,
        frame: &Frame,
        now_ns: i64,
        transport: &mut dyn Transport,
        on_message: &mut dyn FnMut(&[u8]),
    ) -> Result<(), Refusal> {
        let Some(connection) = self.established.as_mut().filter(|connection| connection.owns(frame)) else {
            return self.handshake(frame, now_ns, transport, on_message);
        };
        connection.receive(frame, now_ns, on_message).map_err(|failure| {
            self.established.take().map(|mut ended| ended.flush(transport)); // sends the TLS alert
            Refusal::Failed(failure)
        })
    }

    #[cold]
    fn handshake(
        &mut self,
        frame: &Frame,
        now_ns: i64,
        transport: &mut dyn Transport,
        on_message: &mut dyn FnMut(&[u8]),
    ) -> Result<(), Refusal> {
        if let Some(established) = self.established.as_ref().filter(|connection| connection.is_alive(now_ns)) {
            let (old, new) = (established.id(), frame.envelope.connection);
            if new.incarnation != old.incarnation {
                // A peer that has just restarted also gets here. Unlike with a duplicate, its old connection stays
                // silent.
                let ongoing = self.rival_ns.filter(|(_, last_ns)| now_ns - last_ns <= 2 * SILENCE_NS);
                let first_ns = ongoing.map_or(now_ns, |(first_ns, _)| first_ns);
                self.rival_ns = Some((first_ns, now_ns));
                let is_duplicate = established.received_ns - first_ns > SILENCE_NS;
                return if is_duplicate { Err(Refusal::Duplicate) } else { Ok(()) };
            }
            if new.attempt.wrapping_sub(old.attempt) as i32 <= 0 {
                return Ok(());
            }
        }
        let mut connection = match self.handshakes.iter().position(|connection| connection.owns(frame)) {
            Some(index) => self.handshakes.remove(index),
            None if frame.envelope.sequence == 0 && self.spend_budget(now_ns) => self.accept(frame, now_ns)?,
            None => return Ok(()),
        };
        let received = connection.receive(frame, now_ns, on_message);
        if received.is_ok() {
            connection.keep_alive(now_ns);
        }
        connection.flush(transport); // the handshake, the confirmation, or an alert
        received.map_err(Refusal::Failed)?;
        if connection.is_authenticated() {
            (self.established, self.rival_ns) = (Some(connection), None);
            self.handshakes.clear();
        } else {
            self.handshakes.retain(|other| other.session() != connection.session());
            self.handshakes.drain(..self.handshakes.len().saturating_sub(HANDSHAKES_MAX - 1));
            self.handshakes.push(connection);
        }
        Ok(())
    }

    fn spend_budget(&mut self, now_ns: i64) -> bool {
        self.budget_ns = self.budget_ns.max(now_ns - HANDSHAKE_BURST * HANDSHAKE_INTERVAL_NS);
        let has_budget = self.budget_ns < now_ns;
        self.budget_ns += i64::from(has_budget) * HANDSHAKE_INTERVAL_NS;
        has_budget
    }

    fn accept(&self, frame: &Frame, now_ns: i64) -> Result<Connection, Refusal> {
        let Envelope { cluster, from, to, .. } = frame.envelope;
        let tls =
            ServerConnection::new(Arc::clone(&self.config)).map_err(|error| Refusal::Failed(Failure::Tls(error)))?;
        let reply = Envelope { from: to, to: from, is_reply: true, ..frame.envelope };
        Ok(Connection::new(tls.into(), reply, server_name(&cluster, from), now_ns))
    }

    /// Sends keepalives, and whatever the transport did not take before. Returns the number of frames.
    pub fn maintain(&mut self, now_ns: i64, transport: &mut dyn Transport) -> usize {
        self.handshakes.retain(|connection| now_ns - connection.received_ns < TIMEOUT_NS_MAX);
        if let Some(connection) = self.established.as_mut().filter(|connection| connection.is_alive(now_ns)) {
            connection.keep_alive(now_ns);
        }
        self.established.iter_mut().chain(&mut self.handshakes).map(|connection| connection.flush(transport)).sum()
    }
}
