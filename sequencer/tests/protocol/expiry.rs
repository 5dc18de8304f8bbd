//! An expired session leaves only what a guarantee needs.

use crate::gateways::origin;
use crate::harness::{
    CONNECTION, EXPIRY_NS, SECOND_NS, TestSequencer, acknowledging, body, cancel, instrument, logoff, new_order,
    sell_order,
};
use crate::names::{named, user};
use crate::sessions::run_for;
use crate::snapshots::assert_snapshots_match_replay;
use engine::event::Event;
use engine::limits::TRADES_KEPT;
use engine::logic::RELEASED_SESSIONS;
use engine::{OPERATOR, message};
use messages::cancel_on::CancelOn;
use messages::customer_action::CustomerAction;
use messages::durability::Durability::Fsync;
use messages::refusal_reason::RefusalReason;
use sequencer::ingress::intake::Claim;
use sequencer::replica::Replica;
use sequencer::session::users::ALL_ROLES;

fn trader(letter: u8) -> Claim {
    Claim { user: user(letter, ALL_ROLES), ..Claim::default() }
}

/// Runs a session that sends these commands and logs off. Returns its id.
fn visit(node: &mut TestSequencer, claim: Claim, bodies: &[Vec<u8>]) -> u32 {
    let logon = node.sequencer.open_session(claim, CONNECTION).expect("a session");
    for (number, body) in (1..).zip(bodies.iter().chain([&logoff()])) {
        node.send(&acknowledging(logon, number, number - 1, body));
        if number % 1_000 == 0 {
            node.advance_and_settle();
        }
    }
    node.advance_and_settle();
    logon.session
}

fn venue(logic_version: u32) -> TestSequencer {
    let mut node = TestSequencer::with_logic_version(logic_version, Fsync, Replica::default(), Vec::new());
    visit(&mut node, named("operator", 1), &[instrument()]);
    node
}

fn cancel_on_disconnect() -> Vec<u8> {
    body(|bytes| {
        message!(configure_session_codec::ConfigureSessionEncoder, bytes, |set| set
            .grace_opt(None)
            .cancel_on(CancelOn(1)))
    })
}

/// Runs sessions that each take an entry in every table of sessions, and lets them expire.
fn churn(node: &mut TestSequencer, sessions: u32) {
    let keyed = [new_order(1), origin(None, [1; 16], i64::MAX)].concat();
    for _ in 0..sessions {
        visit(node, trader(b'a'), &[cancel_on_disconnect(), keyed.clone(), cancel(1)]);
    }
    run_for(node, EXPIRY_NS + 5 * SECOND_NS);
}

/// Changes the status of the customer `c`.
fn set_status(node: &mut TestSequencer, action: CustomerAction) {
    let name = trader(b'c').user.name;
    let set = body(|bytes| {
        message!(set_customer_status_codec::SetCustomerStatusEncoder, bytes, |set| set.customer(&name).action(action))
    });
    visit(node, Claim::default(), &[set]);
    let mut events = node.executed.0.iter().flat_map(|(_, _, events)| events);
    assert!(!events.any(|event| matches!(event, Event::Rejected(_))));
}

fn snapshot_bytes(node: &TestSequencer) -> usize {
    node.sequencer.replica().save(&[1; 16]).len()
}

fn entries(node: &TestSequencer, table: &str) -> usize {
    node.sequencer.replica().table_usage().find(|usage| usage.table == table).expect("a table").entries
}

#[test]
fn ten_times_the_sessions_leave_a_snapshot_of_the_same_size() {
    let mut node = venue(RELEASED_SESSIONS);
    churn(&mut node, 10);
    let before = snapshot_bytes(&node);
    churn(&mut node, 100);
    assert_eq!(snapshot_bytes(&node), before);
    let tables = ["sessions", "session_ids", "risk_entries", "idempotency_keys", "orders"];
    assert_eq!(tables.map(|table| entries(&node, table)), [1, 111, 0, 0, 0]);
    let replica = Replica::load(&node.replayed().save(&[1; 16]), &[1; 16]).expect("a valid snapshot");
    assert!(replica.engine().is_known_owner(&trader(b'a').user.name), "it has had access");
    let mut node = TestSequencer::recovered(Fsync, replica, node.log);
    let refusal = node.sequencer.open_session(Claim { session: 50, ..trader(b'a') }, CONNECTION).err();
    assert_eq!((refusal, node.log_on().session), (Some(RefusalReason::SessionExpired), 112));
}

