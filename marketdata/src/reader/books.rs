//! The books that a reader fills, and the batches in which it passes them packets.

use crate::lag::LagTracker;
use crate::limits::{BATCH_PACKETS_MAX, PACKET_BYTES_MAX};
use crate::packet::{ALIGNMENT, fields_of};
use crate::receiver::Receiver;
use messages::{ReadBuf, market_request_ended_codec as ended_codec};
use std::ops::Range;

/// A `MarketRequestEnded` message.
#[derive(Clone, Copy, Debug, Default)]
pub struct EndedRequest {
    /// The request's id.
    pub correlation_id: u64,
    /// The reason code.
    pub reason: u8,
}

/// Order books, and what they have received.
#[derive(Debug, Default)]
pub struct FeedBooks {
    /// Builds the books from packets.
    pub receiver: Receiver,
    /// The last request that a publisher has ended.
    pub ended: EndedRequest,
    received: u64,
    /// Message numbers at which the feed has ended, by any publisher's report, on the reader's clock.
    pub(crate) lag: LagTracker,
}

impl FeedBooks {
    /// Returns the lag of the receiver's position, as far as a reader has moved that; `i64::MAX` if it is unknown.
    pub fn lag_ns(&self, now_ns: i64) -> i64 {
        self.lag.lag_ns(now_ns)
    }

    /// Like [`FeedBooks::lag_ns`], but `None` unless every book is complete.
    pub fn current_lag_ns(&self, now_ns: i64) -> Option<i64> {
        self.receiver.is_all_current().then(|| self.lag_ns(now_ns))
    }

    /// Returns the numbers of valid packets from the followed feed, except those of a publisher that lags, and of
    /// packets from other feeds.
    pub fn received_counts(&self) -> (u64, u64) {
        (self.received, self.receiver.counts().foreign)
    }

    /// Processes one message from the stream `source`.
    pub fn receive(&mut self, source: u32, message: &[u8]) {
        if let Some(ended) = read_ended(message) {
            self.ended = ended;
            return;
        }
        let before = self.receiver.counts();
        self.receiver.receive(source, message);
        let after = self.receiver.counts();
        self.received +=
            u64::from((before.malformed, before.foreign, before.late) == (after.malformed, after.foreign, after.late));
    }
}

fn read_ended(message: &[u8]) -> Option<EndedRequest> {
    let (fields, _) = fields_of(message, ended_codec::SBE_TEMPLATE_ID, ended_codec::SBE_BLOCK_LENGTH.into())?;
    let fields = ended_codec::MarketRequestEndedDecoder::default().wrap(ReadBuf::new(fields), 0, 0, u16::MAX);
    Some(EndedRequest { correlation_id: fields.correlation_id(), reason: fields.reason() as u8 })
}

/// A reader's access to its books, which other threads may share, and whose packets a program may observe.
pub trait BooksAccess {
    /// Returns the books.
    fn get(&mut self) -> &mut FeedBooks;

    /// Applies some of a batch's messages. `source` distinguishes the streams that carry snapshots.
    fn take(&mut self, batch: &Batch, indices: Range<usize>, source: u32) {
        let books = self.get();
        batch.messages(indices).for_each(|message| books.receive(source, message));
    }
}

impl BooksAccess for FeedBooks {
    fn get(&mut self) -> &mut FeedBooks {
        self
    }
}

/// The messages of one poll of one stream. They are copies, so that no lock of the transport is held while they apply.
#[derive(Debug)]
pub struct Batch {
    bytes: Vec<u8>,
    /// Each message's bytes, and the session that has sent it: one run of a publisher.
    entries: Vec<(Range<usize>, i32)>,
    /// The time of the poll. A transport with a real clock renews it if it adds messages, because applying the earlier
    /// batches may have taken long.
    pub time_ns: i64,
}

impl Default for Batch {
    fn default() -> Self {
        let bytes = Vec::with_capacity(BATCH_PACKETS_MAX * PACKET_BYTES_MAX);
        Self { bytes, entries: Vec::with_capacity(BATCH_PACKETS_MAX), time_ns: 0 }
    }
}

impl Batch {
    /// Adds a message.
    #[inline]
    pub fn push(&mut self, session_id: i32, message: &[u8]) {
        let start = self.bytes.len().next_multiple_of(ALIGNMENT);
        self.bytes.resize(start, 0);
        self.bytes.extend_from_slice(message);
        self.entries.push((start..self.bytes.len(), session_id));
    }

    /// Returns true if no more messages should be added.
    #[inline]
    pub fn is_full(&self) -> bool {
        self.len() >= BATCH_PACKETS_MAX || self.bytes.len() > (BATCH_PACKETS_MAX - 1) * PACKET_BYTES_MAX
    }

    /// Returns the number of messages.
    #[inline]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns true if there is no message.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns some of the messages.
    pub fn messages(&self, indices: Range<usize>) -> impl Iterator<Item = &[u8]> {
        self.entries[indices].iter().map(|(bytes, _)| &self.bytes[bytes.clone()])
    }

    pub(crate) fn session_id(&self, index: usize) -> i32 {
        self.entries[index].1
    }

    pub(crate) fn clear(&mut self) {
        self.bytes.clear();
        self.entries.clear();
    }
}
