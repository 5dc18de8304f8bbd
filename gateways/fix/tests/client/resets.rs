//! No report is lost over a sequence reset, and none that the firm has confirmed is repeated.

use crate::firm::{Firm, GATEWAYS, Gateway, RESET, RESUME, Received, SECOND_NS, kinds, values};
use fix::session::OutboundMessage;
use fix::trading::commands::encode_message;

/// A report without the fields that differ in a copy or a resend.
fn content(report: &Received) -> Received {
    let mut content = report.clone();
    content.retain(|tag, _| ![9, 10, 34, 43, 52, 97, 122].contains(tag));
    content
}

/// The `ClOrdID`s of the reports that follow a logon with a reset.
fn carried_over(firm: &mut Firm, gateway: Gateway) -> String {
    firm.reconnect(gateway);
    let messages = firm.request("A", RESET);
    assert_eq!(values(&messages[..1], 141), "Y");
    assert!(messages[1..].iter().all(|report| report[&97] == "Y" && !report.contains_key(&43)), "{messages:?}");
    values(&messages, 11)
}

/// Returns a firm whose order, with the `ClOrdID` "rests", was filled after it logged out.
fn filled_while_offline() -> Firm {
    let mut firm = Firm::logged_on();
    firm.buy("rests");
    assert_eq!(kinds(&firm.request("5", "")), "5");
    firm.node.sell_as_operator();
    firm
}

/// Logs a message the way an older gateway did, without a receipt.
fn log_without_receipt(firm: &mut Firm, kind: &str, fields: &str) {
    let (kind, fields, mut command) = (kind.as_bytes(), fields.as_bytes(), Vec::new());
    encode_message(&OutboundMessage { kind, route: &[], fields, resets_sequence: false }, firm.next_out, &mut command);
    firm.node.execute(&command);
}

#[test]
fn an_unconfirmed_report_is_repeated_unchanged_except_for_poss_resend() {
    for gateway in GATEWAYS {
        let mut firm = Firm::logged_on();
        let report = firm.buy("a");
        firm.request("H", "11=a|54=1|55=OAK");
        firm.reconnect(gateway);
        let messages = firm.request("A", RESET);
        assert_eq!((kinds(&messages), values(&messages, 34)), ("A 8".into(), "1 2".into()));
        assert_eq!((content(&messages[1]), &messages[1][&97][..]), (content(&report), "Y"));

        firm.reconnect(Gateway::Restarted);
        firm.request("A", RESUME);
        let resent = firm.request("2", "7=2|16=2");
        assert_eq!((content(&resent[0]), values(&resent, 97)), (content(&report), "Y".into()));
        assert_eq!(resent[0][&122], messages[1][&52]);
    }
}

#[test]
fn a_fill_while_the_firm_is_offline_survives_every_reset_until_it_is_confirmed() {
    for gateway in GATEWAYS {
        let mut firm = filled_while_offline();
        for _ in 0..3 {
            assert_eq!(carried_over(&mut firm, gateway), "rests");
        }
        firm.request("5", "");
        assert_eq!(carried_over(&mut firm, gateway), "");
    }
}

#[test]
fn a_fill_before_the_first_logon_of_the_day_precedes_the_reports_of_that_day() {
    for gateway in GATEWAYS {
        let mut firm = filled_while_offline();
        firm.node.now_ns += 3_600 * SECOND_NS;
        (firm.profile.day_began_ns, firm.next_out) = (firm.node.now_ns - 100 * SECOND_NS, 1);
        firm.reconnect(gateway);
        assert_eq!(kinds(&firm.request("A", "98=1|108=30")), "5", "a refused logon begins the day");
        (firm.profile.day_began_ns, firm.next_out) = (0, 1);
        firm.reconnect(gateway);
        firm.send("A", RESUME);
        firm.send_order("today", 1);
        let messages = firm.read();
        assert_eq!((values(&messages, 11), values(&messages, 150)), ("rests today".into(), "F 0".into()));
    }
}

