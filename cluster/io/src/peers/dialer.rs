//! The sending end of one lane to one peer: a TLS client that dials again whenever the peer falls silent.

use super::backoff::Backoff;
use super::connection::{Connection, Failure, Frame, Transport};
use super::credentials::server_name;
use super::envelope::Envelope;
use super::{HANDSHAKE_NS, SILENCE_NS};
use cluster::ports::Lane;
use cluster::wire::MESSAGE_BYTES_MAX;
use rustls::{ClientConfig, ClientConnection};
use std::sync::Arc;

/// Once this many bytes are unsent, further control messages are dropped; they would arrive stale.
const CONTROL_BACKLOG_BYTES: usize = 16 * 1024;
/// Once this many bytes are unsent, further blocks are dropped. The leader pipelines up to two maximum-size blocks.
const BLOCKS_BACKLOG_BYTES: usize = 2 * MESSAGE_BYTES_MAX;

/// The sending end of a lane.
pub struct Dialer {
    config: Arc<ClientConfig>,
    /// The first envelope of the current attempt.
    envelope: Envelope,
    connection: Option<Connection>,
    /// Earliest time of the next attempt.
    retry_ns: i64,
    backoff: Backoff,
}

impl Dialer {
    pub fn new(config: Arc<ClientConfig>, envelope: Envelope) -> Self {
        Self { config, envelope, connection: None, retry_ns: 0, backoff: Backoff::default() }
    }

    /// Dials again at once, so that the peer sees the certificate in `config`.
    pub fn redial(&mut self, config: Arc<ClientConfig>) {
        *self = Self::new(config, self.envelope);
    }

    /// Returns true if the peer has accepted the connection, and still responds.
    pub fn is_open(&self) -> bool {
        self.connection.as_ref().is_some_and(|connection| connection.is_confirmed)
    }

    /// Encrypts and sends a message. Returns false if it is dropped instead.
    pub fn send(&mut self, header: &[u8], block: &[u8], now_ns: i64, transport: &mut dyn Transport) -> bool {
        let Some(connection) = self.connection.as_mut().filter(|connection| connection.is_confirmed) else {
            return false;
        };
        let backlog_max =
            if self.envelope.lane == Lane::Control { CONTROL_BACKLOG_BYTES } else { BLOCKS_BACKLOG_BYTES };
        if header.len() + block.len() > MESSAGE_BYTES_MAX || connection.backlog_bytes() >= backlog_max {
            return false;
        }
        connection.queue(header, block, now_ns);
        connection.flush(transport);
        true
    }

    #[inline]
    pub fn flush(&mut self, transport: &mut dyn Transport) -> usize {
        self.connection.as_mut().map_or(0, |connection| connection.flush(transport))
    }

    /// Handles a reply. A reply to an earlier attempt only shows that the peer is slow. A reply to another process
    /// with this member's id is ignored.
    pub fn receive(&mut self, frame: &Frame, now_ns: i64, transport: &mut dyn Transport) -> Result<(), Failure> {
        let Some(connection) = self.connection.as_mut().filter(|connection| connection.owns(frame)) else {
            let (current, replied) = (self.envelope.connection, frame.envelope.connection);
            if replied.incarnation == current.incarnation && replied.attempt != current.attempt {
                self.backoff.on_late_reply(current.attempt, now_ns);
            }
            return Ok(());
        };
        self.backoff.on_reply(now_ns - connection.received_ns, now_ns);
        let received = connection.receive(frame, now_ns, &mut |_| {});
        connection.flush(transport); // the handshake, or an alert
        received.inspect_err(|_| self.connection = None)
    }

    /// Sends keepalives, and replaces a connection that has timed out.
    pub fn maintain(&mut self, now_ns: i64) -> Result<(), Failure> {
        if let Some(connection) = &mut self.connection {
            if !connection.has_sent() {
                connection.received_ns = now_ns; // the transport is not connected yet
            }
            let round_trip_ns = self.backoff.timeout_ns(now_ns);
            let timeout_ns = if connection.is_confirmed { round_trip_ns.max(SILENCE_NS) } else { round_trip_ns };
            if now_ns - connection.received_ns < timeout_ns {
                connection.keep_alive(now_ns);
                return Ok(());
            }
            self.connection = None;
        }
        if now_ns >= self.retry_ns {
            self.retry_ns = now_ns + HANDSHAKE_NS;
            self.envelope.connection.attempt = self.envelope.connection.attempt.wrapping_add(1);
            let name = server_name(&self.envelope.cluster, self.envelope.to);
            let tls = ClientConnection::new(Arc::clone(&self.config), name.clone()).map_err(Failure::Tls)?;
            self.connection = Some(Connection::new(tls.into(), self.envelope, name, now_ns));
        }
        Ok(())
    }
}
