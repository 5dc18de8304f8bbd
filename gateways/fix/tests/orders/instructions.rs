//! Every standard field of a request is honoured, informational, or rejected by name.

use crate::harness::OrderFixture;
use fix::session::dictionary::Dictionary;
use fix::session::dictionary::MessageDefinition::{Supported, Unsupported};
use fix::trading::execution::Version::{Fix42, Fix44, Fix50};
use fix::trading::field_rules::{self, FIELDS, Rule};

const DICTIONARIES: [&str; 3] = [
    include_str!("../../dictionaries/fix42.txt"),
    include_str!("../../dictionaries/fix44.txt"),
    include_str!("../../dictionaries/fix50sp2.txt"),
];
const ORDER: &str = "35=D 52=20270115-08:00:00 11=N 55=OAK 54=1 38=10 40=2 44=50";
/// A request of each type, with the fields that identify its reject.
const REQUESTS: [(&str, &str); 8] = [
    (ORDER, "8|8|"),
    ("35=F 11=C 41=X 55=OAK 54=1", "9|"),
    ("35=G 11=C 41=X 55=OAK 54=1 38=20 40=2 44=51", "9|"),
    ("35=H 11=X 55=OAK 54=1", "j||H||"),
    ("35=q 11=C 530=7", "r|||0|"),
    ("35=AF 584=C 585=7", "j||AF||"),
    ("35=x 320=C 559=4", "j||x||"),
    ("35=e 324=C 263=0 55=OAK", "j||e||"),
];

fn fixture_with_an_order() -> OrderFixture {
    let mut fixture = OrderFixture::new(&[Fix50]);
    fixture.send(1, &["35=D 11=X 55=OAK 54=1 38=10 40=2 44=50"]);
    fixture
}

/// Sends a request with `fields` appended, and checks that it is rejected with a text that contains `expected_text`.
fn assert_rejected(fixture: &mut OrderFixture, (request, reject): (&str, &str), fields: &str, expected_text: &str) {
    let reports = fixture.exchange(&[&format!("{request} {fields}")], &[35, 150, 372, 531, 58]);
    assert!(reports.len() == 1 && reports[0].starts_with(reject), "{request} {fields}: {reports:?}");
    assert!(reports[0].contains(expected_text), "{request} {fields}: {reports:?}");
    assert_eq!(fixture.engine.live_orders(), 1);
}

#[test]
fn every_field_that_the_dictionaries_admit_in_a_request_is_classified() {
    for text in DICTIONARIES {
        let dictionary = Dictionary::read(text).expect("a dictionary");
        let kinds = ["D", "F", "G", "H", "q", "AF", "x", "e", "g", "V"];
        let bodies = kinds.iter().filter_map(|kind| match dictionary.message(kind.as_bytes())? {
            Supported(body) => Some(body),
            Unsupported => None,
        });
        for block in bodies.chain([&dictionary.header, &dictionary.trailer]) {
            let is_missing = |tag: &i32| block.holds(*tag) && field_rules::field(*tag).is_none();
            assert_eq!((1..100_000).find(is_missing), None, "{}", dictionary.version);
        }
    }
}

#[test]
fn a_rejected_or_unlisted_standard_field_is_named_in_every_type_of_request() {
    let mut fixture = fixture_with_an_order();
    for request in REQUESTS {
        for field in FIELDS.iter().filter(|field| matches!(field.rule, Rule::Rejected | Rule::Only(_))) {
            let expected_text = format!("{} ({})", field.name, field.tag);
            assert_rejected(&mut fixture, request, &format!("{}=9", field.tag), &expected_text);
        }
        for tag in [1629, 2676, 4999, 40_000, 43_123] {
            assert_rejected(&mut fixture, request, &format!("{tag}=1"), &format!("field ({tag})"));
        }
    }
}

#[test]
fn an_unsupported_value_is_rejected() {
    let mut fixture = fixture_with_an_order();
    for (fields, expected_text) in [
        ("168=20270115-08:00:01", "EffectiveTime (168)"),
        ("167=OPT", "SecurityType (167) is supported only with the value CS or FOR"),
        ("461=OCASPS", "CFICode (461)"),
        ("48=ELM 22=8", "SecurityID (48)"),
        ("386=1 336=1 625=4", "TradingSessionSubID (625)"),
        ("210=2", "MaxShow (210)"),
        ("1138=2 1088=3", "RefreshQty (1088)"),
        ("1138=2 111=3", "MaxFloor (111)"),
        ("59=6 126=20280101-12:00:00 432=20271231", "ExpireDate (432)"),
        ("18=6~G", "ExecInst (18)"),
        ("78=1 79=FUND 80=10", "NoAllocs (78)"),
        ("41=X", "OrigClOrdID (41) is not supported in this message"),
    ] {
        assert_rejected(&mut fixture, (ORDER, "8|8|"), fields, expected_text);
    }
}

#[test]
fn the_currency_field_must_be_the_base_currency_of_a_pair() {
    let is_accepted = |pair: &str| {
        let order = ORDER.replace("OAK", &pair.replace(' ', " 15="));
        !OrderFixture::new(&[Fix44]).exchange(&[&order], &[58])[0].contains("Currency (15)")
    };
    for pair in ["BTC/USD USD", "BTC-USD USD", "BTC_PLN PLN", "BTCUSD USD", "EUR/PLN JPY", "BTC-USDT USD"] {
        assert!(!is_accepted(pair), "{pair}");
    }
    for pair in ["EUR/USD EUR", "BTC-USD BTC", "EURUSD EUR", "BRK-B USD", "BRK/B USD", "BAC_PRA USD", "TUSD USD"] {
        assert!(is_accepted(pair), "{pair}");
    }
}

