//! With all commands and any packet loss, the public state matches the engine's.

use crate::channel::{Channel, retransmission};
use crate::sessions::{event_labels, scenario};
use crate::venue::{INSTRUMENTS, PublishingEngine, check_listings};
use marketdata::message::TradingPhase;
use marketdata::packet::Packet;
use marketdata::{Listing, Receiver, RestingOrder};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use std::collections::{BTreeMap, BTreeSet};

/// Checks the builder at the end of a block: phases and statistics against the ledger, books and indications against
/// the engine.
fn check_builder(venue: &PublishingEngine) {
    venue.assert_matches(venue.builder.book());
    let nothing_due = venue.engine.next_due().is_none_or(|due_ns| due_ns > venue.now_ns);
    for listing in venue.builder.book().listings() {
        let Listing { instrument, phase, indication, statistics, .. } = *listing;
        assert_eq!(phase, venue.ledger.phase(instrument), "after seq {}", venue.seq);
        assert_eq!(statistics, venue.ledger.statistics(instrument), "after seq {}", venue.seq);
        if matches!(phase, TradingPhase::Continuous | TradingPhase::Closed) {
            assert_eq!(indication, None);
        } else if nothing_due && venue.builder.is_indication_current(instrument) {
            assert_eq!(indication, venue.indication(instrument), "after seq {}", venue.seq);
        }
    }
}

type View = Vec<(Vec<RestingOrder>, String)>;

/// Returns the whole public state of a book.
fn view(book: &marketdata::Book) -> View {
    let view_of = |listing: &Listing| {
        let sides = [engine::command::Side::Buy, engine::command::Side::Sell];
        let orders = sides.into_iter().flat_map(|side| book.queue(listing.instrument, side)).collect();
        (
            orders,
            format!("{:?}", (listing.instrument, listing.terms, listing.statistics, listing.phase, listing.indication)),
        )
    };
    let mut views: Vec<_> = book.listings().iter().map(|listing| (listing.instrument, view_of(listing))).collect();
    views.sort_by_key(|(instrument, _)| *instrument);
    views.into_iter().map(|(_, view)| view).collect()
}

/// A receiver with its own channel.
struct Subscriber {
    receiver: Receiver,
    channel: Channel,
    requests_resends: bool,
}

impl Subscriber {
    fn receive(&mut self, venue: &PublishingEngine, packets: Vec<Vec<u8>>, all: &[(u64, Vec<u8>)]) {
        let Self { receiver, channel, requests_resends } = self;
        channel.send(0, packets, receiver);
        let instrument = channel.rng.below(INSTRUMENTS.into()) as u32;
        match channel.rng.below(8) {
            0 => channel.send(0, vec![venue.heartbeat()], receiver),
            1 if *requests_resends => channel.send(0, retransmission(all, receiver), receiver),
            2 => channel.send(1, venue.snapshot(instrument), receiver),
            3 if !*requests_resends => receiver.skip_gap(),
            _ => {}
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn after_every_frame_books_phases_statistics_and_indications_match_the_engine(steps in scenario(300)) {
        let (mut venue, mut receiver) = (PublishingEngine::new(), Receiver::default());
        receiver.receive(0, &venue.heartbeat());
        for step in &steps {
            step.perform(&mut venue, |venue| {
                for packet in venue.end_block() {
                    receiver.receive(0, &packet);
                }
                check_builder(venue);
                assert!(receiver.is_all_current() && receiver.next_number() == venue.packets.next_number());
                venue.assert_matches(receiver.book());
                check_listings(venue, &receiver);
            });
        }
        venue.check_prices();
        prop_assert_eq!(receiver.counts().wrong, 0);
    }

    #[test]
    fn under_loss_an_exact_book_matches_the_engine_at_its_message_number(
        steps in scenario(300), seed in 1u64..u64::MAX, loss_percent in 0u64..40, joins_at in 0usize..200, per_block in 1usize..6
    ) {
        let mut venue = PublishingEngine::new();
        let mut subscribers = [false, true].map(|requests_resends| {
            let channel = Channel::new(seed ^ u64::from(requests_resends) << 40, loss_percent);
            Subscriber { receiver: Receiver::default(), channel, requests_resends }
        });
        let (mut all, mut views) = (Vec::new(), BTreeMap::from([(1, view(venue.builder.book()))]));
        for (index, step) in steps.iter().enumerate() {
            step.perform(&mut venue, |_| {});
            if index % per_block != 0 {
                continue;
            }
            let packets = venue.end_block();
            check_builder(&venue);
            views.insert(venue.packets.next_number(), view(venue.builder.book()));
            all.extend(packets.iter().map(|packet| (Packet::read(packet).expect("a packet").next_number(), packet.clone())));
            for subscriber in subscribers.iter_mut().filter(|_| index >= joins_at) {
                subscriber.receive(&venue, packets.clone(), &all);
                let receiver = &subscriber.receiver;
                if let Some(expected) = views.get(&receiver.next_number()).filter(|_| receiver.is_exact()) {
                    prop_assert_eq!(&view(receiver.book()), expected);
                }
            }
        }
        let last = venue.end_block();
        check_builder(&venue);
        for Subscriber { receiver, .. } in &mut subscribers {
            for packet in last.iter().chain([&venue.heartbeat()]) {
                receiver.receive(0, packet);
            }
            receiver.skip_gap();
            for piece in (0..2 * INSTRUMENTS).flat_map(|round| venue.snapshot(round % INSTRUMENTS)) {
                receiver.receive(1, &piece); // the second round replaces stalled snapshots
            }
            prop_assert!(receiver.is_all_current());
            prop_assert_eq!(view(receiver.book()), view(venue.builder.book()));
            prop_assert_eq!(receiver.counts().wrong, 0);
        }
    }
}

#[test]
fn the_random_sessions_cover_every_kind_of_event() {
    let mut runner = TestRunner::deterministic();
    let mut seen = BTreeSet::new();
    for _ in 0..40 {
        let steps = scenario(300).new_tree(&mut runner).expect("nothing is filtered").current();
        let mut venue = PublishingEngine::new();
        for step in &steps {
            step.perform(&mut venue, |venue| seen.extend(event_labels(venue.events())));
        }
    }
    let expected = [
        "Accepted",
        "AcceptedExtended",
        "Administered",
        "Cancelled Collar",
        "Cancelled DayEnded",
        "Cancelled Disconnected",
        "Cancelled Expired",
        "Cancelled KillSwitch",
        "Cancelled LoggedOff",
        "Cancelled MinimumNotMet",
        "Cancelled Requested",
        "Cancelled SelfTrade",
        "Cancelled Unfilled",
        "Filled",
        "Filled in an auction",
        "InstrumentDefined",
        "MassCancelled Accepted",
        "MassCancelled Completed",
        "PhaseChanged Closed",
        "PhaseChanged ClosingAuction",
        "PhaseChanged Continuous",
        "PhaseChanged Halt",
        "PhaseChanged OpeningAuction",
        "PhaseChanged PreOpen",
        "Reduced Requested",
        "Reduced SelfTrade",
        "Refreshed",
        "Rejected",
        "Replaced",
        "Replaced in place",
        "TradeBusted",
        "Triggered",
        "Uncrossed",
    ];
    assert_eq!(seen.iter().map(String::as_str).collect::<Vec<_>>(), expected);
}
