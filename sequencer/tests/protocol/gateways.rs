//! Gateway state in the log: idempotency keys and sequence numbers.

use crate::egress_harness::{EgressHarness, decode_logon};
use crate::harness::{
    CONNECTION, EXPIRY_NS, SECOND_NS, TestSequencer, command, instrument, logoff, new_order, sell_order, takeover,
};
use crate::snapshots::assert_snapshots_match_replay;
use engine::event::{Event, RejectReason};
use engine::logic::{GATEWAYS, KEYS_ACROSS_SCHEMAS};
use engine::message;
use messages::boolean::Boolean;
use messages::durability::Durability::Fsync;
use messages::outcome_kind::OutcomeKind;
use messages::roles::Roles;
use messages::{origin_codec, set_numbers_codec};
use sequencer::ingress::intake::{Attached, Claim, Verdict};
use sequencer::limits::{FORMER_IDEMPOTENCY_KEYS_MAX, KEY_EVICTIONS_MAX};
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use sequencer::replica::{Applied, Replica};
use sequencer::sequencer::{KeyLimits, Sequencer, SequencerConfig};
use sequencer::session::gateway_numbers::GatewayNumbers;
use sequencer::session::idempotency::{IdempotencyKeys, KeyedOutcome};
use sequencer::session::outcome::Outcome;
use sequencer::session::tenants::QuotaHolder;
use sequencer::session::users::{OPERATOR, User, UserName};

const KEY: [u8; 16] = *b"sixteen letters.";
const OTHER_KEY: [u8; 16] = *b"another sixteen.";
const LIFE_NS: i64 = 10 * SECOND_NS;
const TRADER: UserName = *b"trader\0\0\0\0\0\0\0\0\0\0";

pub fn origin(next_in: Option<u64>, key: [u8; 16], life_ns: i64) -> Vec<u8> {
    let mut bytes = vec![0; MESSAGE_HEADER_BYTES + origin_codec::SBE_BLOCK_LENGTH as usize];
    message!(origin_codec::OriginEncoder, bytes, |origin| { origin.next_in_opt(next_in).key(&key).key_life(life_ns) });
    bytes
}

fn keyed(body: Vec<u8>, key: [u8; 16]) -> Vec<u8> {
    [body, origin(None, key, LIFE_NS)].concat()
}

pub fn set_numbers(next_in: Option<u64>, restarts: bool) -> Vec<u8> {
    let mut bytes = vec![0; MESSAGE_HEADER_BYTES + set_numbers_codec::SBE_BLOCK_LENGTH as usize];
    let restarts = if restarts { Boolean::True } else { Boolean::False };
    message!(set_numbers_codec::SetNumbersEncoder, bytes, |set| set.next_in_opt(next_in).restarts(restarts));
    bytes
}

/// A session that sends commands one at a time.
pub struct GatewaySession {
    pub node: TestSequencer,
    logon: Attached,
    number: u64,
}

impl GatewaySession {
    pub fn new(logic_version: u32) -> Self {
        let mut node = TestSequencer::with_logic_version(logic_version, Fsync, Replica::default(), Vec::new());
        let logon = node.log_on();
        node.advance_and_settle();
        let mut gateway = Self { node, logon, number: 0 };
        gateway.send(&instrument());
        gateway
    }

    /// Restarts the node with other settings, and continues the session.
    pub fn restarted(self, logic_version: u32, key_limits: KeyLimits) -> Self {
        let (mut node, durability) = (self.node, Fsync);
        let config = SequencerConfig {
            durability,
            tick_interval_ns: SECOND_NS,
            session_expiry_ns: EXPIRY_NS,
            key_limits,
            logic_version,
        };
        node.sequencer = Sequencer::new(config, node.replayed(), node.now_ns);
        let logon = node.sequencer.open_session(takeover(self.logon.session), CONNECTION).expect("the session");
        node.advance_and_settle();
        Self { node, logon, number: self.number }
    }

    /// Sends and executes a command, and returns its result.
    pub fn send(&mut self, body: &[u8]) -> (Applied, Vec<Event>) {
        self.number += 1;
        assert_eq!(self.node.send(&command(self.logon, self.number, body)), Verdict::Stamp);
        self.node.advance_and_settle();
        let (_, applied, events) = self.node.executed.0.pop().expect("the command was executed");
        (applied, events)
    }

    fn numbers(&self) -> GatewayNumbers {
        self.node.sequencer.replica().sessions().get(self.logon.session).expect("a session").numbers
    }

    fn event_count(&self) -> u64 {
        self.node.sequencer.replica().sessions().get(self.logon.session).expect("a session").event_count
    }

