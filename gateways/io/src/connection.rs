//! A client's non-blocking connection, plain or encrypted.

use crate::acceptor::ClientId;
use crate::tls::Tls;
use crate::traffic::Traffic;
use mio::net::TcpStream;
use std::ffi::c_int;
use std::io::{ErrorKind, Read, Write};
use std::net::Shutdown;
use std::os::fd::AsRawFd;
use std::ptr;

/// Maximum bytes of input that is buffered but not yet processed.
const INPUT_BYTES_MAX: usize = 256 * 1024;
/// Size of one read.
pub const READ_BYTES: usize = 16 * 1024;

/// The start of the close reason after a TLS error.
pub const TLS_ERROR: &str = "TLS: ";

/// A socket and its buffered input.
pub struct Connection {
    pub(crate) id: ClientId,
    pub(crate) socket: TcpStream,
    tls: Option<Tls>,
    input: Vec<u8>,
    consumed: usize,
    /// Readiness is edge-triggered: assumed until an operation would block.
    is_readable: bool,
    is_writable: bool,
    /// The reason why the connection has ended.
    close_reason: Option<Box<str>>,
}

impl Drop for Connection {
    fn drop(&mut self) {
        if let Some(mut tls) = self.tls.take() {
            tls.close(&mut self.socket);
        }
    }
}

impl Connection {
    pub(crate) fn new(id: ClientId, socket: TcpStream, tls: Option<Tls>) -> Self {
        let (is_readable, is_writable) = (true, true);
        Self { id, socket, tls, input: Vec::new(), consumed: 0, is_readable, is_writable, close_reason: None }
    }

    /// Samples the kernel's counters.
    pub fn traffic(&self) -> Traffic {
        Traffic::of(self.socket.as_raw_fd())
    }

    /// Records a readiness event.
    pub fn on_ready(&mut self) {
        (self.is_readable, self.is_writable) = (true, true);
    }

    /// Returns the reason, once the connection has ended.
    pub fn close_reason(&self) -> Option<&str> {
        self.close_reason.as_deref()
    }

    /// Returns true if written bytes are still buffered by TLS.
    pub fn has_pending_output(&self) -> bool {
        self.tls.as_ref().is_some_and(Tls::has_pending_output)
    }

    /// Returns the unprocessed input.
    pub fn input(&self) -> &[u8] {
        &self.input[self.consumed..]
    }

    /// Marks `length` bytes of the input as processed.
    pub fn consume(&mut self, length: usize) {
        self.consumed += length;
        if self.consumed == self.input.len() {
            self.input.clear();
            self.consumed = 0;
        } else if self.consumed > INPUT_BYTES_MAX / 2 {
            self.input.drain(..self.consumed);
            self.consumed = 0;
        }
    }

    /// Sets the size of the kernel's send buffer.
    pub fn set_send_buffer(&self, bytes: c_int) {
        self.set_option(libc::SO_SNDBUF, &bytes);
    }

    /// Shuts down the sending direction. Call it again if it leaves pending output.
    pub fn shutdown_write(&mut self) {
        if let Some(tls) = &mut self.tls {
            tls.close(&mut self.socket);
        }
        if !self.has_pending_output() {
            self.socket.shutdown(Shutdown::Write).ok(); // the client may have done so first
        }
    }

    /// Makes closing the socket reset the connection and discard unsent data.
    pub fn reset_on_close(&self) {
        self.set_option(libc::SO_LINGER, &libc::linger { l_onoff: 1, l_linger: 0 });
    }

    fn set_option<T>(&self, option: c_int, value: &T) {
        let length = size_of::<T>() as libc::socklen_t;
        // SAFETY: the pointer and length describe `value`, which outlives the call. A failure is harmless.
        unsafe {
            libc::setsockopt(self.socket.as_raw_fd(), libc::SOL_SOCKET, option, ptr::from_ref(value).cast(), length)
        };
    }

    /// Reads more input through `buffer`, which all clients share. Returns true if there may be more.
    pub fn read(&mut self, buffer: &mut [u8]) -> bool {
        if !self.is_readable || self.close_reason.is_some() || self.input().len() >= INPUT_BYTES_MAX {
            return false;
        }
        let read = match &mut self.tls {
            None => self.socket.read(buffer),
            Some(tls) => tls.read(&mut self.socket, buffer),
        };
        match read {
            Ok(0) => self.close_reason = Some("the client has closed the connection".into()),
            Ok(length) => {
                self.input.extend_from_slice(&buffer[..length]);
                return true;
            }
            Err(error) => self.is_readable = self.should_retry(&error),
        }
        false
    }

    /// Writes as much as the socket accepts, and returns how much.
    pub fn write(&mut self, bytes: &[u8]) -> usize {
        if !self.is_writable || self.close_reason.is_some() || (bytes.is_empty() && !self.has_pending_output()) {
            return 0;
        }
        let written = match &mut self.tls {
            None => self.socket.write(bytes),
            Some(tls) if bytes.is_empty() => tls.flush(&mut self.socket).map(|()| 0),
            Some(tls) => tls.write(&mut self.socket, bytes),
        };
        written.unwrap_or_else(|error| {
            self.is_writable = self.should_retry(&error);
            0
        })
    }

    /// Handles an I/O error. Returns true if the operation should be retried at once, without a readiness event.
    fn should_retry(&mut self, error: &std::io::Error) -> bool {
        match error.kind() {
            ErrorKind::WouldBlock => {}
            ErrorKind::Interrupted => return true,
            ErrorKind::InvalidData => self.close_reason = Some(format!("{TLS_ERROR}{error}").into()),
            _ => self.close_reason = Some(format!("the connection is lost: {error}").into()),
        }
        false
    }
}
