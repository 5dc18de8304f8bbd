//! A disabled user, or one removed from the list, cannot log on, either directly or through a gateway.

use crate::harness::{CONNECTION, TestSequencer, body, command, instrument, new_order, takeover};
use crate::names::user;
use crate::sessions::session_ends;
use crate::snapshots::assert_snapshots_match_replay;
use engine::command::UserAction;
use engine::event::{Event, RejectReason};
use engine::logic::USER_STATUS;
use engine::message;
use messages::durability::Durability::Fsync;
use messages::refusal_reason::RefusalReason;
use messages::roles::Roles;
use messages::session_end::SessionEnd;
use sequencer::ingress::intake::{Attached, Claim, Verdict};
use sequencer::replica::Replica;
use sequencer::session::users::UserName;

const DISABLED: Result<(), RefusalReason> = Err(RefusalReason::UserDisabled);

fn name(letter: u8) -> UserName {
    user(letter, Roles(1)).name
}

/// Returns a logon for `owner`, authenticated with the key of `authenticated`. It may trade and administer.
fn claim(owner: u8, authenticated: u8) -> Claim {
    Claim { user: user(owner, Roles(3)), authenticated: name(authenticated), ..Claim::default() }
}

fn log_on(node: &mut TestSequencer, claim: Claim) -> Attached {
    node.sequencer.open_session(claim, CONNECTION).expect("the logon is allowed")
}

fn try_log_on(node: &mut TestSequencer, claim: Claim) -> Result<(), RefusalReason> {
    node.sequencer.open_session(claim, CONNECTION).map(drop)
}

pub fn user_status_command(user: UserName, session: u32, action: UserAction) -> Vec<u8> {
    body(|bytes| {
        message!(set_user_status_codec::SetUserStatusEncoder, bytes, |set| set
            .user(&user)
            .session(session)
            .action(action))
    })
}

fn set_status(node: &mut TestSequencer, letter: u8, action: UserAction) {
    let operator = node.log_on();
    node.send(&command(operator, 1, &user_status_command(name(letter), 0, action)));
    node.advance_and_settle();
    node.advance_and_settle();
}

/// Restarts the node with a user list. Each letter is the name of one user.
fn restart_with(mut node: TestSequencer, letters: &[u8]) -> TestSequencer {
    node.settle();
    let mut node = node.restarted(Fsync);
    node.sequencer.list_users(&letters.iter().map(|letter| (name(*letter), [0; 16])).collect(), false);
    node
}

#[test]
fn disabling_ends_the_logons_of_a_user_and_those_made_with_its_key_and_refuses_new_ones() {
    let mut node = TestSequencer::new(Fsync);
    let logons = [(b'a', b'a'), (b'a', b'g'), (b'b', b'a'), (b'b', b'g')]
        .map(|(owner, authenticated)| claim(owner, authenticated));
    let [direct, routed, for_another, unrelated] = logons.map(|claim| log_on(&mut node, claim));
    set_status(&mut node, b'a', UserAction::Disable);
    assert_eq!(
        session_ends(&node),
        [direct, routed, for_another].map(|logon| (logon.session, SessionEnd::UserDisabled))
    );
    assert!(matches!(node.send(&command(routed, 1, &new_order(1))), Verdict::Refuse { .. }));
    assert_eq!(node.send(&command(unrelated, 1, &new_order(1))), Verdict::Stamp);
    let mut node = restart_with(node, b"abg");
    assert_eq!(logons.map(|claim| try_log_on(&mut node, claim)), [DISABLED, DISABLED, DISABLED, Ok(())]);
    assert_eq!(try_log_on(&mut node, takeover(direct.session)), Ok(()), "the operator may cancel its orders");
    set_status(&mut node, b'a', UserAction::Enable);
    assert_eq!(logons.map(|claim| try_log_on(&mut node, claim)), [Ok(()); 4]);
    node.settle();
    assert_snapshots_match_replay(&node.log);
}

#[test]
fn commands_stamped_after_an_unexecuted_disable_are_rejected() {
    let mut node = TestSequencer::new(Fsync);
    let operator = node.log_on();
    node.send(&command(operator, 1, &instrument()));
    node.send(&command(operator, 2, &user_status_command(name(b'a'), 0, UserAction::Disable)));
    let late = log_on(&mut node, claim(b'a', b'a'));
    node.send(&command(late, 1, &user_status_command(name(b'a'), 0, UserAction::Enable)));
    node.send(&command(late, 2, &new_order(1)));
    node.advance_and_settle();
    node.advance_and_settle();
    let is_disabled_reject =
        |event: &&Event| matches!(event, Event::Rejected(rejected) if rejected.reason == RejectReason::UserDisabled);
    assert_eq!(node.executed.0.iter().flat_map(|(_, _, events)| events).filter(is_disabled_reject).count(), 2);
    assert_eq!(session_ends(&node), [(late.session, SessionEnd::UserDisabled)]);
}

