//! One end of an encrypted connection between a client and a node or a recorder. It turns messages into packets: Aeron
//! messages with a tag and whole TLS records. `docs/reference/protocol.md` describes the bytes.

use crate::settings::{Authorities, ServerCertificate, server_name};
use crate::stream::{Error, LENGTH_BYTES, MessageStream};
use rustls::{ClientConnection, ServerConnection};
use std::ffi::CStr;

/// The start of every packet. Read as an SBE header, it matches no template id.
const MAGIC: &[u8] = b"SR-TLS";
/// The tags of a client's first packet and of all others: the magic, the version and the type.
const HELLO: &[u8] = b"SR-TLS\x01\x01";
const DATA: &[u8] = b"SR-TLS\x01\x02";

const RECORD_HEADER_BYTES: usize = 5;
/// The outer type of every encrypted record.
const APPLICATION_DATA: u8 = 23;
/// The overhead added to a message that fits one record: length prefix, record header, content type and authentication
/// tag.
const OVERHEAD_BYTES: usize = LENGTH_BYTES + RECORD_HEADER_BYTES + 1 + 16;
/// The longest message that fits one record, and so is delivered without a copy.
const RECORD_MESSAGE_BYTES_MAX: usize = 16 * 1024 - LENGTH_BYTES;
/// The longest message that a node accepts, and the longest that a recorder sends.
const REQUEST_BYTES_MAX: usize = 64 * 1024;
const RESPONSE_BYTES_MAX: usize = 1024 * 1024;
/// Limit on a hello, which a server keeps for an unauthenticated client. A usual one has 300 bytes.
const HELLO_BYTES_MAX: usize = 8 * 1024;

/// The reason for which a server rejects a client without encryption.
pub const REQUIRED: &CStr =
    c"the server requires encryption; give the client the venue's ca.pem as tls_ca_file (--tls-ca-file)";
/// The reason for which a server without a certificate rejects a hello.
pub const NOT_OFFERED: &CStr = c"the server offers no encryption; start it with --tls-certificate and --tls-key";
/// The reason for which a server ends a tunnel.
pub const BROKEN: &CStr = c"the TLS connection has ended: the server closed it, or data was altered in transit";

/// Returns true if an Aeron message claims to be a packet of a tunnel.
#[inline]
pub fn is_packet(message: &[u8]) -> bool {
    message.starts_with(MAGIC)
}

/// Returns the largest message length at which two messages, each in one record, fit into a packet.
pub fn batch_bytes(packet_bytes_max: usize) -> usize {
    ((packet_bytes_max - DATA.len()) / 2 - OVERHEAD_BYTES).min(RECORD_MESSAGE_BYTES_MAX)
}

/// One end of a tunnel. After an error it neither sends nor delivers anything.
pub struct Tunnel {
    stream: MessageStream,
    hello: Vec<u8>,
    /// The message that a client sends as soon as the handshake ends.
    first_message: Vec<u8>,
    /// The next packet to send; empty if there is none.
    packet: Vec<u8>,
    /// Offset at which to resume within the records of a partly delivered packet.
    consumed_bytes: usize,
    error: Option<Error>,
}

impl Tunnel {
    fn new(stream: MessageStream, hello: Vec<u8>) -> Self {
        Self { stream, hello, first_message: Vec::new(), packet: Vec::new(), consumed_bytes: 0, error: None }
    }

    /// Creates a client's end, which asks for responses on this channel and stream.
    pub fn connect(authorities: &Authorities, channel: &str, stream_id: i32) -> Result<Self, Error> {
        let tls = ClientConnection::new(authorities.config.clone(), server_name()).map_err(Error::Tls)?;
        let mut stream = MessageStream::new(tls.into(), RESPONSE_BYTES_MAX);
        let length = u16::try_from(channel.len()).map_err(|_| Error::Malformed("the response channel is too long"))?;
        let mut hello = [HELLO, &stream_id.to_le_bytes(), &length.to_le_bytes(), channel.as_bytes()].concat();
        stream.write(|record| {
            hello.extend_from_slice(record);
            record.len()
        });
        Ok(Self::new(stream, hello))
    }

    /// Creates a server's end from a client's first packet.
    pub fn accept(certificate: &ServerCertificate, hello: &[u8]) -> Result<Self, Error> {
        let hello = hello[..hello.len().min(HELLO_BYTES_MAX)].to_vec(); // over IPC the sender can still modify it
        let (_, _, records) = split_hello(&hello).ok_or(Error::Malformed("the first packet is not a hello"))?;
        let tls = ServerConnection::new(certificate.current()).map_err(Error::Tls)?;
        let mut tunnel = Self::new(MessageStream::new(tls.into(), REQUEST_BYTES_MAX), hello.clone());
        tunnel.decrypt(records, &mut |_| true)?;
        Ok(tunnel)
    }

