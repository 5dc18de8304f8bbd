//! Malformed and foreign packets are counted and do no harm.

use crate::venue::{FEED, PublishingEngine, commands, definition};
use engine::command::Command;
use marketdata::{Receiver, decode};
use proptest::prelude::*;

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn arbitrary_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        let _ = decode(&bytes);
        let mut receiver = Receiver::default();
        receiver.receive(0, &bytes);
        receiver.skip_gap();
    }

    #[test]
    fn corrupt_packets_never_panic(
        flow in commands(120), changes in prop::collection::vec((any::<prop::sample::Index>(), any::<prop::sample::Index>(), any::<u8>()), 1..40)
    ) {
        let (mut venue, mut receiver) = (PublishingEngine::new(), Receiver::default());
        let mut packets = Vec::new();
        for (session, command) in &flow {
            venue.execute(*session, command);
            packets.extend(venue.end_block());
        }
        packets.extend((0..3).flat_map(|instrument| venue.snapshot(instrument)));
        prop_assume!(!packets.is_empty());
        for (packet_index, index, value) in changes {
            let packet = packet_index.get(&packets).clone();
            let mut corrupt = packet;
            let offset = index.index(corrupt.len());
            corrupt[offset] = value;
            receiver.receive(0, &corrupt);
            for packet in &packets {
                receiver.receive(0, packet);
            }
            receiver.skip_gap();
            receiver.drop_updates(receiver.updates().len());
        }
    }

    #[test]
    fn another_feed_is_ignored_once_a_message_was_applied(flow in commands(20)) {
        let (mut venue, mut receiver) = (PublishingEngine::new(), Receiver::default());
        venue.execute(1, &Command::DefineInstrument(definition(1)));
        for packet in venue.end_block() {
            receiver.receive(0, &packet);
        }
        let next_number = receiver.next_number();
        let others = packets_of_another_feed(&flow);
        for packet in &others {
            receiver.receive(0, packet);
        }
        prop_assert_eq!(receiver.counts().applied, 1);
        prop_assert_eq!(receiver.counts().foreign, others.len() as u64);
        prop_assert_eq!(receiver.next_number(), next_number);
    }

    #[test]
    fn a_stale_heartbeat_does_not_lock_out_the_next_feed(flow in commands(20)) {
        let (mut venue, mut receiver) = (PublishingEngine::new(), Receiver::default());
        venue.execute(1, &Command::DefineInstrument(definition(1)));
        venue.end_block();
        receiver.receive(0, &venue.heartbeat());
        for packet in packets_of_another_feed(&flow) {
            receiver.receive(0, &packet);
        }
        prop_assert!(receiver.is_all_current());
        prop_assert_eq!(receiver.counts().foreign, 0);
    }
}

fn packets_of_another_feed(flow: &[(u32, Command)]) -> Vec<Vec<u8>> {
    let mut other = PublishingEngine::new();
    other.packets = marketdata::Packetizer::new(FEED + 1);
    let mut packets = vec![other.heartbeat()];
    for (session, command) in flow {
        other.execute(*session, command);
        packets.extend(other.end_block());
    }
    packets
}
