//! Sessions with a name, a position or a kill switch do not expire.

use crate::harness::{CONNECTION, EXPIRY_NS, TestSequencer, body, command, instrument, new_order, sell_order};
use crate::names::named;
use crate::sessions::{run_for, session_ends};
use crate::snapshots::assert_snapshots_match_replay;
use engine::logic::PERSISTENT_SESSIONS;
use engine::message;
use messages::boolean::Boolean;
use messages::durability::Durability::Fsync;
use messages::risk_scope::RiskScope;
use messages::session_end::SessionEnd;
use sequencer::ingress::intake::Attached;
use sequencer::replica::Replica;

fn kill_switch(session: u32, engaged: Boolean) -> Vec<u8> {
    body(|bytes| {
        message!(set_kill_switch_codec::SetKillSwitchEncoder, bytes, |set| {
            set.scope(RiskScope::Session).id(session).engaged(engaged)
        })
    })
}

fn position(session: u32, lots: i64) -> Vec<u8> {
    body(|bytes| {
        message!(set_position_codec::SetPositionEncoder, bytes, |set| {
            set.scope(RiskScope::Session).id(session).instrument(1).position(lots)
        })
    })
}

fn send_all(node: &mut TestSequencer, logon: Attached, first: u64, bodies: &[Vec<u8>]) {
    (first..).zip(bodies).for_each(|(number, body)| _ = node.send(&command(logon, number, body)));
}

/// Disconnects all sessions, and restarts the node from a snapshot during a long absence. Returns the sessions that
/// expire.
fn expired_after_long_absence(mut node: TestSequencer, logic_version: u32) -> Vec<u32> {
    node.sequencer.disconnect(CONNECTION);
    run_for(&mut node, EXPIRY_NS / 2);
    let replica = Replica::load(&node.replayed().save(&[1; 16]), &[1; 16]).expect("a valid snapshot");
    let mut node = TestSequencer::with_logic_version(logic_version, Fsync, replica, node.log);
    run_for(&mut node, 2 * EXPIRY_NS);
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
    session_ends(&node).into_iter().filter(|(_, end)| *end == SessionEnd::Expired).map(|(session, _)| session).collect()
}

#[test]
fn since_version_7_a_name_position_or_kill_switch_prevents_session_expiry() {
    for logic_version in [PERSISTENT_SESSIONS - 1, PERSISTENT_SESSIONS] {
        let mut node = TestSequencer::with_logic_version(logic_version, Fsync, Replica::default(), Vec::new());
        let [operator, long, short, killed, adjusted] = [(); 5].map(|()| node.log_on());
        node.sequencer.open_session(named("desk", 1), CONNECTION).expect("a new session");
        let set = [instrument(), kill_switch(killed.session, Boolean::True), position(adjusted.session, -3)];
        send_all(&mut node, operator, 1, &set);
        send_all(&mut node, long, 1, &[new_order(1)]);
        send_all(&mut node, short, 1, &[sell_order(1)]);
        let expected = if logic_version < PERSISTENT_SESSIONS { (1..=6).collect() } else { vec![operator.session] };
        assert_eq!(expired_after_long_absence(node, logic_version), expected);
    }
}

#[test]
fn a_session_expires_once_its_position_is_flat_and_its_kill_switch_is_released() {
    let mut node = TestSequencer::with_logic_version(PERSISTENT_SESSIONS, Fsync, Replica::default(), Vec::new());
    let [operator, first_trader, second_trader, buyer, seller] = [(); 5].map(|()| node.log_on());
    let released = [
        instrument(),
        kill_switch(first_trader.session, Boolean::True),
        kill_switch(first_trader.session, Boolean::False),
    ];
    send_all(&mut node, operator, 1, &released);
    send_all(&mut node, first_trader, 1, &[new_order(1)]);
    send_all(&mut node, second_trader, 1, &[sell_order(1), new_order(2)]);
    send_all(&mut node, first_trader, 2, &[sell_order(2)]);
    send_all(&mut node, buyer, 1, &[new_order(1)]);
    send_all(&mut node, seller, 1, &[sell_order(1)]);
    node.advance_and_settle();
    let bust = body(|bytes| message!(bust_trade_codec::BustTradeEncoder, bytes, |bust| bust.trade_id(3)));
    send_all(&mut node, operator, 4, &[bust]);
    node.advance_and_settle();
    assert_snapshots_match_replay(&node.log);
    assert_eq!(expired_after_long_absence(node, PERSISTENT_SESSIONS), [1, 2, 3, 4, 5]);
}
