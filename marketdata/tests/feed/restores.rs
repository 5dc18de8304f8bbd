//! If a restore replaces the feed's history, a receiver ignores the new messages, even under the same feed id.

use crate::venue::{FEED, PublishingEngine};
use marketdata::packet::Packet;
use marketdata::{Gap, Receiver};

type Packets = Vec<Vec<u8>>;

/// Returns a venue and its blocks, one per trade: an initial trade, then `trades` more at intervals of `after_ns`.
fn history(trades: usize, after_ns: i64) -> (PublishingEngine, Vec<Packets>) {
    let mut venue = PublishingEngine::listed();
    venue.trade(10, 0, 100, 1);
    let mut blocks = vec![venue.end_block()];
    for _ in 0..trades {
        venue.trade(after_ns, 0, 100, 1);
        blocks.push(venue.end_block());
    }
    (venue, blocks)
}

fn receive(receiver: &mut Receiver, packets: &[Vec<u8>]) {
    packets.iter().for_each(|packet| receiver.receive(0, packet));
}

/// Returns a receiver that has applied `history(2, 10)`, and is about to receive from another publisher.
fn reconnecting() -> Receiver {
    let mut receiver = Receiver::default();
    receive(&mut receiver, &history(2, 10).1.concat());
    assert!(receiver.is_all_current());
    receiver.require_proof();
    receiver
}

#[test]
fn the_same_history_continues_once_the_last_message_is_repeated() {
    let (mut receiver, (venue, blocks)) = (reconnecting(), history(3, 10));
    let next_number = receiver.next_number();
    receive(&mut receiver, &blocks[3]);
    assert_eq!(receiver.gap(), Some(Gap { from_number: next_number - 1, count: 1 }));
    receive(&mut receiver, &blocks[2]);
    assert!(receiver.is_all_current());
    assert_eq!(receiver.next_number(), venue.packets.next_number());
}

#[test]
fn packets_that_a_drain_budget_has_left_are_applied_before_the_proof() {
    let (mut receiver, (venue, blocks)) = (Receiver::default(), history(3, 10));
    receiver.set_drain_budget(Some(0));
    for block in [0, 2, 3, 1, 2] {
        receive(&mut receiver, &blocks[block]);
    }
    receiver.require_proof();
    assert_eq!(receiver.gap(), Some(Gap { from_number: venue.packets.next_number() - 1, count: 1 }));
    receive(&mut receiver, &blocks[3]);
    assert!(receiver.is_all_current());
}

#[test]
fn another_history_is_foreign_whatever_its_length() {
    for trades in 0..4 {
        let (mut receiver, (venue, _)) = (reconnecting(), history(trades, 1_000));
        let (applied, later_blocks) = (receiver.counts().applied, history(5, 1_000).1);
        receiver.receive(0, &venue.heartbeat());
        assert_eq!(receiver.counts().foreign > 0, trades < 2);
        receive(&mut receiver, &later_blocks[3..].concat());
        receive(&mut receiver, &later_blocks[2]); // the response to its request
        assert!(receiver.counts().foreign > 0 && !receiver.is_exact() && !receiver.is_current(0));
        assert_eq!(receiver.counts().applied, applied);
    }
}

#[test]
fn a_new_feed_has_another_id_and_higher_numbers_from_its_first_packet_on() {
    let (mut venue, _) = history(0, 0);
    let next_number = venue.packets.next_number();
    venue.trade(10, 0, 100, 1);
    venue.packets.begin_feed(1_800_000_000_000_000_000);
    venue.trade(10, 0, 100, 1);
    let packets = venue.end_block();
    let [old, new] = [&packets[0], &packets[1]].map(|packet| Packet::read(packet).expect("a packet"));
    assert_eq!((old.feed, old.first_number, new.first_number), (FEED, next_number, 1_800_000_000_000_000));
    assert_ne!(new.feed, FEED);
}
