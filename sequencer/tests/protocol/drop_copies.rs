//! Drop copies: one session's events are also sent to a subscriber.

use crate::client::{Frames, logon};
use crate::egress_harness::{EgressHarness, sent, split_copy};
use crate::harness::{
    EXPIRY_NS, ExecutedFrames, SECOND_NS, TestSequencer, command, instrument, new_order, sell_order, takeover,
};
use engine::event::{Administered, Event, RejectReason, Rejected};
use engine::logic::QUOTAS;
use engine::message;
use messages::boolean::Boolean;
use messages::durability::Durability::Fsync;
use messages::roles::Roles;
use messages::{accepted_codec, administered_codec, drop_copy_codec, filled_codec};
use sequencer::client::ClientSession;
use sequencer::client::rows::RowCallback;
use sequencer::ingress::intake::{Attached, Claim};
use sequencer::limits::COPY_SUBSCRIBERS_MAX;
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use sequencer::replica::Replica;
use sequencer::sequencer::{KeyLimits, Sequencer, SequencerConfig};
use sequencer::session::users::{OPERATOR, User};

const TRADE: Roles = Roles(1);
const OBSERVE: Roles = Roles(4);
const TEMPLATE: u16 = drop_copy_codec::SBE_TEMPLATE_ID;
const ACCEPTED: u16 = accepted_codec::SBE_TEMPLATE_ID;
const FILLED: u16 = filled_codec::SBE_TEMPLATE_ID;
/// Connections of the trader, another trader and the observer.
const TRADER: u32 = 1;
const OTHER: u32 = 2;
const WATCHER: u32 = 3;

pub fn drop_copy(session: u32, on: bool) -> Vec<u8> {
    let mut body = vec![0; MESSAGE_HEADER_BYTES + drop_copy_codec::SBE_BLOCK_LENGTH as usize];
    let on = if on { Boolean::True } else { Boolean::False };
    message!(drop_copy_codec::DropCopyEncoder, body, |copy| copy.session(session).on(on));
    body
}

fn user_claim(letter: u8, roles: Roles) -> Claim {
    let mut name = [0; 16];
    name[0] = letter;
    Claim { user: User { name, roles }, ..Claim::default() }
}

/// Returns a harness with an instrument, and the logons of two traders and an observer.
fn harness() -> (EgressHarness, Attached, Attached, Attached) {
    let mut harness = EgressHarness::new(TestSequencer::new(Fsync));
    let trader = harness.log_on(user_claim(b'a', TRADE), TRADER);
    let other = harness.log_on(Claim::default(), OTHER);
    let watcher = harness.log_on(user_claim(b'w', OBSERVE), WATCHER);
    harness.send(OTHER, &command(other, 1, &instrument()));
    harness.run_for(1);
    for connection in [TRADER, OTHER, WATCHER] {
        harness.events_sent(connection);
    }
    (harness, trader, other, watcher)
}

/// Executes everything and returns the results of the `DropCopy` commands.
fn results(node: &mut TestSequencer) -> Vec<Event> {
    while node.commit() || node.execute() > 0 {}
    let events = std::mem::take(&mut node.executed).0.into_iter().flat_map(|(_, _, events)| events);
    events.filter(|event| matches!(event, Event::Administered(_) | Event::Rejected(_))).collect()
}

fn rejected(session: u32, reason: RejectReason) -> Event {
    Event::Rejected(Rejected { cl_ord_id: 0, session, template: TEMPLATE, reason })
}

fn administered_event(session: u32, id: u32) -> Event {
    Event::Administered(Administered { template: TEMPLATE, id, session })
}

