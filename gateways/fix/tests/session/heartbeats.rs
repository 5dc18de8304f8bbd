//! Heartbeats and test requests.

use crate::client::Client;

#[test]
fn a_silent_client_gets_a_test_request_and_is_then_disconnected() {
    let mut client = Client::logged_on(10);
    client.expect("35=0|34=2");
    client.expect("35=1|34=3|112=TEST");
    client.assert_disconnected();
}

#[test]
fn any_message_satisfies_a_test_request() {
    let mut client = Client::logged_on(10);
    client.expect("35=0|34=2");
    client.expect("35=1|34=3|112=TEST");
    client.send("35=1|34=2|112=ME TOO");
    client.expect("35=0|34=4|112=ME TOO");
    client.expect("35=0|34=5");
}

#[test]
fn heartbeats_do_not_pile_up_while_the_log_is_slow() {
    let mut client = Client::logged_on(10);
    client.acceptor.log.is_suspended = true;
    client.wait(11);
    client.acceptor.log.is_suspended = false;
    client.expect("35=0|34=2");
    client.expect("35=1|34=3|112=TEST");
}

#[test]
fn a_client_may_request_no_heartbeats_or_a_huge_interval() {
    for heartbeat_s in [0, 99_999_999_999] {
        Client::logged_on(heartbeat_s).expect_silence_for(3_600);
    }
}
