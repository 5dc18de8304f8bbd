//! A cancel or a replace acts on the order that it names, even while earlier requests are in flight.

use crate::harness::OrderFixture;
use engine::LOGIC_VERSION;
use engine::command::{BustTrade, Command, Instrument};
use engine::logic::ORDER_ADDRESSING;
use fix::trading::execution::Version::Fix50;

const BUY: &str = "35=D 11=X 55=OAK 54=1 38=10 40=2 44=50";
/// Tags of MsgType, ClOrdID, OrigClOrdID, OrderID, OrdStatus and CxlRejReason.
const IDS: &[u32] = &[35, 11, 41, 37, 39, 102];

/// Runs a scenario at the current logic version and at the last one without order addressing.
fn on_both_logic_versions(scenario: impl Fn(&mut OrderFixture)) {
    for logic_version in [LOGIC_VERSION, ORDER_ADDRESSING - 1] {
        println!("logic version {logic_version}");
        let mut fixture = OrderFixture::with_logic_version(&[Fix50, Fix50], logic_version);
        scenario(&mut fixture);
        assert_eq!(fixture.clients[0].reports, fixture.replay_reports(1, 1));
    }
}

#[test]
fn a_replace_before_the_ack_cannot_change_a_fixed_term_and_the_reject_names_it() {
    for (terms, field_name) in [
        ("55=OAK 54=2 40=2", "Side (54)"),
        ("55=ELM 54=1 40=2", "Symbol (55)"),
        ("55=OAK 54=1 40=1", "OrdType (40)"),
        ("55=OAK 54=1 40=4 99=60", "OrdType (40)"),
        ("55=OAK 54=1 40=2 99=60", "StopPx (99)"),
        ("55=OAK 54=1 40=2 59=1", "TimeInForce (59)"),
        ("55=OAK 54=1 40=2 1=8", "Account (1)"),
        ("55=OAK 54=1 40=2 18=6", "ExecInst (18)"),
        ("55=OAK 54=1 40=2 110=5", "MinQty (110)"),
        ("55=OAK 54=1 40=2 111=5", "MaxFloor (111)"),
        ("55=OAK 54=1 40=2 126=20280101-00:00:00", "ExpireTime (126)"),
        ("55=OAK 54=1 40=2 432=20280101", "ExpireDate (432)"),
        ("55=OAK 54=1 40=2 2362=3", "(2362)"),
        ("55=OAK 54=1 40=2 2964=1", "(2964)"),
        ("55=OAK 54=1 40=2 168=20280101-00:00:00", "EffectiveTime (168)"),
    ] {
        on_both_logic_versions(|fixture| {
            let order = format!("{BUY} 1=7 59=6 126=20270601-00:00:00");
            let replace = format!("35=G 11=Y 41=X 38=20 44=60 {terms}");
            let reports = fixture.exchange(&[&order, &replace], &[35, 41, 37, 39, 102, 58]);
            assert!(reports[1].starts_with("9|X|1|0|2|") && reports[1].contains(field_name), "{terms}: {reports:?}");
            assert_eq!(fixture.exchange(&["35=H 11=X"], &[38, 44]), ["10|50"]);
        });
    }
}

#[test]
fn a_replace_before_the_ack_may_repeat_every_term() {
    for terms in [
        "40=2 44=50 59=0 1=0 110=0",
        "40=2 44=50 59=1 1=7 18=6 111=5 2362=3 2964=2",
        "40=2 44=50 59=6 432=20280101",
        "40=3 99=70 59=1",
        "40=4 99=70 44=71",
    ] {
        on_both_logic_versions(|fixture| {
            let order = format!("35=D 11=X 55=OAK 54=1 38=10 {terms}");
            let replace = format!("35=G 11=Y 41=X 55=OAK 54=1 38=20 {terms}");
            assert_eq!(fixture.exchange(&[&order, &replace], &[150, 38, 58]), ["0|10|", "5|20|"], "{terms}");
        });
    }
}

#[test]
fn a_replace_may_repeat_terms_that_applied_only_on_arrival_or_before_the_trigger() {
    on_both_logic_versions(|fixture| {
        fixture.send(1, &["35=D 11=STOP 55=OAK 54=1 38=10 40=4 99=50 44=40 59=1"]);
        fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=5 40=2 44=50"]);
        let requests = [
            &format!("{BUY} 110=5"),
            "35=G 11=Y 41=X 55=OAK 54=1 38=20 40=2 44=49 110=5",
            "35=G 11=A 41=STOP 55=OAK 54=1 38=10 40=4 99=51 44=41 59=1",
            "35=G 11=B 41=STOP 55=OAK 54=1 38=10 40=4 99=50 44=41 59=1",
        ];
        let reports = fixture.exchange(&requests, &[35, 11, 150, 44]);
        assert_eq!(reports, ["8|X|0|50", "8|X|F|50", "8|STOP|L|40", "8|Y|5|49", "9|A||", "8|B|5|41"]);
    });
}

