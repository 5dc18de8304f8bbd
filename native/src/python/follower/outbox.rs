//! A publication with a queue, so that its sender never waits for a subscriber.

use crate::aeron::NativePublication;
use crate::python::buffer::Buffer;
use crate::python::call::lock;
use aeron_io::sys::{
    AERON_PUBLICATION_ADMIN_ACTION, AERON_PUBLICATION_BACK_PRESSURED, AERON_PUBLICATION_NOT_CONNECTED,
};
use marketdata::lag::LagReport;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use sequencer_io::clock::steady_ns;
use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::{Duration, Instant};

/// Market data that is queued beyond this size is dropped. Receivers request it again, or take a snapshot. It holds a
/// feed of 100 MB/s until a stalled subscriber is evicted.
const QUEUED_BYTES_MAX: usize = 32 << 20;
/// It is also dropped after this long without progress. A driver evicts a stalled subscriber sooner.
const STALL_TIMEOUT: Duration = Duration::from_secs(2);
/// Nothing signals the end of back pressure, so queued packets are offered again: this many times within its duration,
/// but not more often than the interval.
const RETRIES_PER_STALL: u32 = 64;
const RETRY_INTERVAL: Duration = Duration::from_micros(500);

/// Sends messages, and queues them under back pressure. Without a subscriber it discards them.
pub struct Outbox {
    publication: NativePublication,
    queue: VecDeque<Vec<u8>>,
    queued_bytes: usize,
    /// Brings a queued message up to date before it is offered.
    renew: fn(&mut [u8]),
    /// The start of the present back pressure.
    stalled_at: Option<Instant>,
    sent: usize,
    /// The value of `sent` when the subscribers were last woken.
    woken_for: usize,
    dropped: usize,
    /// Aeron's code for the last message that was discarded; 0 if there was none.
    pub refusal: i64,
}

impl Outbox {
    /// Takes over the sending on a publication of `seriatim.aeron`, given the address of its gate.
    pub fn new(gate_address: usize) -> PyResult<Self> {
        // SAFETY: the Python caller holds the publication, and so its gate, during this call.
        let publication = unsafe { NativePublication::new(gate_address) };
        let publication = publication.ok_or_else(|| PyValueError::new_err("expected a publication"))?;
        let (queue, queued_bytes, stalled_at, sent, woken_for, dropped, refusal) = Default::default();
        Ok(Self { publication, queue, queued_bytes, renew: |_| {}, stalled_at, sent, woken_for, dropped, refusal })
    }

    /// Sends or queues a message. Call [`Outbox::flush`] after the last one.
    pub fn send(&mut self, message: &[u8]) {
        if self.queue.is_empty() && self.offer(message) {
            return;
        }
        self.queued_bytes += message.len();
        self.queue.push_back(message.to_vec());
    }

    /// Sends queued messages, and wakes the subscribers. Returns true if none remains.
    pub fn flush(&mut self) -> bool {
        while let Some(mut message) = self.queue.pop_front() {
            (self.renew)(&mut message);
            if !self.offer(&message) {
                self.queue.push_front(message);
                break;
            }
            self.queued_bytes -= message.len();
        }
        if std::mem::replace(&mut self.woken_for, self.sent) != self.sent {
            self.publication.wake();
        }
        self.queue.is_empty()
    }

    /// Removes and returns the queued messages.
    pub fn take_queue(&mut self) -> Vec<Vec<u8>> {
        self.queued_bytes = 0;
        std::mem::take(&mut self.queue).into()
    }

    /// Returns false under back pressure.
    fn offer(&mut self, message: &[u8]) -> bool {
        match self.publication.offer(message) {
            AERON_PUBLICATION_BACK_PRESSURED | AERON_PUBLICATION_ADMIN_ACTION => {
                self.stalled_at.get_or_insert_with(Instant::now);
                return false;
            }
            0.. => self.sent += 1,
            code => self.refusal = code,
        }
        self.stalled_at = None;
        true
    }

    fn stalled_for(&self) -> Duration {
        self.stalled_at.map_or(Duration::ZERO, |at| at.elapsed())
    }
}

/// An outbox for market data, which drops its queue if that grows too large or too old.
#[pyclass(frozen, name = "Outbox", module = "seriatim._core.follower")]
pub struct OutboxHandle(Mutex<Outbox>);

impl OutboxHandle {
    pub fn send_all<'a>(&self, packets: impl Iterator<Item = &'a [u8]>) {
        let mut outbox = lock(&self.0);
        if !outbox.flush() && outbox.queued_bytes > QUEUED_BYTES_MAX {
            outbox.dropped += outbox.take_queue().len();
        }
        packets.for_each(|packet| outbox.send(packet));
        outbox.flush();
    }

    /// Sends queued packets. If some remain, returns the time until the next attempt.
    pub fn retry(&self) -> Option<Duration> {
        (!self.flush()).then(|| RETRY_INTERVAL.max(lock(&self.0).stalled_for() / RETRIES_PER_STALL))
    }
}

#[pymethods]
impl OutboxHandle {
    #[new]
    fn new(gate_address: usize) -> PyResult<Self> {
        let renew = |message: &mut [u8]| LagReport::renew(message, steady_ns());
        Ok(Self(Mutex::new(Outbox { renew, ..Outbox::new(gate_address)? })))
    }

    fn send(&self, py: Python<'_>, data: Buffer<'_, u8>, offsets: Buffer<'_, u64>, lengths: Buffer<'_, u64>) {
        let (data, bounds) = (&*data, offsets.iter().zip(lengths.iter()));
        py.detach(|| self.send_all(bounds.map(|(&offset, &length)| &data[offset as usize..][..length as usize])));
    }

    fn flush(&self) -> bool {
        let mut outbox = lock(&self.0);
        if !outbox.flush() && outbox.stalled_for() > STALL_TIMEOUT {
            outbox.dropped += outbox.take_queue().len();
        }
        outbox.queue.is_empty()
    }

    #[getter]
    fn sent(&self) -> usize {
        lock(&self.0).sent
    }

    #[getter]
    fn dropped(&self) -> usize {
        lock(&self.0).dropped
    }

    #[getter]
    fn has_failed(&self) -> bool {
        lock(&self.0).refusal < AERON_PUBLICATION_NOT_CONNECTED
    }
}