    /// Returns the channel and the stream id on which the client receives.
    pub fn response_stream(&self) -> (&[u8], i32) {
        let (channel, stream_id, _) = split_hello(&self.hello).expect("the hello was checked");
        (channel, stream_id)
    }

    /// Returns the error that has ended the tunnel.
    #[inline]
    pub fn error(&self) -> Option<&Error> {
        self.error.as_ref()
    }

    fn is_client(&self) -> bool {
        matches!(self.stream.tls, rustls::Connection::Client(_))
    }

    /// Encrypts a message. Returns false if the next [packet](Self::packet) must be sent first.
    ///
    /// During its handshake a client keeps only its last message, a `Connect`. Each offer resends the hello, because
    /// the server that read the previous hello may have died.
    #[inline]
    pub fn offer(&mut self, message: &[u8], packet_bytes_max: usize) -> bool {
        if self.stream.tls.is_handshaking() && self.is_client() {
            message.clone_into(&mut self.first_message);
            self.hello.clone_into(&mut self.packet);
            return true;
        }
        let has_space = |packet: &[u8]| packet.len() + message.len() + OVERHEAD_BYTES <= packet_bytes_max;
        let is_taken = self.packet(packet_bytes_max).is_none_or(has_space) && !self.stream.tls.wants_write();
        if is_taken {
            self.stream.queue(&[], message);
        }
        is_taken
    }

    /// Returns the next packet to send. It exceeds `bytes_max` only if it has a single record.
    #[inline]
    pub fn packet(&mut self, bytes_max: usize) -> Option<&[u8]> {
        let packet = &mut self.packet;
        self.stream.write(|record| {
            if packet.is_empty() {
                packet.extend_from_slice(DATA);
            } else if packet.len() + record.len() > bytes_max || packet.starts_with(HELLO) {
                return 0;
            }
            packet.extend_from_slice(record);
            record.len()
        });
        (!packet.is_empty() && self.error.is_none()).then_some(packet)
    }

    /// Removes the next packet after it has been sent.
    #[inline]
    pub fn sent(&mut self) {
        self.packet.clear();
    }

    /// Decrypts a packet, and passes its messages to `on_message`. Returns false if `on_message` refuses a message. The
    /// caller must then pass the same packet again, and delivery resumes at that message.
    pub fn receive(&mut self, packet: &[u8], on_message: &mut dyn FnMut(&[u8]) -> bool) -> Result<bool, Error> {
        let received = match (&self.error, packet.strip_prefix(DATA)) {
            (Some(error), _) => Err(error.clone()),
            (_, Some(records)) => self.decrypt(records, on_message),
            _ if !self.is_client() && packet == self.hello => Ok(true),
            _ => Err(Error::Malformed("a message is not encrypted")),
        };
        received.inspect_err(|error| self.error = Some(error.clone()))
    }

    fn decrypt(&mut self, records: &[u8], on_message: &mut dyn FnMut(&[u8]) -> bool) -> Result<bool, Error> {
        // Reject a corrupted record length here; otherwise TLS would wait for the missing bytes, and the client would
        // hang.
        let rest = records.get(std::mem::take(&mut self.consumed_bytes)..).filter(|_| are_whole(records));
        let mut rest = rest.ok_or(Error::Malformed("a record is incomplete"))?;
        while self.stream.read(on_message)? {
            if rest.is_empty() {
                return Ok(true);
            }
            self.stream.decrypt(&mut rest)?;
            if !self.first_message.is_empty() && !self.stream.tls.is_handshaking() {
                self.stream.queue(&[], &std::mem::take(&mut self.first_message));
            }
        }
        self.consumed_bytes = records.len() - rest.len();
        Ok(false)
    }
}

/// Splits a hello into the response channel, its stream id, and the records.
fn split_hello(hello: &[u8]) -> Option<(&[u8], i32, &[u8])> {
    let (stream_id, rest) = hello.strip_prefix(HELLO)?.split_first_chunk()?;
    let (length, rest) = rest.split_first_chunk()?;
    let (channel, records) = rest.split_at_checked(u16::from_le_bytes(*length).into())?;
    Some((channel, i32::from_le_bytes(*stream_id), records))
}

/// Returns true if the records have valid headers, and the last one is complete.
fn are_whole(records: &[u8]) -> bool {
    let mut offset = 0;
    while let Some(&[kind, 3, minor, high, low]) = records.get(offset..offset + RECORD_HEADER_BYTES) {
        if kind == APPLICATION_DATA && minor != 3 {
            return false; // rustls ignores the legacy version
        }
        offset += RECORD_HEADER_BYTES + usize::from(u16::from_be_bytes([high, low]));
    }
    offset == records.len()
}