    fn live_orders(&self) -> u64 {
        self.node.sequencer.replica().engine().live_orders()
    }

    pub fn run_for(&mut self, duration_ns: i64) {
        for _ in 0..duration_ns / SECOND_NS {
            self.node.now_ns += SECOND_NS;
            self.node.advance_and_settle();
        }
    }
}

pub fn rejected(executed: &(Applied, Vec<Event>)) -> Option<(u64, RejectReason)> {
    match &executed.1[..] {
        [Event::Rejected(rejected)] => Some((rejected.cl_ord_id, rejected.reason)),
        _ => None,
    }
}

pub fn repeated(executed: &(Applied, Vec<Event>)) -> Option<(u64, Outcome)> {
    match executed.0 {
        Applied::Repeated { number, outcome } if executed.1.is_empty() => Some((number, outcome)),
        _ => None,
    }
}

/// Rewrites a message's schema version, as a client of another release would send it.
fn with_schema_version(version: u16, mut body: Vec<u8>) -> Vec<u8> {
    body[6..8].copy_from_slice(&version.to_le_bytes());
    body
}

#[test]
fn a_key_is_recognised_after_an_upgrade_of_the_client_or_the_logic_version() {
    let order = |version| with_schema_version(version, keyed(new_order(1), KEY));
    for (first_logic, first_schema) in [(GATEWAYS, 5), (GATEWAYS, 6), (KEYS_ACROSS_SCHEMAS, 5)] {
        let mut gateway = GatewaySession::new(first_logic);
        assert_eq!(gateway.send(&order(first_schema)).0, Applied::Command);
        gateway.node =
            TestSequencer::with_logic_version(KEYS_ACROSS_SCHEMAS, Fsync, gateway.node.replayed(), gateway.node.log);
        let claim = crate::harness::takeover(gateway.logon.session);
        gateway.logon = gateway.node.sequencer.open_session(claim, CONNECTION).expect("the session");
        gateway.node.advance_and_settle();
        assert!(repeated(&gateway.send(&order(6))).is_some(), "first under logic {first_logic}, schema {first_schema}");
        assert_eq!(rejected(&gateway.send(&keyed(new_order(2), KEY))), Some((2, RejectReason::KeyReused)));
        assert_eq!(gateway.live_orders(), 1);
    }
}

#[test]
fn a_duplicate_under_its_key_gets_the_outcome_and_is_not_executed() {
    let mut gateway = GatewaySession::new(GATEWAYS);
    let body = keyed(new_order(1), KEY);
    assert_eq!(gateway.send(&body).0, Applied::Command);
    let first = *gateway
        .node
        .sequencer
        .replica()
        .sessions()
        .get(1)
        .and_then(|session| session.outcome(2))
        .expect("a stored outcome");
    assert_eq!(gateway.send(&sell_order(2)).1.len(), 2, "the order is filled, so its id is free again");
    let count = gateway.event_count();
    let (number, outcome) = repeated(&gateway.send(&body)).expect("a repeat");
    assert_eq!((number, outcome), (4, first));
    assert_eq!((outcome.order_id, outcome.kind), (1, OutcomeKind::Accepted));
    assert_eq!(gateway.live_orders(), 0);
    let again = gateway.node.send(&command(gateway.logon, 4, &body));
    assert_eq!(again, Verdict::Repeat(outcome), "a resend of the duplicate gets the same outcome");
    assert_eq!(gateway.event_count(), count, "an outcome takes no event number");
    gateway.node.settle();
    assert_snapshots_match_replay(&gateway.node.log);
}

#[test]
fn a_command_rejected_under_a_key_stays_rejected() {
    let mut gateway = GatewaySession::new(GATEWAYS);
    let body = keyed(new_order(1), KEY);
    gateway.send(&new_order(1));
    assert_eq!(rejected(&gateway.send(&body)), Some((1, RejectReason::DuplicateClOrdId)));
    gateway.send(&sell_order(2));
    let (_, outcome) = repeated(&gateway.send(&body)).expect("a repeat");
    assert_eq!((outcome.kind, outcome.reason), (OutcomeKind::Rejected, Some(RejectReason::DuplicateClOrdId)));
}

