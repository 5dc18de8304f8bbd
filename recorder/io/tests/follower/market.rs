//! The market output and its outboxes.

use crate::fixtures::{FEED, Follower, Log, Subscriber, wait_for};
use aeron_io::sys::AERON_PUBLICATION_NOT_CONNECTED;
use engine::command::Side;
use marketdata::Receiver;
use marketdata::lag::LagReport;
use marketdata::limits::LAG_MAX_NS;
use marketdata::packet::Packet;
use recorder::session_index::ROWS_OFFSET;
use recorder_io::follower::outbox::MarketOutbox;
use sequencer_io::clock::steady_ns;
use sequencer_io::error::Code;
use std::time::Instant;

/// Returns the price and the quantity of each bid level that a receiver builds from the packets.
fn bids<'a>(packets: impl Iterator<Item = &'a [u8]>) -> Vec<(i64, i64)> {
    let mut receiver = Receiver::default();
    packets.for_each(|packet| receiver.receive(0, packet));
    assert_eq!((receiver.feed(), receiver.gap()), (Some(FEED), None));
    receiver.book().levels(1, Side::Buy).map(|level| (level.price, level.quantity)).collect()
}

#[test]
fn the_feed_and_the_public_log_both_give_the_books() {
    let (mut log, follower) = (Log::new(), Follower::new());
    follower.execute(log.buy().buy());
    follower.execute(log.sell().buy());
    assert_eq!(bids(follower.feed.take().iter().map(Vec::as_slice)), [(100, 20)]);
    let records = follower.packets.take_records();
    let stored = &records[0].data[ROWS_OFFSET..];
    assert_eq!(bids(Packet::split(stored).map(|(packet, _)| &stored[packet.offset..][..packet.length])), [(100, 20)]);
    assert_eq!((records.len(), &records[0].sessions[..]), (1, &[(0, 1)][..]));
}

#[test]
fn packets_wait_in_order_under_back_pressure() {
    let (mut log, follower) = (Log::new(), Follower::new());
    follower.feed.set_stalled(true);
    follower.execute(log.buy());
    follower.feed.set_stalled(false);
    follower.execute(log.buy());
    follower.feed.set_stalled(true);
    follower.execute(log.buy());
    follower.feed.set_stalled(false);
    follower.packets.maintain(false);
    let packets = follower.feed.take();
    assert!(packets.iter().map(|packet| Packet::read(packet).unwrap().first_number).is_sorted());
    assert_eq!(bids(packets.iter().map(Vec::as_slice)), [(100, 30)]);
}

#[test]
fn a_publisher_that_lags_sends_heartbeats_only_after_messages() {
    let (mut log, follower) = (Log::new(), Follower::new());
    let heartbeat = || {
        follower.feed.take();
        follower.packets.maintain(true);
        follower.feed.take().pop().map(|heartbeat| LagReport::read(&heartbeat).unwrap())
    };
    assert!(heartbeat().is_none());
    follower.execute(log.buy());
    assert!(heartbeat().unwrap().lag_ns >= LAG_MAX_NS);
    assert!(heartbeat().is_none());

    let index = log.node.log.len() as u64;
    wait_for(|| {
        follower.packets.mark_end(index, steady_ns());
        heartbeat().is_some_and(|report| report.lag_ns < LAG_MAX_NS)
    });
}

#[test]
fn the_lag_of_a_member_counts_from_when_it_was_last_in_sync() {
    let (mut log, follower) = (Log::new(), Follower::new());
    follower.execute(&mut log);
    follower.packets.set_in_sync_until(steady_ns() - LAG_MAX_NS / 2);
    follower.packets.mark_end(log.node.log.len() as u64, steady_ns());
    assert!(follower.packets.lag_ns() >= LAG_MAX_NS / 2);
}

#[test]
fn an_outbox_drops_a_queue_of_more_than_32_mib() {
    let (subscriber, packet) = (Subscriber::default(), vec![0; 1 << 20]);
    let outbox = MarketOutbox::new(subscriber.publication());
    subscriber.set_stalled(true);
    (0..33).for_each(|_| outbox.send_all([&packet[..]].into_iter()));
    assert_eq!(outbox.dropped(), 0);
    outbox.send_all([&b"newest"[..]].into_iter());
    subscriber.set_stalled(false);
    assert!(outbox.flush());
    assert_eq!((outbox.dropped(), outbox.sent(), subscriber.take()), (33, 1, vec![b"newest".to_vec()]));
}

#[test]
fn an_outbox_drops_its_queue_when_a_stall_lasts() {
    let subscriber = Subscriber::default();
    let outbox = MarketOutbox::new(subscriber.publication());
    subscriber.set_stalled(true);
    let start = Instant::now();
    outbox.send_all([&b"one"[..], b"two"].into_iter());
    wait_for(|| outbox.flush());
    assert!(start.elapsed().as_secs() >= 2);
    assert_eq!((outbox.dropped(), outbox.sent()), (2, 0));
}

#[test]
fn an_outbox_fails_if_its_publication_is_closed_but_not_for_lack_of_subscribers() {
    for (code, has_failed) in [(AERON_PUBLICATION_NOT_CONNECTED, false), (Code::Closed as i64, true)] {
        let subscriber = Subscriber::default();
        let outbox = MarketOutbox::new(subscriber.publication());
        subscriber.inbox().refusal = Some(code);
        outbox.send_all([&b"packet"[..]].into_iter());
        assert_eq!((outbox.flush(), outbox.has_failed()), (true, has_failed));
    }
}
