//! Third-party routing: clients that are hubs for other firms.

use crate::harness::{OrderFixture, field};
use fix::trading::execution::Version::{Fix42, Fix44, Fix50};

/// Sends a message, and returns the type and routing fields of the last response.
fn response<'a>(fixture: &'a mut OrderFixture, message: &str) -> [&'a str; 4] {
    fixture.send(1, &[message]);
    last_routing_fields(fixture)
}

fn last_routing_fields(fixture: &OrderFixture) -> [&str; 4] {
    [35, 115, 128, 129].map(|tag| field(fixture.clients[0].reports.last().expect("a report"), tag))
}

#[test]
fn a_response_carries_the_reversed_routing_fields() {
    for version in [Fix42, Fix44, Fix50] {
        let mut fixture = OrderFixture::new(&[version, version]);
        let order = "55=OAK 54=1 38=10 40=2 44=50";
        assert_eq!(response(&mut fixture, &format!("35=D 115=FIRM 116=JANE 11=A {order}")), ["8", "", "FIRM", "JANE"]);
        assert_eq!(response(&mut fixture, &format!("35=D 128=DESK 11=B {order}")), ["8", "DESK", "", ""]);
        assert_eq!(response(&mut fixture, &format!("35=D 11=C {order}")), ["8", "", "", ""]);
        assert_eq!(response(&mut fixture, "35=D 115=FIRM 11=D 55=ASH 54=1 38=10 40=2 44=50"), ["8", "", "FIRM", ""]);
        assert_eq!(response(&mut fixture, &format!("35=D 115=FIRM 11=A {order}")), ["8", "", "FIRM", ""]);
        assert_eq!(response(&mut fixture, "35=F 115=FIRM 11=E 41=NONE 55=OAK 54=1"), ["9", "", "FIRM", ""]);
        assert_eq!(response(&mut fixture, "35=H 115=DESK 11=A 54=1 55=OAK"), ["8", "", "DESK", ""]);
        assert_eq!(response(&mut fixture, "35=e 115=FIRM 324=S 263=0 55=OAK"), ["f", "", "FIRM", ""]);
        assert_eq!(response(&mut fixture, "35=q 115=FIRM 11=F 530=1 55=ELM"), ["r", "", "FIRM", ""]);
        assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 9));
    }
}

#[test]
fn later_reports_are_routed_to_the_firm_that_entered_or_last_replaced_the_order() {
    let mut fixture = OrderFixture::new(&[Fix44, Fix44]);
    response(&mut fixture, "35=D 115=FIRM 116=JANE 11=A 55=OAK 54=1 38=10 40=2 44=50");
    fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=1 40=2 44=50"]);
    assert_eq!(last_routing_fields(&fixture), ["8", "", "FIRM", "JANE"]);
    assert_eq!(response(&mut fixture, "35=G 115=FIRM 11=B 41=A 55=OAK 54=1 38=10 40=2 44=50"), ["8", "", "FIRM", ""]);
    fixture.send(2, &["35=D 11=T 55=OAK 54=2 38=1 40=2 44=50"]);
    assert_eq!(last_routing_fields(&fixture), ["8", "", "FIRM", ""]);
    assert_eq!(response(&mut fixture, "35=F 115=DESK 11=C 41=B 55=OAK 54=1"), ["8", "", "DESK", ""]);
    assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 9));
}

/// Orders of two firms behind a hub.
const ORDERS: [&str; 3] = [
    "35=D 115=A 116=JANE 11=A1 55=OAK 54=1 38=10 40=2 44=50",
    "35=D 115=A 11=A2 55=ELM 54=1 38=10 40=2 44=50",
    "35=D 115=B 11=B1 55=OAK 54=1 38=10 40=2 44=49",
];

/// Pipelines `ORDERS` and then `request`. Returns MsgType, ClOrdID, DeliverToCompID and MassCancelResponse of each
/// response to `request`.
fn responses_to(request: &str) -> Vec<String> {
    OrderFixture::new(&[Fix44])
        .exchange(&[&ORDERS[..], &[request]].concat(), &[35, 11, 128, 531])
        .split_off(ORDERS.len())
}

#[test]
fn a_mass_status_on_behalf_of_a_firm_reports_its_orders_only() {
    assert_eq!(responses_to("35=AF 115=A 584=M 585=7"), ["8|A1|A|", "8|A2|A|"]);
    assert_eq!(responses_to("35=AF 115=B 584=M 585=7"), ["8|B1|B|"]);
    assert_eq!(responses_to("35=AF 584=M 585=7").len(), 3);
}

#[test]
fn a_mass_cancel_on_behalf_of_a_firm_is_rejected_if_it_selects_another_firms_order() {
    assert_eq!(responses_to("35=q 115=A 11=M 530=7"), ["r|M|A|0"]);
    assert_eq!(responses_to("35=q 115=A 11=M 530=1 55=ELM"), ["8|A2|A|", "r|M|A|1"]);
    assert_eq!(responses_to("35=q 11=M 530=7").len(), 4);
}