#[test]
fn a_reset_within_a_session_carries_the_reports_that_were_in_flight() {
    let mut firm = Firm::logged_on();
    firm.send_order("in flight", 1);
    let messages = firm.request("A", RESET);
    assert_eq!((kinds(&messages), values(&messages, 34)), ("8 A 8".into(), "2 1 2".into()));
}

#[test]
fn a_completed_logout_confirms_the_reports_whichever_side_begins_it() {
    for (gateway, is_by_gateway) in GATEWAYS.into_iter().flat_map(|gateway| [(gateway, false), (gateway, true)]) {
        let mut firm = Firm::logged_on();
        firm.buy("a");
        if is_by_gateway {
            firm.client.log_out("closed", &firm.node.instruments, firm.node.now_ns);
            assert_eq!(kinds(&firm.read()), "5");
        }
        assert_eq!(kinds(&firm.request("5", "")), if is_by_gateway { "" } else { "5" });
        assert_eq!(carried_over(&mut firm, gateway), "");
    }
}

#[test]
fn a_logout_that_is_not_completed_confirms_nothing() {
    let log_out = |firm: &mut Firm| firm.client.log_out("closed", &firm.node.instruments, firm.node.now_ns);
    let failures: [&dyn Fn(&mut Firm); 4] = [
        &|firm| log_out(firm),
        &|firm| {
            log_out(firm);
            assert_eq!(kinds(&firm.wait(3)), "5", "nothing follows a Logout");
        },
        &|firm| {
            log_out(firm);
            firm.request("2", "7=2|16=0");
            firm.request("5", "");
        },
        &|firm| {
            firm.send("5", "");
            firm.deliver();
        },
    ];
    for gateway in GATEWAYS {
        for fail in failures {
            let mut firm = Firm::logged_on();
            firm.buy("a");
            fail(&mut firm);
            assert_eq!(carried_over(&mut firm, gateway), "a");
        }
    }
}

#[test]
fn an_answered_test_request_confirms_the_reports_before_it() {
    for gateway in GATEWAYS {
        let mut firm = Firm::logged_on();
        firm.buy("a");
        let test_request = firm.wait(31);
        assert_eq!(kinds(&test_request), "1", "it replaces a heartbeat");
        firm.request("0", &format!("112={}", test_request[0][&112]));
        assert_eq!(kinds(&firm.wait(31)), "0");
        firm.buy("b");
        assert_eq!(carried_over(&mut firm, gateway), "b");
    }
}

#[test]
fn a_report_that_was_never_sent_is_confirmed_only_after_a_resend() {
    for (gateway, requests_resend) in GATEWAYS.into_iter().flat_map(|gateway| [(gateway, false), (gateway, true)]) {
        let mut firm = filled_while_offline();
        firm.reconnect(gateway);
        firm.request("A", RESUME);
        if requests_resend {
            assert_eq!(values(&firm.request("2", "7=4|16=0"), 150), "F");
        }
        firm.request("5", "");
        assert_eq!(carried_over(&mut firm, gateway), if requests_resend { "" } else { "rests" });
    }
}

#[test]
fn a_restarted_gateway_completes_an_interrupted_carry_over() {
    let mut firm = Firm::logged_on();
    let ids: Vec<_> = (0..5_000).map(|id| format!("o{id}")).collect();
    for id in &ids {
        firm.buy(id);
    }
    firm.reconnect(Gateway::Same);
    firm.commands_left = 2_500;
    firm.request("A", RESET);
    firm.replace_connection(Gateway::Restarted);
    firm.request("A", RESUME);
    assert_eq!(values(&firm.request("2", "7=1|16=0"), 11), ids.join(" "));
}

#[test]
fn in_a_journal_without_receipts_a_logout_confirms_what_precedes_it() {
    let mut firm = Firm::logged_on();
    firm.buy("rests");
    log_without_receipt(&mut firm, "5", "");
    firm.node.sell_as_operator();
    firm.replace_connection(Gateway::Restarted);
    assert_eq!(values(&firm.request("A", RESET), 150), "F");
}

