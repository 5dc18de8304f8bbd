//! Under any packet loss, a receiver's books match the engine's whenever it reports them as current.

use crate::channel::{Channel, retransmission};
use crate::venue::{INSTRUMENTS, PublishingEngine, check_listings, commands, definition};
use engine::command::Command;
use marketdata::Receiver;
use proptest::prelude::*;

fn check_if_current(venue: &PublishingEngine, receiver: &Receiver) -> bool {
    let current = receiver.is_all_current() && receiver.next_number() == venue.packets.next_number();
    if current {
        venue.assert_matches(receiver.book());
        check_listings(venue, receiver);
    }
    current
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn without_loss_the_books_match_the_engine_after_every_command(flow in commands(300)) {
        let (mut venue, mut receiver) = (PublishingEngine::new(), Receiver::default());
        receiver.receive(0, &venue.heartbeat());
        for (session, command) in &flow {
            venue.execute(*session, command);
            for packet in venue.end_block() {
                receiver.receive(0, &packet);
            }
            venue.assert_matches(venue.builder.book());
            prop_assert!(check_if_current(&venue, &receiver));
        }
        prop_assert_eq!(receiver.counts().wrong, 0);
        prop_assert_eq!(receiver.counts().applied, venue.packets.next_number() - 1);
    }

    #[test]
    fn with_loss_the_books_match_the_engine_whenever_they_are_current(
        flow in commands(400), seed in 1u64..u64::MAX, loss_percent in 0u64..40, joins_at in 0usize..300, requests_resends in any::<bool>()
    ) {
        let (mut venue, mut receiver) = (PublishingEngine::new(), Receiver::default());
        let mut channel = Channel::new(seed, loss_percent);
        let (mut all, mut checked) = (Vec::new(), 0);
        for (index, (session, command)) in flow.iter().enumerate() {
            venue.execute(*session, command);
            if index % 3 != 0 {
                continue;
            }
            let packets = venue.end_block();
            all.extend(packets.iter().map(|packet| {
                let read = marketdata::packet::Packet::read(packet).expect("a packet");
                (read.next_number(), packet.clone())
            }));
            if index < joins_at {
                continue;
            }
            channel.send(0, packets, &mut receiver);
            let instrument = channel.rng.below(INSTRUMENTS.into()) as u32;
            match channel.rng.below(8) {
                0 => channel.send(0, vec![venue.heartbeat()], &mut receiver),
                1 if requests_resends => channel.send(0, retransmission(&all, &receiver), &mut receiver),
                2 => channel.send(1, venue.snapshot(instrument), &mut receiver),
                3 if !requests_resends => receiver.skip_gap(),
                _ => {}
            }
            checked += usize::from(check_if_current(&venue, &receiver));
        }
        // The loss ends and the receiver catches up.
        channel.loss_percent = 0;
        channel.send(0, venue.end_block(), &mut receiver);
        for _ in 0..4 {
            channel.send(0, vec![venue.heartbeat()], &mut receiver);
            receiver.receive(0, &venue.heartbeat());
            receiver.skip_gap();
            for instrument in 0..INSTRUMENTS {
                for piece in venue.snapshot(instrument) {
                    receiver.receive(1, &piece);
                }
            }
        }
        prop_assert!(check_if_current(&venue, &receiver), "{:?} {} {:?} {} {} {}", receiver.counts(), checked, receiver.gap(), receiver.next_number(), venue.packets.next_number(), receiver.listed());
        prop_assert_eq!(receiver.counts().wrong, 0);
    }

    #[test]
    fn a_snapshot_that_is_older_or_newer_than_the_stream_is_merged_with_it(flow in commands(200), snapshot_at in 20usize..180) {
        let (mut venue, mut receiver) = (PublishingEngine::new(), Receiver::default());
        let mut snapshots = Vec::new();
        let mut blocks = Vec::new();
        for (index, (session, command)) in flow.iter().enumerate() {
            venue.execute(*session, command);
            blocks.push(venue.end_block());
            if index == snapshot_at {
                snapshots = (0..INSTRUMENTS).flat_map(|instrument| venue.snapshot(instrument)).collect();
            }
        }
        // The receiver joins at block 10 and gets the snapshot at block 100, regardless of when it was taken.
        for (index, block) in blocks.iter().enumerate().skip(10) {
            for packet in block {
                receiver.receive(0, packet);
            }
            if index == 100 {
                receiver.receive(0, &blocks[10].first().cloned().unwrap_or_default());
                for piece in &snapshots {
                    receiver.receive(1, piece);
                }
            }
        }
        receiver.receive(0, &venue.heartbeat());
        prop_assert_eq!(receiver.counts().wrong, 0);
        prop_assert!(check_if_current(&venue, &receiver) || receiver.next_number() == 0 || snapshots.is_empty());
    }
}

/// Returns a venue with one instrument, and a late receiver that has only seen a heartbeat.
fn late_joiner() -> (PublishingEngine, Receiver) {
    let (mut venue, mut receiver) = (PublishingEngine::new(), Receiver::default());
    venue.execute(1, &Command::DefineInstrument(definition(1)));
    venue.end_block();
    receiver.receive(0, &venue.heartbeat());
    (venue, receiver)
}

#[test]
fn a_snapshot_before_its_listing_does_not_count_the_instrument_twice() {
    let (mut venue, mut receiver) = late_joiner();
    venue.execute(1, &Command::DefineInstrument(definition(2)));
    let listing = venue.end_block();
    for piece in venue.snapshot(2) {
        receiver.receive(1, &piece);
    }
    receiver.receive(0, &listing[0]);
    assert_eq!((receiver.next_number(), receiver.listed()), (venue.packets.next_number(), 2));
    assert!(!receiver.is_all_current(), "the first instrument has no book yet");
}

#[test]
fn an_instrument_listed_in_a_skipped_gap_needs_a_snapshot() {
    let (mut venue, mut receiver) = late_joiner();
    for piece in venue.snapshot(1) {
        receiver.receive(1, &piece);
    }
    assert!(receiver.is_all_current());
    venue.execute(1, &Command::DefineInstrument(definition(2)));
    venue.end_block();
    receiver.receive(0, &venue.heartbeat());
    receiver.skip_gap();
    for piece in venue.snapshot(1) {
        receiver.receive(1, &piece);
    }
    assert!(!receiver.is_all_current(), "the second instrument has no book yet");
}
