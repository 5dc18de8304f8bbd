//! `Commission` (12) in the reports of fills and busts.

use crate::harness::{OrderFixture, field};
use engine::fees::FillFees;
use engine::rows::EventRow;
use fix::session::OutboundMessage;
use fix::trading::commands::encode_message;
use fix::trading::execution::Version::{Fix42, Fix44, Fix50};
use fix::trading::report_format::ReportFormat;
use messages::trade_busted_codec;

#[test]
fn a_bust_negates_the_commission_also_of_a_forgotten_order() {
    let cases = [(2_500, "1.25", "-1.25"), (-1, "-0.0005", "0.0005"), (0, "0", "0")];
    for (version, (rate, fee, refund)) in [Fix42, Fix44, Fix50].into_iter().zip(cases) {
        let mut fixture = OrderFixture::new(&[version, version]);
        fixture.send(1, &["35=D 11=B 55=OAK 54=1 38=10 40=2 44=50"]);
        fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=10 40=2 44=50"]);
        let client = &mut fixture.clients[0];
        assert_eq!([32, 12, 13].map(|tag| field(&client.reports[1], tag)), ["10", "", ""]);
        let fill = client.events[1].0.with_fees(FillFees::new(rate, 0, 1, 16, 18));
        let bust = EventRow { kind: trade_busted_codec::SBE_TEMPLATE_ID as u8, ..fill };
        client.events.splice(1.., [fill, bust, EventRow { order_id: 99, ..bust }].map(|row| (row, Vec::new())));
        let reports = fixture.replay_reports(1, 0);
        let fields = Vec::from_iter(reports.iter().map(|report| [1, 12, 13].map(|tag| field(report, tag))));
        assert_eq!(fields, [["", "", ""], ["", fee, "3"], ["", refund, "3"], ["", refund, "3"]]);
    }
}

#[test]
fn a_fee_has_its_currency_from_the_logon_that_selects_that_on() {
    let mut logon = Vec::new();
    encode_message(&OutboundMessage { kind: b"A", route: &[], fields: &[], resets_sequence: false }, 2, &mut logon);
    ReportFormat::new(false, true).append_to_logon(&mut logon);
    for (version, currency) in [(Fix42, "USDT|"), (Fix44, "|USDT"), (Fix50, "|USDT")] {
        let mut fixture = OrderFixture::new(&[version, version]);
        fixture.instruments.add_quote_assets(vec![(1, "USDT".into())]);
        fixture.send(1, &["35=D 11=B 55=OAK 54=1 38=10 40=2 44=50"]);
        fixture.send(2, &["35=D 11=S 55=OAK 54=2 38=1 40=2 44=50"]);
        fixture.execute(1, &logon);
        fixture.send(2, &["35=D 11=T 55=OAK 54=2 38=1 40=2 44=50"]);
        let events = &mut fixture.clients[0].events;
        for index in [1, 3] {
            events[index].0 = events[index].0.with_fees(FillFees::new(2_500, 0, 1, 16, 18));
        }
        events.push((EventRow { kind: trade_busted_codec::SBE_TEMPLATE_ID as u8, ..events[1].0 }, Vec::new()));
        let reports = fixture.replay_reports(1, 0);
        let fields = Vec::from_iter(reports.iter().map(|report| [120, 479].map(|tag| field(report, tag)).join("|")));
        assert_eq!(fields, ["|", "|", "|", currency, currency]);
    }
}