#[test]
fn a_subscriber_gets_every_event_under_the_source_session_id_without_a_command_number() {
    let (mut harness, trader, other, watcher) = harness();
    harness.send(WATCHER, &command(watcher, 1, &drop_copy(trader.session, true)));
    harness.send(TRADER, &command(trader, 1, &new_order(1)));
    harness.send(OTHER, &command(other, 2, &sell_order(1)));
    harness.run_for(1);
    let administered = administered_codec::SBE_TEMPLATE_ID;
    let expected = [
        sent(administered, watcher.session, 1, 0, true),
        sent(ACCEPTED, trader.session, 0, 0, false),
        sent(FILLED, trader.session, 0, 1, false),
    ];
    assert_eq!(harness.events_sent(WATCHER), expected);
    assert_eq!(
        harness.events_sent(TRADER),
        [sent(ACCEPTED, trader.session, 1, 0, true), sent(FILLED, trader.session, 0, 1, false)]
    );
    assert_eq!(
        harness.events_sent(OTHER),
        [sent(ACCEPTED, other.session, 2, 0, false), sent(FILLED, other.session, 2, 1, true)]
    );
    harness.send(WATCHER, &command(watcher, 2, &drop_copy(trader.session, false)));
    harness.send(TRADER, &command(trader, 2, &new_order(2)));
    harness.run_for(1);
    assert_eq!(harness.events_sent(WATCHER), [sent(administered, watcher.session, 2, 0, true)]);
}

#[test]
fn copies_on_a_shared_connection_name_their_subscriber() {
    let (mut harness, trader, ..) = harness();
    let watchers = [(); 2].map(|()| harness.log_on(user_claim(b'w', OBSERVE), TRADER));
    for watcher in watchers {
        harness.send(TRADER, &command(watcher, 1, &drop_copy(trader.session, true)));
    }
    harness.run_for(1);
    harness.frames(TRADER);
    harness.send(TRADER, &command(trader, 1, &new_order(1)));
    harness.run_for(1);
    let subscribers: Vec<_> = harness.frames(TRADER).iter().map(|frame| split_copy(frame).0).collect();
    assert_eq!(subscribers, [None, Some(watchers[0].session), Some(watchers[1].session)]);
}

#[test]
fn a_copy_is_decoded_as_a_row_and_acknowledges_nothing() {
    let (mut harness, trader, _, watcher) = harness();
    let (mut client, mut out) = (ClientSession::new(logon(watcher, 1)), Frames::default());
    client.send(&drop_copy(trader.session, true), &mut out);
    harness.send(WATCHER, &out.0[0]);
    harness.send(TRADER, &command(trader, 1, &new_order(1)));
    client.send(&drop_copy(trader.session, false), &mut out);
    harness.run_for(1);
    let mut rows = Vec::new();
    for frame in harness.frames(WATCHER) {
        let mut collect_rows = RowCallback::new(|row| rows.push((u16::from(row.kind), row.session, row.number)));
        client.read(&frame, 0, &mut collect_rows);
    }
    let expected = [(administered_codec::SBE_TEMPLATE_ID, watcher.session, 1), (ACCEPTED, trader.session, 0)];
    assert_eq!((rows.as_slice(), client.acked_through()), (expected.as_slice(), 1));
}

#[test]
fn a_subscription_survives_a_disconnect_but_copies_are_not_buffered() {
    let (mut harness, trader, _, watcher) = harness();
    harness.send(WATCHER, &command(watcher, 1, &drop_copy(trader.session, true)));
    harness.run_for(1);
    harness.disconnect(WATCHER);
    harness.send(TRADER, &command(trader, 1, &new_order(1)));
    harness.run_for(1);
    harness.events_sent(WATCHER);
    let observer_claim = Claim { session: watcher.session, ..user_claim(b'w', OBSERVE) };
    harness.log_on(observer_claim, WATCHER);
    harness.send(TRADER, &command(trader, 2, &new_order(2)));
    harness.run_for(1);
    assert_eq!(
        harness.events_sent(WATCHER)[1..],
        [sent(ACCEPTED, trader.session, 0, 0, false)],
        "after the logon response"
    );
}

