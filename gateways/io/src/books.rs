//! Order books that one thread builds from the market data feed and others read.

use marketdata::Receiver;
use marketdata::lag::LagTracker;
use messages::{ReadBuf, market_request_ended_codec};
use sequencer_io::clock::steady_ns;
use std::sync::Mutex;

const HEADER_BYTES: usize = messages::message_header_codec::ENCODED_LENGTH;

/// The last `MarketRequestEnded` message received.
#[derive(Clone, Copy, Default)]
pub struct EndedRequest {
    /// The request's id.
    pub correlation_id: u64,
    /// The reason code.
    pub reason: u8,
}

/// A market data receiver, and what it has received.
#[derive(Default)]
pub struct FeedReceiver {
    /// Builds the books from packets.
    pub receiver: Receiver,
    /// The last request that the publisher ended.
    pub ended: EndedRequest,
    /// Number of valid messages received from the followed feed, except those of a publisher that lags.
    pub received: u64,
    /// Message numbers at which the feed has ended, by any publisher's report, on the steady clock.
    pub lag: LagTracker,
}

/// A receiver behind its lock. It is held in an `Arc`, so that the receiving thread can share it with
/// readers.
pub type ReceiverHandle = Mutex<FeedReceiver>;

impl FeedReceiver {
    /// Returns the lag of the receiver's position; `i64::MAX` if it is unknown.
    pub fn lag_ns(&mut self) -> i64 {
        self.lag.advance(self.receiver.next_number());
        self.lag.lag_ns(steady_ns())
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
    let length = HEADER_BYTES + usize::from(market_request_ended_codec::SBE_BLOCK_LENGTH);
    let bytes = message.get(..length)?;
    let header = ReadBuf::new(bytes);
    if header.get_u16_at(2) != market_request_ended_codec::SBE_TEMPLATE_ID
        || header.get_u16_at(4) != messages::SBE_SCHEMA_ID
    {
        return None;
    }
    let fields = market_request_ended_codec::MarketRequestEndedDecoder::default();
    let fields = fields.wrap(ReadBuf::new(bytes), HEADER_BYTES, market_request_ended_codec::SBE_BLOCK_LENGTH, u16::MAX);
    Some(EndedRequest { correlation_id: fields.correlation_id(), reason: fields.reason() as u8 })
}
