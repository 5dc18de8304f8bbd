//! Delay that the gateway causes does not count against the client.
//!
//! Setting `commands_left` to 0 stalls the node: it executes no further command.

use crate::firm::{Firm, Gateway, RESUME, SECOND_NS, kinds, values};
use fix::client::Query;

#[test]
fn throttled_messages_may_be_older_than_two_minutes() {
    let mut firm = Firm::new(1);
    firm.request("A", "98=0|108=0");
    (0..200).for_each(|id| firm.send_order(&id.to_string(), 1));
    assert_eq!(values(&firm.wait(201), 39), vec!["0"; 200].join(" "));

    firm.wait(11);
    firm.node.now_ns -= 121 * SECOND_NS;
    firm.send("0", "");
    firm.node.now_ns += 121 * SECOND_NS;
    assert_eq!(kinds(&firm.read()), "3 5", "without a backlog the limit holds again");
}

#[test]
fn orders_survive_a_node_stall_and_the_client_gets_keep_alives_meanwhile() {
    let mut firm = Firm::logged_on();
    firm.commands_left = 0;
    (0..5_000).for_each(|id| firm.send_order(&id.to_string(), 1));
    let meanwhile = firm.wait(301);
    assert_eq!((kinds(&meanwhile), values(&meanwhile, 36)), (["4"; 10].join(" "), ["2"; 10].join(" ")));
    assert_eq!(values(&meanwhile, 123), "", "QuickFIX does not count a duplicate gap fill as activity");
    firm.commands_left = usize::MAX;
    assert_eq!(values(&firm.read(), 39), vec!["0"; 5_000].join(" "));
    assert!(firm.client.is_logged_on());
}

#[test]
fn a_client_is_not_disconnected_for_a_test_request_that_could_not_be_sent() {
    let mut firm = Firm::logged_on();
    assert_eq!(kinds(&firm.wait(35)), "0");
    firm.commands_left = 0;
    firm.wait(300);
    firm.commands_left = usize::MAX;
    assert_eq!((kinds(&firm.wait(30)), firm.client.close_reason()), ("1".into(), None));
    firm.wait(10);
    assert!(firm.client.close_reason().is_some(), "an ignored test request does disconnect it");
}

#[test]
fn a_keep_alive_never_makes_a_client_skip_a_report_that_it_may_lack() {
    let mut firm = Firm::logged_on();
    firm.buy("unconfirmed");
    firm.reconnect(Gateway::Restarted);
    firm.request("A", RESUME);
    firm.commands_left = 0;
    let messages = firm.wait(35);
    assert_eq!([34, 36, 123].map(|tag| values(&messages, tag)), ["1", "2", "Y"]);
}

#[test]
fn a_logon_does_not_time_out_while_waiting_for_the_recorder() {
    let mut firm = Firm::logged_on();
    firm.reconnect(Gateway::Restarted);
    firm.commands_left = 0;
    firm.send("A", RESUME);
    assert_eq!(kinds(&firm.wait(130)), "");
    firm.commands_left = usize::MAX;
    assert_eq!(kinds(&firm.read()), "A");
}

#[test]
fn one_lookup_serves_all_unknown_symbols_that_have_arrived_and_none_that_arrive_later() {
    let mut firm = Firm::logged_on();
    let order = |id, symbol| format!("11={id}|38=1|40=2|44=1|54=1|55={symbol}|60=20270115-08:00:00");
    (0..20).for_each(|id| firm.send("D", &order(id, "NONE")));
    firm.deliver();
    assert_eq!(firm.client.take_query(), Some(Query::Instruments));
    firm.client.on_instruments();
    firm.client.poll(&firm.node.instruments, firm.node.now_ns);
    firm.deliver();
    assert_eq!(firm.client.take_query(), None);
    assert_eq!(values(&firm.read(), 39), ["8"; 20].join(" "));
    assert_eq!(values(&firm.request("D", &order(20, "ASH")), 39), "0", "the gateway did not know it yet");
}
