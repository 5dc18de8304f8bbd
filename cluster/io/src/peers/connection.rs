//! One end of a TLS connection. It cuts the TLS byte stream into frames, and the plain text into messages.

use super::envelope::{ConnectionId, ENVELOPE_BYTES, Envelope};
use super::{KEEPALIVE_NS, SILENCE_NS};
use cluster::config::MemberId;
use cluster::ports::Lane;
use cluster::wire::MESSAGE_BYTES_MAX;
use rustls::client::verify_server_name;
use rustls::pki_types::ServerName;
use rustls::server::ParsedCertificate;
use std::fmt;
use std::io::{self, BufRead, ErrorKind, IoSlice, Write};

/// Length of the prefix that holds a message's length.
const LENGTH_BYTES: usize = 4;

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

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        let advice = "Both members need certificates from the same `seriatim cluster init`, each its own";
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
    tls: rustls::Connection,
    /// The envelope of the next frame to send.
    envelope: Envelope,
    /// The name that the other end's certificate must hold, until it has been checked.
    unverified_name: Option<ServerName<'static>>,
    /// Aeron session id of the stream on which the other end sends, known from its first frame on.
    session: Option<i32>,
    received_frames: u64,
    /// The received part of the current message, with its length prefix.
    message: Vec<u8>,
    /// Time at which the authenticated other end was last heard, or else the time of creation.
    pub heard_ns: i64,
    sent_ns: i64,
    /// True once a message or a keepalive has arrived, which shows that the other end has accepted this end's
    /// certificate.
    pub is_confirmed: bool,
}

impl Connection {
    /// Creates a connection that sends with `envelope`, to the owner of a certificate for `name`.
    pub fn new(mut tls: rustls::Connection, envelope: Envelope, name: ServerName<'static>, now_ns: i64) -> Self {
        tls.set_buffer_limit(None); // a message is queued whole or not at all; see `backlog_bytes`
        Self {
            tls,
            envelope,
            unverified_name: Some(name),
            session: None,
            received_frames: 0,
            message: Vec::new(),
            heard_ns: now_ns,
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
        self.is_authenticated() && now_ns - self.heard_ns < SILENCE_NS
    }

    pub fn has_sent(&self) -> bool {
        self.envelope.sequence > 0
    }

    /// Returns the number of encrypted bytes that the transport has not taken yet.
    pub fn backlog_bytes(&mut self) -> usize {
        if !self.tls.wants_write() {
            return 0;
        }
        self.tls.process_new_packets().map_or(usize::MAX, |state| state.tls_bytes_to_write())
    }

    /// Encrypts one message. The connection must be authenticated.
    pub fn queue(&mut self, header: &[u8], block: &[u8], now_ns: i64) {
        let length = ((header.len() + block.len()) as u32).to_le_bytes();
        let parts = [IoSlice::new(&length), IoSlice::new(header), IoSlice::new(block)];
        let queued = self.tls.writer().write_vectored(&parts);
        debug_assert_eq!(queued.ok(), Some(LENGTH_BYTES + header.len() + block.len()), "the buffer has no limit");
        self.sent_ns = now_ns;
    }

    /// Queues an empty message if nothing else has been sent for a while.
    pub fn keep_alive(&mut self, now_ns: i64) {
        if self.is_alive(now_ns) && now_ns - self.sent_ns >= KEEPALIVE_NS && !self.tls.wants_write() {
            self.queue(&[], &[], now_ns);
        }
    }

    /// Sends as much as the transport takes. Returns the number of frames.
    #[inline]
    pub fn flush(&mut self, transport: &mut dyn Transport) -> usize {
        let first = self.envelope.sequence;
        let mut frames = FrameWriter { transport, envelope: &mut self.envelope };
        while self.tls.wants_write() && self.tls.write_tls(&mut frames).is_ok() {}
        (self.envelope.sequence - first) as usize
    }

    /// Decrypts a frame that this connection [owns](Self::owns), and passes the messages that it completes to `take`.
    pub fn receive(&mut self, frame: &Frame, now_ns: i64, take: &mut dyn FnMut(&[u8])) -> Result<(), Failure> {
        if frame.envelope.sequence != self.received_frames {
            return Err(Failure::Gap);
        }
        self.session = Some(frame.session);
        self.received_frames += 1;
        let mut bytes = frame.tls;
        while !bytes.is_empty() {
            if !matches!(self.tls.read_tls(&mut bytes), Ok(1..)) {
                return Err(Failure::Malformed("its TLS stream has ended, or has an oversized record"));
            }
            self.tls.process_new_packets().map_err(Failure::Tls)?;
            if !self.tls.is_handshaking() {
                self.verify_name(now_ns).map_err(Failure::Tls)?;
                self.read_messages(now_ns, take)?;
            }
        }
        Ok(())
    }

    /// TLS has checked the certificate's signature; an acceptor must check its name itself.
    fn verify_name(&mut self, now_ns: i64) -> Result<(), rustls::Error> {
        if let Some(name) = &self.unverified_name {
            let certificate = self.tls.peer_certificates().and_then(<[_]>::first);
            let certificate = certificate.ok_or(rustls::Error::NoCertificatesPresented)?;
            verify_server_name(&ParsedCertificate::try_from(certificate)?, name)?;
            self.unverified_name = None;
            self.heard_ns = now_ns;
        }
        Ok(())
    }

    fn read_messages(&mut self, now_ns: i64, take: &mut dyn FnMut(&[u8])) -> Result<(), Failure> {
        let mut reader = self.tls.reader();
        while let Ok(plain @ [_, ..]) = reader.fill_buf() {
            (self.heard_ns, self.is_confirmed) = (now_ns, true);
            let taken = plain.len().min(expected_bytes(&self.message)? - self.message.len());
            self.message.extend_from_slice(&plain[..taken]);
            reader.consume(taken);
            if self.message.len() == expected_bytes(&self.message)? {
                if self.message.len() > LENGTH_BYTES {
                    take(&self.message[LENGTH_BYTES..]);
                }
                self.message.clear();
            }
        }
        Ok(())
    }
}

/// Returns the length of a message with its prefix, or only the prefix's length while that is incomplete.
fn expected_bytes(message: &[u8]) -> Result<usize, Failure> {
    match message.first_chunk().map_or(0, |prefix| u32::from_le_bytes(*prefix) as usize) {
        length @ ..=MESSAGE_BYTES_MAX => Ok(LENGTH_BYTES + length),
        _ => Err(Failure::Malformed("it sent a message that is too long")),
    }
}

/// Sends each write as one frame.
struct FrameWriter<'a> {
    transport: &'a mut dyn Transport,
    envelope: &'a mut Envelope,
}

impl Write for FrameWriter<'_> {
    fn write(&mut self, tls: &[u8]) -> io::Result<usize> {
        // Replies are small, and must not wait behind blocks.
        let lane = if self.envelope.is_reply { Lane::Control } else { self.envelope.lane };
        match self.transport.offer(self.envelope.to, lane, &self.envelope.encode(), tls) {
            0 => Err(ErrorKind::WouldBlock.into()),
            sent => {
                self.envelope.sequence += 1;
                Ok(sent)
            }
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
