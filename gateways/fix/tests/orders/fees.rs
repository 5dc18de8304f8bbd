//! `Commission` (12) in the reports of fills and busts.

use crate::harness::{OrderFixture, field};
use engine::fees::FillFees;
use engine::rows::EventRow;
use fix::trading::execution::Version::{Fix42, Fix44, Fix50};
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
