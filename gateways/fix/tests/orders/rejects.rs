//! An invalid request gets the reject that FIX prescribes for its type, with a `Text` (58).

use crate::harness::{OrderFixture, field};
use engine::event::RejectReason;
use engine::limits::PRICE_MAX_TICKS;
use fix::trading::execution::Version::{Fix42, Fix44};
use fix::trading::rejected_request::RejectedRequest;

/// Sends a message, and returns the values of `tags` in its only report.
fn respond(fixture: &mut OrderFixture, message: &str, tags: &[u32]) -> String {
    let before = fixture.clients[0].reports.len();
    fixture.send(1, &[message]);
    let reports = &fixture.clients[0].reports[before..];
    assert_eq!(reports.len(), 1, "{message}: {reports:?}");
    tags.iter().map(|tag| field(&reports[0], *tag)).collect::<Vec<_>>().join("|")
}

#[test]
fn an_invalid_order_is_rejected_with_a_reason_and_a_text() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    let long = "x".repeat(65);
    for (changed, tags, expected) in [
        ("55=ASH", &[35, 150, 39, 103, 37, 11, 58][..], "8|8|8|1|NONE|X|unknown Symbol (55)"),
        ("44=50.005", &[35, 103, 58], "8|0|Price (44) is out of range or not a multiple of 0.01"),
        ("38=1.5", &[35, 103, 58], "8|13|OrderQty (38) is out of range or not a multiple of 1"),
        ("54=8", &[35, 103, 58], "8|11|Side (54) must be 1, 2, 5 or 6"),
        ("40=P", &[35, 103, 58], "8|11|OrdType (40) must be 1, 2, 3, 4 or B"),
        ("59=5", &[35, 103, 58], "8|11|TimeInForce (59) must be 0, 1, 2, 3, 4, 6 or 7"),
        ("18=G", &[35, 103, 58], "8|11|ExecInst (18) must be 6 (post-only), 1, 5, E, F, g or h"),
        (&format!("1={long}"), &[35, 58], "j|Account (1) must not exceed 64 bytes"),
        ("44=", &[35, 372, 379, 380, 58], "j|D|X|5|Price (44) is required"),
        ("40=4", &[35, 380, 58], "j|5|StopPx (99) is required"),
        ("59=6", &[35, 380, 58], "j|5|ExpireTime (126) is required"),
        (&format!("11={long}"), &[35, 379, 380, 58], "j||0|ClOrdID (11) must not exceed 64 bytes"),
        ("44=0", &[35, 103, 38, 151], "8|0|10|0"),
    ] {
        let (tag, value) = changed.split_once('=').expect("a field");
        let order = ["11=X", "55=OAK", "54=1", "38=10", "40=2", "44=50"].into_iter();
        let unchanged = order.filter(|field| !field.starts_with(&format!("{tag}="))).collect::<Vec<_>>().join(" ");
        let changed = if value.is_empty() { String::new() } else { format!(" {changed}") };
        assert_eq!(respond(&mut fixture, &format!("35=D 34=7 {unchanged}{changed}"), tags), expected, "{changed}");
    }
    assert_eq!(fixture.engine.live_orders(), 0);
    assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 1));
}

#[test]
fn fix_4_2_falls_back_to_the_generic_reject_reason() {
    let mut fixture = OrderFixture::new(&[Fix42]);
    let order = "35=D 11=X 55=OAK 54=8 38=10 40=2 44=50";
    assert_eq!(respond(&mut fixture, order, &[35, 20, 103, 58]), "8|0|0|Side (54) must be 1, 2, 5 or 6");
}

/// A fixed term is a field of the order that a replace cannot change.
#[test]
fn a_replace_of_a_fixed_term_is_rejected_with_the_orders_status() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    fixture.send(1, &["35=D 11=X 55=OAK 54=1 38=10 40=4 99=60 44=60 59=1"]);
    let tags = [35, 37, 39, 102, 434, 58];
    for (terms, text) in [
        ("55=ELM 40=4 44=60", "Symbol (55) does not match the order"),
        ("55=OAK 40=2 44=60", "a replace cannot change OrdType (40)"),
        ("55=OAK 40=4 44=60 99=61", "a replace cannot change StopPx (99) of an order that has a limit price"),
        ("55=OAK 40=4 44=60 111=5", "a replace cannot change MaxFloor (111) or DisplayQty (1138)"),
        ("55=OAK 40=4 44=60.001", "Price (44) is out of range or not a multiple of 0.01"),
    ] {
        let replace = format!("35=G 11=Y 41=X 38=20 {terms}");
        assert_eq!(respond(&mut fixture, &replace, &tags), format!("9|1|0|2|2|{text}"));
    }
    assert_eq!(respond(&mut fixture, "35=G 11=Y 41=X 38=20 55=OAK 40=4 99=60 44=61 59=1", &[150, 44, 99]), "5|61|60");
}

