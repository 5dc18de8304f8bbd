//! The feed's lag: the time since the last moment at which a position had everything that the venue had committed.
//!
//! A publisher measures it on its own clock and reports it with each heartbeat. A receiver adds the time that has
//! passed on its own. No two clocks are compared, and the log's timestamps play no part.

use crate::limits::{
    CLOCK_DRIFT_DIVISOR, LAG_MARK_INTERVAL_NS, LAG_MARKS_MAX, LIGHT_FEED_INTERVAL_NS, LIGHT_FEED_MESSAGES,
};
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
/// A report may have waited on its way: for a receiver that was busy or paused, or behind packets that a window or a
/// slow link held back. The quickest report so far therefore sets the offset between the two clocks. A later report
/// can raise that offset only as fast as clocks drift, or while the feed is too light to have a queue.
#[derive(Debug, Default)]
pub struct ReportClock {
    empty_ns: i64,
    /// The previous report, and its arrival had it not waited.
    previous: Option<(Reading, i64)>,
    /// The report that began the interval over which the feed's volume is measured.
    interval_start: Reading,
    /// True once a report was awaited. Those before it may be a backlog of any age.
    is_synchronised: bool,
}

/// Both clocks and the feed's end when a report was read.
#[derive(Clone, Copy, Debug, Default)]
struct Reading {
    now_ns: i64,
    uptime_ns: i64,
    number: u64,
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
        let arrival_ns = self.arrival_ns(Reading { now_ns, uptime_ns, number: packet.next_number() });
        self.is_synchronised.then(|| arrival_ns.saturating_sub(lag_ns))
    }

    fn arrival_ns(&mut self, reading: Reading) -> i64 {
        let Reading { now_ns, uptime_ns, .. } = reading;
        let Some((previous, previous_ns)) = self.previous.filter(|(it, _)| it.uptime_ns <= uptime_ns) else {
            (self.previous, self.interval_start, self.is_synchronised) = (Some((reading, now_ns)), reading, false);
            return now_ns;
        };
        let elapsed_ns = uptime_ns.saturating_sub(previous.uptime_ns);
        let expected_ns = previous_ns.saturating_add(elapsed_ns);
        self.is_synchronised |= self.empty_ns >= previous.now_ns && expected_ns - now_ns < elapsed_ns / 4;
        let rise_ns_max = if self.has_no_queue(reading) { i64::MAX } else { elapsed_ns / CLOCK_DRIFT_DIVISOR };
        let arrival_ns = self.empty_ns.clamp(expected_ns, expected_ns.saturating_add(rise_ns_max)).min(now_ns);
        self.previous = Some((reading, arrival_ns));
        arrival_ns
    }

    /// Returns true at the end of an interval in which the reports kept arriving, with few messages between them.
    fn has_no_queue(&mut self, reading: Reading) -> bool {
        let elapsed_ns = self.empty_ns - self.interval_start.now_ns;
        if elapsed_ns < LIGHT_FEED_INTERVAL_NS {
            return false;
        }
        let start = std::mem::replace(&mut self.interval_start, reading);
        let has_kept_pace = reading.uptime_ns.saturating_sub(start.uptime_ns) >= elapsed_ns / 2;
        has_kept_pace && reading.number.saturating_sub(start.number) < LIGHT_FEED_MESSAGES
    }
}
