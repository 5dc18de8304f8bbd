//! Named sessions, and gateway logons on behalf of other users.

use crate::harness::{CONNECTION, EXPIRY_NS, SECOND_NS, TestSequencer, command, new_order};
use engine::logic::PERSISTENT_SESSIONS;
use messages::durability::Durability::Fsync;
use messages::refusal_reason::RefusalReason;
use messages::roles::Roles;
use sequencer::ingress::claim_fields::{CLAIM_BYTES, ClaimFields};
use sequencer::ingress::credentials::SealedCredentials;
use sequencer::ingress::intake::Claim;
use sequencer::replica::Replica;
use sequencer::session::names::{SessionName, is_text};
use sequencer::session::users::User;

const OTHER: u32 = CONNECTION + 1;

pub fn name(text: &str) -> SessionName {
    let mut name = [0; 64];
    name[..text.len()].copy_from_slice(text.as_bytes());
    name
}

pub fn named(text: &str, instance: u64) -> Claim {
    Claim { name: Some(name(text)), instance, ..Claim::default() }
}

pub fn user(letter: u8, roles: Roles) -> User {
    let mut name = [0; 16];
    name[0] = letter;
    User { name, roles }
}

#[test]
fn a_name_finds_its_session_after_a_restart_and_a_snapshot_and_is_scoped_to_a_user() {
    let mut node = TestSequencer::new(Fsync);
    let first = node.sequencer.open_session(named("Zürich", 1), CONNECTION).expect("a new session");
    node.send(&command(first, 1, &new_order(1)));
    let other = node.sequencer.open_session(named("Genève", 1), CONNECTION).expect("a new session");
    let other_user = Claim { user: user(b'a', Roles(1)), ..named("Zürich", 1) };
    let other_user = node.sequencer.open_session(other_user, CONNECTION).expect("a new session");
    assert!(first.session != other.session && first.session != other_user.session);
    node.settle();
    let mut node = node.restarted(Fsync);
    let new_logon = node.sequencer.open_session(named("Zürich", 2), CONNECTION).expect("the existing session");
    assert_eq!((new_logon.session, new_logon.epoch), (first.session, 2));
    node.settle();
    let replica = node.replayed();
    assert_eq!(replica.state_hash(), node.sequencer.replica().state_hash());
    let loaded = Replica::load(&replica.save(&[7; 16]), &[7; 16]).expect("a valid snapshot");
    let session_name =
        |replica: &Replica| replica.sessions().get(first.session).and_then(|session| session.name.clone());
    assert_eq!(session_name(&loaded).as_deref(), Some(&name("Zürich")));
    for sessions in [replica.sessions(), loaded.sessions()] {
        assert_eq!(sessions.find_named(&["Zürich\0\0".as_bytes()]), [first.session]);
        assert_eq!(sessions.find_named(&["Zürich\0a\0".as_bytes(), b"G"]), [other.session, other_user.session]);
        assert_eq!(sessions.find_named(&["Zü".as_bytes(), b"Z", b"Z", b"Gen\0"]), [first.session, other_user.session]);
    }
}

#[test]
fn before_version_7_a_named_session_expires_and_its_name_is_free_again() {
    let mut node = TestSequencer::with_logic_version(PERSISTENT_SESSIONS - 1, Fsync, Replica::default(), Vec::new());
    let first = node.sequencer.open_session(named("desk", 1), CONNECTION).expect("a new session");
    node.sequencer.disconnect(CONNECTION);
    let end_ns = node.now_ns + EXPIRY_NS + 4 * SECOND_NS;
    while node.now_ns < end_ns {
        node.now_ns += SECOND_NS;
        node.sequencer.advance_time(node.now_ns).expect("a small step");
        while node.commit() || node.execute() > 0 {}
    }
    let second = node.sequencer.open_session(named("desk", 1), CONNECTION).expect("a new session");
    assert_ne!(second.session, first.session);
    node.settle();
    assert_eq!(node.sequencer.replica().sessions().find_named(&[b"desk"]), [second.session]);
}

