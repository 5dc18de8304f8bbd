//! A receiver of several publishers applies each message once, even if a publisher lags or carries another feed.

use crate::venue::PublishingEngine;
use marketdata::Receiver;

/// Returns the packets of a listing and ten trades, each block followed by a heartbeat.
fn line() -> (PublishingEngine, Vec<Vec<u8>>) {
    let (mut venue, mut packets) = (PublishingEngine::listed(), Vec::new());
    for _ in 0..10 {
        venue.trade(10, 0, 100, 1);
        packets.extend(venue.end_block());
        packets.push(venue.heartbeat().to_vec());
    }
    (venue, packets)
}

fn arbitrating() -> Receiver {
    let mut receiver = Receiver::default();
    receiver.enable_arbitration();
    receiver
}

#[test]
fn a_lagging_publisher_fills_gaps_without_causing_duplicates() {
    let (venue, packets) = line();
    for (lag, lost) in (0..6).flat_map(|lag| (1..packets.len()).map(move |lost| (lag, lost))) {
        let mut receiver = arbitrating();
        for index in 0..packets.len() + lag {
            let leading = packets.get(index).filter(|_| index != lost);
            let lagging = index.checked_sub(lag).map(|index| &packets[index]);
            leading.into_iter().chain(lagging).for_each(|packet| receiver.receive(0, packet));
        }
        assert!(receiver.is_all_current() && receiver.counts().late > 0);
        assert!(receiver.updates().iter().map(|update| update.number).eq(1..venue.packets.next_number()));
    }
}

#[test]
fn a_lagging_publishers_heartbeat_is_not_mistaken_for_another_history() {
    let (mut receiver, (_, packets)) = (arbitrating(), line());
    packets.iter().for_each(|packet| receiver.receive(0, packet));
    receiver.require_proof();
    packets.iter().for_each(|packet| receiver.receive(0, packet));
    assert!(receiver.is_all_current());
}

#[test]
fn a_publisher_of_another_feed_does_not_displace_the_first() {
    let (mut receiver, (mut venue, _)) = (arbitrating(), line());
    receiver.receive(0, &venue.heartbeat());
    let feed = receiver.feed();
    venue.packets.begin_feed(1_800_000_000_000_000_000);
    receiver.receive(0, &venue.heartbeat());
    assert_eq!((receiver.feed(), receiver.counts().foreign), (feed, 1));
}
