//! A session belongs to its user, and may send only the commands that the user's roles allow.

use crate::harness::{CONNECTION, TestSequencer, command, new_order};
use engine::event::{Event, RejectReason};
use engine::logic::{HALTS, LOGIC_VERSION_MIN};
use engine::{LOGIC_VERSION, message};
use messages::durability::Durability::Fsync;
use messages::refusal_reason::RefusalReason;
use messages::{define_instrument_codec, mass_cancel_codec, new_order_codec, roles::Roles, set_halt_codec};
use sequencer::ingress::intake::Claim;
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use sequencer::session::users::{ALL_ROLES, OPERATOR, User, is_allowed};

const TRADE: Roles = Roles(1);
const ADMINISTER: Roles = Roles(2);
const TREASURY: Roles = Roles(32);

fn user_claim(letter: u8, session: u32, roles: Roles) -> Claim {
    let mut name = [0; 16];
    name[0] = letter;
    Claim { session, user: User { name, roles }, ..Claim::default() }
}

fn define_instrument() -> Vec<u8> {
    let header = message::header(define_instrument_codec::SBE_BLOCK_LENGTH, define_instrument_codec::SBE_TEMPLATE_ID);
    let one = [1, 0, 0, 0, 0, 0, 0, 0, 0]; // the decimal 1: mantissa and exponent
    [header.as_slice(), &1_u32.to_le_bytes(), b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0", &one, &one].concat()
}

fn reasons(node: &TestSequencer) -> Vec<Option<(u16, RejectReason)>> {
    let rejection = |event: &Event| match event {
        Event::Rejected(rejected) => Some((rejected.template, rejected.reason)),
        _ => None,
    };
    node.executed.0.iter().flat_map(|(_, _, events)| events.iter().map(rejection)).collect()
}

#[test]
fn a_command_without_the_required_role_is_rejected_with_its_template() {
    let mut node = TestSequencer::new(Fsync);
    let trader = node.sequencer.open_session(user_claim(b'a', 0, TRADE), CONNECTION).expect("a new session");
    node.send(&command(trader, 1, &define_instrument()));
    node.send(&command(trader, 2, &[1]));
    let administrator =
        node.sequencer.open_session(user_claim(b'b', 0, ADMINISTER), CONNECTION).expect("a new session");
    node.send(&command(administrator, 1, &define_instrument()));
    node.send(&command(administrator, 2, &new_order(1)));
    let mass_cancel = message::header(mass_cancel_codec::SBE_BLOCK_LENGTH, mass_cancel_codec::SBE_TEMPLATE_ID);
    node.send(&command(
        administrator,
        3,
        &[mass_cancel.as_slice(), &[0; mass_cancel_codec::SBE_BLOCK_LENGTH as usize]].concat(),
    ));
    node.send(&command(trader, 3, &new_order(1)));
    node.settle();
    let denied = |template| Some((template, RejectReason::NotAllowed));
    let expected = [
        denied(define_instrument_codec::SBE_TEMPLATE_ID),
        Some((0, RejectReason::Malformed)),
        None,
        denied(new_order_codec::SBE_TEMPLATE_ID),
        denied(mass_cancel_codec::SBE_TEMPLATE_ID),
        None,
    ];
    assert_eq!(reasons(&node), expected);
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
}

#[test]
fn every_command_of_the_engine_needs_a_role() {
    for logic_version in LOGIC_VERSION_MIN..=LOGIC_VERSION {
        let known = |template: u16| {
            let bytes = [message::header(0, template).as_slice(), &[0; 8]].concat();
            !matches!(engine::decode(&bytes, logic_version), Err(refusal) if refusal.reason == RejectReason::UnknownCommand)
        };
        let commands: Vec<u16> = (0..=u16::MAX).filter(|&template| known(template)).collect();
        assert!(commands.len() >= 6);
        for template in commands {
            assert!(!is_allowed(Roles(0), template, logic_version), "{template}");
            let allowed = [TRADE, ADMINISTER, TREASURY].map(|roles| is_allowed(roles, template, logic_version));
            if template == messages::name_account_codec::SBE_TEMPLATE_ID {
                assert_eq!(allowed, [false, true, true], "both limits and balances go by an account's number");
                continue;
            }
            if template == messages::list_client_codec::SBE_TEMPLATE_ID {
                assert_eq!(allowed, [false; 3], "only a gateway lists its clients");
                continue;
            }
            assert_eq!(allowed.into_iter().filter(|allowed| *allowed).count(), 1, "{template}");
            assert_eq!(
                allowed[2],
                matches!(template, 163..=166 | 170..=172),
                "only transfers and customers need the treasury role"
            );
        }
    }
    assert!(is_allowed(Roles(0), set_halt_codec::SBE_TEMPLATE_ID, HALTS - 1), "the engine refuses it");
}

#[test]
fn only_the_owner_and_the_operator_may_log_on_to_a_session_even_after_a_restart() {
    let mut node = TestSequencer::new(Fsync);
    let first = node.sequencer.open_session(user_claim(b'a', 0, TRADE), CONNECTION).expect("a new session").session;
    for round in 0..2 {
        let other_user = node.sequencer.open_session(user_claim(b'b', first, ALL_ROLES), CONNECTION + 1);
        assert_eq!(other_user, Err(RefusalReason::AnotherUsers), "round {round}");
        node.sequencer.open_session(user_claim(b'a', first, TRADE), CONNECTION).expect("the owner's session");
        node.settle();
        node = node.restarted(Fsync);
    }
    let claim = Claim { session: first, ..Claim::default() };
    assert_eq!(claim.user.name, OPERATOR);
    let operator = node.sequencer.open_session(claim, CONNECTION).expect("the operator may take any session");
    node.send(&command(operator, 1, &define_instrument()));
    node.settle();
    assert_eq!(reasons(&node), [None]);
    let mut node = node.restarted(Fsync);
    node.sequencer.open_session(user_claim(b'a', first, TRADE), CONNECTION).expect("still the owner's session");
}

#[test]
fn open_session_decodes_to_the_operator_in_schema_0_and_to_none_if_truncated() {
    let open_session_body = |version: u8, length: u8| {
        let header = [length, 0, 30, 0, 0xb5, 0x14, version, 0]; // block length, template, schema id, version
        [header.as_slice(), &vec![0; usize::from(length)]].concat()
    };
    assert_eq!(User::from_open_session(&open_session_body(0, 16)), Some(User::default()));
    assert_eq!(User::from_open_session(&open_session_body(1, 16)), None);
    assert_eq!(User::from_open_session(&open_session_body(1, 33)[..MESSAGE_HEADER_BYTES + 32]), None);
    assert_eq!(User::from_open_session(&open_session_body(1, 33)), Some(User { name: OPERATOR, roles: Roles(0) }));
}

#[test]
fn cancels_and_replaces_by_order_id_need_the_trade_role() {
    use messages::{cancel_order_extended_codec, replace_order_extended_codec};
    for template in [cancel_order_extended_codec::SBE_TEMPLATE_ID, replace_order_extended_codec::SBE_TEMPLATE_ID] {
        assert!(is_allowed(TRADE, template, engine::LOGIC_VERSION));
        assert!(!is_allowed(ADMINISTER, template, engine::LOGIC_VERSION));
    }
}