#[test]
fn a_replace_may_repeat_the_self_trade_fields() {
    let dictionary = Dictionary::read(DICTIONARIES[2]).expect("a dictionary");
    assert!(matches!(dictionary.message(b"G"), Some(Supported(body)) if body.holds(2362) && body.holds(2964)));
}

#[test]
fn common_fields_and_values_that_match_the_venues_behaviour_are_accepted() {
    for fields in [
        "21=1 58=note 60=20270115-08:00:00 47=A 109=CLIENT 76=BROKER 100=XOAK 77=O 204=0 439=CLEARER",
        "453=2 448=DESK 447=D 452=1 448=FUND 447=D 452=24 528=A 526=B 581=1 1028=N 376=C",
        "15=USD 48=US0000000001 22=4 167=CS 207=XOAK 460=5 461=ESVUFR 107=Oak",
        "48=OAK 22=8",
        "210=10.0",
        "63=0 114=N 121=N 423=2 854=0 78=0 386=1 336=1 210=10 168=20270115-08:00:00 18=1~6",
        "1138=2 111=2 1083=2 1084=1 1088=2",
        "59=6 126=20280101-12:00:00 432=20280101",
        "5001=OWN 20001=OWN 50001=OWN",
    ] {
        for version in [Fix42, Fix44, Fix50] {
            let requests = [
                format!("{ORDER} {fields}"),
                format!("35=G 52=20270115-08:00:00 11=R 41=N 55=OAK 54=1 38=10 40=2 44=51 {fields}"),
                format!("35=F 52=20270115-08:00:00 11=C 41=R 55=OAK 54=1 38=10 {fields}"),
            ];
            let reports = OrderFixture::new(&[version]).exchange(&requests.each_ref().map(String::as_str), &[150, 58]);
            assert_eq!(reports, ["0|", "5|", "4|"], "{fields}");
        }
    }
}

/// Four orders: both sides for each of two accounts.
const ORDERS: [&str; 4] = [
    "35=D 11=A 55=OAK 54=1 38=10 40=2 44=50 1=7",
    "35=D 11=B 55=OAK 54=2 38=10 40=2 44=60 1=7",
    "35=D 11=C 55=OAK 54=1 38=10 40=2 44=50 1=8",
    "35=D 11=D 55=ELM 54=2 38=10 40=2 44=60 1=8",
];

#[test]
fn mass_requests_select_by_symbol_side_and_account_even_before_the_acks() {
    for (kind, filter, selected) in [
        (7, "1=7", "AB"),
        (7, "54=2", "BD"),
        (7, "54=1 1=8 55=[N/A]", "C"),
        (1, "55=OAK 1=8 167=CS", "C"),
        (7, "453=1 448=DESK 447=D 452=1", "ABCD"),
    ] {
        for request in [format!("35=q 11=M 530={kind} {filter}"), format!("35=AF 584=M 585={kind} {filter}")] {
            let reports = OrderFixture::new(&[Fix50]).exchange(&[&ORDERS[..], &[&request]].concat(), &[11]);
            assert_eq!(reports[ORDERS.len()..].concat().trim_end_matches('M'), selected, "{request}");
        }
    }
}

#[test]
fn a_cancel_for_another_account_is_rejected_even_before_the_ack() {
    let cancel = |account| format!("35=F 11=X 41=A 55=OAK 54=1 1={account}");
    let (other, own) = (cancel(8), cancel(7));
    let reports = OrderFixture::new(&[Fix50]).exchange(&[ORDERS[0], &other, &own], &[35, 39]);
    assert_eq!(reports, ["8|0", "9|0", "8|4"]);
}

#[test]
fn a_filter_that_the_venue_cannot_apply_does_not_select_everything() {
    let mut fixture = fixture_with_an_order();
    for (filter, expected_text) in [
        ("453=1 448=7 447=D 452=24", "PartyRole (452)"),
        ("453=1 448=CLIENT 447=D 452=3", "PartyRole (452)"),
        ("1461=1 1462=7 1463=D 1464=24", "NoTargetPartyIDs (1461)"),
        ("167=CS", "SecurityType (167)"),
        ("48=US0000000001", "SecurityID (48)"),
        ("207=XELM", "SecurityExchange (207)"),
        ("54=5", "Side (54)"),
        ("44=50", "Price (44)"),
    ] {
        assert_rejected(&mut fixture, ("35=q 11=C 530=7", "r|||0|"), filter, expected_text);
        assert_rejected(&mut fixture, ("35=AF 584=C 585=7", "j||AF|"), filter, expected_text);
    }
    assert_rejected(&mut fixture, ("35=q 11=C 530=7", "r|||0|"), "55=ELM", "Symbol (55)");
    assert_rejected(&mut fixture, ("35=q 11=C 530=7", "r|||0|"), "1=4294967295", "Account (1)");
    assert_rejected(&mut fixture, ("35=AF 584=C", "j||AF|"), "585=8", "MassStatusReqType (585)");
    assert_rejected(&mut fixture, ("35=x 320=C 559=4", "j||x|"), "15=USD", "Currency (15)");
    assert_eq!(fixture.exchange(&["35=x 320=C 559=4 55=ELM"], &[393, 55]), ["1|ELM"]);
}
