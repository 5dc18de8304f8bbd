//! A session continues from a checkpoint, even when the recorder has deleted the events before it.

use crate::firm::{Firm, GATEWAYS, Gateway, RESET, RESUME, kinds, values};
use fix::client::annotation::Annotation;
use fix::client::{Client, Renumbering, SessionState};
use fix::session::OutboundMessage;
use fix::trading::execution::Version;
use recorder::gateway_state::GatewayState;

const TIME: &str = "60=20270115-08:00:00";

/// Logs a request on behalf of HUB as older gateways did, with numeric ids that do not depend on the firm.
fn request_with_shared_id(firm: &mut Firm, kind: &str, fields: &str) {
    firm.read();
    firm.send(kind, &format!("128=HUB|{fields}"));
    firm.deliver();
    let mut command = firm.client.command().expect("a command").to_vec();
    let route = command.windows(7).position(|field| field == b"115=HUB").expect("the route");
    command[route..route + 3].copy_from_slice(b"128");
    firm.node.execute(&command);
    firm.client.command_sent();
    firm.read();
}

/// A firm with a partly filled and replaced order, a filled one, a cancelled one and a rejected one.
fn varied_orders() -> Firm {
    let mut firm = Firm::logged_on_under(8);
    firm.buy("filled");
    firm.node.sell_as_operator();
    request_with_shared_id(&mut firm, "D", &format!("1=7|11=first|38=5|40=2|44=1.5|54=1|55=OAK|59=1|111=2|{TIME}"));
    firm.node.sell_as_operator();
    request_with_shared_id(&mut firm, "G", &format!("11=second|41=first|38=6|40=2|44=1.25|54=1|55=OAK|{TIME}"));
    firm.buy("cancelled");
    firm.request("F", &format!("11=off|41=cancelled|54=1|55=OAK|{TIME}"));
    assert_eq!(values(&firm.request("D", &format!("11=rejected|38=0|40=2|44=1|54=1|55=OAK|{TIME}")), 39), "8");
    firm
}

/// Checks that the firm's checkpoint equals a golden file, which is in hex. Never regenerate these files.
fn check_golden(firm: &Firm, file: &str) -> SessionState {
    let golden = std::fs::read_to_string(format!("{}/tests/client/{file}", env!("CARGO_MANIFEST_DIR"))).expect(file);
    let stored = firm.node.checkpoint(firm.node.last_event());
    let hex: Vec<_> = stored.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hex.concat(), golden.split_whitespace().collect::<String>());
    assert!((0..stored.len()).all(|length| SessionState::read(&stored[..length], 0).is_none()));
    (0..=firm.node.last_event()).for_each(|last| firm.node.check_checkpoint(last, Version::Fix44));
    SessionState::read(&stored, 0).expect("a checkpoint")
}

#[test]
fn a_stored_checkpoint_stays_readable() {
    check_golden(&varied_orders(), "checkpoint_1.txt");
}

#[test]
fn a_stored_checkpoint_with_every_optional_section_stays_readable() {
    let mut firm = Firm::logged_on_under(8);
    firm.profile.options.has_microseconds = true;
    firm.reconnect(Gateway::Restarted);
    firm.request("A", RESUME);
    firm.request("D", &format!("11=a|1=FUND|38=9|40=2|44=1|54=5|55=OAK|{TIME}|526=b|453=1|448=X|452=3"));
    firm.close();
    let heartbeat = OutboundMessage { kind: b"0", route: &[], fields: &[], resets_sequence: false };
    for annotation in [Annotation::DropCopy { session: 7, event: 300 }, Annotation::NewestSession(9)] {
        let mut command = Vec::new();
        annotation.write(&heartbeat, firm.node.next_in(), &mut command);
        firm.node.execute(&command);
    }
    for command in (Renumbering { next_in: None, next_out: Some(500) }).commands(firm.node.next_in(), false) {
        firm.node.execute(command.strip_suffix(b"20007=O\x01").expect("the field that older gateways lack"));
    }
    let state = check_golden(&firm, "checkpoint_sections.txt");
    assert_eq!(
        (state.next_number(), state.copies.position(7), state.copies.newest_session()),
        (500, Some(300), Some(9))
    );
}

