//! An operator sets a session's sequence numbers.

use crate::firm::{Firm, GATEWAYS, Gateway, RESET, RESUME, kinds, values};
use fix::client::Renumbering;

fn renumber(firm: &mut Firm, next_in: Option<u64>, next_out: Option<u64>, is_stale: bool) {
    firm.close();
    for command in (Renumbering { next_in, next_out }).commands(firm.node.next_in(), is_stale) {
        firm.node.execute(&command);
    }
    firm.next_out = next_in.unwrap_or(firm.next_out);
}

#[test]
fn the_session_continues_at_the_new_numbers_with_its_unconfirmed_reports() {
    for gateway in GATEWAYS {
        for (next_in, next_out) in [(Some(1), Some(1)), (Some(70), Some(500)), (None, Some(2)), (Some(70), None)] {
            let mut firm = Firm::logged_on();
            firm.buy("unconfirmed");
            renumber(&mut firm, next_in, next_out, false);
            firm.replace_connection(gateway);
            let first = next_out.unwrap_or(3);
            let messages = firm.request("A", RESUME);
            assert_eq!([35, 97, 34].map(|tag| values(&messages, tag)), ["A 8", "Y", &format!("{first} {}", first + 1)]);
            let resent = firm.request("2", "7=1|16=0");
            assert_eq!([35, 36].map(|tag| values(&resent, tag)), ["4 8", &(first + 1).to_string()]);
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
