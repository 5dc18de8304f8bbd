//! Lazy delivery of frames that cause very many events.

use crate::drop_copies::drop_copy;
use crate::egress_harness::{EgressHarness, SentEvent, split_copy};
use crate::harness::{TestSequencer, command, instrument, new_order, sell_order};
use engine::message;
use messages::durability::Durability::Fsync;
use messages::{accepted_codec, filled_codec};
use messages::{ord_type::OrdType, side::Side, time_in_force::TimeInForce};
use sequencer::client::FrameOutput;
use sequencer::egress::outbox::Outbox;
use sequencer::ingress::intake::{Attached, Claim};
use sequencer::limits::LONG_FRAME_EVENTS;
use sequencer::log::frame::aligned;

const TAKER: u32 = 1;
const MAKER: u32 = 2;
const WATCHER: u32 = 3;
const FILLED: u16 = filled_codec::SBE_TEMPLATE_ID;
const ORDERS: u64 = LONG_FRAME_EVENTS as u64;
/// Quantity of each resting order.
const LOTS: i64 = 10;

/// Returns a harness with a taker, a maker with enough orders for a long frame, and a subscriber to both.
fn harness() -> (EgressHarness, [Attached; 3]) {
    let mut harness = EgressHarness::new(TestSequencer::new(Fsync));
    let parties = [TAKER, MAKER, WATCHER].map(|connection| harness.log_on(Claim::default(), connection));
    let [taker, maker, watcher] = parties;
    harness.send(WATCHER, &command(watcher, 1, &instrument()));
    harness.send(WATCHER, &command(watcher, 2, &drop_copy(taker.session, true)));
    harness.send(WATCHER, &command(watcher, 3, &drop_copy(maker.session, true)));
    place_resting_orders(&mut harness, maker, 1);
    (harness, parties)
}

/// Places `ORDERS` resting orders of the maker, starting with command number `first`.
fn place_resting_orders(harness: &mut EgressHarness, maker: Attached, first: u64) {
    for number in first..first + ORDERS {
        harness.send(MAKER, &command(maker, number, &sell_order(number)));
    }
    harness.run_for(1);
    for connection in [TAKER, MAKER, WATCHER] {
        harness.frames(connection);
    }
}

fn buy_all() -> Vec<u8> {
    let mut body = vec![0; 64];
    let length = message!(new_order_codec::NewOrderEncoder, body, |order| {
        order.cl_ord_id(1).price(100).order_qty(LOTS * ORDERS as i64).instrument(1).account(0);
        order.side(Side::Buy).ord_type(OrdType::Limit).time_in_force(TimeInForce::GoodTillCancel)
    });
    body.truncate(length);
    body
}

fn sent(template: u16, session: u32, number: u64, index: u64, last: bool) -> SentEvent {
    SentEvent { template, session, number, index: index as u32, last }
}

#[test]
fn both_parties_and_subscribers_get_every_fill_before_later_events() {
    let (mut harness, [taker, maker, watcher]) = harness();
    harness.send(TAKER, &command(taker, 1, &buy_all()));
    harness.send(TAKER, &command(taker, 2, &new_order(2)));
    harness.run_for(1);
    assert_eq!(harness.egress.connections.long_frames.len(), 1, "the events are queued by reference");
    let accepted = |number, session| sent(accepted_codec::SBE_TEMPLATE_ID, session, number, 0, number > 1);
    let fills =
        |session, number| (1..=ORDERS).map(move |i| sent(FILLED, session, number, i, number > 0 && i == ORDERS));
    let expected =
        [accepted(1, taker.session)].into_iter().chain(fills(taker.session, 1)).chain([accepted(2, taker.session)]);
    assert!(harness.events_sent(TAKER).into_iter().eq(expected));
    assert!(harness.events_sent(MAKER).into_iter().eq(fills(maker.session, 0)));
    let pairs = fills(maker.session, 0).zip(fills(taker.session, 0)).flat_map(|(maker, taker)| [maker, taker]);
    let copied = |number| SentEvent { number: 0, last: false, ..accepted(number, taker.session) };
    assert!(harness.events_sent(WATCHER).into_iter().eq([copied(1)].into_iter().chain(pairs).chain([copied(2)])));
    assert_eq!(watcher.epoch, 1);
}

#[test]
fn each_copy_from_a_long_frame_names_its_subscriber() {
    let (mut harness, [taker, _, watcher]) = harness();
    harness.send(TAKER, &command(taker, 1, &buy_all()));
    harness.run_for(1);
    let frames = harness.frames(WATCHER);
    assert!(frames.len() as u64 > ORDERS && frames.iter().all(|frame| split_copy(frame).0 == Some(watcher.session)));
    assert!(harness.frames(TAKER).iter().all(|frame| split_copy(frame).0.is_none()));
}

#[test]
fn queued_events_take_little_memory_and_are_encoded_in_order() {
    let (mut harness, [taker, ..]) = harness();
    harness.send(TAKER, &command(taker, 1, &buy_all()));
    harness.run_for(1);
    let frame = harness.egress.connections.long_frames.pop().expect("a long frame");
    let mut expected = harness.frames(TAKER);
    expected.iter_mut().for_each(|frame| frame.resize(aligned(frame.len()), 0));
    let expected = [vec![1; 8], expected.concat(), vec![2; 8]].concat();
    let mut outbox = Outbox::new(1_000);
    outbox.push(8, |bytes| fill_word(bytes, 1));
    for index in 0..=ORDERS as usize {
        outbox.push_event(&frame, sequencer::egress::long_frame::PendingEvent::new(index, engine::Recipient::Owner));
    }
    outbox.push(8, |bytes| fill_word(bytes, 2));
    assert!(outbox.queued_bytes() < 100, "{} bytes", outbox.queued_bytes());
    assert!(outbox.has_events_of(&frame));
    let mut messages = Vec::new();
    loop {
        while let Some(message) = outbox.first() {
            assert!(message.len() <= 1_000);
            messages.push(message.to_vec());
            outbox.sent();
        }
        if outbox.write_events() == 0 {
            break;
        }
    }
    assert_eq!((outbox.queued_bytes(), outbox.has_events_of(&frame)), (0, false));
    assert!(messages.len() > expected.len() / 1_000);
    assert!(messages.concat() == expected);
}

fn fill_word(bytes: &mut [u8], value: u8) -> usize {
    bytes[..8].fill(value);
    8
}

#[test]
fn readers_of_the_oldest_frame_are_cut_off_when_too_many_events_are_retained() {
    let (mut harness, [taker, maker, _]) = harness();
    harness.egress.long_frames.events_max = 5 * LONG_FRAME_EVENTS / 2;
    for number in 1..=3 {
        assert!(harness.egress.connections.dropped.is_empty(), "two frames fit");
        harness.send(TAKER, &command(taker, number, &buy_all()));
        harness.run_for(1);
        place_resting_orders(&mut harness, maker, number * ORDERS + 1);
    }
    let connections = &harness.egress.connections;
    assert_eq!(connections.dropped.len(), 1);
    assert!(std::rc::Rc::ptr_eq(&connections.dropped[0], &connections.long_frames[0]), "the oldest");
}
