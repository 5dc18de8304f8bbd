//! Users' messages: who may publish, what is valid, and how keys apply.

use crate::gateways::origin;
use crate::harness::{CONNECTION, SECOND_NS, TestSequencer, body, command, instrument, new_order};
use crate::snapshots::assert_snapshots_match_replay;
use engine::event::RejectReason::{
    self, KeyReused, Killed, Malformed, NotAllowed, RateExceeded, UnknownCommand, UserDisabled,
};
use engine::event::{Administered, Event};
use engine::logic::{MESSAGE_LIMITS, MESSAGES};
use engine::message;
use messages::boolean::Boolean;
use messages::cancel_on::CancelOn;
use messages::durability::Durability::Fsync;
use messages::risk_scope::RiskScope;
use messages::roles::Roles;
use messages::user_action::UserAction;
use sequencer::ingress::intake::{Attached, Claim, Verdict};
use sequencer::log::publish::Publish;
use sequencer::replica::{Applied, Replica};
use sequencer::session::users::{ALL_ROLES, User};

const ROOT_BYTES: usize = 20;
const PUBLISH: Roles = Roles(1 << 4);
const ALL_BUT_PUBLISH: Roles = Roles(!PUBLISH.0);

/// Encodes any fields, by the byte table of docs/reference/protocol.md.
pub fn reply(reply_to: u64, recipient: u32, topic: &[u8], payload: &[u8]) -> Vec<u8> {
    let header = [12, 140, 5301, 7].map(u16::to_le_bytes).concat();
    let data = [topic, payload].map(|data| [&(data.len() as u16).to_le_bytes(), data].concat()).concat();
    [&header[..], &reply_to.to_le_bytes(), &recipient.to_le_bytes(), &data].concat()
}

fn message(topic: &[u8], payload: &[u8]) -> Vec<u8> {
    reply(0, 0, topic, payload)
}

pub fn keyed(body: &[u8]) -> Vec<u8> {
    [&body[..ROOT_BYTES], &origin(None, [1; 16], 10 * SECOND_NS), &body[ROOT_BYTES..]].concat()
}

pub struct Publisher {
    pub node: TestSequencer,
    logon: Attached,
    number: u64,
}

impl Publisher {
    pub fn new(logic_version: u32, roles: Roles) -> Self {
        let mut node = TestSequencer::with_logic_version(logic_version, Fsync, Replica::default(), Vec::new());
        let claim = Claim { user: User { name: *b"sixteen-letters.", roles }, ..Claim::default() };
        let logon = node.sequencer.open_session(claim, CONNECTION).expect("a new session");
        node.advance_and_settle();
        Self { node, logon, number: 0 }
    }

    /// Stamps an operator's command, which is executed before the publisher's next one.
    fn administer(&mut self, body: &[u8]) {
        let operator = self.node.log_on();
        assert_eq!(self.node.send(&command(operator, 1, body)), Verdict::Stamp);
    }

    /// Executes a command, and returns the seq in its response.
    pub fn send(&mut self, body: &[u8]) -> Result<u64, RejectReason> {
        self.number += 1;
        assert_eq!(self.node.send(&command(self.logon, self.number, body)), Verdict::Stamp);
        let stamped = self.node.sequencer.positions().stamped;
        self.node.advance_and_settle();
        let (seq, applied, events) = self.node.executed.0.iter().rfind(|(seq, ..)| *seq == stamped).expect("its frame");
        match (applied, &events[..]) {
            (Applied::Repeated { outcome, .. }, []) => Ok(outcome.seq),
            (_, [Event::Administered(Administered { template: 140, id, .. })]) if *id == self.logon.session => Ok(*seq),
            (_, [Event::Rejected(rejected)]) => Err(rejected.reason),
            other => panic!("{other:?} is not a response to a message"),
        }
    }
}

#[test]
fn messages_probes_and_replies_need_the_role_publish_which_allows_no_orders() {
    let (mut publisher, mut other) = (Publisher::new(MESSAGES, PUBLISH), Publisher::new(MESSAGES, ALL_BUT_PUBLISH));
    for body in [message(b"t", b""), message(b"", b""), reply(1, 1, "é".as_bytes(), b"yes")] {
        assert!(publisher.send(&body).is_ok());
        assert_eq!(other.send(&body), Err(NotAllowed));
    }
    assert_eq!(publisher.send(&new_order(1)), Err(NotAllowed));
}

#[test]
fn the_longest_topic_and_payload_fit_with_a_key() {
    let mut publisher = Publisher::new(MESSAGES, PUBLISH);
    assert!(publisher.send(&keyed(&message(&[b't'; 64], &[0; 16_000]))).is_ok());
    assert_eq!(publisher.send(&message(&[b't'; 65], b"")), Err(Malformed));
    assert_eq!(publisher.send(&message(b"t", &[0; 16_001])), Err(Malformed));
}