/// A logon with `yields` is refused if another instance holds the session, instead of taking it over.
#[test]
fn a_yielding_logon_takes_over_only_from_its_own_instance() {
    let mut node = TestSequencer::new(Fsync);
    let claim = |instance, yields| Claim { yields, ..named("desk", instance) };
    let first = node.sequencer.open_session(claim(1, true), CONNECTION).expect("the session is free");
    assert_eq!(node.sequencer.open_session(claim(2, true), OTHER), Err(RefusalReason::SessionInUse));
    let new_logon =
        node.sequencer.open_session(claim(1, true), OTHER).expect("the same instance over a new connection");
    assert_eq!(new_logon.session, first.session);
    node.sequencer.disconnect(OTHER);
    node.sequencer.open_session(claim(2, true), CONNECTION).expect("the session is free again");
    node.sequencer.open_session(claim(3, false), OTHER).expect("it does not yield");
}

#[test]
fn a_logon_on_behalf_of_a_user_gets_only_the_roles_that_both_have() {
    let (trade, administer, gateway) = (Roles(1), Roles(2), Roles(8));
    let roles_for = |own: Roles, other_user: Option<Roles>| {
        let listed = other_user.map(|roles| user(b'a', roles));
        user(b'g', own).acting_for(user(b'a', trade).name, listed).map(|user| user.roles)
    };
    assert_eq!(roles_for(Roles(trade.0 | gateway.0), None), Some(trade), "an unlisted user may trade");
    assert_eq!(roles_for(Roles(trade.0 | gateway.0), Some(Roles(trade.0 | administer.0))), Some(trade));
    assert_eq!(roles_for(Roles(trade.0 | gateway.0), Some(administer)), None);
    assert_eq!(roles_for(trade, Some(trade)), None, "the user lacks the gateway role");
    let name_with_space = *b"a b\0\0\0\0\0\0\0\0\0\0\0\0\0";
    assert_eq!(user(b'g', Roles(9)).acting_for(name_with_space, None), None, "an invalid user name");
}

#[test]
fn credentials_are_hidden_and_bound_to_the_key_and_the_challenge() {
    let (credentials, nonce) = ([[1; 32]; 2], [2; 32]);
    let mut sealed = SealedCredentials::seal(&credentials, b"key", &nonce);
    assert_eq!(sealed.open(b"key", &nonce), Some(credentials.to_vec()));
    assert!(sealed.list[0] != sealed.list[1] && !sealed.list.contains(&credentials[0]));
    assert_eq!((sealed.open(b"other key", &nonce), sealed.open(b"key", &[3; 32])), (None, None));
    sealed.list[1][31] ^= 1;
    assert_eq!(sealed.open(b"key", &nonce), None);
}

#[test]
fn a_claim_round_trips_and_invalid_ones_are_refused() {
    let on_behalf_of = user(b'a', Roles(1)).name;
    let old = ClaimFields { name: Some(name("Zürich")), yields: true, on_behalf_of, ..ClaimFields::default() };
    let fields = ClaimFields { tenant: Some(name("a key")), tag: [9; 16], last_event: Some(7), ..old };
    let mut bytes = [0; CLAIM_BYTES];
    assert_eq!(fields.write(&mut bytes), CLAIM_BYTES);
    assert_eq!(ClaimFields::read(&bytes), Some(fields));
    assert_eq!(ClaimFields::read(&bytes[..CLAIM_BYTES - 1]), None);
    assert_eq!(ClaimFields::find_in(&bytes), bytes);
    assert_eq!(ClaimFields::find_in(&[0; 3]), [0_u8; 0], "a message is padded");
    assert_eq!(ClaimFields::read(&[]), Some(ClaimFields::default()));
    bytes[0] = 181; // the block length in schema version 6
    assert_eq!(ClaimFields::read(ClaimFields::find_in(&bytes)), Some(fields));
    bytes[0] = 81; // the block length in schema version 5
    assert_eq!(ClaimFields::read(ClaimFields::find_in(&bytes)), Some(old));
    assert!(is_text(&name("")) && is_text(&name("a name")));
    for invalid in ["two\nlines", "a\0b"] {
        assert!(!is_text(&name(invalid)), "{invalid:?}");
    }
    assert!(!is_text(&[0xff; 64]));
}