#[test]
fn invalid_and_forbidden_subscriptions_are_rejected() {
    let mut node = TestSequencer::new(Fsync);
    let first = node.sequencer.open_session(user_claim(b'a', TRADE), TRADER).expect("new");
    let second = node.sequencer.open_session(user_claim(b'a', TRADE), OTHER).expect("new");
    let other_user = node.sequencer.open_session(user_claim(b'b', TRADE), WATCHER).expect("new");
    let mut send = |connection, logon: Attached, number, body: &[u8]| {
        node.sequencer.on_command(connection, &command(logon, number, body)).expect("a frame");
    };
    send(OTHER, second, 1, &drop_copy(first.session, true));
    send(OTHER, second, 2, &drop_copy(other_user.session, true));
    send(OTHER, second, 3, &drop_copy(second.session, true));
    send(OTHER, second, 4, &drop_copy(0, true));
    send(OTHER, second, 5, &drop_copy(99, false));
    send(OTHER, second, 6, &drop_copy(first.session, true)[..MESSAGE_HEADER_BYTES + 4]);
    let invalid_boolean = [&drop_copy(first.session, true)[..MESSAGE_HEADER_BYTES + 4], &[7]].concat();
    send(OTHER, second, 7, &invalid_boolean);
    send(OTHER, second, 8, &drop_copy(other_user.session, false));
    let expected = [
        administered_event(second.session, first.session),
        rejected(second.session, RejectReason::NotAllowed),
        rejected(second.session, RejectReason::UnknownSession),
        rejected(second.session, RejectReason::UnknownSession),
        rejected(second.session, RejectReason::UnknownSession),
        rejected(second.session, RejectReason::Malformed),
        rejected(second.session, RejectReason::Malformed),
        administered_event(second.session, other_user.session),
    ];
    assert_eq!(results(&mut node), expected);
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
    assert!(node.sequencer.replica().sessions().copies().subscribers(first.session).eq([second.session]));
}

#[test]
fn the_subscribers_of_one_session_are_limited() {
    let mut node = TestSequencer::new(Fsync);
    let source = node.log_on();
    let subscribers: Vec<_> = (0..=COPY_SUBSCRIBERS_MAX).map(|_| node.log_on()).collect();
    for subscriber in &subscribers {
        node.send(&command(*subscriber, 1, &drop_copy(source.session, true)));
    }
    node.send(&command(subscribers[0], 2, &drop_copy(source.session, true)));
    node.send(&command(subscribers[0], 3, &drop_copy(source.session, false)));
    node.send(&command(subscribers[COPY_SUBSCRIBERS_MAX], 2, &drop_copy(source.session, true)));
    let mut expected: Vec<_> =
        subscribers.iter().map(|subscriber| administered_event(subscriber.session, source.session)).collect();
    expected[COPY_SUBSCRIBERS_MAX] = rejected(subscribers[COPY_SUBSCRIBERS_MAX].session, RejectReason::TooManyLimits);
    expected.extend(
        [subscribers[0], subscribers[0], subscribers[COPY_SUBSCRIBERS_MAX]]
            .map(|subscriber| administered_event(subscriber.session, source.session)),
    );
    assert_eq!(results(&mut node), expected);
}

/// Opens a source session with the first claim. Then, for each `(claim, count)`, opens `count` sessions that subscribe
/// to the source. Returns each claim's number of successful subscriptions and its last result.
fn subscription_results(logic_version: u32, requests: &[(Claim, usize)]) -> (Vec<usize>, Vec<Event>) {
    let mut node = TestSequencer::new(Fsync);
    let (durability, tick_interval_ns, session_expiry_ns) = (Fsync, SECOND_NS, 0);
    let config = SequencerConfig {
        durability,
        tick_interval_ns,
        session_expiry_ns,
        key_limits: KeyLimits::DEFAULT,
        logic_version,
    };
    node.sequencer = Sequencer::new(config, Replica::default(), node.now_ns);
    let source = node.sequencer.open_session(requests[0].0, TRADER).expect("new").session;
    let mut last = Vec::new();
    let mut count = |&(claim, sessions): &(Claim, usize)| {
        for _ in 0..sessions {
            let subscriber = node.sequencer.open_session(claim, OTHER).expect("new");
            node.sequencer.on_command(OTHER, &command(subscriber, 1, &drop_copy(source, true))).expect("a frame");
        }
        let events = results(&mut node);
        last.extend(events.last().copied());
        events.iter().filter(|event| matches!(event, Event::Administered(_))).count()
    };
    let counts = requests.iter().map(&mut count).collect();
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
    (counts, last)
}

#[test]
fn quotas_leave_subscriptions_for_observers_and_the_operator() {
    let requests = [
        (user_claim(b'a', TRADE), 16),
        (user_claim(b'w', OBSERVE), 16),
        (user_claim(b'x', OBSERVE), 16),
        (Claim::default(), 16),
    ];
    let (counts, last) = subscription_results(QUOTAS, &requests);
    assert_eq!(counts, [6, 5, 2, 3]);
    let reasons = last.iter().map(|event| match event {
        Event::Rejected(rejected) => rejected.reason,
        _ => RejectReason::NullVal,
    });
    use RejectReason::{ShareUsed, TooManyLimits};
    assert!(reasons.eq([ShareUsed, ShareUsed, ShareUsed, TooManyLimits]));
    assert_eq!(subscription_results(QUOTAS - 1, &requests).0, [16, 0, 0, 0], "older logic versions have no quota");
}

