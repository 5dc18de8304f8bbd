//! A client's output buffer.

use crate::wire::write::Writer;

/// Encoded messages waiting to be sent. The buffer is reused once all are sent.
#[derive(Clone, Debug, Default)]
pub struct Outbox {
    /// Appends messages.
    pub writer: Writer,
    /// Number of bytes already sent.
    written: usize,
    /// Number of bytes already passed to the message log.
    logged: usize,
}

impl Outbox {
    /// Returns the bytes appended since the last call, for the message log.
    pub fn take_unlogged(&mut self) -> &[u8] {
        let start = std::mem::replace(&mut self.logged, self.writer.bytes().len());
        &self.writer.bytes()[start..]
    }

    /// Returns the unsent bytes.
    pub fn output(&self) -> &[u8] {
        &self.writer.bytes()[self.written..]
    }

    /// Records that `length` bytes were sent.
    pub fn consume(&mut self, length: usize) {
        self.written += length;
        if self.output().is_empty() {
            self.writer.clear();
            (self.written, self.logged) = (0, 0);
        }
    }
}
