//! One end of a TLS connection between members. It cuts the TLS byte stream into frames.

use super::envelope::{ConnectionId, ENVELOPE_BYTES, Envelope};
use super::{KEEPALIVE_NS, SILENCE_NS};
use aeron_tls::stream::{self, MessageStream};
use cluster::config::MemberId;
use cluster::ports::Lane;
use cluster::wire::MESSAGE_BYTES_MAX;
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use std::fmt;

/// Streams to the other members. Each delivers its frames in order, and loses frames only when it reconnects.
pub trait Transport {
    /// Sends one frame: `envelope`, then as much of `tls` as fits. Returns the bytes of `tls` sent; 0 for no frame.
    fn offer(&mut self, to: MemberId, lane: Lane, envelope: &[u8; ENVELOPE_BYTES], tls: &[u8]) -> usize;
    /// Replaces the streams to a member that has been unreachable for seconds. Called once per outage.
    fn reopen(&mut self, to: MemberId);
}

/// A received frame: one unfragmented Aeron message, not a frame of the log.
pub struct Frame<'a> {
    pub envelope: Envelope,
    pub tls: &'a [u8],
    /// Aeron session id of the stream on which it arrived.
    pub session: i32,
}

/// The reason for which a connection ends.
pub enum Failure {
    /// Frames were lost, which is normal after a long partition.
    Gap,
    Tls(rustls::Error),
    /// The other end broke the protocol.
    Malformed(&'static str),
}

impl From<stream::Error> for Failure {
    fn from(error: stream::Error) -> Self {
        match error {
            stream::Error::Tls(error) => Self::Tls(error),
            stream::Error::Malformed(text) => Self::Malformed(text),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        let advice = "Each member needs its own certificate from the authority in the cluster's ca.pem";
        match self {
            Self::Gap => write!(formatter, "frames were lost"),
            Self::Tls(error @ rustls::Error::InvalidCertificate(_)) => write!(formatter, "{error}. {advice}"),
            Self::Tls(error @ rustls::Error::AlertReceived(_)) => write!(formatter, "{error}. See that member's log"),
            Self::Tls(error) => write!(formatter, "{error}"),
            Self::Malformed(text) => write!(formatter, "{text}"),
        }
    }
}

/// One end of a connection.
pub struct Connection {
    stream: MessageStream,
    /// The envelope of the next frame to send.
    envelope: Envelope,
    /// The name that the other end's certificate must hold, until it has been checked.
    unverified_name: Option<ServerName<'static>>,
    /// Aeron session id of the stream on which the other end sends, known from its first frame on.
    session: Option<i32>,
    received_frames: u64,
    /// Time at which the last authenticated frame arrived, or else the time of creation.
    pub received_ns: i64,
    sent_ns: i64,
    /// True once a message or a keepalive has arrived, which shows that the other end has accepted this end's
    /// certificate.
    pub is_confirmed: bool,
}

impl Connection {
    /// Returns the peer's certificates, leaf first.
    pub fn peer_chain(&self) -> &[CertificateDer<'static>] {
        self.stream.tls.peer_certificates().unwrap_or_default()
    }

    /// Creates a connection that sends with `envelope`, to the owner of a certificate for `name`.
    pub fn new(tls: rustls::Connection, envelope: Envelope, name: ServerName<'static>, now_ns: i64) -> Self {
        Self {
            stream: MessageStream::new(tls, MESSAGE_BYTES_MAX),
            envelope,
            unverified_name: Some(name),
            session: None,
            received_frames: 0,
            received_ns: now_ns,
            sent_ns: now_ns - KEEPALIVE_NS,
            is_confirmed: false,
        }
    }

    pub fn id(&self) -> ConnectionId {
        self.envelope.connection
    }

    pub fn session(&self) -> Option<i32> {
        self.session
    }

    /// Returns true if the frame belongs to this connection.
    pub fn owns(&self, frame: &Frame) -> bool {
        frame.envelope.connection == self.id() && self.session.is_none_or(|session| session == frame.session)
    }

    /// Returns true once the other end has proved its cluster and its member id.
    pub fn is_authenticated(&self) -> bool {
        self.unverified_name.is_none()
    }

    pub fn is_alive(&self, now_ns: i64) -> bool {
        self.is_authenticated() && now_ns - self.received_ns < SILENCE_NS
    }

    pub fn has_sent(&self) -> bool {
        self.envelope.sequence > 0
    }

    /// Returns the number of encrypted bytes that the transport has not taken yet.
    pub fn backlog_bytes(&mut self) -> usize {
        if !self.stream.tls.wants_write() {
            return 0;
        }
        self.stream.tls.process_new_packets().map_or(usize::MAX, |state| state.tls_bytes_to_write())
    }

    /// Encrypts one message. The connection must be authenticated.
    pub fn queue(&mut self, header: &[u8], block: &[u8], now_ns: i64) {
        self.stream.queue(header, block);
        self.sent_ns = now_ns;
    }

    /// Queues an empty message if nothing else has been sent in this interval. All connections share the intervals, so
    /// that their keepalives wake a peer once.
    pub fn keep_alive(&mut self, now_ns: i64) {
        let is_due = now_ns.div_euclid(KEEPALIVE_NS) > self.sent_ns.div_euclid(KEEPALIVE_NS);
        if self.is_authenticated() && is_due && !self.stream.tls.wants_write() {
            self.queue(&[], &[], now_ns);
        }
    }

    /// Sends as much as the transport takes. Returns the number of frames.
    #[inline]
    pub fn flush(&mut self, transport: &mut dyn Transport) -> usize {
        let first = self.envelope.sequence;
        // Replies are small, and must not wait behind blocks.
        let lane = if self.envelope.is_reply { Lane::Control } else { self.envelope.lane };
        self.stream.write(|tls| {
            let sent = transport.offer(self.envelope.to, lane, &self.envelope.encode(), tls);
            self.envelope.sequence += u64::from(sent > 0);
            sent
        });
        (self.envelope.sequence - first) as usize
    }

    /// Decrypts a frame that this connection [owns](Self::owns), and passes the messages that it completes to
    /// `on_message`.
    pub fn receive(&mut self, frame: &Frame, now_ns: i64, on_message: &mut dyn FnMut(&[u8])) -> Result<(), Failure> {
        if frame.envelope.sequence != self.received_frames {
            return Err(Failure::Gap);
        }
        self.session = Some(frame.session);
        self.received_frames += 1;
        let mut bytes = frame.tls;
        while !bytes.is_empty() {
            let has_plain_text = self.stream.decrypt(&mut bytes)?;
            if !self.stream.tls.is_handshaking() {
                self.verify_name(now_ns).map_err(Failure::Tls)?;
            }
            if has_plain_text && self.is_authenticated() {
                (self.received_ns, self.is_confirmed) = (now_ns, true);
                self.stream.read(&mut |message| {
                    on_message(message);
                    true
                })?;
            }
        }
        Ok(())
    }

    /// Checks the name in the peer's certificate, which rustls does not do for a client certificate.
    fn verify_name(&mut self, now_ns: i64) -> Result<(), rustls::Error> {
        if let Some(name) = &self.unverified_name {
            let certificate = self.stream.tls.peer_certificates().and_then(<[_]>::first);
            let certificate = certificate.ok_or(rustls::Error::NoCertificatesPresented)?;
            verify_server_name(&ParsedCertificate::try_from(certificate)?, name)?;
            self.unverified_name = None;
            self.received_ns = now_ns;
        }
        Ok(())
    }
}
