//! A publication with a queue, so that its sender never waits for a subscriber.

use aeron_io::sys::{
    AERON_PUBLICATION_ADMIN_ACTION, AERON_PUBLICATION_BACK_PRESSURED, AERON_PUBLICATION_NOT_CONNECTED,
};
use marketdata::lag::LagReport;
use sequencer_io::clock::steady_ns;
use sequencer_io::lock::lock;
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

/// An Aeron publication that has no other sender.
pub trait Publication: Send {
    /// Offers a message without waking its readers. Returns the new position, or one of Aeron's negative codes.
    fn offer(&mut self, message: &[u8]) -> i64;

    /// Wakes the readers of the messages offered so far.
    fn wake(&mut self);
}

/// Sends messages, and queues them under back pressure. Without a subscriber it discards them.
pub(super) struct Outbox {
    publication: Box<dyn Publication>,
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
    pub fn new(publication: Box<dyn Publication>) -> Self {
        let (queue, queued_bytes, stalled_at, sent, woken_for, dropped, refusal) = Default::default();
        Self { publication, queue, queued_bytes, renew: |_| {}, stalled_at, sent, woken_for, dropped, refusal }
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
pub struct MarketOutbox(Mutex<Outbox>);

impl MarketOutbox {
    /// Takes over the sending on a publication.
    pub fn new(publication: Box<dyn Publication>) -> Self {
        let renew = |message: &mut [u8]| LagReport::renew(message, steady_ns());
        Self(Mutex::new(Outbox { renew, ..Outbox::new(publication) }))
    }

    /// Sends or queues packets, and wakes the subscribers once.
    pub fn send_all<'a>(&self, packets: impl Iterator<Item = &'a [u8]>) {
        let mut outbox = lock(&self.0);
        if !outbox.flush() && outbox.queued_bytes > QUEUED_BYTES_MAX {
            outbox.dropped += outbox.take_queue().len();
        }
        packets.for_each(|packet| outbox.send(packet));
        outbox.flush();
    }

    /// Sends queued packets. If some remain, returns the time until the next attempt.
    pub(super) fn retry(&self) -> Option<Duration> {
        (!self.flush()).then(|| RETRY_INTERVAL.max(lock(&self.0).stalled_for() / RETRIES_PER_STALL))
    }

    /// Sends queued packets. Returns true if none remains.
    pub fn flush(&self) -> bool {
        let mut outbox = lock(&self.0);
        if !outbox.flush() && outbox.stalled_for() > STALL_TIMEOUT {
            outbox.dropped += outbox.take_queue().len();
        }
        outbox.queue.is_empty()
    }

    /// Returns the number of packets sent.
    pub fn sent(&self) -> usize {
        lock(&self.0).sent
    }

    /// Returns the number of packets dropped from the queue.
    pub fn dropped(&self) -> usize {
        lock(&self.0).dropped
    }

    /// Returns true if the last discarded packet was refused for another reason than a lack of subscribers.
    pub fn has_failed(&self) -> bool {
        lock(&self.0).refusal < AERON_PUBLICATION_NOT_CONNECTED
    }
}