#[test]
fn an_upgrade_releases_the_sessions_that_have_expired_before() {
    let mut node = venue(RELEASED_SESSIONS - 1);
    churn(&mut node, 3);
    assert_eq!((entries(&node, "risk_entries"), node.sequencer.replica().engine().owned_sessions().count()), (3, 3));
    let mut node = node.restarted(Fsync);
    run_for(&mut node, EXPIRY_NS + 10 * SECOND_NS);
    assert_eq!((entries(&node, "risk_entries"), node.sequencer.replica().engine().owned_sessions().count()), (0, 1));
    assert_snapshots_match_replay(&node.log);
}

#[test]
fn the_next_session_to_get_a_risk_entry_inherits_no_position() {
    let (mut node, customer) = (venue(RELEASED_SESSIONS), trader(b'c').user);
    set_status(&mut node, CustomerAction::Open);
    visit(&mut node, Claim { user: customer, ..Claim::default() }, &[cancel_on_disconnect(), new_order(1)]);
    visit(&mut node, trader(b'a'), &[sell_order(1)]);
    set_status(&mut node, CustomerAction::Close);
    run_for(&mut node, EXPIRY_NS + 5 * SECOND_NS);
    let next = visit(&mut node, trader(b'a'), &[cancel_on_disconnect()]);
    assert_eq!(entries(&node, "risk_entries"), 1);
    assert!(!node.sequencer.replica().engine().has_position_or_kill_switch(next));
}

#[test]
fn an_owner_is_kept_while_a_trade_of_its_session_can_be_busted() {
    let mut node = venue(RELEASED_SESSIONS);
    let traded = visit(&mut node, trader(b'a'), &[new_order(1), sell_order(2)]);
    let idle = visit(&mut node, trader(b'a'), &[]);
    visit(&mut node, Claim { user: trader(b'a').user, ..named("stays", 1) }, &[]);
    run_for(&mut node, EXPIRY_NS + 5 * SECOND_NS);
    let owners = |node: &TestSequencer| [traded, idle].map(|id| node.sequencer.replica().engine().owner_of(id));
    assert_eq!(owners(&node), [trader(b'a').user.name, OPERATOR]);
    assert_snapshots_match_replay(&node.log);
    let trades = |count| Vec::from_iter(std::iter::repeat_n([new_order(1), sell_order(2)], count).flatten());
    for (count, owner) in [(TRADES_KEPT - 1, trader(b'a').user.name), (1, OPERATOR)] {
        visit(&mut node, trader(b'b'), &trades(count));
        run_for(&mut node, 2 * SECOND_NS);
        assert_eq!(owners(&node)[0], owner);
    }
}

#[test]
fn the_named_session_of_a_customer_expires_once_it_is_closed() {
    let (mut node, customer) = (venue(RELEASED_SESSIONS), trader(b'c').user);
    set_status(&mut node, CustomerAction::Open);
    let session = visit(&mut node, Claim { user: customer, ..named("http", 1) }, &[new_order(1)]);
    visit(&mut node, trader(b'a'), &[sell_order(1)]);
    for (action, is_kept) in [(CustomerAction::Freeze, true), (CustomerAction::Close, false)] {
        set_status(&mut node, action);
        run_for(&mut node, EXPIRY_NS + 5 * SECOND_NS);
        assert_eq!(node.sequencer.replica().sessions().get(session).is_some(), is_kept);
    }
    assert_snapshots_match_replay(&node.log);
}
