//! The lag is never underestimated, needs no common clock, and reaches receivers without disturbing released ones.

use marketdata::lag::{HEARTBEAT_BYTES, LagReport, LagTracker, ReportClock};
use marketdata::limits::{LAG_MARK_INTERVAL_NS, LAG_MARKS_MAX};
use marketdata::packet::{HEADER_BYTES, Packet};
use marketdata::{Packetizer, Receiver};
use proptest::prelude::*;

const MS: i64 = 1_000_000;

fn heartbeat(lag_ms: i64, uptime_ms: i64) -> [u8; HEARTBEAT_BYTES] {
    heartbeat_at(100, lag_ms, uptime_ms)
}

fn heartbeat_at(number: u64, lag_ms: i64, uptime_ms: i64) -> [u8; HEARTBEAT_BYTES] {
    let mut bytes = [0; HEARTBEAT_BYTES];
    Packetizer::resumed(7, number, 0).heartbeat(bytes.first_chunk_mut().expect("a header"));
    LagReport { lag_ns: lag_ms * MS, uptime_ns: uptime_ms * MS }.write(&mut bytes);
    bytes
}

fn end_time_ms(clock: &mut ReportClock, message: &[u8], next_number: u64, now_ms: i64) -> Option<i64> {
    let packet = Packet::read(message).expect("a packet");
    clock.end_time_ns(message, &packet, next_number, now_ms * MS).map(|time_ns| time_ns / MS)
}

#[test]
fn a_reader_that_never_reaches_the_end_has_only_the_lag_by_which_it_trails() {
    let mut tracker = LagTracker::default();
    assert_eq!(tracker.lag_ns(0), i64::MAX);
    for now_ms in 0..60_000 {
        tracker.mark(now_ms + 1, now_ms.cast_signed() * MS);
        tracker.advance(now_ms.saturating_sub(299));
        let lag_ns = tracker.lag_ns(now_ms.cast_signed() * MS);
        assert!(now_ms < 300 || (300 * MS..=300 * MS + LAG_MARK_INTERVAL_NS).contains(&lag_ns), "{lag_ns}");
    }
}

#[test]
fn the_freshest_publisher_counts_once_its_messages_are_applied() {
    let mut tracker = LagTracker::default();
    tracker.advance(10);
    tracker.mark(50, 9_000 * MS);
    tracker.mark(10, 1_000 * MS);
    assert_eq!(tracker.lag_ns(9_000 * MS), 8_000 * MS);
    tracker.advance(50);
    tracker.mark(20, 2_000 * MS);
    assert_eq!(tracker.lag_ns(9_000 * MS), 0);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]
    #[test]
    fn a_lag_is_never_too_low(steps in prop::collection::vec((0..100_i64, 0..9_u64, 0..2_u64), 3 * LAG_MARKS_MAX)) {
        let (mut tracker, mut ends, mut now_ns, mut end, mut position) = (LagTracker::default(), Vec::new(), 0, 0, 0);
        for (elapsed_ms, growth, progress) in steps {
            (now_ns, end) = (now_ns + elapsed_ms * MS, end + growth);
            position = end.min(position + progress);
            ends.push((end, now_ns));
            tracker.mark(end, now_ns);
            tracker.advance(position);
            let reached = ends[..ends.partition_point(|(end, _)| *end <= position)].last();
            prop_assert!(tracker.lag_ns(now_ns) >= reached.map_or(i64::MAX, |(_, time_ns)| now_ns - time_ns));
        }
        tracker.advance(end);
        tracker.mark(end, now_ns);
        prop_assert_eq!(tracker.lag_ns(now_ns), 0);
    }
}

/// Returns the age of a report that a receiver has waited for.
fn awaited_age_ms(clock: &mut ReportClock, number: u64, uptime_ms: i64, now_ms: i64) -> Option<i64> {
    clock.on_empty(now_ms * MS);
    end_time_ms(clock, &heartbeat_at(number, 0, uptime_ms), number, now_ms).map(|end_ms| now_ms - end_ms)
}

/// Returns a clock that has seen the uptime 777,000 at 5,000.
fn synchronised_clock() -> ReportClock {
    let mut clock = ReportClock::default();
    assert_eq!(awaited_age_ms(&mut clock, 100, 776_900, 4_900), None);
    assert_eq!(awaited_age_ms(&mut clock, 100, 777_000, 5_000), Some(0));
    clock
}

#[test]
fn reports_that_waited_for_a_paused_receiver_keep_their_age() {
    let mut clock = synchronised_clock();
    assert_eq!(end_time_ms(&mut clock, &heartbeat(30, 777_100), 100, 65_000), Some(5_070));
    assert_eq!(end_time_ms(&mut clock, &heartbeat(0, 836_950), 100, 65_000), Some(64_950));
}

#[test]
fn a_backlog_at_the_first_poll_is_not_taken_for_the_present() {
    let mut clock = ReportClock::default();
    for report in 0..50 {
        assert_eq!(awaited_age_ms(&mut clock, 100, 100 * report, 9_000 + report), None);
    }
    assert_eq!(awaited_age_ms(&mut clock, 100, 5_000, 9_149), Some(0));
}

#[test]
fn reports_that_wait_behind_a_slow_link_or_an_outage_keep_their_age() {
    let mut clock = synchronised_clock();
    for report in 1..=50 {
        let number = 100 + 1_000 * report as u64;
        let age_ms = awaited_age_ms(&mut clock, number, 777_000 + 100 * report, 5_000 + 200 * report);
        assert!(age_ms >= Some(99 * report), "{age_ms:?}");
    }
    assert!(awaited_age_ms(&mut synchronised_clock(), 100, 777_100, 9_100) > Some(3_990));
}

#[test]
fn a_publishers_clock_may_drift_stop_or_jump() {
    for (messages, interval_ms, jump_ms) in [(9_000, 1_001, 0), (9, 1_000, -900), (9, 1_000, -9_000), (9, 1_000, 9_000)]
    {
        let mut clock = synchronised_clock();
        let ages = (1..=3_000).map(|report| {
            let uptime_ms = 777_000 + jump_ms + 1_000 * report;
            awaited_age_ms(&mut clock, 100 + messages * report as u64, uptime_ms, 5_000 + interval_ms * report)
        });
        assert!(Vec::from_iter(ages)[2..].iter().all(|age_ms| *age_ms == Some(0)), "{jump_ms}");
    }
}

#[test]
fn only_a_released_publisher_is_believed_without_a_report() {
    let (mut clock, mut bare) = (ReportClock::default(), heartbeat(0, 0)[..HEADER_BYTES].to_vec());
    assert_eq!(end_time_ms(&mut clock, &bare, 100, 5), None);
    bare[6] = 7; // the schema version
    assert_eq!(end_time_ms(&mut clock, &bare, 100, 5), Some(5));
    assert_eq!(end_time_ms(&mut clock, &bare, 101, 6), None, "another publisher is ahead of it");
}

#[test]
fn a_queued_report_ages_and_remains_a_plain_heartbeat() {
    let (mut message, mut receiver) = (heartbeat(30, 1_000), Receiver::default());
    LagReport::renew(&mut message, 4_000 * MS);
    assert_eq!(LagReport::read(&message), Some(LagReport { lag_ns: 3_030 * MS, uptime_ns: 4_000 * MS }));
    receiver.receive(0, &message);
    assert_eq!((receiver.next_number(), receiver.counts().malformed), (100, 0));
}