#[test]
fn a_different_command_under_the_same_key_is_rejected_and_keys_are_scoped_to_a_session() {
    let mut gateway = GatewaySession::new(GATEWAYS);
    gateway.send(&keyed(new_order(1), KEY));
    assert_eq!(rejected(&gateway.send(&keyed(new_order(2), KEY))), Some((2, RejectReason::KeyReused)));
    let with_trailer = [keyed(new_order(1), KEY), b"text".to_vec()].concat();
    assert_eq!(
        rejected(&gateway.send(&with_trailer)),
        Some((1, RejectReason::KeyReused)),
        "the trailer is part of the command"
    );
    assert_eq!(rejected(&gateway.send(&keyed(set_numbers(None, true), KEY))), Some((0, RejectReason::KeyReused)));
    let other_origin = [new_order(1), origin(Some(9), KEY, 2 * LIFE_NS)].concat();
    assert!(repeated(&gateway.send(&other_origin)).is_some(), "the origin itself may differ");
    (gateway.logon, gateway.number) = (gateway.node.log_on(), 0);
    assert_eq!(gateway.send(&keyed(new_order(1), KEY)).0, Applied::Command);
    assert_eq!(gateway.live_orders(), 2);
}

#[test]
fn a_key_expires_after_its_lifetime() {
    let mut gateway = GatewaySession::new(GATEWAYS);
    let body = keyed(new_order(1), KEY);
    gateway.send(&body);
    gateway.run_for(LIFE_NS - SECOND_NS);
    assert!(repeated(&gateway.send(&body)).is_some(), "a duplicate does not extend the lifetime");
    gateway.run_for(SECOND_NS);
    assert_eq!(rejected(&gateway.send(&body)), Some((1, RejectReason::DuplicateClOrdId)), "it is executed");
    gateway.run_for(2 * LIFE_NS);
    assert_eq!(gateway.node.sequencer.replica().keys().count(), 0);
    gateway.node.settle();
    assert_snapshots_match_replay(&gateway.node.log);
}

#[test]
fn keys_are_evicted_when_their_session_expires() {
    let mut gateway = GatewaySession::new(GATEWAYS);
    for id in 0..2 * KEY_EVICTIONS_MAX as u64 {
        let key = [KEY[..8].to_vec(), id.to_le_bytes().to_vec()].concat().try_into().expect("16 bytes");
        gateway.send(&[new_order(0), origin(None, key, i64::MAX)].concat());
    }
    gateway.send(&logoff());
    gateway.run_for(EXPIRY_NS - SECOND_NS);
    assert_eq!(gateway.node.sequencer.replica().keys().count(), 2 * KEY_EVICTIONS_MAX as u32);
    gateway.run_for(10 * SECOND_NS);
    assert!(gateway.node.sequencer.replica().sessions().get(1).is_none());
    assert_eq!(gateway.node.sequencer.replica().keys().count(), 0);
    gateway.node.settle();
    assert_snapshots_match_replay(&gateway.node.log);
}

#[test]
fn an_origin_sets_the_next_inbound_sequence_number() {
    let mut gateway = GatewaySession::new(GATEWAYS);
    assert_eq!(gateway.numbers(), GatewayNumbers::default());
    let with_next_in = |next_in, body| [body, origin(Some(next_in), [0; 16], 0)].concat();
    gateway.send(&with_next_in(7, new_order(1)));
    assert_eq!(gateway.numbers().next_in, 7);
    assert!(rejected(&gateway.send(&with_next_in(8, new_order(1)))).is_some());
    assert_eq!(gateway.numbers().next_in, 8, "also for a rejected command");
    gateway.send(&new_order(2));
    gateway.send(&keyed(new_order(3), KEY));
    assert_eq!((gateway.numbers().next_in, gateway.live_orders()), (8, 3), "a command without one leaves it unchanged");
    gateway.send(&with_next_in(3, logoff()));
    assert_eq!(gateway.numbers().next_in, 3, "it may decrease, and a logoff sets it too");
    gateway.node.settle();
    assert_snapshots_match_replay(&gateway.node.log);
}

#[test]
fn set_numbers_restarts_the_count_at_its_response_and_a_logon_reports_both_numbers() {
    let mut harness = EgressHarness::new(TestSequencer::new(Fsync));
    let logon = harness.log_on(Claim::default(), 1);
    harness.run_for(1);
    assert_eq!(decode_logon(&harness.frames(1)[0]).numbers, GatewayNumbers::default());
    let bodies = [instrument(), new_order(1), set_numbers(Some(5), false), set_numbers(None, true), new_order(2)];
    for (number, body) in (1..).zip(bodies) {
        harness.send(1, &command(logon, number, &body));
        harness.run_for(1);
    }
    assert!(harness.events_sent(1).iter().all(|event| event.last && event.index == 0));
    harness.log_on(takeover(logon.session), 2);
    harness.run_for(1);
    let again = decode_logon(&harness.frames(2)[0]);
    assert_eq!((again.numbers, again.next_event), (GatewayNumbers { next_in: 5, counts_from: 4, is_stale: false }, 6));
    harness.node.settle();
    assert_snapshots_match_replay(&harness.node.log);
}

