//! Distinct messages for the load generator of one [`session`](crate::session).

use crate::session::Commands;
use client::error::Error;
use client::link::Slot;
use client_io::shared::AeronLink;
use sequencer::limits::INGRESS_MESSAGE_BYTES_MAX;

/// Encoded messages of one length, which are sent cyclically. Each use increments a message's last eight bytes.
pub struct MessagePool<'a> {
    bodies: &'a mut [u8],
    body_bytes: usize,
    offset: usize,
}

impl<'a> MessagePool<'a> {
    /// Returns `None` unless `bodies` consists of one or more bodies of `body_bytes`.
    pub fn new(bodies: &'a mut [u8], body_bytes: usize) -> Option<Self> {
        let is_valid =
            (size_of::<u64>()..=bodies.len()).contains(&body_bytes) && bodies.len().is_multiple_of(body_bytes);
        is_valid.then_some(Self { bodies, body_bytes, offset: 0 })
    }
}

impl Commands for MessagePool<'_> {
    fn prepare(&mut self, count_max: usize) -> usize {
        count_max.min(INGRESS_MESSAGE_BYTES_MAX.div_ceil(self.body_bytes))
    }

    fn send(&mut self, link: &mut AeronLink, slot: Slot, count: usize) -> Result<usize, Error> {
        let mut sent = 0;
        while sent < count {
            let end = self.offset + self.body_bytes;
            let body = &mut self.bodies[self.offset..end];
            if link.push_body(slot, body)?.is_none() {
                break;
            }
            let last = body.last_chunk_mut().expect("a body has at least eight bytes");
            *last = u64::from_le_bytes(*last).wrapping_add(1).to_le_bytes();
            self.offset = if end == self.bodies.len() { 0 } else { end };
            sent += 1;
        }
        link.flush();
        Ok(sent)
    }
}
