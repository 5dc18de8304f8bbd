//! Logons, resets and logouts.

use crate::client::Client;

#[test]
fn a_client_logs_on_trades_and_logs_out() {
    let mut client = Client::logged_on(30);
    client.send("35=D|34=2|11=A1|55=OAK|54=1|60=20261224-10:00:00|40=1");
    client.expect("35=D|34=2|11=A1|40=1|54=1|55=OAK|60=20261224-10:00:00");
    client.send("35=5|34=3");
    client.expect("35=5|34=3");
    client.assert_disconnected();
}

#[test]
fn a_connection_that_does_not_start_with_a_valid_logon_is_closed_without_a_reply() {
    for first in [
        "35=0|34=1",
        "35=A|34=1|98=0",
        "35=A|34=1|98=0|108=30|49=SOMEBODY",
        "35=A|34=1|98=0|108=30|52=20010101-00:00:00",
        "35=A|34=1|98=0|108=30|52=99991231-00:00:00",
    ] {
        let mut client = Client::new();
        client.send(first);
        client.assert_disconnected();
    }
}

#[test]
fn a_connection_without_a_logon_times_out() {
    let mut client = Client::new();
    client.expect_silence_for(9);
    client.assert_disconnected();
}

#[test]
fn a_logon_with_unsupported_parameters_gets_a_logout_with_the_reason() {
    for (logon, text) in [
        ("34=1|98=1|108=30", "EncryptMethod (98) must be 0"),
        ("34=1|98=0|108=-5", "HeartBtInt (108) must be a non-negative number of seconds"),
        ("34=2|98=0|108=30|141=Y", "MsgSeqNum (34) must be 1 if ResetSeqNumFlag (141) is Y"),
        ("34=0|98=0|108=30", "MsgSeqNum too low, expecting 1 but received 0"),
        ("34=1|98=0|108=30|789=2", "NextExpectedMsgSeqNum too high, expecting 1 but received 2"),
    ] {
        let mut client = Client::new();
        client.send(&format!("35=A|{logon}"));
        client.expect(&format!("35=5|34=1|58={text}"));
        client.assert_disconnected();
    }
}

#[test]
fn missed_messages_are_resent_after_a_reconnect() {
    let mut client = Client::logged_on(30);
    client.send("35=D|34=2|11=A1|55=OAK|54=1|60=20261224-10:00:00|40=1");
    client.reconnect();
    client.send("35=A|34=3|98=0|108=30");
    client.expect("35=A|34=3|98=0|108=30");
    client.send("35=2|34=4|7=2|16=0");
    client.expect("35=D|34=2|43=Y|122|11=A1|40=1|54=1|55=OAK|60=20261224-10:00:00");
    client.expect("35=4|34=3|43=Y|122|36=4|123=Y");
}

#[test]
fn next_expected_msg_seq_num_replaces_resend_requests_on_both_sides() {
    let mut client = Client::logged_on(30);
    client.send("35=D|34=2|11=A1|55=OAK|54=1|60=20261224-10:00:00|40=1");
    client.reconnect();
    client.send("35=A|34=5|98=0|108=30|789=2");
    client.expect("35=A|34=3|98=0|108=30|789=3");
    client.expect("35=D|34=2|43=Y|122|11=A1|40=1|54=1|55=OAK|60=20261224-10:00:00");
    client.expect("35=4|34=3|43=Y|122|36=4|123=Y");
    client.expect_silence_for(1);
    client.send("35=4|34=3|43=Y|122=NOW|36=5|123=Y");
    client.send("35=1|34=6|112=IN TURN");
    client.expect("35=0|34=4|112=IN TURN");
}

#[test]
fn sequence_numbers_can_be_reset_within_a_session() {
    let mut client = Client::logged_on(30);
    client.send("35=0|34=9");
    client.expect("35=2|34=2|7=2|16=0");
    client.send("35=A|34=1|98=0|108=10|141=Y");
    client.expect("35=A|34=1|98=0|108=10|141=Y");
    client.send("35=2|34=2|7=1|16=0");
    client.expect("35=4|34=1|43=Y|122|36=2|123=Y");
    client.expect("35=0|34=2");
}

#[test]
fn an_invalid_logon_does_not_reset_the_sequence_numbers() {
    let mut client = Client::logged_on(30);
    client.send("35=A|34=1|98=0|108=30|141=Y|49=SOMEBODY");
    client.expect("35=3|34=2|45=1|58=Tag specified out of required order|371=49|372=A|373=14");
    client.send("35=0|34=2");
    client.send("35=A|34=1|98=0|108=30");
    client.expect("35=5|34=3|58=MsgSeqNum too low, expecting 3 but received 1");
}

#[test]
fn an_acceptor_that_logs_out_still_resends_and_awaits_the_response() {
    let mut client = Client::logged_on(30);
    let acceptor = &mut client.acceptor;
    let now_ns = acceptor.log.now_ns;
    acceptor.connection.as_mut().expect("a connection").session.log_out("The day is over", now_ns, &mut acceptor.log);
    client.expect("35=5|34=2|58=The day is over");
    client.send("35=D|34=2|11=A1|55=OAK|54=1|60=20261224-10:00:00|40=1");
    client.send("35=2|34=3|7=1|16=1");
    client.expect("35=4|34=1|43=Y|122|36=2|123=Y");
    client.send("35=5|34=4");
    client.assert_disconnected();
}

#[test]
fn a_logon_with_yesterdays_sequence_numbers_is_refused() {
    let mut client = Client::logged_on(30);
    client.reconnect_in_new_day(0);
    client.send("35=A|34=2|98=0|108=30");
    client.expect("35=5|34=2|58=A new trading day has started: log on with MsgSeqNum (34) 1");
    client.send("35=5|34=3");
    client.assert_disconnected();
    client.reconnect_in_new_day(0);
    client.send("35=A|34=1|98=0|108=30");
    client.expect("35=A|34=1|98=0|108=30");
}

#[test]
fn a_client_whose_first_logons_were_lost_begins_the_day_with_a_gap() {
    let mut client = Client::logged_on(30);
    client.send("35=4|34=2|36=500|123=Y");
    client.send("35=1|34=500|112=MANY");
    client.expect("35=0|34=2|112=MANY");
    client.reconnect_in_new_day(0);
    client.send("35=A|34=3|98=0|108=30");
    client.expect("35=A|34=1|98=0|108=30");
    client.expect("35=2|34=2|7=1|16=0");
}

#[test]
fn a_logon_with_yesterdays_sequence_numbers_is_accepted_after_the_grace_period() {
    let mut client = Client::logged_on(30);
    client.reconnect_in_new_day(60);
    client.send("35=A|34=2|98=0|108=30");
    client.expect("35=A|34=1|98=0|108=30");
}