#[test]
fn a_stored_checkpoint_with_fee_currencies_stays_readable() {
    assert!(check_golden(&Firm::logged_on(), "checkpoint_currency.txt").orders().format.has_fee_currency());
}

#[test]
fn a_logon_and_a_resend_read_no_more_than_the_events_after_a_checkpoint() {
    let mut firm = Firm::logged_on();
    let reports: Vec<_> = (0..5_500).map(|id| firm.buy(&format!("o{id}"))).collect();
    firm.reconnect(Gateway::Restarted);
    assert_eq!((kinds(&firm.request("A", RESUME)), firm.node.events_read), ("A".into(), 501));
    let resent = firm.request("2", "7=4200|16=4200");
    assert_eq!((values(&resent, 17), firm.node.events_read), (reports[4_198][&17].clone(), 501 + 200));
}

#[test]
fn orders_stay_known_after_their_events_are_deleted() {
    let mut firm = varied_orders();
    firm.request("5", "");
    firm.node.truncate();
    firm.reconnect(Gateway::Restarted);
    assert_eq!(kinds(&firm.request("A", RESET)), "A", "every report was confirmed");
    let live = firm.request("AF", "584=all|585=7");
    assert_eq!([11, 14, 6, 151].map(|tag| values(&live, tag)), ["second", "1", "1.5", "5"]);
    let repeated = firm.request("D", &format!("97=Y|11=filled|38=1|40=2|44=1|54=1|55=OAK|{TIME}"));
    assert_eq!([150, 39].map(|tag| values(&repeated, tag)), ["I", "2"], "it must not trade twice");
    firm.node.bust(1);
    firm.node.sell_as_operator();
    let reports = firm.read();
    assert_eq!([150, 11, 128].map(|tag| values(&reports, tag)), ["H F", "filled second", "HUB"]);
}

#[test]
fn deleted_messages_are_gap_filled_and_announced() {
    for (last, expected_kinds, next, text) in [(0, "4 8 4 B", "4 6", "2 to 3"), (2, "4 B", "3", "2 to 2")] {
        let mut firm = Firm::logged_on();
        firm.buy("a");
        firm.buy("b");
        firm.node.truncate();
        firm.buy("c");
        firm.reconnect(Gateway::Restarted);
        firm.request("A", RESUME);
        let messages = firm.request("2", &format!("7=2|16={last}"));
        assert_eq!([35, 36, 148].map(|tag| values(&messages, tag)), [expected_kinds, next, "Messages unavailable"]);
        assert!(messages[0][&34] == "2" && values(&messages, 58).starts_with(&format!("Messages {text} ")));
        assert_eq!(firm.buy("d")[&34], "7");
    }
}

#[test]
fn a_notice_replaces_deleted_reports_after_each_reset_until_it_is_confirmed() {
    let mut firm = Firm::logged_on();
    for id in 0..2_100 {
        firm.buy(&format!("more than a batch {id}"));
    }
    firm.node.truncate();
    firm.buy("kept");
    for gateway in GATEWAYS.into_iter().rev() {
        firm.reconnect(gateway);
        let messages = firm.request("A", RESET);
        assert_eq!([35, 148, 11].map(|tag| values(&messages, tag)), ["A B 8", "Messages unavailable", "kept"]);
    }
    firm.request("5", "");
    firm.reconnect(Gateway::Restarted);
    assert_eq!(kinds(&firm.request("A", RESET)), "A");
}

#[test]
fn deleted_session_messages_cause_no_notice() {
    let mut firm = Firm::logged_on();
    firm.buy("rests");
    firm.request("5", "");
    firm.node.truncate();
    firm.node.sell_as_operator();
    firm.reconnect(Gateway::Restarted);
    assert_eq!(kinds(&firm.request("A", RESUME)), "A");
    assert_eq!(kinds(&firm.request("2", "7=3|16=3")), "4");
    assert_eq!(kinds(&firm.request("A", RESET)), "A 8");
}