#[test]
fn a_cancel_by_order_id_hits_that_order_only() {
    on_both_logic_versions(|fixture| {
        fixture.send(1, &[&format!("{BUY} 59=3"), BUY]);
        assert_eq!(fixture.exchange(&["35=F 11=C 37=1 55=OAK 54=1"], IDS), ["9|C|X|1|4|0"]);
        let chain = ["35=G 11=Y 37=2 55=OAK 54=1 38=5 40=2 44=51", BUY, "35=F 11=D 37=2 55=OAK 54=1"];
        assert_eq!(fixture.exchange(&chain, IDS), ["8|Y|X|2|0|", "8|X||3|0|", "8|D|Y|2|4|"]);
        assert_eq!(fixture.exchange(&["35=H 11=D", "35=H 11=X 37=1"], &[37, 39]), ["2|4", "1|4"]);
    });
}

#[test]
fn a_request_cannot_reach_the_order_of_another_session() {
    on_both_logic_versions(|fixture| {
        fixture.send(2, &[BUY]);
        assert_eq!(fixture.exchange(&["35=F 11=C 37=1 55=OAK 54=1"], IDS), ["9|C||NONE|8|1"]);
        assert_eq!(fixture.engine.live_orders(), 1);
    });
}

#[test]
fn a_request_whose_ids_side_or_symbol_contradict_the_order_is_rejected() {
    on_both_logic_versions(|fixture| {
        fixture.send(1, &[BUY, &BUY.replace("11=X", "11=W")]);
        for (identifiers, reject) in [
            ("37=1 41=W 55=OAK 54=1", "9|C|X|1|0|2"),
            ("37=99 41=X 55=OAK 54=1", "9|C|X|1|0|2"),
            ("37=abc 41=X 55=OAK 54=1", "9|C|X|1|0|2"),
            ("41=X 55=ELM 54=1", "9|C|X|1|0|2"),
            ("41=X 55=ASH 54=1", "9|C|X|1|0|2"),
            ("37=2 55=OAK 54=2", "9|C|W|2|0|2"),
        ] {
            let requests = [format!("35=F 11=C {identifiers}"), format!("35=G 11=C {identifiers} 38=10 40=2 44=51")];
            assert_eq!(fixture.exchange(&[&requests[0], &requests[1]], IDS), [reject, reject], "{identifiers}");
        }
        let cancels = ["35=F 11=C 37=1 41=X 55=OAK 54=1", "35=F 11=D 37=NONE 41=W 55=[N/A] 54=1"];
        assert_eq!(fixture.exchange(&cancels, IDS), ["8|C|X|1|4|", "8|D|W|2|4|"]);
    });
}

#[test]
fn requests_chained_to_a_rejected_replace_report_the_last_accepted_id() {
    // The engine rejects the first quantity, the gateway the second.
    for quantity in ["0", "1.5"] {
        on_both_logic_versions(|fixture| {
            let first = format!("35=G 11=Y 41=X 55=OAK 54=1 38={quantity} 40=2 44=50");
            let chain = [BUY, &first, "35=G 11=Z 41=Y 55=OAK 54=1 38=7 40=2 44=50", "35=F 11=C 41=Z", "35=H 11=Y"];
            let reports = ["8|X||1|0|", "9|Y|X|1|0|2", "9|Z|X|1|0|2", "9|C|X|1|0|2", "8|X||1|0|"];
            assert_eq!(fixture.exchange(&chain, IDS), reports);
        });
    }
}

#[test]
fn a_request_by_a_former_id_reports_the_current_one() {
    on_both_logic_versions(|fixture| {
        let chain = [BUY, "35=G 11=Y 41=X 55=OAK 54=1 38=7 40=2 44=50", "35=F 11=C 41=X", "35=H 11=X"];
        assert_eq!(fixture.exchange(&chain, IDS)[2..], ["9|C|Y|1|0|2", "8|Y|X|1|0|"]);
        fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=7 40=2 44=50"]);
        assert_eq!(fixture.exchange(&["35=F 11=D 41=X"], IDS), ["9|D|Y|1|2|0"]);
    });
}

#[test]
fn rejecting_an_order_that_reuses_a_live_id_does_not_mark_the_live_order_rejected() {
    for (good, bad) in [("44=50", "44=0"), ("44=50", "44=50.001"), ("55=OAK", "55=ASH"), ("54=1", "54=1 65=WI")] {
        on_both_logic_versions(|fixture| {
            let reports = fixture.exchange(&[BUY, &BUY.replace(good, bad), "35=H 11=X"], &[150, 39, 37, 103]);
            assert_eq!(reports, ["0|0|1|", "8|0|1|6", "I|0|1|"], "{bad}");
        });
    }
}

#[test]
fn a_replace_that_is_resent_is_not_applied_again() {
    on_both_logic_versions(|fixture| {
        let first = "35=G 11=Y 37=1 55=OAK 54=1 38=20 40=2 44=51 97=Y";
        let second = "35=G 11=Z 41=Y 55=OAK 54=1 38=30 40=2 44=52 97=Y";
        let reports = fixture.exchange(&[BUY, first, second, first, second], &[150, 11, 38]);
        assert_eq!(reports, ["0|X|10", "5|Y|20", "5|Z|30", "I|Z|30", "I|Z|30"]);
    });
}