#[test]
fn a_logout_with_an_error_text_or_after_an_unanswered_test_request_confirms_nothing() {
    let failures: [&dyn Fn(&mut Firm); 3] = [
        &|firm| assert_eq!(kinds(&firm.request("5", "58=heartbeat timeout")), "5"),
        &|firm| {
            assert_eq!(kinds(&firm.wait(31)), "1");
            assert_eq!(kinds(&firm.request("5", "")), "5");
        },
        &|firm| {
            firm.client.log_out("closed", &firm.node.instruments, firm.node.now_ns);
            assert_eq!(kinds(&firm.read()), "5");
            assert_eq!(kinds(&firm.request("5", "58=heartbeat timeout")), "");
        },
    ];
    for gateway in GATEWAYS {
        for fail in failures {
            let mut firm = Firm::logged_on();
            firm.buy("a");
            fail(&mut firm);
            assert_eq!(carried_over(&mut firm, gateway), "a");
        }
    }
}

#[test]
fn a_logout_that_overtakes_the_carry_over_confirms_nothing() {
    for gateway in GATEWAYS {
        let mut firm = Firm::logged_on();
        firm.buy("a");
        firm.reconnect(Gateway::Same);
        firm.send("A", RESET);
        firm.deliver();
        firm.client.log_out("closed", &firm.node.instruments, firm.node.now_ns);
        assert_eq!(kinds(&firm.read()), "A 5");
        firm.request("5", "");
        assert_eq!(carried_over(&mut firm, gateway), "a");
    }
}

#[test]
fn in_a_journal_without_receipts_a_logout_that_the_gateway_began_confirms_nothing() {
    let endings: [&[(&str, &str)]; 2] =
        [&[("5", "58=MsgSeqNum too low\x01")], &[("3", "45=3\x01373=10\x01"), ("5", "")]];
    for ending in endings {
        let mut firm = Firm::logged_on();
        firm.buy("rests");
        firm.node.sell_as_operator();
        for (kind, fields) in ending {
            log_without_receipt(&mut firm, kind, fields);
        }
        firm.replace_connection(Gateway::Restarted);
        assert_eq!(values(&firm.request("A", RESET), 150), "0 F");
    }
}

#[test]
fn copies_keep_the_order_of_their_originals_when_resets_interrupt_the_carry_over() {
    for gateway in GATEWAYS {
        let mut firm = Firm::logged_on();
        let mut ids: Vec<_> = (0..3_000).map(|id| format!("o{id}")).collect();
        for id in &ids {
            firm.buy(id);
        }
        for commands in [2_500, 10] {
            firm.replace_connection(gateway);
            firm.commands_left = commands;
            firm.request("A", RESET);
        }
        firm.node.sell_as_operator();
        ids.push("o0".into());
        firm.replace_connection(gateway);
        assert_eq!(values(&firm.request("A", RESET), 11), ids.join(" "));
        assert_eq!(values(&firm.request("A", RESET), 11), ids.join(" "), "a reset within the session");
        firm.request("5", "");
        assert_eq!(carried_over(&mut firm, gateway), "");
    }
}

#[test]
fn copies_after_the_last_receipt_are_carried_over_again_by_later_resets() {
    for gateway in GATEWAYS {
        let mut firm = Firm::logged_on();
        for id in ["a", "b", "c"] {
            firm.buy(id);
        }
        firm.reconnect(Gateway::Same);
        firm.commands_left = 3; // the logon and two copies, of which the second is not sent
        assert_eq!(values(&firm.request("A", RESET), 11), "a");
        firm.replace_connection(Gateway::Same);
        assert_eq!(values(&firm.request("A", RESUME), 11), "c");
        firm.request("5", "");
        for _ in 0..2 {
            assert_eq!(carried_over(&mut firm, gateway), "b c");
        }
    }
}