#[test]
fn a_user_removed_from_the_list_is_disabled_at_once_until_listed_again_or_enabled() {
    let mut node = restart_with(restart_with(TestSequencer::new(Fsync), b"abg"), b"g");
    let logon_results = |node: &mut TestSequencer| b"abc".map(|letter| try_log_on(node, claim(letter, b'g')));
    assert_eq!(logon_results(&mut node), [DISABLED, DISABLED, Ok(())], "c was never listed");
    let mut node = restart_with(node, b"ag");
    assert_eq!(logon_results(&mut node), [Ok(()), DISABLED, Ok(())]);
    set_status(&mut node, b'b', UserAction::Enable);
    assert_eq!(session_ends(&node), []);
    let mut node = restart_with(node, b"ag");
    assert_eq!(node.sequencer.positions().stamped, node.sequencer.positions().executed + 1, "no change is stamped");
    assert_eq!(logon_results(&mut node), [Ok(()); 3]);
    node.settle();
    assert_snapshots_match_replay(&node.log);
}

#[test]
fn a_node_that_accepts_listed_users_only_refuses_other_names_under_any_logic_version() {
    for logic_version in [USER_STATUS - 1, USER_STATUS] {
        let mut node = TestSequencer::with_logic_version(logic_version, Fsync, Replica::default(), Vec::new());
        node.sequencer.list_users(&b"ag".map(|letter| (name(letter), [0; 16])).into(), true);
        assert_eq!(try_log_on(&mut node, claim(b'c', b'g')), Err(RefusalReason::UserNotListed));
        let tenant = Claim { tenant: Some(crate::names::name("a key")), ..claim(b'g', b'g') };
        assert_eq!(
            [claim(b'a', b'g'), tenant, Claim::default()].map(|claim| try_log_on(&mut node, claim)),
            [Ok(()); 3]
        );
        node.settle();
        assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
    }
}

#[test]
fn turning_listed_users_only_on_ends_just_the_logons_of_unlisted_users() {
    let mut node = restart_with(TestSequencer::new(Fsync), b"ag");
    let tenant = Claim { tenant: Some(crate::names::name("a key")), ..claim(b'g', b'g') };
    let claims = [claim(b'c', b'g'), claim(b'a', b'g'), tenant, Claim::default()];
    let [unlisted, ..] = claims.map(|claim| log_on(&mut node, claim));
    node.sequencer.set_listed_users_only(true);
    assert_ne!(node.send(&command(unlisted, 1, &new_order(1))), Verdict::Stamp);
    assert_eq!(try_log_on(&mut node, claim(b'c', b'g')), Err(RefusalReason::UserNotListed));
    node.advance_and_settle();
    assert_eq!(session_ends(&node), [(unlisted.session, SessionEnd::UserDisabled)]);
    node.sequencer.set_listed_users_only(false);
    assert_eq!(try_log_on(&mut node, claim(b'c', b'g')), Ok(()));
}

#[test]
fn a_reload_without_capacity_is_stamped_once_the_journal_catches_up() {
    let mut node = restart_with(TestSequencer::new(Fsync), b"ab");
    let [revoked, kept] = [b'a', b'b'].map(|letter| log_on(&mut node, claim(letter, letter)));
    let mut large = new_order(1);
    large.resize(1_000, 0);
    for number in 1.. {
        let body = if node.sequencer.has_capacity(2_000) { &large } else { &new_order(1) };
        if !node.sequencer.has_capacity(200) {
            break;
        }
        assert_eq!(node.send(&crate::harness::acknowledging(kept, number, number - 1, body)), Verdict::Stamp);
    }
    let stamped = node.sequencer.positions().stamped;
    node.sequencer
        .replace_users(&b"abc".map(|letter| (name(letter), [0; 16])).into(), &[], |_, user, _| *user == name(b'a'));
    assert_eq!(node.sequencer.positions().stamped, stamped);
    node.advance_and_settle();
    node.advance_and_settle();
    assert_eq!(session_ends(&node), [(revoked.session, SessionEnd::UserDisabled)]);
    assert!(node.replayed().engine().user_status(&name(b'c')).listed);
}
