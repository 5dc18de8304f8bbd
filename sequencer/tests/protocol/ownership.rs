//! Assignment of accounts to users: set by each epoch, preserved by replay and snapshot, and migrated on the upgrade to
//! `OWNERSHIP`.

use crate::harness::{CONNECTION, TestSequencer, command, instrument, new_order};
use crate::snapshots::assert_snapshots_match_replay;
use engine::event::{Event, RejectReason};
use engine::logic::{HALTS, OWNERSHIP};
use engine::message;
use messages::assigned_kind::AssignedKind;
use messages::durability::Durability::Fsync;
use messages::risk_scope::RiskScope;
use sequencer::ingress::intake::{Attached, Claim};
use sequencer::replica::Replica;
use sequencer::session::users::{ALL_ROLES, Assignment, User, UserName};

const DESK: UserName = *b"desk\0\0\0\0\0\0\0\0\0\0\0\0";
const OTHER: UserName = *b"other\0\0\0\0\0\0\0\0\0\0\0";

fn log_on(node: &mut TestSequencer, name: UserName) -> Attached {
    let claim = Claim { user: User { name, roles: ALL_ROLES }, ..Claim::default() };
    node.sequencer.open_session(claim, CONNECTION).expect("a new session")
}

fn order_for_account(cl_ord_id: u64, account: u32) -> Vec<u8> {
    let mut body = new_order(cl_ord_id);
    body[36..40].copy_from_slice(&account.to_le_bytes()); // the account field of `NewOrder`
    body
}

fn open_orders_max(account: u32, max: u32) -> Vec<u8> {
    let mut body = vec![0; 96];
    let length = message!(set_limits_codec::SetLimitsEncoder, body, |limits| {
        limits.scope(RiskScope::Account).id(account).max_open_orders(max).max_messages_opt(None);
        limits.max_order_qty_opt(None).max_order_value_opt(None).max_position_opt(None)
    });
    body.truncate(length);
    body
}

/// Returns the reject reason, if any, of each of the last `count` commands.
fn reasons(node: &TestSequencer, count: usize) -> Vec<Option<RejectReason>> {
    let executed = &node.executed.0[node.executed.0.len() - count..];
    let reason = |events: &[Event]| match events {
        [Event::Rejected(rejected)] => Some(rejected.reason),
        _ => None,
    };
    executed.iter().map(|(_, _, events)| reason(events)).collect()
}

#[test]
fn an_account_belongs_to_its_user_until_an_epoch_omits_the_assignment() {
    let mut node = TestSequencer::new(Fsync);
    node.sequencer.assign(&Assignment { user: DESK, kind: AssignedKind::Account, first: 7, last: 8 });
    let (desk, other, operator) = (log_on(&mut node, DESK), log_on(&mut node, OTHER), node.log_on());
    node.send(&command(operator, 1, &instrument()));
    for (logon, number, account) in [(desk, 1, 7), (other, 1, 7), (operator, 2, 8), (other, 2, 9)] {
        node.send(&command(logon, number, &order_for_account(number, account)));
        node.advance_and_settle();
    }
    let refused = Some(RejectReason::AnotherUsers);
    assert_eq!(reasons(&node, 4), [None, refused, refused, None]);
    node.settle();
    let mut node = node.restarted(Fsync);
    let other = log_on(&mut node, OTHER);
    node.send(&command(other, 1, &order_for_account(1, 7)));
    node.settle();
    assert_eq!(reasons(&node, 1), [None]);
    assert_snapshots_match_replay(&node.log);
}

/// Before the upgrade two users share an account and its limit; after it each has a separate account with that number.
#[test]
fn the_upgrade_splits_a_shared_account_into_one_per_user() {
    let mut node = TestSequencer::with_logic_version(HALTS, Fsync, Replica::default(), Vec::new());
    let (desk, other, operator) = (log_on(&mut node, DESK), log_on(&mut node, OTHER), node.log_on());
    for (logon, number, body) in [
        (operator, 1, instrument()),
        (operator, 2, open_orders_max(7, 3)),
        (desk, 1, order_for_account(1, 7)),
        (other, 1, order_for_account(1, 7)),
        (other, 2, order_for_account(2, 7)),
        (desk, 2, order_for_account(2, 7)),
    ] {
        node.send(&command(logon, number, &body));
        node.advance_and_settle();
    }
    let full = Some(RejectReason::TooManyOpenOrders);
    assert_eq!(reasons(&node, 4), [None, None, None, full]);
    node.settle();
    let replica = node.replayed();
    let mut node = TestSequencer::with_logic_version(OWNERSHIP, Fsync, replica, node.log);
    let (desk, other) = (log_on(&mut node, DESK), log_on(&mut node, OTHER));
    for (logon, number) in [(desk, 1), (desk, 2), (desk, 3), (other, 1), (other, 2)] {
        node.send(&command(logon, number, &order_for_account(number, 7)));
        node.advance_and_settle();
    }
    assert_eq!(reasons(&node, 5), [None, None, full, None, full]);
    node.settle();
    assert_snapshots_match_replay(&node.log);
}

#[test]
fn a_reload_moves_and_frees_accounts_within_the_epoch() {
    let account = |user, first| Assignment { user, kind: AssignedKind::Account, first, last: 8 };
    let mut node = TestSequencer::new(Fsync);
    node.sequencer.assign(&account(DESK, 7));
    let (desk, other, operator) = (log_on(&mut node, DESK), log_on(&mut node, OTHER), node.log_on());
    node.send(&command(operator, 1, &instrument()));
    node.sequencer
        .replace_users(&[DESK, OTHER].map(|user| (user, [0; 16])).into(), &[account(OTHER, 8)], |_, _, _| false);
    for (logon, number, account) in [(desk, 1, 8), (other, 1, 8), (other, 2, 7)] {
        node.send(&command(logon, number, &order_for_account(number, account)));
    }
    node.settle();
    assert_eq!(reasons(&node, 3), [Some(RejectReason::AnotherUsers), None, None]);
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
}
