//! Sequence gaps, duplicates and resends.

use crate::client::Client;

const ORDER: &str = "55=OAK|54=1|60=20261224-10:00:00|40=1";

#[test]
fn early_messages_are_queued_until_the_gap_is_filled() {
    let mut client = Client::logged_on(30);
    client.send("35=1|34=4|112=FOUR");
    client.expect("35=2|34=2|7=2|16=0");
    client.send("35=1|34=5|112=FIVE");
    client.send("35=1|34=2|43=Y|122=NOW|112=TWO");
    client.expect("35=0|34=3|112=TWO");
    client.send("35=4|34=3|43=Y|122=NOW|36=4|123=Y");
    client.expect("35=0|34=4|112=FOUR");
    client.expect("35=0|34=5|112=FIVE");
    client.send("35=1|34=4|43=Y|122=NOW|112=FOUR");
    client.expect_silence_for(1);
}

#[test]
fn both_sides_may_request_a_resend_at_the_same_time() {
    let mut client = Client::logged_on(30);
    client.send(&format!("35=D|34=2|11=A1|{ORDER}"));
    client.expect("35=D|34=2|11=A1|40=1|54=1|55=OAK|60=20261224-10:00:00");
    client.send("35=2|34=5|7=2|16=2");
    client.expect("35=D|34=2|43=Y|122|11=A1|40=1|54=1|55=OAK|60=20261224-10:00:00");
    client.expect("35=2|34=3|7=3|16=0");
    client.send("35=4|34=3|43=Y|122=NOW|36=5|123=Y");
    client.send("35=1|34=6|112=SIX");
    client.expect("35=0|34=4|112=SIX");
}

#[test]
fn a_gap_in_a_resend_is_requested_too() {
    let mut client = Client::logged_on(30);
    client.send("35=0|34=9");
    client.expect("35=2|34=2|7=2|16=0");
    client.send("35=0|34=2|43=Y|122=NOW");
    client.send("35=0|34=4|43=Y|122=NOW");
    client.expect("35=2|34=3|7=3|16=0");
    client.send("35=0|34=5|43=Y|122=NOW");
    client.expect_silence_for(1);
}

#[test]
fn a_client_that_ignores_a_resend_request_is_logged_out() {
    let mut client = Client::logged_on(0);
    client.send("35=0|34=9");
    client.expect("35=2|34=2|7=2|16=0");
    client.expect_silence_for(59);
    client.expect("35=5|34=3|58=Timed out waiting for the resend from MsgSeqNum (34) 2");
    client.assert_disconnected();
}

#[test]
fn a_message_that_is_still_too_long_when_it_is_resent_gets_a_logout() {
    let (mut client, text) = (Client::logged_on(30), "x".repeat(70_000));
    client.send(&format!("35=3|34=2|45=1|58={text}"));
    client.send("35=0|34=3");
    client.expect("35=2|34=2|7=2|16=0");
    client.send(&format!("35=3|34=2|43=Y|122=NOW|45=1|58={text}"));
    client.expect("35=5|34=3|58=BodyLength (9) exceeds 65536; replace that message with a gap fill");
}

#[test]
fn an_early_message_may_wait_longer_than_the_sending_time_tolerance() {
    let mut client = Client::logged_on(0);
    client.send("35=1|34=6|112=SIX");
    client.expect("35=2|34=2|7=2|16=0");
    for number in 2..6 {
        client.expect_silence_for(40);
        client.send(&format!("35=0|34={number}|43=Y|122=NOW"));
    }
    client.expect("35=0|34=3|112=SIX");
}

#[test]
fn a_sequence_reset_discards_queued_messages() {
    let mut client = Client::logged_on(30);
    client.send("35=1|34=5|112=OLD");
    client.expect("35=2|34=2|7=2|16=0");
    client.send("35=4|34=6|36=4");
    client.send("35=1|34=4|112=FOUR");
    client.expect("35=0|34=3|112=FOUR");
    client.send("35=1|34=5|112=NEW");
    client.expect("35=0|34=4|112=NEW");
}

#[test]
fn a_gap_fill_needs_no_orig_sending_time() {
    let mut client = Client::logged_on(30);
    client.send("35=4|34=2|43=Y|36=7|123=Y");
    client.send("35=1|34=7|112=SEVEN");
    client.expect("35=0|34=2|112=SEVEN");
}

#[test]
fn sequence_numbers_are_limited_to_63_bits() {
    let mut client = Client::logged_on(30);
    client.send("35=4|34=2|36=9223372036854775808");
    client.expect("35=3|34=2|45=2|58=Value is incorrect (out of range) for this tag|372=4|373=5");
    client.send("35=4|34=2|36=9223372036854775807");
    client.send("35=1|34=9223372036854775807|112=LAST");
    client.expect("35=0|34=3|112=LAST");
    client.send("35=0|34=9223372036854775808");
    client.expect("35=5|34=4|58=MsgSeqNum (34) is missing or not a number");
}

#[test]
fn a_range_that_ends_before_it_begins_is_rejected() {
    let mut client = Client::logged_on(30);
    client.send("35=2|34=2|7=5|16=3");
    client.expect("35=3|34=2|45=2|58=Value is incorrect (out of range) for this tag|371=16|372=2|373=5");
    client.send("35=2|34=3|7=0|16=1");
    client.expect("35=4|34=1|43=Y|122|36=2|123=Y");
}

#[test]
fn a_reject_never_gets_a_response() {
    let mut client = Client::logged_on(30);
    client.send("35=3|34=2|58=no number is named");
    client.send("35=j|34=3|45=1|372=8|380=3");
    client.expect_silence_for(1);
    client.send("35=1|34=4|112=STILL THERE");
    client.expect("35=0|34=2|112=STILL THERE");
}

#[test]
fn a_message_with_hops_is_accepted() {
    let mut client = Client::logged_on(30);
    client.send("35=1|627=2|628=HUB|629=20261224-10:00:00|628=BROKER|34=2|112=VIA");
    client.expect("35=0|34=2|112=VIA");
}