#[test]
fn a_resent_cancel_or_replace_does_not_hit_the_order_that_reused_the_id() {
    on_both_logic_versions(|fixture| {
        let (cancel, too_late) = ("35=F 11=C 41=X 97=Y", "35=G 11=Y 41=X 55=OAK 54=1 38=20 40=2 44=51 97=Y");
        let reports = fixture.exchange(&[BUY, cancel, too_late, BUY, cancel, too_late], &[35, 150, 37, 39]);
        assert_eq!(reports, ["8|0|1|0", "8|4|1|4", "9||1|4", "8|0|2|0", "8|I|1|4", "8|I|1|4"]);
        let requests = ["35=F 11=D 41=X 54=2", "35=F 11=D 41=X 54=1 97=Y"];
        assert_eq!(fixture.exchange(&requests, &[35, 37, 39]), ["9|2|0", "8|2|4"], "its own order is still live");
    });
}

#[test]
fn a_placeholder_order_id_or_a_modification_time_may_accompany_the_orig_cl_ord_id() {
    for more in ["37=0", "586=20270115-08:00:00"] {
        on_both_logic_versions(|fixture| {
            let replace = format!("35=G 11=Y 41=X 55=OAK 54=1 38=20 40=2 44=51 {more}");
            assert_eq!(fixture.exchange(&[BUY, &replace, &format!("35=F 11=C 41=Y {more}")], &[150]), ["0", "5", "4"]);
        });
    }
    let reports = OrderFixture::new(&[Fix50]).exchange(&[BUY, "35=F 11=C 37=1 586=20270115-08:00:00"], &[35]);
    assert_eq!(reports, ["8", "9"]);
}

#[test]
fn a_request_chained_to_a_replace_that_got_a_business_reject_reports_the_live_order() {
    on_both_logic_versions(|fixture| {
        let chain = [BUY, "35=G 11=Y 41=X 37=1 55=OAK 54=1 38=7 40=2", "35=F 11=C 41=Y"];
        assert_eq!(fixture.exchange(&chain, IDS), ["8|X||1|0|", "j|||||", "9|C|X|1|0|2"]);
    });
}

#[test]
fn chained_replaces_after_a_bust_get_the_quantities_that_they_ask_for() {
    on_both_logic_versions(|fixture| {
        fixture.send(1, &[BUY]);
        fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=4 40=2 44=50"]);
        fixture.run_operator_command(Command::BustTrade(BustTrade { trade_id: 1 }));
        let chain = ["35=G 11=Y 41=X 55=OAK 54=1 38=7 40=2 44=50", "35=G 11=Z 41=Y 55=OAK 54=1 38=3 40=2 44=50"];
        assert_eq!(fixture.exchange(&chain, &[150, 38, 14, 151]), ["5|7|0|7", "5|3|0|3"]);
        fixture.send(1, &["35=F 11=C 41=Z"]);
        assert!(!fixture.clients[0].orders.has_live_order_with_bust(), "replaces need not wait any longer");
    });
}

#[test]
fn a_duplicate_symbol_resolves_to_the_lowest_id_and_orders_in_the_other_book_can_still_be_changed() {
    let mut fixture = OrderFixture::with_logic_version(&[Fix50], ORDER_ADDRESSING - 1);
    fixture.send(1, &[BUY]);
    let duplicate = Instrument { id: 0, ..*fixture.instruments.get(1).expect("OAK") };
    fixture.run_operator_command(Command::DefineInstrument(duplicate));
    fixture.instruments.define(duplicate);
    assert_eq!(fixture.instruments.all().map(|instrument| instrument.id).collect::<Vec<_>>(), [0, 2]);
    fixture.send(1, &[&BUY.replace("11=X", "11=W")]);
    assert_eq!(fixture.clients[0].orders.get(2).map(|order| order.instrument), Some(0));
    let chain = ["35=G 11=Y 41=X 55=OAK 54=1 38=7 40=2 44=50", "35=F 11=C 41=Y 55=OAK 54=1"];
    assert_eq!(fixture.exchange(&chain, &[150]), ["5", "4"]);
}

#[test]
fn a_busted_trade_leaves_every_figure_of_its_order() {
    let mut fixture = OrderFixture::new(&[Fix50, Fix50]);
    fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=4 40=2 44=10", "35=D 11=T 55=OAK 54=2 38=2 40=2 44=40"]);
    fixture.send(1, &[BUY]);
    for (trade_id, expected) in [(2, "1|8|4|10|4"), (1, "0|4|0|0|4")] {
        fixture.run_operator_command(Command::BustTrade(BustTrade { trade_id }));
        let requests = ["35=H 11=X", "35=AF 584=M 585=7", &format!("{BUY} 97=Y")];
        assert_eq!(fixture.exchange(&requests, &[39, 38, 14, 6, 151]), [expected; 3]);
    }
}
