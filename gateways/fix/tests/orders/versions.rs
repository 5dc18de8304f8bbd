//! Differences between FIX 5.0 SP2 and 4.4.

use crate::harness::{OrderFixture, field};
use engine::command::{Command, Optional, SetInstrumentRules, SetPhase, TradingPhase};
use fix::trading::execution::Version::{self, Fix44, Fix50};

/// Fields of the last report of the first client.
fn last_fields<const COUNT: usize>(fixture: &OrderFixture, tags: [u32; COUNT]) -> [&str; COUNT] {
    tags.map(|tag| field(fixture.clients[0].reports.last().expect("a report"), tag))
}

fn for_both_versions(check: impl Fn(Version, &mut OrderFixture)) {
    [Fix44, Fix50].into_iter().for_each(|version| check(version, &mut OrderFixture::new(&[version, version])));
}

#[test]
fn a_triggered_stop_is_reported_as_triggered_in_5_0_and_as_restated_in_4_4() {
    for_both_versions(|version, fixture| {
        fixture.send(1, &["35=D 11=X 55=OAK 54=1 38=10 40=4 99=50 44=50 59=1"]);
        fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=1 40=2 44=50", "35=D 11=B 55=OAK 54=1 38=1 40=2 44=50"]);
        let expected = if version == Fix50 { ["L", "0", "", "Y"] } else { ["D", "0", "99", "Y"] };
        assert_eq!(last_fields(fixture, [150, 39, 378, 636]), expected);
    });
}

#[test]
fn the_display_quantity_has_a_different_tag() {
    for_both_versions(|version, fixture| {
        for display_field in ["111=2", "1138=2"] {
            fixture.send(1, &[&format!("35=D 11=X 55=OAK 54=1 38=10 40=2 44=50 {display_field}")]);
            let expected = if version == Fix50 { ["0", "", "2"] } else { ["0", "2", ""] };
            assert_eq!(last_fields(fixture, [150, 111, 1138]), expected);
            fixture.send(1, &["35=G 11=Y 41=X 55=OAK 54=1 38=9 40=2 44=50 1138=3"]);
            assert_eq!(
                last_fields(fixture, [35, 58]),
                ["9", "a replace cannot change MaxFloor (111) or DisplayQty (1138)"]
            );
            fixture.send(1, &["35=F 11=Y 41=X 55=OAK 54=1"]);
        }
    });
}

#[test]
fn a_request_may_identify_an_order_by_order_id_alone() {
    let mut fixture = OrderFixture::new(&[Fix50]);
    fixture.send(1, &["35=D 11=X 55=OAK 54=1 38=10 40=2 44=50"]);
    let order_id = last_fields(&fixture, [37])[0].to_owned();
    fixture.send(1, &[&format!("35=G 11=Y 37={order_id} 55=OAK 54=1 38=10 40=2 44=50.001")]);
    assert_eq!(last_fields(&fixture, [35, 11, 41, 37, 102]), ["9", "Y", "X", &order_id, "18"]);
    fixture.send(1, &[&format!("35=G 11=Y 37={order_id} 55=OAK 54=1 38=20 40=2 44=50")]);
    assert_eq!(last_fields(&fixture, [150, 11, 41, 38]), ["5", "Y", "X", "20"]);
    fixture.send(1, &[&format!("35=F 11=Z 37={order_id} 55=OAK 54=1")]);
    assert_eq!(last_fields(&fixture, [150, 11, 41]), ["4", "Z", "Y"]);
    fixture.send(1, &["35=F 11=Z 37=99 55=OAK 54=1"]);
    assert_eq!(last_fields(&fixture, [35, 11, 37, 39, 102]), ["9", "Z", "NONE", "8", "1"]);
    assert!(!fixture.clients[0].reports.last().expect("a report").contains("|41="));
    fixture.send(1, &["35=F 11=Z 55=OAK 54=1"]);
    assert_eq!(last_fields(&fixture, [35, 380, 58]), ["j", "5", "OrigClOrdID (41) is required"]);
}

#[test]
fn off_tick_and_out_of_band_prices_have_specific_reject_reasons_only_in_5_0() {
    let band = SetInstrumentRules {
        instrument: 1,
        band_low: Optional::NONE,
        band_high: Some(6_000).into(),
        collar: Optional::NONE,
        reference_price: Optional::NONE,
        order_quantity_max: Optional::NONE,
        order_value_max: Optional::NONE,
    };
    for_both_versions(|version, fixture| {
        fixture.run_operator_command(Command::SetInstrumentRules(band));
        let mut reason = |message: &str, tag| {
            fixture.send(1, &[message]);
            last_fields(fixture, [tag])[0].to_owned()
        };
        let reasons = [
            reason("35=D 11=X 55=OAK 54=1 38=10 40=2 44=50.005", 103),
            reason("35=D 11=X 55=OAK 54=1 38=10 40=2 44=61", 103),
            reason("35=D 11=X 55=OAK 54=1 38=10 40=2 44=50", 103),
            reason("35=G 11=Y 41=X 55=OAK 54=1 38=10 40=2 44=50.005", 102),
            reason("35=G 11=Y 41=X 55=OAK 54=1 38=10 40=2 44=61", 102),
        ];
        assert_eq!(reasons, if version == Fix50 { ["18", "16", "", "18", "8"] } else { ["0", "0", "", "2", "2"] });
    });
}

#[test]
fn each_report_of_a_mass_cancel_has_an_id() {
    let mut fixture = OrderFixture::new(&[Fix50]);
    fixture.send(1, &["35=q 11=M 530=3"]);
    let refused = last_fields(&fixture, [1369])[0].to_owned();
    assert_eq!(last_fields(&fixture, [35, 531, 532]), ["r", "0", "99"]);
    fixture.send(1, &["35=q 11=M 530=7"]);
    assert_eq!(last_fields(&fixture, [35, 531, 533]), ["r", "7", "0"]);
    assert!(!refused.is_empty() && last_fields(&fixture, [1369]) != [&refused]);
}

#[test]
fn an_auction_fill_has_a_liquidity_indicator_only_in_5_0() {
    for_both_versions(|version, fixture| {
        let phase = |phase| Command::SetPhase(SetPhase { instrument: Some(1), phase });
        fixture.run_operator_command(phase(TradingPhase::OpeningAuction));
        fixture.send(1, &["35=D 11=X 55=OAK 54=1 38=10 40=2 44=50"]);
        fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=10 40=2 44=50"]);
        fixture.run_operator_command(phase(TradingPhase::Continuous));
        assert_eq!(last_fields(fixture, [150, 851]), ["F", if version == Fix50 { "4" } else { "" }]);
    });
}
