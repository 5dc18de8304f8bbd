//! Rights per topic: granted by each epoch, replaced without a gap, and preserved by replay and snapshot.

use crate::harness::TestSequencer;
use crate::publish::{Publisher, keyed, reply};
use crate::snapshots::assert_snapshots_match_replay;
use engine::event::RejectReason::NotAllowed;
use engine::logic::{MESSAGES, SERVICES};
use messages::durability::Durability::Quorum;
use messages::roles::Roles;
use messages::topic_right::TopicRight::{self, Publish, Reply};
use sequencer::session::topic_grants::TopicGrant;
use sequencer::session::users::{OPERATOR, UserName};

const USER: UserName = *b"sixteen-letters.";
const TOPICS: Roles = Roles(1 << 6);

fn grant(right: TopicRight, topic: &str) -> TopicGrant {
    TopicGrant::new(USER, right, topic).expect("a valid grant")
}

fn message(topic: &str) -> Vec<u8> {
    reply(0, 0, topic.as_bytes(), b"")
}

#[test]
fn a_user_may_send_what_is_granted_to_it_and_probes() {
    let mut publisher = Publisher::new(SERVICES, TOPICS);
    let to_another = TopicGrant::new([b'x'; 16], Publish, "*").expect("a valid grant");
    publisher.node.sequencer.grant_topics(&[grant(Publish, "a"), grant(Publish, "b.*"), grant(Reply, "c"), to_another]);
    for (topic, is_allowed) in [("a", true), ("ab", false), ("b.", true), ("b.é", true), ("b", false), ("c", false)] {
        assert_eq!(publisher.send(&message(topic)).err(), (!is_allowed).then_some(NotAllowed), "{topic}");
    }
    assert_eq!([b"a", b"c"].map(|topic| publisher.send(&reply(1, 1, topic, b"")).err()), [Some(NotAllowed), None]);
    assert!(publisher.send(&message("")).is_ok());
    assert_snapshots_match_replay(&publisher.node.log);
}

#[test]
fn a_grant_needs_the_role_and_the_logic_version() {
    for (logic_version, roles) in [(SERVICES, Roles(1)), (MESSAGES, TOPICS)] {
        let mut publisher = Publisher::new(logic_version, roles);
        publisher.node.sequencer.grant_topics(&[grant(Publish, "*")]);
        assert_eq!(["a", ""].map(|topic| publisher.send(&message(topic))), [Err(NotAllowed); 2]);
    }
    let invalid = [(OPERATOR, "a"), (USER, ""), (USER, "a\0"), (USER, &"a".repeat(65))];
    assert_eq!(invalid.map(|(user, topic)| TopicGrant::new(user, Publish, topic)), [None; 4]);
}

#[test]
fn a_rejected_message_leaves_its_key_free_until_its_right_is_granted() {
    let mut publisher = Publisher::new(SERVICES, TOPICS);
    publisher.node.sequencer.grant_topics(&[grant(Publish, "old")]);
    assert_eq!(publisher.send(&keyed(&message("new"))), Err(NotAllowed));
    publisher.node.sequencer.grant_topics(&[grant(Publish, "new")]);
    assert_eq!(publisher.send(&keyed(&message("new"))), Ok(publisher.node.sequencer.positions().stamped));
    assert_eq!(publisher.send(&message("old")), Err(NotAllowed));
}

#[test]
fn a_new_epoch_has_only_its_own_grants() {
    let mut node = TestSequencer::new(Quorum);
    node.sequencer.grant_topics(&[grant(Publish, "withdrawn")]);
    node.settle();
    let has_grant = |node: &TestSequencer| node.sequencer.replica().save(&[0; 16]).windows(4).any(|it| it == b"TOPC");
    assert!(has_grant(&node));
    let mut node = node.restarted(Quorum);
    node.settle();
    assert!(!has_grant(&node));
}

#[test]
fn grants_that_wait_for_capacity_take_it_before_any_message() {
    let mut publisher = Publisher::new(SERVICES, TOPICS);
    let mut granted = vec![grant(Publish, "other"); 8_000];
    while publisher.node.sequencer.has_capacity(1_000) {
        granted.push(grant(Publish, "kept"));
        publisher.node.sequencer.grant_topics(&granted);
    }
    while !publisher.node.sequencer.has_capacity(320) {
        publisher.node.commit();
        publisher.node.execute();
        publisher.node.sequencer.advance_time(publisher.node.now_ns).expect("no jump");
    }
    assert!(publisher.send(&message("kept")).is_ok());
}