#[test]
fn an_invalid_or_truncated_message_is_malformed() {
    let (mut publisher, valid) = (Publisher::new(MESSAGES, PUBLISH), message(b"topic", b"payload"));
    let topics = [&b""[..], b"a\n", b"\xff", "\u{85}".as_bytes()].map(|topic| message(topic, b"x"));
    let replies = [reply(1, 0, b"t", b""), reply(0, 1, b"t", b""), reply(1, 1, b"", b"")];
    let lengths = [[&valid[..], &[0]].concat(), [&[11], &valid[1..]].concat(), [&[200], &valid[1..]].concat()];
    let truncated = (8..valid.len()).map(|length| valid[..length].to_vec());
    for body in topics.into_iter().chain(replies).chain(lengths).chain(truncated) {
        assert_eq!(publisher.send(&body), Err(Malformed), "{body:?}");
    }
    assert!(publisher.send(&valid).is_ok());
}

#[test]
fn logic_version_7_rejects_a_message_as_unknown_whatever_the_roles() {
    for roles in [ALL_ROLES, ALL_BUT_PUBLISH, PUBLISH] {
        assert_eq!(Publisher::new(MESSAGES - 1, roles).send(&message(b"t", b"x")), Err(UnknownCommand));
    }
}

#[test]
fn a_key_covers_the_topic_the_payload_and_the_recipient() {
    let (mut publisher, body) = (Publisher::new(MESSAGES, PUBLISH), keyed(&message(b"t", b"x")));
    let seq = publisher.send(&body).expect("an ack");
    for other in [message(b"u", b"x"), message(b"t", b"y"), reply(1, 1, b"t", b"x")] {
        assert_eq!(publisher.send(&keyed(&other)), Err(KeyReused));
    }
    assert_eq!(publisher.send(&body), Ok(seq));
    assert_snapshots_match_replay(&publisher.node.log);
}

#[test]
fn a_payload_that_resembles_an_origin_is_not_obeyed() {
    let (mut publisher, payload) = (Publisher::new(MESSAGES, PUBLISH), origin(Some(99), [1; 16], 10 * SECOND_NS));
    // The topic's length equals the block length of an `Origin`.
    let body = message(&[b't'; 32], &payload);
    let seqs = [&body, &body, &keyed(&body)].map(|body| {
        assert_eq!(Publish::read(body).expect("a message").payload, payload);
        publisher.send(body).expect("an ack")
    });
    assert!(seqs[0] < seqs[1] && seqs[1] < seqs[2]);
    let sessions = publisher.node.sequencer.replica().sessions();
    assert_ne!(sessions.get(publisher.logon.session).expect("a session").numbers.next_in, 99);
}

fn rate_limit(session: u32, messages_per_s: u32) -> Vec<u8> {
    body(|bytes| {
        message!(set_limits_codec::SetLimitsEncoder, bytes, |set| {
            set.scope(RiskScope::Session).id(session).rate_interval(SECOND_NS).max_messages(messages_per_s);
            set.max_order_qty_opt(None).max_order_value_opt(None).max_position_opt(None);
            set.max_open_orders_opt(None).cancel_on(CancelOn(0))
        })
    })
}

fn kill_switch(session: u32, engaged: Boolean) -> Vec<u8> {
    body(|bytes| {
        message!(set_kill_switch_codec::SetKillSwitchEncoder, bytes, |set| {
            set.scope(RiskScope::Session).id(session).engaged(engaged)
        })
    })
}

fn user_status(action: UserAction) -> Vec<u8> {
    body(|bytes| {
        message!(set_user_status_codec::SetUserStatusEncoder, bytes, |set| {
            set.user(b"sixteen-letters.").session(0).action(action)
        })
    })
}

#[test]
fn from_logic_version_9_a_rate_limit_a_kill_switch_and_disabling_reject_messages() {
    let controls = [
        (rate_limit(1, 1), RateExceeded),
        (kill_switch(1, Boolean::True), Killed),
        (user_status(UserAction::Kill), Killed),
        (user_status(UserAction::Disable), UserDisabled),
    ];
    for ((control, reason), version) in controls.iter().flat_map(|it| [(it, MESSAGE_LIMITS - 1), (it, MESSAGE_LIMITS)])
    {
        let (mut publisher, body, probe) = (Publisher::new(version, PUBLISH), message(b"t", b"x"), message(b"", b""));
        publisher.administer(control);
        if *reason != UserDisabled {
            assert!(publisher.send(&probe).is_ok(), "a probe is neither limited nor counted");
        }
        if *reason == RateExceeded {
            assert!(publisher.send(&body).is_ok());
        }
        assert_eq!(publisher.send(&body).err(), (version == MESSAGE_LIMITS).then_some(*reason));
        assert_snapshots_match_replay(&publisher.node.log);
    }
}

#[test]
fn messages_and_orders_share_a_rate_and_a_limited_message_leaves_its_key_free() {
    let (mut publisher, body) = (Publisher::new(MESSAGE_LIMITS, ALL_ROLES), keyed(&message(b"t", b"x")));
    publisher.administer(&instrument());
    publisher.administer(&rate_limit(1, 1));
    assert!(publisher.send(&message(b"t", b"first")).is_ok());
    assert_eq!([publisher.send(&new_order(1)), publisher.send(&body)], [Err(RateExceeded); 2]);
    publisher.node.now_ns += SECOND_NS;
    publisher.node.advance_and_settle();
    let seq = publisher.send(&body).expect("an ack");
    assert_eq!(publisher.node.sequencer.replica().position().seq, seq, "it is published, not repeated");
    assert_eq!(publisher.send(&body), Ok(seq), "a repeat is not limited");
}
