//! An operator sets a session's sequence numbers.

use crate::firm::{Firm, GATEWAYS, Gateway, RESET, RESUME, Received, SECOND_NS, kinds, values};
use fix::client::Renumbering;

pub fn renumber(firm: &mut Firm, next_in: Option<u64>, next_out: Option<u64>, is_stale: bool) {
    firm.close();
    for command in (Renumbering { next_in, next_out }).commands(firm.node.next_in(), is_stale) {
        firm.node.execute(&command);
    }
    firm.next_out = next_in.unwrap_or(firm.next_out);
}

/// Requests all messages again, checks that they leave no gap, and returns the reports among them.
fn resent_reports(firm: &mut Firm) -> Vec<Received> {
    let (mut messages, mut next) = (firm.request("2", "7=1|16=0"), 1);
    for message in &messages {
        assert_eq!(message[&34], next.to_string());
        next = message.get(&36).map_or(next + 1, |number| number.parse().expect("a number"));
    }
    assert_eq!(values(&firm.request("1", "112=next"), 34), next.to_string());
    messages.retain(|message| message[&35] == "8");
    messages
}

#[test]
fn the_session_continues_at_the_new_numbers_with_its_unconfirmed_reports() {
    for gateway in GATEWAYS {
        for (next_in, first, reports) in [(Some(1), 1, "2"), (Some(70), 500, "2 501"), (None, 2, "3")] {
            let mut firm = Firm::logged_on();
            firm.buy("unconfirmed");
            renumber(&mut firm, next_in, Some(first), false);
            firm.replace_connection(gateway);
            let messages = firm.request("A", RESUME);
            assert_eq!([35, 97, 34].map(|tag| values(&messages, tag)), ["A 8", "Y", &format!("{first} {}", first + 1)]);
            assert_eq!(values(&resent_reports(&mut firm), 34), reports);
            assert_eq!(values(&firm.request("2", "7=1|16=1"), 36), "2");
            assert_eq!(firm.request("A", RESET)[0][&34], "1");
        }
    }
}

#[test]
fn a_fill_before_the_next_logon_takes_the_new_number() {
    for (gateway, next_out) in GATEWAYS.into_iter().flat_map(|gateway| [(gateway, 1), (gateway, 500)]) {
        let mut firm = Firm::logged_on();
        firm.buy("rests");
        firm.request("5", "");
        renumber(&mut firm, Some(1), Some(next_out), false);
        firm.node.sell_as_operator();
        firm.replace_connection(gateway);
        let messages = firm.request("A", &format!("{RESUME}|789={next_out}"));
        assert_eq!([kinds(&messages), values(&messages, 150)], ["A 8 4", "F"]);
        assert_eq!(messages[1][&34], next_out.to_string());
    }
}

#[test]
fn the_restore_notice_is_still_sent_after_a_renumbering() {
    let mut firm = Firm::logged_on();
    renumber(&mut firm, Some(9), Some(9), true);
    firm.replace_connection(Gateway::Restarted);
    assert_eq!(values(&firm.request("A", RESUME), 148), "Venue restored");
}

#[test]
fn setting_the_inbound_number_leaves_the_outbound_messages_alone() {
    for gateway in GATEWAYS {
        let mut firm = Firm::logged_on();
        firm.buy("a");
        firm.buy("b");
        for next_in in [70, 1] {
            firm.close();
            firm.node.sell_as_operator();
            firm.replace_connection(gateway);
            renumber(&mut firm, Some(next_in), None, false);
            firm.replace_connection(gateway);
        }
        assert_eq!(values(&firm.request("A", RESUME), 34), "6", "nothing is carried over");
        let resent = resent_reports(&mut firm);
        assert_eq!([34, 11, 150].map(|tag| values(&resent, tag)), ["2 3 4 5", "a b a b", "0 0 F F"]);
        assert_eq!(values(&firm.request("H", "11=a|54=1|55=OAK"), 39), "2");
        firm.request("5", "");
        firm.reconnect(gateway);
        assert_eq!(kinds(&firm.request("A", RESET)), "A", "the resent fills are confirmed");
        assert!(resent_reports(&mut firm).is_empty());
    }
}

/// The order of [`Firm::buy`], resent with this OrigSendingTime (122).
fn poss_dup(time: &str) -> String {
    format!("43=Y|122=20270115-{time}|11=a|38=1|40=2|44=1|54=1|55=OAK|59=1|60=20270115-08:00:00")
}

#[test]
fn setting_the_outbound_number_leaves_the_inbound_messages_alone() {
    for gateway in GATEWAYS {
        let mut firm = Firm::logged_on();
        firm.wait(2);
        renumber(&mut firm, None, Some(500), false);
        firm.replace_connection(gateway);
        firm.next_out = 3;
        assert_eq!(kinds(&firm.request("A", RESUME)), "A 2");
        firm.next_out = 2;
        assert_eq!(values(&firm.request("D", &poss_dup("08:00:01")), 150), "0", "the lost order is entered");
    }
}

#[test]
fn lowering_the_inbound_number_repeats_no_order_of_a_firm_whose_clock_is_ahead() {
    for (first_sent, expected) in [("08:01:00", "j|"), ("08:01:02.000", "8|I")] {
        let mut firm = Firm::logged_on();
        firm.clock_ahead_ns = 60 * SECOND_NS;
        firm.buy("a");
        firm.node.sell_as_operator();
        firm.wait(2);
        renumber(&mut firm, Some(2), None, false);
        firm.replace_connection(Gateway::Restarted);
        firm.next_out = 3;
        firm.request("A", RESUME);
        firm.next_out = 2;
        let response = firm.request("D", &poss_dup(first_sent));
        assert_eq!([35, 150].map(|tag| values(&response, tag)).join("|"), expected);
    }
}
