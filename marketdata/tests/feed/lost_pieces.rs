//! A snapshot that has lost a piece is replaced, and one that is making progress is not.

use crate::venue::{PublishingEngine, check_listings, definition};
use engine::command::{Command, NewOrder, OrdType, Side, TimeInForce};
use marketdata::Receiver;

/// Returns a venue with two instruments whose snapshots span several pieces, and a receiver that needs both.
fn awaiting_snapshots() -> (PublishingEngine, Receiver) {
    let (mut venue, mut receiver) = (PublishingEngine::new(), Receiver::default());
    for instrument in [1, 2] {
        venue.execute(1, &Command::DefineInstrument(definition(instrument)));
        for cl_ord_id in 1..=100 {
            venue.execute(instrument, &Command::New(order(cl_ord_id, instrument)));
        }
    }
    venue.end_block();
    receiver.receive(0, &venue.heartbeat());
    (venue, receiver)
}

fn order(cl_ord_id: u64, instrument: u32) -> NewOrder {
    NewOrder {
        cl_ord_id,
        price: Some(100),
        quantity: 1,
        instrument,
        account: 0,
        side: Side::Buy,
        ord_type: OrdType::Limit,
        time_in_force: TimeInForce::GoodTillCancel,
    }
}

/// Delivers an instrument's snapshot from stream `source`, except for the last `lost` pieces.
fn deliver(source: u32, venue: &PublishingEngine, instrument: u32, lost: usize, receiver: &mut Receiver) {
    let pieces = venue.snapshot(instrument);
    assert!(pieces.len() > 1, "the snapshot must have several pieces");
    for piece in &pieces[..pieces.len() - lost] {
        receiver.receive(source, piece);
    }
}

fn assert_matches(venue: &PublishingEngine, receiver: &Receiver) {
    assert!(receiver.is_all_current());
    assert_eq!(receiver.counts().wrong, 0);
    venue.assert_matches(receiver.book());
    check_listings(venue, receiver);
}

#[test]
fn another_stream_replaces_a_stalled_snapshot_on_its_second_attempt() {
    let (venue, mut receiver) = awaiting_snapshots();
    deliver(1, &venue, 1, 1, &mut receiver);
    for instrument in [1, 2, 1] {
        deliver(2, &venue, instrument, 0, &mut receiver);
    }
    assert_matches(&venue, &receiver);
}

#[test]
fn a_restart_on_the_same_stream_is_accepted_at_once() {
    let (venue, mut receiver) = awaiting_snapshots();
    deliver(1, &venue, 1, 1, &mut receiver);
    for instrument in [1, 2] {
        deliver(1, &venue, instrument, 0, &mut receiver);
    }
    assert_matches(&venue, &receiver);
}

#[test]
fn two_streams_load_different_instruments_concurrently() {
    let (venue, mut receiver) = awaiting_snapshots();
    let pieces = venue.snapshot(1);
    let (first, rest) = pieces.split_first().expect("the snapshot is not empty");
    receiver.receive(1, first);
    deliver(2, &venue, 2, 0, &mut receiver);
    assert!(receiver.is_current(2) && !receiver.is_current(1));
    for piece in rest {
        receiver.receive(1, piece);
    }
    assert_matches(&venue, &receiver);
}

#[test]
fn a_snapshot_in_progress_is_not_interrupted() {
    let (mut venue, mut receiver) = awaiting_snapshots();
    let older = venue.snapshot(1);
    venue.execute(1, &Command::New(order(200, 1)));
    let packets = venue.end_block();
    let newer = venue.snapshot(1);
    assert!(older.len() > 2);
    for (piece, other) in older.iter().zip(&newer) {
        receiver.receive(1, piece);
        receiver.receive(2, other);
    }
    assert_eq!(receiver.counts().snapshots, 1);
    deliver(2, &venue, 2, 0, &mut receiver);
    for packet in &packets {
        receiver.receive(0, packet);
    }
    assert_matches(&venue, &receiver);
}

#[test]
fn competing_starts_do_not_starve_a_snapshot() {
    let (venue, mut receiver) = awaiting_snapshots();
    deliver(2, &venue, 2, 0, &mut receiver);
    let pieces = venue.snapshot(1);
    receiver.receive(1, &pieces[0]);
    for (other_source, piece) in (2..).zip(&pieces[1..]) {
        receiver.receive(other_source, &pieces[0]);
        receiver.receive(1, piece);
    }
    assert_matches(&venue, &receiver);
}
