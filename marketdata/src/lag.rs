//! The feed's lag: the time since the last moment at which a position had everything that the venue had committed.
//!
//! A publisher measures it on its own clock and reports it with each heartbeat. A receiver adds the time that has
//! passed on its own. No two clocks are compared, and the log's timestamps play no part.

use crate::limits::{LAG_MARK_INTERVAL_NS, LAG_MARKS_MAX};
use crate::packet::{HEADER_BYTES, Packet, fields_of};
use messages::message_header_codec::ENCODED_LENGTH;
use messages::{ReadBuf, feed_lag_codec};

/// The length of a heartbeat together with its report.
pub const HEARTBEAT_BYTES: usize = HEADER_BYTES + ENCODED_LENGTH + feed_lag_codec::SBE_BLOCK_LENGTH as usize;
/// The first schema version whose publishers report their lag.
const REPORTS_SINCE_VERSION: u16 = 8;
const VERSION_OFFSET: usize = 6;

/// Measures the lag of a position behind an end that moves: a publisher's block index, or a receiver's message number.
#[derive(Debug)]
pub struct LagTracker {
    position: u64,
    /// The latest time at which the end is known not to have exceeded `position`.
    complete_ns: i64,
    /// The ends that `position` has yet to reach, with their times.
    marks: Vec<(u64, i64)>,
}

impl Default for LagTracker {
    fn default() -> Self {
        Self { position: 0, complete_ns: i64::MIN, marks: Vec::with_capacity(LAG_MARKS_MAX) }
    }
}

impl LagTracker {
    /// Records that the end was at `end` at `time_ns`. Marks may come in any order; omitting one only raises the lag.
    pub fn mark(&mut self, end: u64, time_ns: i64) {
        let is_close =
            |&(last, last_ns): &(u64, i64)| last <= end && time_ns.saturating_sub(last_ns) < LAG_MARK_INTERVAL_NS;
        if end <= self.position {
            self.complete_ns = self.complete_ns.max(time_ns);
        } else if !self.marks.last().is_some_and(is_close) {
            if self.marks.len() == LAG_MARKS_MAX {
                let mut is_kept = false;
                self.marks.retain(|_| {
                    is_kept = !is_kept;
                    is_kept
                });
            }
            self.marks.push((end, time_ns));
        }
    }

    /// Moves the position.
    pub fn advance(&mut self, position: u64) {
        if std::mem::replace(&mut self.position, position) != position {
            let reached = self.marks.extract_if(.., |(end, _)| *end <= position);
            self.complete_ns = reached.map(|(_, time_ns)| time_ns).fold(self.complete_ns, i64::max);
        }
    }

    /// Returns the lag; `i64::MAX` until a mark has been reached.
    pub fn lag_ns(&self, now_ns: i64) -> i64 {
        now_ns.max(0).saturating_sub(self.complete_ns).max(0)
    }
}

/// The `FeedLag` message that follows a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LagReport {
    /// The lag of the messages before the heartbeat.
    pub lag_ns: i64,
    /// The publisher's clock.
    pub uptime_ns: i64,
}

impl LagReport {
    /// Writes the report after the header of `heartbeat`, which has [`HEARTBEAT_BYTES`].
    pub fn write(self, heartbeat: &mut [u8]) {
        engine::message!(feed_lag_codec::FeedLagEncoder, heartbeat[HEADER_BYTES..], |encoder| encoder
            .lag(self.lag_ns)
            .uptime(self.uptime_ns));
    }

    /// Returns the report in a message of the live stream, if it is a heartbeat that has one.
    pub fn read(message: &[u8]) -> Option<Self> {
        Packet::read(message).filter(|packet| packet.count == 0)?;
        let (_, rest) = fields_of(message, messages::market_packet_codec::SBE_TEMPLATE_ID, 0)?;
        let (fields, _) = fields_of(rest, feed_lag_codec::SBE_TEMPLATE_ID, feed_lag_codec::SBE_BLOCK_LENGTH.into())?;
        let report = feed_lag_codec::FeedLagDecoder::default().wrap(ReadBuf::new(fields), 0, 0, u16::MAX);
        Some(Self { lag_ns: report.lag().max(0), uptime_ns: report.uptime() })
    }

    /// Adds the time that a publisher's own message has waited to its report, if it has one.
    pub fn renew(message: &mut [u8], now_ns: i64) {
        if let Some(Self { lag_ns, uptime_ns }) = Self::read(message) {
            Self { lag_ns: lag_ns.saturating_add(now_ns - uptime_ns), uptime_ns: now_ns }.write(message);
        }
    }
}

/// Converts one publisher's reports to the receiver's clock.
///
/// A report may have waited for a receiver that was busy or paused. Its arrival is therefore estimated from that of the
/// previous one and the interval between them. It lies after the stream was last seen empty, which bounds the error
/// from a publisher's clock that drifts, stops or starts again.
#[derive(Debug, Default)]
pub struct ReportClock {
    empty_ns: i64,
    /// The publisher's clock in the previous report, and the arrival of that report.
    previous: Option<(i64, i64)>,
}

impl ReportClock {
    /// Records that the publisher's stream had nothing to read.
    pub fn on_empty(&mut self, now_ns: i64) {
        self.empty_ns = now_ns;
    }

    /// Returns the time at which the feed ended with `packet`, if its `message` shows that. `next_number` is the
    /// receiver's. A publisher of an earlier release reports nothing, so its packets count as prompt unless late.
    #[inline]
    pub fn end_time_ns(&mut self, message: &[u8], packet: &Packet, next_number: u64, now_ns: i64) -> Option<i64> {
        if ReadBuf::new(message).get_u16_at(VERSION_OFFSET) < REPORTS_SINCE_VERSION {
            return (packet.next_number() >= next_number).then_some(now_ns);
        }
        let LagReport { lag_ns, uptime_ns } = (packet.count == 0).then(|| LagReport::read(message))??;
        let expected_ns = self.previous.map_or(now_ns, |(previous_ns, arrival_ns)| {
            arrival_ns.saturating_add(uptime_ns.saturating_sub(previous_ns))
        });
        let arrival_ns = expected_ns.max(self.empty_ns).min(now_ns);
        self.previous = Some((uptime_ns, arrival_ns));
        Some(arrival_ns.saturating_sub(lag_ns))
    }
}