/// A mass cancel that takes several frames gets one report, after the cancels of its first frame and without a total.
/// The event for its completion has no FIX equivalent, and becomes a `Heartbeat`.
#[test]
fn a_mass_cancel_is_reported_after_the_cancels() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    assert_eq!(
        respond(&mut fixture, "35=q 11=M 530=3", &[35, 11, 531, 532, 58]),
        "r|M|0|0|MassCancelRequestType (530) must be 1 or 7"
    );
    for id in 1..=300 {
        fixture.send(1, &[&format!("35=D 11={id} 55=OAK 54=1 38=10 40=2 44=50")]);
    }
    let before = fixture.clients[0].reports.len();
    fixture.send(1, &["35=q 11=M 530=7"]);
    while fixture.engine.live_orders() > 0 {
        fixture.wait(1);
    }
    let reports = &fixture.clients[0].reports[before..];
    let kinds = |kind: &str| reports.iter().filter(|report| field(report, 35) == kind).count();
    assert_eq!(
        (kinds("8"), kinds("r"), kinds("0")),
        (300, 1, 1),
        "the cancels, the report, and a heartbeat at the end"
    );
    let response = reports.iter().find(|report| field(report, 35) == "r").expect("a report");
    assert_eq!(
        [11, 530, 531, 533].map(|tag| field(response, tag)),
        ["M", "7", "7", ""],
        "the total is unknown while the mass cancel continues"
    );
    assert!(reports.iter().all(|report| field(report, 41).is_empty()), "each order is named by its own id");
}

#[test]
fn a_mass_status_without_orders_gets_one_complete_report() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    let responses = respond(&mut fixture, "35=AF 584=ALL 585=7", &[35, 150, 37, 54, 55, 584, 911, 912]);
    assert_eq!(responses, "8|I|NONE|7|[N/A]|ALL|0|Y");
}

#[test]
fn a_resent_order_that_ended_long_ago_is_not_entered_again() {
    let mut fixture = OrderFixture::new(&[Fix44, Fix44]);
    let sent = "11=X 55=OAK 54=1 38=10 40=2 44=50";
    fixture.send(1, &[&format!("35=D {sent} 59=3")]);
    fixture.send(2, &["35=D 11=Y 55=OAK 54=2 38=10 40=2 44=50"]);
    for _ in 0..8_000 {
        fixture.send(1, &["35=D 11=Z 55=OAK 54=2 38=10 40=2 44=60 59=3"]);
    }
    assert_eq!(respond(&mut fixture, &format!("35=D {sent} 59=3 97=Y"), &[150, 39, 37, 14]), "I|4|1|0");
    assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 1));
}

#[test]
fn a_resent_order_that_was_rejected_gets_a_status_report() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    let sent = "11=X 55=OAK 54=1 38=10 40=2 44=50 59=6 126=20000101-00:00:00";
    assert_eq!(respond(&mut fixture, &format!("35=D {sent}"), &[150, 39, 37]), "8|8|NONE");
    assert_eq!(respond(&mut fixture, &format!("35=D {sent} 97=Y"), &[150, 39, 37, 14, 151]), "I|8|NONE|0|0");
    assert_eq!(respond(&mut fixture, "35=D 11=X 55=OAK 54=1 38=10 40=2 44=50 97=Y", &[150, 39]), "I|8");
    assert_eq!(respond(&mut fixture, "35=F 11=C 41=X 55=OAK 54=1", &[35, 37, 39]), "9|NONE|8");
    assert_eq!(respond(&mut fixture, "35=D 11=X 55=OAK 54=1 38=10 40=2 44=50", &[150, 39]), "0|0", "a new one");
    assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 1));
}

#[test]
fn an_unsupported_message_type_gets_a_business_reject() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    let responses = respond(&mut fixture, "35=V 34=12 262=1", &[35, 45, 372, 380, 58]);
    assert_eq!(responses, "j|12|V|3|Unsupported Message Type");
}

#[test]
fn the_largest_order_at_the_highest_price_keeps_all_its_digits() {
    let mut fixture = OrderFixture::new(&[Fix44, Fix44]);
    let order = |side, price: i64| {
        format!("35=D 11=X 55=OAK 54={side} 38=1000000000000 40=2 44={}.{:02}", price / 100, price % 100)
    };
    fixture.send(2, &[&order(2, PRICE_MAX_TICKS)]);
    fixture.send(1, &[&order(1, PRICE_MAX_TICKS)]);
    let report = fixture.clients[0].reports.last().expect("a fill");
    assert_eq!([6, 14, 31, 39].map(|tag| field(report, tag)), ["10000000000", "1000000000000", "10000000000", "2"]);
}

#[test]
fn the_log_keeps_a_rejected_request_and_its_reject_does_not_show_it() {
    let mut fixture = OrderFixture::new(&[Fix44]);
    for (terms, reason) in [("40=2 44=50.005", RejectReason::InvalidPrice), ("40=4 44=50", RejectReason::Malformed)] {
        let fields = format!("11=X 55=OAK 54=5 38=10 {terms} 1=ACME 453=1 448=C9 447=D 452=3");
        assert_eq!(respond(&mut fixture, &format!("35=D 34=7 {fields}"), &[40, 44]), "|");
        let (_, command) = fixture.clients[0].events.last().expect("the reject is logged");
        let encoded = fields.replace(' ', "\x01") + "\x01";
        assert_eq!(RejectedRequest::read(command), Some((reason, encoded.as_bytes())));
    }
}