#[test]
fn a_session_continues_from_its_live_orders_alone() {
    let mut firm = varied_orders();
    firm.request("A", RESET);
    firm.close();
    let state = SessionState::read(&firm.node.checkpoint(firm.node.last_event()), 0).expect("a checkpoint");
    let live = state.orders().live().map(|order| order.with_id(()));
    let (logon, now_ns) = (firm.node.open(), firm.node.now_ns);
    firm.client = Client::new(&firm.profile, logon, SessionState::new(0), now_ns);
    assert!(firm.client.take_query().is_some() && firm.client.on_events_gone(1).is_ok());
    assert!(firm.client.take_query().is_some());
    let partial = SessionState::resume(logon.next_event, live, 0);
    firm.client.on_checkpoint(logon.next_event - 1, partial, now_ns).expect("the connection continues");
    assert_eq!(values(&firm.request("A", RESUME), 34), (logon.next_event + 1 - logon.sequence_start).to_string());
    firm.node.bust(1);
    let bust = firm.read();
    assert_eq!([150, 19, 14].map(|tag| values(&bust, tag)), ["H", "T1B", "0"]);
    assert_eq!(values(&firm.request("F", &format!("11=end|41=second|54=1|55=OAK|{TIME}")), 39), "4");
}

#[test]
fn a_connection_ends_if_no_checkpoint_replaces_the_deleted_events() {
    let mut firm = varied_orders();
    firm.replace_connection(Gateway::Restarted);
    let (client, last) = (&mut firm.client, firm.node.last_event());
    assert!(client.take_query().is_some() && client.on_events_gone(1).is_ok() && client.take_query().is_some());
    assert!(client.on_checkpoint(last, SessionState::new(0), 0).is_ok() && client.take_query().is_some());
    assert!(client.on_events_gone(1).is_err());
}

#[test]
fn a_stored_checkpoint_of_a_renumbered_session_stays_readable() {
    let mut firm = Firm::logged_on_under(8);
    crate::renumbering::renumber(&mut firm, None, Some(500), false);
    check_golden(&firm, "checkpoint_renumbered.txt");
}

#[test]
fn an_order_from_an_older_gateway_stays_with_its_firm() {
    for gateway in [Gateway::Restarted, Gateway::FromCheckpoint] {
        let mut firm = varied_orders();
        for (kind, ids, expected) in [
            ("F", "115=B|11=x|41=second", "|NONE"),
            ("F", "115=B|11=x|41=second|37=3", "|NONE"),
            ("D", "115=B|11=second", "0|6"),
            ("D", "115=HUB|11=second", "8|3"),
            ("D", "115=HUB|97=Y|11=first", "I|3"),
            ("G", "115=HUB|11=third|41=second", "5|3"),
            ("G", "115=HUB|97=Y|11=third|41=second", "I|3"),
            ("F", "115=HUB|11=x|41=third", "4|3"),
            ("F", "115=B|11=x|41=second", "4|6"),
        ] {
            firm.reconnect(gateway);
            firm.request("A", RESUME);
            let terms = if kind == "F" { "" } else { "38=9|40=2|44=1|" };
            let response = firm.request(kind, &format!("{ids}|{terms}54=1|55=OAK|{TIME}"));
            assert_eq!([150, 37].map(|tag| values(&response, tag)).join("|"), expected, "{kind} {ids}");
        }
    }
}

#[test]
fn a_resent_mass_cancel_is_recognised_by_any_gateway() {
    for gateway in GATEWAYS {
        let mut firm = Firm::logged_on();
        firm.request("q", &format!("11=all|530=7|{TIME}"));
        firm.buy("later");
        firm.reconnect(gateway);
        firm.request("A", RESUME);
        firm.wait(2);
        for flag in ["97=Y", "43=Y|122=20270115-08:00:01"] {
            assert_eq!(kinds(&firm.request("q", &format!("{flag}|11=all|530=7|{TIME}"))), "r");
        }
    }
}

#[test]
fn busts_of_an_order_whose_history_is_lost_leave_no_negative_quantity() {
    let mut firm = Firm::logged_on();
    firm.request("D", &format!("11=a|38=2|40=2|44=1|54=1|55=OAK|{TIME}"));
    (0..2).for_each(|_| firm.node.sell_as_operator());
    let logon = firm.node.open();
    let state = SessionState::resume(logon.next_event, std::iter::empty(), 0);
    firm.client = Client::new(&firm.profile, logon, state, firm.node.now_ns);
    firm.request("A", RESUME);
    (1..=2).for_each(|trade| firm.node.bust(trade));
    assert_eq!(values(&firm.read(), 14), "0 0");
}
