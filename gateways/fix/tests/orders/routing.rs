//! Third-party routing: clients that are hubs for other firms.

use crate::harness::{OrderFixture, field};
use engine::LOGIC_VERSION;
use engine::logic::ORDER_ADDRESSING;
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
fn later_reports_are_routed_to_the_firm_that_owns_the_order() {
    let mut fixture = OrderFixture::new(&[Fix44, Fix44]);
    response(&mut fixture, "35=D 115=FIRM 116=JANE 11=A 55=OAK 54=1 38=10 40=2 44=50");
    fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=1 40=2 44=50"]);
    assert_eq!(last_routing_fields(&fixture), ["8", "", "FIRM", "JANE"]);
    assert_eq!(response(&mut fixture, "35=G 115=FIRM 11=B 41=A 55=OAK 54=1 38=10 40=2 44=50"), ["8", "", "FIRM", ""]);
    fixture.send(2, &["35=D 11=T 55=OAK 54=2 38=1 40=2 44=50"]);
    assert_eq!(last_routing_fields(&fixture), ["8", "", "FIRM", ""]);
    assert_eq!(response(&mut fixture, "35=F 11=C 41=B 55=OAK 54=1"), ["8", "", "FIRM", ""]);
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

const TERMS: &str = "55=OAK 54=1 38=10 40=2 44=50";

/// Pipelines requests, each with `TERMS`. Returns DeliverToCompID, ExecType, OrderID and OrdStatus of each response.
fn pipeline(fixture: &mut OrderFixture, requests: &[&str]) -> Vec<String> {
    let requests: Vec<_> = requests.iter().map(|request| format!("{request} {TERMS}")).collect();
    fixture.exchange(&requests.iter().map(String::as_str).collect::<Vec<_>>(), &[128, 150, 37, 39])
}

#[test]
fn firms_that_use_the_same_ids_trade_independently() {
    for logic_version in [ORDER_ADDRESSING - 1, LOGIC_VERSION] {
        let mut fixture = OrderFixture::with_logic_version(&[Fix50], logic_version);
        let (requests, expected): (Vec<_>, Vec<_>) = [
            ("35=D 115=A 11=1", "A|0|1|0"),
            ("35=D 115=B 11=1 97=Y", "B|0|2|0"),
            ("35=D 11=1", "|0|3|0"),
            ("35=D 115=B 11=1", "B|8|2|0"),
            ("35=G 115=B 11=2 41=1", "B|5|2|0"),
            ("35=G 115=A 11=2 37=1 97=Y", "A|5|1|0"),
            ("35=F 115=B 11=3 41=2", "B|4|2|4"),
            ("35=H 115=A 11=1", "A|I|1|0"),
            ("35=F 115=A 11=3 41=2 97=Y", "A|4|1|4"),
            ("35=F 115=B 11=3 41=2 97=Y", "B|I|2|4"),
            ("35=D 115=A 11=1 97=Y", "A|I|1|4"),
            ("35=F 11=3 41=1", "|4|3|4"),
        ]
        .into_iter()
        .unzip();
        assert_eq!(pipeline(&mut fixture, &requests), expected);
        assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 9));
        assert_eq!(
            fixture.clients[0].events[0].0.cl_ord_id, 0xa3f7_6545_b6ad_41f9,
            "live orders are looked up by this hash"
        );
    }
}

#[test]
fn another_firms_order_is_unknown() {
    let changes = ["41=1", "41=2", "41=3", "37=1", "37=1 41=2", "37=1 1=7"];
    let changes = changes.iter().flat_map(|ids| ["F", "G"].map(|kind| format!("35={kind} 11=9 {ids}")));
    let others = ["35=H 11=1", "35=H 11=2", "35=H 11=3", "35=H 37=1", "35=D 11=2 65=WI"].map(String::from);
    for request in changes.chain(others) {
        for owner in [" 115=A", ""] {
            let history = ["35=D 11=1", "35=G 11=2 41=1", "35=G 11=3 41=2 59=1"].map(|sent| format!("{sent}{owner}"));
            let requests = [&history[0][..], &history[1], &history[2], &format!("{request} 115=B")];
            let responses = pipeline(&mut OrderFixture::new(&[Fix50]), &requests);
            assert!(responses[3].starts_with("B|") && responses[3].ends_with("|NONE|8"), "{request}: {responses:?}");
        }
    }
}

#[test]
fn the_hub_changes_a_firms_order_if_it_names_only_one() {
    let requests = [
        "35=D 115=A 11=1",
        "35=D 115=B 11=1",
        "35=F 11=C 41=1",
        "35=G 11=2 37=2",
        "35=G 11=3 41=2",
        "35=F 115=B 11=4 41=3",
    ];
    let responses = pipeline(&mut OrderFixture::new(&[Fix50]), &requests);
    assert_eq!(responses[2..], ["||NONE|8", "B|5|2|0", "B|5|2|0", "B|4|2|4"]);
}

#[test]
fn a_firm_whose_name_is_too_long_to_log_is_not_taken_for_the_hub() {
    let request = format!("35=H 37=1 115={}", "B".repeat(65));
    assert_eq!(OrderFixture::new(&[Fix50]).exchange(&[ORDERS[0], &request], &[35]), ["8", "j"]);
}

#[test]
fn the_hubs_resent_change_of_a_firms_order_spares_its_own_newer_order() {
    for change in ["35=F 11=2 41=1", "35=G 11=2 41=1"] {
        let (resent, by_order_id) = (format!("{change} 97=Y"), format!("{change} 97=Y 37=2"));
        let requests = ["35=D 115=A 11=1", change, "35=D 11=1", &resent, &by_order_id];
        let responses = pipeline(&mut OrderFixture::new(&[Fix50]), &requests);
        assert_eq!(responses[3], "|||", "{change}");
        assert!(["|4|2|4", "|5|2|0"].contains(&&responses[4][..]), "{responses:?}");
    }
}