#[test]
fn a_logon_keeps_only_the_subscriptions_that_its_roles_allow() {
    let mut node = TestSequencer::new(Fsync);
    let own = node.sequencer.open_session(user_claim(b'a', TRADE), TRADER).expect("new").session;
    let sibling = node.sequencer.open_session(user_claim(b'a', TRADE), TRADER).expect("new").session;
    let other_user = node.sequencer.open_session(user_claim(b'b', TRADE), TRADER).expect("new").session;
    assert_eq!(takeover(own).user.name, OPERATOR);
    let operator = node.sequencer.open_session(takeover(own), OTHER).expect("the operator may take any session");
    for (number, source) in [(1, sibling), (2, other_user)] {
        node.sequencer.on_command(OTHER, &command(operator, number, &drop_copy(source, true))).expect("a frame");
    }
    node.advance_and_settle();
    assert!(node.sequencer.replica().sessions().copies().sources(own).eq([sibling, other_user]));
    node.sequencer
        .open_session(Claim { session: own, ..user_claim(b'a', TRADE) }, TRADER)
        .expect("the owner's session");
    node.advance_and_settle();
    assert!(node.sequencer.replica().sessions().copies().sources(own).eq([sibling]));
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
    assert!(node.replayed().sessions().copies().sources(own).eq([sibling]));
}

#[test]
fn a_subscription_ends_when_either_session_expires() {
    let (mut harness, trader, other, watcher) = harness();
    harness.send(WATCHER, &command(watcher, 1, &drop_copy(trader.session, true)));
    harness.send(OTHER, &command(other, 2, &drop_copy(trader.session, true)));
    harness.send(OTHER, &command(other, 3, &drop_copy(watcher.session, true)));
    harness.run_for(1);
    harness.disconnect(WATCHER);
    for _ in 0..EXPIRY_NS / SECOND_NS + 2 {
        harness.run_for(SECOND_NS);
    }
    let copies = harness.node.sequencer.replica().sessions().copies();
    assert!(copies.subscribers(trader.session).eq([other.session]) && copies.sources(watcher.session).next().is_none());
    assert!(copies.subscribers(watcher.session).next().is_none() && copies.sources(other.session).eq([trader.session]));
    harness.send(OTHER, &command(other, 4, &drop_copy(watcher.session, true)));
    harness.send(OTHER, &command(other, 5, &drop_copy(trader.session, false)));
    let mut executed = ExecutedFrames::default();
    harness.node.commit();
    harness.node.sequencer.execute(usize::MAX, &mut executed).expect("frames that can be executed");
    let events: Vec<_> = executed.0.into_iter().flat_map(|(_, _, events)| events).collect();
    assert_eq!(
        events,
        [rejected(other.session, RejectReason::UnknownSession), administered_event(other.session, trader.session)]
    );
    assert!(harness.node.sequencer.replica().sessions().copies().is_empty());
}

#[test]
fn drop_copy_is_an_unknown_command_before_logic_version_3() {
    let mut node = TestSequencer::new(Fsync);
    let (durability, tick_interval_ns, session_expiry_ns) = (Fsync, SECOND_NS, 0);
    let config = SequencerConfig {
        durability,
        tick_interval_ns,
        session_expiry_ns,
        key_limits: KeyLimits::DEFAULT,
        logic_version: 2,
    };
    node.sequencer = Sequencer::new(config, Replica::default(), node.now_ns);
    let (first, second) = (node.log_on(), node.log_on());
    node.send(&command(first, 1, &drop_copy(second.session, true)));
    node.send(&command(first, 2, &drop_copy(second.session, true)[..MESSAGE_HEADER_BYTES]));
    assert_eq!(results(&mut node), [rejected(first.session, RejectReason::UnknownCommand); 2]);
    assert!(node.sequencer.replica().sessions().copies().is_empty());
}
