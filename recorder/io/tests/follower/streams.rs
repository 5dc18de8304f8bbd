//! Live streams: what they send, and why they detach.

use crate::fixtures::{Follower, Log, Subscriber, events_of, header, seqs};
use aeron_io::sys::AERON_PUBLICATION_NOT_CONNECTED;
use messages::SBE_SCHEMA_VERSION;
use recorder::pieces::{ATTRIBUTION_MARK, COMMANDS_MARK};
use recorder_io::follower::live_stream::{LiveStream, Subscription};
use sequencer::event_log::selection::Selection;
use sequencer::ingress::intake::Claim;
use sequencer::session::users::{ALL_ROLES, OPERATOR, User};
use std::sync::Arc;

const EVENTS: Subscription = Subscription {
    user: OPERATOR,
    has_key: true,
    wants_events: true,
    wants_attribution: false,
    wants_commands: false,
    selection: None,
    schema_version: SBE_SCHEMA_VERSION,
    is_selective: false,
    is_private: false,
};

fn caught_up() -> (Log, Follower) {
    let (mut log, follower) = (Log::new(), Follower::new());
    follower.execute(&mut log);
    (log, follower)
}

fn attach(follower: &Follower, subscription: Subscription, next_seq: u64) -> (Arc<LiveStream>, Subscriber) {
    let subscriber = Subscriber::default();
    let stream = Arc::new(LiveStream::new(subscriber.publication(), None, subscription, next_seq));
    stream.set_quota(usize::MAX);
    follower.events.add_stream(stream.clone());
    (stream, subscriber)
}

#[test]
fn a_stream_gets_the_events_of_each_run_and_one_wake_up() {
    let (mut log, follower) = caught_up();
    let ((stream, subscriber), earlier) = (attach(&follower, EVENTS, log.seq() + 1), log.events().len());
    follower.execute(log.buy().buy());
    follower.execute(log.sell());
    let records = subscriber.take();
    assert_eq!(Vec::from_iter(records.iter().flat_map(|record| events_of(record))), log.events()[earlier..]);
    assert_eq!(subscriber.inbox().wakeups, [1, 2]);
    assert_eq!((stream.next_seq(), stream.take_sent_bytes()), (log.seq() + 1, records.concat().len()));
    assert!(stream.is_attached() && !follower.take_wakeup());
}

#[test]
fn a_stream_of_blocks_omits_those_that_its_follower_has() {
    let (mut log, follower) = caught_up();
    let next_seq = log.buy().seq() + 1;
    let (_, subscriber) = attach(&follower, Subscription { wants_events: false, ..EVENTS }, next_seq);
    let earlier = log.node.log.len();
    follower.execute(log.buy().sell());
    assert_eq!(subscriber.take(), log.node.log[earlier..]);
}

#[test]
fn a_stream_that_would_have_a_gap_detaches() {
    let (mut log, follower) = caught_up();
    let (stream, subscriber) = attach(&follower, EVENTS, log.seq());
    follower.execute(log.buy());
    assert!(!stream.is_attached() && subscriber.take().is_empty());
}

#[test]
fn back_pressure_detaches_only_its_own_stream_and_loses_nothing() {
    let (mut log, follower) = caught_up();
    let [(slow, stalled), (fast, reading)] = [(); 2].map(|()| attach(&follower, EVENTS, log.seq() + 1));
    stalled.set_stalled(true);
    follower.execute(log.buy());
    let (sent, next_seq) = (reading.take(), log.seq() + 1);
    assert!(follower.take_wakeup() && follower.events.take_wakeups().1);
    follower.execute(log.buy());
    assert_eq!((slow.is_attached(), slow.next_seq(), slow.detach()), (false, next_seq, Some(sent)));
    assert_eq!((fast.is_attached(), fast.next_seq()), (true, log.seq() + 1));
}

#[test]
fn nothing_is_sent_after_a_message_was_discarded() {
    let (mut log, follower) = caught_up();
    let (stream, subscriber) = attach(&follower, EVENTS, log.seq() + 1);
    subscriber.inbox().refusal = Some(AERON_PUBLICATION_NOT_CONNECTED);
    follower.execute(log.buy());
    subscriber.inbox().refusal = None;
    stream.send(b"heartbeat");
    assert_eq!((stream.is_attached(), stream.detach(), subscriber.take()), (false, None, vec![]));
}

#[test]
fn a_stream_detaches_when_its_quota_is_spent() {
    let (mut log, follower) = caught_up();
    let (stream, subscriber) = attach(&follower, EVENTS, log.seq() + 1);
    stream.set_quota(1);
    follower.execute(log.buy());
    stream.take_sent_bytes();
    follower.execute(log.buy());
    assert!(stream.is_attached());
    follower.execute(log.buy());
    assert_eq!((stream.is_attached(), stream.next_seq(), subscriber.take().len()), (false, log.seq(), 2));
}

#[test]
fn a_stream_without_a_key_detaches_before_the_run_in_which_the_first_user_logs_on() {
    let (mut log, follower) = caught_up();
    let (keyless, subscriber) = attach(&follower, Subscription { has_key: false, ..EVENTS }, log.seq() + 1);
    let (keyed, _) = attach(&follower, EVENTS, log.seq() + 1);
    follower.execute(log.buy());
    assert_eq!(subscriber.take().len(), 1);
    let user = User { name: [b'u'; _], roles: ALL_ROLES };
    log.node.sequencer.open_session(Claim { user, authenticated: user.name, ..Claim::default() }, 8).unwrap();
    follower.execute(log.buy());
    assert!(!keyless.is_attached() && subscriber.take().is_empty() && keyed.is_attached());
}

#[test]
fn a_subscriber_gets_only_its_topic_in_records_that_cover_the_skipped_runs() {
    let (mut log, follower) = caught_up();
    let (selection, first_seq) =
        (Some(Selection { topics: Some(["news".into()].into()), recipient: 0 }), log.seq() + 1);
    let (stream, subscriber) = attach(&follower, Subscription { selection, is_selective: true, ..EVENTS }, first_seq);
    follower.execute(log.buy().publish("other"));
    assert!(subscriber.take().is_empty());

    follower.execute(log.publish("news"));
    let ([attribution, commands, record], seq) = (subscriber.take().try_into().unwrap(), log.seq());
    assert!(attribution.starts_with(ATTRIBUTION_MARK) && commands.starts_with(COMMANDS_MARK));
    assert_eq!((seqs(&record), events_of(&record)), (first_seq..seq + 1, vec![(seq, 0)]));
    assert_eq!(header(&record).state_hash(), 0);

    follower.execute(log.buy());
    stream.send(b"heartbeat");
    let [record, heartbeat] = subscriber.take().try_into().unwrap();
    assert_eq!((seqs(&record), events_of(&record), &heartbeat[..]), (seq + 1..seq + 2, vec![], &b"heartbeat"[..]));
}