#[test]
fn set_numbers_needs_the_trade_role() {
    let mut node = TestSequencer::new(Fsync);
    let mut observer_roles = Roles::default();
    observer_roles.set_observe(true);
    let user = User { name: TRADER, roles: observer_roles };
    let logon = node.sequencer.open_session(Claim { user, ..Claim::default() }, 7).expect("a session");
    let mut gateway = GatewaySession { node, logon, number: 0 };
    assert_eq!(rejected(&gateway.send(&set_numbers(Some(5), true))), Some((0, RejectReason::NotAllowed)));
    assert_eq!(gateway.numbers(), GatewayNumbers::default());
}

#[test]
fn an_invalid_origin_or_set_numbers_is_rejected_as_malformed() {
    let mut gateway = GatewaySession::new(GATEWAYS);
    let complete = origin(Some(2), KEY, LIFE_NS);
    let mut short = complete[..complete.len() - 1].to_vec();
    short[0] -= 1;
    let origins = [
        complete[..complete.len() - 1].to_vec(),
        short,
        origin(Some(0), KEY, LIFE_NS),
        origin(None, KEY, 0),
        origin(None, KEY, -1),
    ];
    for origin in origins {
        let executed = gateway.send(&[new_order(1), origin].concat());
        assert_eq!(rejected(&executed), Some((1, RejectReason::Malformed)));
    }
    let mut invalid_boolean = set_numbers(Some(1), true);
    *invalid_boolean.last_mut().expect("a byte") = 7;
    for body in
        [invalid_boolean, set_numbers(Some(0), true), set_numbers(None, true)[..MESSAGE_HEADER_BYTES + 8].to_vec()]
    {
        assert_eq!(rejected(&gateway.send(&body)), Some((0, RejectReason::Malformed)));
    }
    assert_eq!((gateway.numbers(), gateway.live_orders()), (GatewayNumbers::default(), 0));
    for padding in [b"padding".as_slice(), &new_order(2)] {
        assert_eq!(gateway.send(&[&new_order(1), padding].concat()).0, Applied::Command, "no origin");
    }
}

#[test]
fn older_logic_versions_ignore_origins_and_reject_set_numbers() {
    let mut gateway = GatewaySession::new(GATEWAYS - 1);
    let body = [new_order(1), origin(Some(7), KEY, LIFE_NS)].concat();
    gateway.send(&body);
    assert_eq!(rejected(&gateway.send(&body)), Some((1, RejectReason::DuplicateClOrdId)), "executed twice");
    assert_eq!(rejected(&gateway.send(&set_numbers(Some(5), true))), Some((0, RejectReason::UnknownCommand)));
    assert_eq!(gateway.numbers(), GatewayNumbers::default());
}

fn keyed_outcome(owner: UserName, ends_ns: i64) -> KeyedOutcome {
    KeyedOutcome { holder: holder(owner), ends_ns, outcome: Outcome::of(1, 0, 0, &[]) }
}

#[test]
fn keys_have_a_quota_per_user_and_are_evicted_incrementally() {
    let (mut keys, mut id) = (IdempotencyKeys::default(), 0u128);
    while keys.has_capacity(holder(TRADER), 0) {
        id += 1;
        keys.insert((1, id.to_le_bytes()), keyed_outcome(TRADER, 5));
    }
    assert_eq!(keys.count(), (FORMER_IDEMPOTENCY_KEYS_MAX - (1 << 14)) / 2);
    assert!(keys.has_capacity(holder(*b"somebody else\0\0\0"), 0) && keys.has_capacity(holder(OPERATOR), 0));
    keys.insert((2, OTHER_KEY), keyed_outcome(OPERATOR, 6));
    assert!(!keys.is_eviction_due(4) && keys.is_eviction_due(5));
    let before = keys.count();
    keys.evict_due(5);
    assert_eq!(keys.count(), before - KEY_EVICTIONS_MAX as u32);
    assert!(keys.find(&(1, id.to_le_bytes()), 5).is_none(), "expired, although not yet evicted");
    assert!(keys.has_capacity(holder(TRADER), 5), "expired keys do not count against the quota");
    while keys.is_eviction_due(5) {
        keys.evict_due(5);
    }
    assert!(keys.count() == 1 && keys.find(&(2, OTHER_KEY), 5).is_some());
}

fn holder(user: [u8; 16]) -> QuotaHolder {
    QuotaHolder { user, tenant: None }
}
