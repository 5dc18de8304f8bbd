//! Messages over a TLS connection, each with a length prefix.

use std::fmt;
use std::io::{self, BufRead, ErrorKind, IoSlice, Write};

/// Length of the prefix that holds a message's length.
pub(crate) const LENGTH_BYTES: usize = 4;

/// The reason for which a stream ends.
#[derive(Clone, Debug, PartialEq)]
pub enum Error {
    /// The handshake has failed, or a record is not authentic.
    Tls(rustls::Error),
    /// The other end broke the protocol.
    Malformed(&'static str),
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Self::Tls(error @ rustls::Error::InvalidCertificate(cause)) => {
                write!(formatter, "TLS: {error}. {}", remedy(cause))
            }
            Self::Tls(error) => write!(formatter, "TLS: {error}"),
            Self::Malformed(text) => write!(formatter, "TLS: {text}"),
        }
    }
}

fn remedy(cause: &rustls::CertificateError) -> &'static str {
    use rustls::CertificateError::{Expired, ExpiredContext, NotValidYet, NotValidYetContext};
    match cause {
        Expired | ExpiredContext { .. } | NotValidYet | NotValidYetContext { .. } => {
            "Check this machine's clock, or else renew the server's certificate"
        }
        _ => "The client's CA file must hold this venue's ca.pem",
    }
}

/// One end of a TLS connection that carries messages.
pub struct MessageStream {
    /// The connection, for its state and its certificates.
    pub tls: rustls::Connection,
    message_bytes_max: usize,
    /// The received part of a message that spans records, with its length prefix.
    partial: Vec<u8>,
}

impl MessageStream {
    /// Creates a stream that receives messages of up to `message_bytes_max`.
    pub fn new(mut tls: rustls::Connection, message_bytes_max: usize) -> Self {
        tls.set_buffer_limit(None); // a message is queued whole or not at all, so the owner bounds the backlog
        Self { tls, message_bytes_max, partial: Vec::new() }
    }

    /// Encrypts one message, which consists of both parts.
    #[inline]
    pub fn queue(&mut self, header: &[u8], body: &[u8]) {
        let length = ((header.len() + body.len()) as u32).to_le_bytes();
        let parts = [IoSlice::new(&length), IoSlice::new(header), IoSlice::new(body)];
        let queued = self.tls.writer().write_vectored(&parts);
        debug_assert_eq!(queued.ok(), Some(LENGTH_BYTES + header.len() + body.len()), "the buffer has no limit");
    }

    /// Passes the unsent part of each record to `send`, which returns the number of bytes accepted, or 0 to stop.
    #[inline]
    pub fn write(&mut self, send: impl FnMut(&[u8]) -> usize) {
        let mut writer = RecordWriter(send);
        while self.tls.wants_write() && self.tls.write_tls(&mut writer).is_ok() {}
    }

    /// Consumes some of `bytes`. Returns true if there is plain text, which must be [read](Self::read) first.
    #[inline]
    pub fn decrypt(&mut self, bytes: &mut &[u8]) -> Result<bool, Error> {
        if !matches!(self.tls.read_tls(bytes), Ok(1..)) {
            return Err(Error::Malformed("its TLS stream has ended, or has an oversized record"));
        }
        Ok(self.tls.process_new_packets().map_err(Error::Tls)?.plaintext_bytes_to_read() > 0)
    }

    /// Passes the decrypted messages to `on_message`, except empty ones. Returns false if `on_message` refuses a
    /// message, which is then redelivered by the next call.
    pub fn read(&mut self, on_message: &mut dyn FnMut(&[u8]) -> bool) -> Result<bool, Error> {
        let (mut reader, partial, bytes_max) = (self.tls.reader(), &mut self.partial, self.message_bytes_max);
        let mut deliver = |prefixed: &[u8]| prefixed.len() == LENGTH_BYTES || on_message(&prefixed[LENGTH_BYTES..]);
        loop {
            if partial.len() == expected_bytes(partial, bytes_max)? {
                if !deliver(partial) {
                    return Ok(false);
                }
                partial.clear();
            }
            let Ok(plain @ [_, ..]) = reader.fill_buf() else { return Ok(true) };
            let whole = if partial.is_empty() { plain.get(..expected_bytes(plain, bytes_max)?) } else { None };
            let taken = match whole {
                Some(message) if deliver(message) => message.len(),
                Some(_) => return Ok(false),
                None => {
                    let taken = plain.len().min(expected_bytes(partial, bytes_max)? - partial.len());
                    partial.extend_from_slice(&plain[..taken]);
                    taken
                }
            };
            reader.consume(taken);
        }
    }
}

/// Returns the length of a message with its prefix, or only the prefix's length while that is incomplete.
fn expected_bytes(start: &[u8], bytes_max: usize) -> Result<usize, Error> {
    match start.first_chunk().map_or(0, |prefix| u32::from_le_bytes(*prefix) as usize) {
        length if length <= bytes_max => Ok(LENGTH_BYTES + length),
        _ => Err(Error::Malformed("it sent a message that is too long")),
    }
}

/// Receives one record per write: rustls has a buffer for each, and the default `write_vectored` passes the first.
struct RecordWriter<F>(F);

impl<F: FnMut(&[u8]) -> usize> Write for RecordWriter<F> {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        match (self.0)(record) {
            0 => Err(ErrorKind::WouldBlock.into()),
            sent => Ok(sent),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
