//! A logon assigns its session to a tenant permanently.

use crate::access::user_status_command;
use crate::harness::{CONNECTION, TestSequencer, command, instrument, new_order};
use crate::names::{name, named, user};
use crate::sessions::session_ends;
use crate::snapshots::assert_snapshots_match_replay;
use engine::command::UserAction;
use engine::logic::TENANTS;
use messages::durability::Durability::Fsync;
use messages::refusal_reason::RefusalReason;
use messages::roles::Roles;
use messages::session_end::SessionEnd;
use sequencer::ingress::intake::Claim;
use sequencer::replica::Replica;
use sequencer::session::tenants::tenant_name;
use sequencer::session::users::OPERATOR;

fn tenant_claim(session: &str, label: &str) -> Claim {
    Claim { tenant: Some(name(label)), tag: [7; 16], ..named(session, 1) }
}

#[test]
fn a_session_from_an_older_logic_version_moves_to_its_tenant_with_its_orders_permanently() {
    let mut node = TestSequencer::with_logic_version(TENANTS - 1, Fsync, Replica::default(), Vec::new());
    let old = node
        .sequencer
        .open_session(tenant_claim("desk", "firm"), CONNECTION)
        .expect("older logic versions ignore the tenant");
    node.send(&command(old, 1, &instrument()));
    node.send(&command(old, 2, &new_order(1)));
    node.settle();
    assert!(node.replayed().engine().is_owner(old.session, &OPERATOR));
    let mut node = node.restarted(Fsync);
    for claim in [tenant_claim("desk", "firm"), named("desk", 2)] {
        assert_eq!(node.sequencer.open_session(claim, CONNECTION).map(|logon| logon.session), Ok(old.session));
        let another = node.sequencer.open_session(tenant_claim("desk", "another firm"), CONNECTION);
        assert_eq!(another, Err(RefusalReason::AnotherUsers));
        node.settle();
        node = node.restarted(Fsync);
    }
    let replica = node.sequencer.replica();
    assert!(replica.engine().is_owner(old.session, &tenant_name(&OPERATOR, &name("firm"))));
    assert!(replica.engine().has_orders(old.session));
    assert_eq!(replica.sessions().get(old.session).map(|session| session.tag), Some([7; 16]));
    assert_snapshots_match_replay(&node.log);
}

#[test]
fn disabling_a_tenant_ends_its_sessions_but_spares_another_users_tenant_with_the_same_label() {
    let mut node = TestSequencer::new(Fsync);
    let other_users_claim = Claim { user: user(b'a', Roles(1)), ..tenant_claim("one", "firm") };
    let claims =
        [tenant_claim("one", "firm"), tenant_claim("two", "firm"), tenant_claim("three", "other"), other_users_claim];
    let [one, two, ..] = claims.map(|claim| node.sequencer.open_session(claim, CONNECTION).expect("a new session"));
    let operator = node.log_on();
    node.send(&command(operator, 1, &user_status_command(OPERATOR, one.session, UserAction::Disable)));
    node.advance_and_settle();
    node.advance_and_settle();
    assert_eq!(session_ends(&node), [one, two].map(|logon| (logon.session, SessionEnd::UserDisabled)));
    assert_eq!(node.sequencer.open_session(tenant_claim("new", "firm"), CONNECTION), Err(RefusalReason::UserDisabled));
    assert_snapshots_match_replay(&node.log);
}
